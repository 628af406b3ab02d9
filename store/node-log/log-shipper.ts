/**
 * Copies a node's streams from its journal to its log. It keeps no position of its own: the log's
 * last record names an event of the journal, from which it continues. That one rule covers crashes,
 * lost replies, lost writes and a recreated stream. If the journal lacks that event, it is restored.
 */
import {
  type Journal,
  type Log,
  type LogStore,
  type RecordedEvent,
  valueIn,
} from '../../contracts/index.ts';
import type { NodeKey } from '../../transport/index.ts';
import { type Anchor, appendBatch, logOf, readBatch, signBatch } from './batches.ts';
import type { LogCache } from './log-cache.ts';
import { hasRecords, registerNode } from './node-directory.ts';
import { NODE_STREAM_PREFIXES } from './node-streams.ts';
import { restoreStream } from './restore.ts';

export interface LogShipperParts {
  readonly journal: Journal;
  readonly key: NodeKey;
  readonly cache: LogCache;
  readonly log: Log;
  /** Runs a restore while nothing else writes to the node's streams. */
  readonly exclusively: (restore: () => Promise<void>) => Promise<void>;
  /** Yields to the event loop. */
  readonly pause: () => Promise<void>;
}

const SCAN_EVENTS = 2_000;
const BATCH_BYTES = 1024 * 1024;

/** Methods throw a SkeinException with the error of the store or the journal. Then `resume` must follow. */
export class LogShipper {
  readonly #parts: LogShipperParts;
  /** The sequence of the log's last record. */
  #expected = 0;
  /** After a restore, the length of each stream in the log. Those events are not sent again. */
  #restored = new Map<string, number>();
  /** The log has the node's events up to this journal sequence. */
  shippedTo = 0;

  constructor(parts: LogShipperParts) {
    this.#parts = parts;
  }

  /** Finds the position from which to continue, and restores the journal if it is behind the log. */
  async resume(store: LogStore): Promise<void> {
    const { key, exclusively } = this.#parts;
    this.shippedTo = 0;
    this.#restored = new Map();
    const last = valueIn(await store.last(logOf(key.id)));
    this.#expected = last?.sequence ?? 0;
    const batch = last && valueIn(await readBatch(store, key.id, last));
    const position = batch && (await this.#positionOf(batch.anchor));
    if (position !== undefined) this.shippedTo = position;
    else if (last || (await hasRecords(store, key.id)))
      await exclusively(() => this.#restore(store));
  }

  /** Lists the node in the directory, through which other nodes find its log. */
  async register(store: LogStore): Promise<void> {
    valueIn(await registerNode(store, this.#parts.key.id));
  }

  /** Ships the events up to the end of the journal, and reports each advance of `shippedTo`. */
  async ship(store: LogStore, onShipped: () => void): Promise<void> {
    const { journal, pause, log } = this.#parts;
    for (;;) {
      const [prefix = '', ...more] = NODE_STREAM_PREFIXES;
      const page = await journal.follow(prefix, this.shippedTo, SCAN_EVENTS, more);
      if (!page.ok && page.error.code === 'JOURNAL_CORRUPT') {
        // A damaged event must not keep all later ones on this disk alone.
        log.error('a damaged journal event is not replicated', { error: page.error });
        this.shippedTo++;
        continue;
      }
      const { events, sequence } = valueIn(page);
      const isLast = sequence - this.shippedTo < SCAN_EVENTS;
      for (const batch of batchesOf(events)) await this.#append(store, batch);
      this.shippedTo = sequence;
      onShipped();
      if (isLast) return;
      await pause();
    }
  }

  async #append(store: LogStore, batch: readonly RecordedEvent[]): Promise<void> {
    const anchor = batch.at(-1) as RecordedEvent;
    const events = batch.filter(
      ({ stream, streamSequence }) => streamSequence > (this.#restored.get(stream) ?? 0),
    );
    const { key } = this.#parts;
    const signed = signBatch(key, { events, anchor });
    this.#expected = valueIn(await appendBatch(store, logOf(key.id), signed, this.#expected));
  }

  /** Returns the journal sequence from which to continue, or undefined if the journal never had the event. */
  async #positionOf({
    sequence,
    stream,
    streamSequence,
    hash,
  }: Anchor): Promise<number | undefined> {
    const range = { afterStreamSequence: streamSequence - 1, limit: 1 };
    const [found] = valueIn(await this.#parts.journal.read(stream, range));
    const isTrimmed = found && found.streamSequence > streamSequence;
    if (isTrimmed) return Math.min(sequence, found.sequence - 1);
    return found?.hash === hash ? sequence : undefined;
  }

  async #restore(store: LogStore): Promise<void> {
    const { journal, key, cache, log } = this.#parts;
    cache.drop(key.id);
    const records = valueIn(await cache.refresh(store, key.id));
    let events = 0;
    for (const stream of cache.streamsOf(key.id)) {
      const { length, restored, displaced, hasGap } = await restoreStream(journal, records, stream);
      this.#restored.set(stream, length);
      events += restored;
      if (hasGap)
        log.error("the node's replicated log has a gap; later events are not restored", {
          stream,
          after: length,
        });
      if (displaced > 0)
        log.error("local events contradict the node's replicated log and were set aside", {
          stream: `displaced/${stream}`,
          events: displaced,
        });
    }
    cache.drop(key.id);
    if (events > 0) log.warn("restored events from the node's replicated log", { events });
  }
}

function* batchesOf(events: readonly RecordedEvent[]): Generator<readonly RecordedEvent[]> {
  let [from, bytes] = [0, 0];
  for (const [at, { body }] of events.entries()) {
    bytes += JSON.stringify(body).length;
    if (bytes < BATCH_BYTES && at < events.length - 1) continue;
    yield events.slice(from, at + 1);
    [from, bytes] = [at + 1, 0];
  }
}
