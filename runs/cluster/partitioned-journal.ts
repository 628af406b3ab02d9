/**
 * The journal that runs use in a cluster. A run's events go to its partition first and to the node's
 * own journal second, so nothing can act on an event that the cluster lacks. The node's journal is a
 * cache, which is filled when a run is read. All other streams stay local.
 */
import type { KeyWrite, Partition } from '../../cluster/index.ts';
import {
  type AppendReceipt,
  type CorrelationId,
  failure,
  type Journal,
  type JournalEvent,
  KeyedMutex,
  keepNewest,
  type Ports,
  type Result,
  sleep,
  success,
} from '../../contracts/index.ts';
import { acceptAppend, Contents } from '../../store/index.ts';
import { meteredIn } from '../history/metered-events.ts';
import { runStream } from '../history/run-log.ts';
import { traceStream } from '../history/stored-traces.ts';
import { type CatalogRow, encodeRow, rowAfter } from './catalog-row.ts';
import { fillCache, incompleteHistory, isCached, isPrefix, ownHistory } from './history-cache.ts';
import { type EncodedItem, HistoryItems } from './history-items.ts';
import type { RunCatalog } from './run-catalog.ts';
import { RunValues, type RunValuesParts, referencesIn, type ValueLookup } from './run-values.ts';

export interface PartitionedJournalParts {
  readonly local: Journal;
  readonly catalog: RunCatalog;
  readonly ports: Ports;
  readonly node: string;
  /** Returns the data format that every node of the cluster can read. */
  readonly format: () => number;
  /** Returns the partition of a run. Fails with PARTITION_MOVED unless this node holds it. */
  readonly partitionOf: (run: string) => Result<Partition>;
  readonly storage: RunValuesParts['storage'];
}

/** What is known about a run within one period of ownership of its partition. */
interface RunState {
  readonly run: string;
  readonly partition: Partition;
  /** The row after all writes so far, including those that the log has not confirmed yet. */
  row: CatalogRow | undefined;
  /** The hashes of the values that the partition has for this run. */
  readonly shared: Set<string>;
  /** Whether the journal has every confirmed event, or is about to. */
  isCached: boolean;
  unconfirmed: number;
  /** Settles when the last write is confirmed, and `caching` when the last confirmed one is in the journal. */
  confirmed: Promise<unknown>;
  caching: Promise<unknown>;
}

/** Wraps a promise, so that a lock can be released before it settles. */
interface Queued<T> {
  readonly done: Promise<Result<T>>;
}

const RUN_STREAMS = 'run/';
const VALUE_STREAMS = 'content/';
const STATES_MAX = 5_000;
/** An owner of an earlier format would trim audit records that no audit log has yet. */
const AUDIT_FORMAT = 6;
const RESTORED_PER_ITEM = 50;
const RETRY_MS = 250;
const NOTHING_TO_WRITE: Queued<void> = { done: Promise.resolve(success(undefined)) };

/** Stores runs in their partitions, and caches them in the node's journal. */
export class PartitionedJournal {
  /** Reading or writing a run fails with PARTITION_MOVED unless this node holds its partition. */
  readonly journal: Journal;
  readonly contents: Contents;
  readonly values: RunValues;
  readonly #parts: PartitionedJournalParts;
  readonly #locks = new KeyedMutex();
  readonly #recent = new Map<string, RunState>();
  /** Runs with unconfirmed writes, whose state must not be evicted. */
  readonly #writing = new Map<string, RunState>();

  constructor(parts: PartitionedJournalParts) {
    const { local, ports, storage } = parts;
    this.#parts = parts;
    this.journal = {
      ...local,
      append: (stream, events, options) => {
        if (stream.startsWith(RUN_STREAMS)) {
          const run = stream.slice(RUN_STREAMS.length);
          const appended = this.#append(run, events, options);
          return this.values.whileWriting(events, appended);
        }
        const written = local.append(stream, events, options);
        if (stream.startsWith(VALUE_STREAMS))
          this.values.noteWrite(stream.slice(VALUE_STREAMS.length), events, written);
        return written;
      },
      carriesAudit: () => parts.format() >= AUDIT_FORMAT,
      read: async (stream, options) => {
        if (!stream.startsWith(RUN_STREAMS)) return local.read(stream, options);
        const run = stream.slice(RUN_STREAMS.length);
        const readCached = async (): ReturnType<Journal['read']> => {
          const exists = await this.#prepareRead(run);
          if (!exists.ok) return exists;
          return exists.value ? local.read(stream, options) : success([]);
        };
        const found = await readCached();
        if (found.ok || found.error.code !== 'JOURNAL_CORRUPT') return found;
        // A damaged copy is fetched from the partition again.
        const dropped = await this.#locks.take(run, () => this.journal.forget([stream]));
        return dropped.ok ? readCached() : found;
      },
      // Only the cached copies are deleted.
      forget: (streams) => {
        const forgotten = local.forget(streams);
        for (const stream of streams.filter((each) => each.startsWith(RUN_STREAMS))) {
          const state = this.#known(stream.slice(RUN_STREAMS.length));
          if (!state) continue;
          state.isCached = false;
          state.caching = forgotten;
        }
        return forgotten;
      },
    };
    this.contents = new Contents(this.journal, ports.clock);
    this.values = new RunValues({ local, contents: this.contents, storage });
  }

  /** Returns whether a run has events that the cluster has not confirmed yet. */
  isBehind(run: string): boolean {
    return this.#writing.has(run);
  }

  /** Adds events of a run's trace to the run. Fails with PARTITION_MOVED. */
  addSpans(run: string, spans: readonly JournalEvent[]): Promise<Result<void>> {
    return this.#write(run, async (state) => {
      if (!state.row) return success(NOTHING_TO_WRITE);
      const item = await this.#itemsOf(state).ofSpans(spans);
      return item.ok ? success(this.#enqueue(state, state.row, item.value)) : item;
    });
  }

  /** Returns the events of a run's trace that its partition has. */
  async spansOf(run: string): Promise<readonly JournalEvent[]> {
    const state = this.#stateOf(run);
    const stored = state.ok ? await this.#itemsOf(state.value).read() : state;
    return stored.ok ? stored.value.spans : [];
  }

  /** Returns whether the partition has lost events from the middle or the start of a run. */
  async hasGap(run: string): Promise<Result<boolean>> {
    const partition = this.#parts.partitionOf(run);
    if (!partition.ok) return partition;
    const length = partition.value.isSuspect(run)
      ? this.#parts.catalog.row(run)?.length
      : undefined;
    if (length === undefined) return success(false);
    const stored = await new HistoryItems(partition.value, run, this.#parts.ports).read();
    return stored.ok ? success(stored.value.events.length < length) : stored;
  }

  /** Reads a run's history from its partition, and returns the hashes of its packages. */
  async packagesOf(run: string): Promise<Result<ReadonlySet<string>>> {
    const partition = this.#parts.partitionOf(run);
    if (!partition.ok) return partition;
    const stored = await new HistoryItems(partition.value, run, this.#parts.ports).read();
    return stored.ok ? success(referencesIn(stored.value.events).packages) : stored;
  }

  /** Deletes a run from its partition, unless it has been resumed meanwhile. Fails with PARTITION_MOVED. */
  deleteFinished(run: string): Promise<Result<void>> {
    return this.#write(run, async (state) => {
      const isFinished = state.row !== undefined && state.row.elapsed !== null;
      return success(isFinished ? this.#enqueue(state, undefined) : NOTHING_TO_WRITE);
    });
  }

  /**
   * Adds to a run what a node's copy has beyond the partition's history. Returns false, and changes
   * nothing, if the copy has no more or differs. Fails with PARTITION_MOVED or STATE_UNAVAILABLE.
   */
  restore(
    run: string,
    events: readonly JournalEvent[],
    lookup: ValueLookup,
  ): Promise<Result<boolean>> {
    return this.#locks.take(run, async () => {
      const state = this.#stateOf(run);
      return state.ok ? this.#restore(state.value, events, lookup) : state;
    });
  }

  /** Deletes the cached copy of a run and its trace, unless the run is unfinished on this node. Returns whether it did. */
  evict(run: string, trace: CorrelationId): Promise<boolean> {
    const { partitionOf, catalog } = this.#parts;
    return this.#locks.take(run, async () => {
      const isOpenHere =
        partitionOf(run).ok &&
        (this.isBehind(run) || catalog.row(run)?.elapsed === null || this.#isCurrent(run));
      return !isOpenHere && (await this.journal.forget([runStream(run), traceStream(trace)])).ok;
    });
  }

  /** Returns whether the journal has followed the run in this period of ownership. */
  #isCurrent(run: string): boolean {
    const known = this.#known(run);
    return known?.isCached === true && known.partition.isOpen;
  }

  #known(run: string): RunState | undefined {
    return this.#writing.get(run) ?? this.#recent.get(run);
  }

  #stateOf(run: string): Result<RunState> {
    const partition = this.#parts.partitionOf(run);
    if (!partition.ok) return partition;
    const known = this.#known(run);
    const state =
      known?.partition === partition.value ? known : this.#newState(run, partition.value, known);
    // A catalog that has just failed closes its partitions.
    if (!partition.value.isOpen) return partition.value.moved();
    keepNewest(this.#recent, run, state, STATES_MAX);
    return success(state);
  }

  #newState(run: string, partition: Partition, earlier: RunState | undefined): RunState {
    this.#writing.delete(run);
    const confirmed = Promise.resolve();
    const row = this.#parts.catalog.row(run);
    return {
      run,
      partition,
      row,
      shared: new Set(),
      isCached: false,
      unconfirmed: 0,
      confirmed,
      caching: earlier?.caching ?? confirmed,
    };
  }

  #itemsOf({ partition, run }: RunState): HistoryItems {
    return new HistoryItems(partition, run, this.#parts.ports);
  }

  /** Queues the writes of a run in order. The next may be queued before the last is confirmed. */
  async #write<T>(
    run: string,
    queue: (state: RunState) => Promise<Result<Queued<T>>>,
  ): Promise<Result<T>> {
    const queued = await this.#locks.take(run, async () => {
      const state = this.#stateOf(run);
      return state.ok ? queue(state.value) : state;
    });
    return queued.ok ? queued.value.done : queued;
  }

  /** `onConfirmed` is called in the same tick in which the catalog learns of the write. */
  #enqueue(
    state: RunState,
    row: CatalogRow | undefined,
    item?: EncodedItem & Pick<KeyWrite, 'usage'>,
    onConfirmed?: () => void,
  ): Queued<void> {
    const { run, partition } = state;
    const { promise: done, resolve } = Promise.withResolvers<Result<void>>();
    state.row = row;
    state.unconfirmed++;
    state.confirmed = done;
    if (!row) {
      state.shared.clear();
      state.isCached = false;
    }
    if (partition.isOpen) this.#writing.set(run, state);
    partition.write({ key: run, summary: row ? encodeRow(row) : null, ...item }, (result) => {
      if (--state.unconfirmed === 0 && this.#writing.get(run) === state) this.#writing.delete(run);
      if (result.ok) onConfirmed?.();
      resolve(result);
    });
    return { done };
  }

  #append(
    run: string,
    events: readonly JournalEvent[],
    { expectedStreamSequence: expected, audit = [] }: Parameters<Journal['append']>[2] = {},
  ): Promise<Result<AppendReceipt>> {
    const { local, ports, node } = this.#parts;
    const stream = runStream(run);
    const atMs = ports.clock.wallMs();
    return this.#write<AppendReceipt>(run, async (state) => {
      // A cache that cannot be written, on a full disk for example, does not keep a started run from recording its progress.
      const cached = state.isCached ? success(undefined) : await this.#fillCache(state, true);
      if (!cached.ok && (!state.row || expected === undefined)) return cached;
      const current = state.row?.length ?? 0;
      if (expected !== undefined && expected !== current)
        return failure('JOURNAL_CONFLICT', { stream, expected, current });
      const encoded = await this.#encode(state, events, atMs, this.values.localText);
      if (!encoded.ok) return encoded;
      let firstSequence = 0;
      const { row, item } = encoded.value;
      const amounts = meteredIn(events);
      const usage = amounts && ([row.tenant, Math.floor(atMs), amounts] as const);
      for (const record of audit) state.partition.carry({ node, atMs, record });
      const { done } = this.#enqueue(state, row, { ...item, usage }, () => {
        if (!state.isCached) return;
        state.caching = local
          .append(stream, events, { expectedStreamSequence: current, atMs })
          .then((written) => {
            if (written.ok) ({ firstSequence } = written.value);
            else state.isCached = false;
          });
      });
      const receipt = async (): Promise<Result<AppendReceipt>> => {
        const confirmed = await done;
        if (!confirmed.ok) return confirmed;
        await state.caching;
        return success({
          firstSequence,
          lastStreamSequence: current + events.length,
          durability: 'replicated',
        });
      };
      return success({ done: receipt() });
    });
  }

  /** Validates events, uploads what they refer to, and returns their item with the row that follows from them. */
  async #encode(
    state: RunState,
    events: readonly JournalEvent[],
    atMs: number,
    lookup: ValueLookup,
  ): Promise<Result<{ readonly item: EncodedItem; readonly row: CatalogRow }>> {
    const { run, partition, shared } = state;
    const accepted = acceptAppend(runStream(run), events);
    if (!accepted.ok) return accepted;
    const row = rowAfter(state.row, events, atMs);
    if (!row) return failure('RUN_NOT_FOUND', { runId: run });
    const referenced = referencesIn(events);
    const values = new Map<string, string>();
    for (const hash of referenced.values.filter((each) => !shared.has(each))) {
      const text = await lookup(hash);
      if (!text.ok) return text;
      if (text.value !== undefined) values.set(hash, text.value);
    }
    for (const hash of referenced.packages) {
      let uploaded = await this.values.sharePackage(hash);
      while (!uploaded.ok && uploaded.error.code === 'STATE_UNAVAILABLE') {
        if (!partition.isOpen) return partition.moved();
        await sleep(this.#parts.ports.timers, RETRY_MS);
        uploaded = await this.values.sharePackage(hash);
      }
      if (!uploaded.ok) return uploaded;
    }
    const after = state.row?.length ?? 0;
    const item = await this.#itemsOf(state).ofAppend({
      after,
      atMs,
      events: accepted.value.events,
      values,
    });
    if (!item.ok) return item;
    for (const hash of values.keys()) shared.add(hash);
    const texts = [...accepted.value.events.map(({ bodyText }) => bodyText), ...values.values()];
    const added = texts.reduce((sum, text) => sum + Buffer.byteLength(text), 0);
    return success({
      item: item.value,
      row: { ...row, bytes: row.bytes === null ? null : row.bytes + added },
    });
  }

  /** Makes a run readable in the node's journal, and returns whether it exists. */
  async #prepareRead(run: string): Promise<Result<boolean>> {
    const known = this.#stateOf(run);
    if (!known.ok) return known;
    // A run that is cached does not wait for its writes, which may be held up by an outage.
    await known.value.caching;
    if (known.value.isCached) return success(true);
    return this.#locks.take(run, async () => {
      const state = this.#stateOf(run);
      if (!state.ok) return state;
      const filled = state.value.isCached
        ? success(undefined)
        : await this.#fillCache(state.value, false);
      return filled.ok ? success(state.value.row !== undefined) : filled;
    });
  }

  async #fillCache(state: RunState, isWrite: boolean): Promise<Result<void>> {
    const { local } = this.#parts;
    const { run } = state;
    await state.confirmed;
    await state.caching;
    if (!state.row) {
      if (!isWrite) return success(undefined);
      // The journal may still have a deleted run with the same ID.
      const stale = await local.read(runStream(run), { limit: 1 });
      const cleared =
        stale.ok && stale.value.length === 0 ? stale : await local.forget([runStream(run)]);
      state.isCached = cleared.ok;
      return cleared.ok ? success(undefined) : cleared;
    }
    if (!(await isCached(local, run, state.row))) {
      // A copy that is ahead of the partition holds acknowledged events that NATS has lost.
      const own = await ownHistory(local, run);
      const isAhead = own.ok && own.value.length > state.row.length;
      const restored = isAhead
        ? await this.#restore(state, own.value, this.values.localText)
        : undefined;
      if (restored?.ok === false) return restored;
      const stored = await this.#itemsOf(state).read();
      if (!stored.ok) return stored;
      if (stored.value.events.length !== state.row?.length) return incompleteHistory(run);
      const filled = await fillCache({ local, values: this.values }, run, stored.value);
      if (!filled.ok) return filled;
    }
    state.isCached = true;
    return success(undefined);
  }

  #restore(
    state: RunState,
    events: readonly JournalEvent[],
    lookup: ValueLookup,
  ): Promise<Result<boolean>> {
    return this.values.whileWriting(events, this.#addMissing(state, events, lookup));
  }

  async #addMissing(
    state: RunState,
    events: readonly JournalEvent[],
    lookup: ValueLookup,
  ): Promise<Result<boolean>> {
    await state.confirmed;
    if (state.row) {
      const stored = await this.#itemsOf(state).read();
      if (!stored.ok) return stored;
      const have = stored.value.events;
      if (have.length >= events.length || !isPrefix(have, events)) return success(false);
      // A history with a gap is replaced.
      if (have.length !== state.row.length) this.#enqueue(state, undefined);
    }
    await state.caching;
    state.isCached = false;
    for (let at = state.row?.length ?? 0; at < events.length; at += RESTORED_PER_ITEM) {
      const some = events.slice(at, at + RESTORED_PER_ITEM);
      const encoded = await this.#encode(state, some, this.#parts.ports.clock.wallMs(), lookup);
      if (!encoded.ok) return encoded;
      this.#enqueue(state, encoded.value.row, encoded.value.item);
    }
    await state.confirmed;
    return state.partition.isOpen ? success(true) : state.partition.moved();
  }
}
