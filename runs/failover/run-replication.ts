/**
 * Replicates the event histories of runs, so that no run is lost with its node. A node journals its
 * events locally first, then appends them to one log per run in the shared state. Each log entry is
 * written once, by compare-and-set. If two nodes both believe that they own a run, only one can
 * write the next entry, and the other learns that it has lost the run.
 *
 *     log.<owner>.<slot>.<position>   a log entry; later runs reuse the slots of finished ones,
 *                                     oldest first, so that the bucket does not grow
 *     home.<node>                     marks a node that has logs
 *     package.<hash>.<part>           a skill package that runs reference, written only once
 */

import {
  type Journal,
  type JournalEvent,
  type Json,
  keepNewest,
  type NodeId,
  type Random,
  type RecordedEvent,
  type RunId,
  type SharedState,
  type SkeinError,
  type Timers,
} from '../../contracts/index.ts';
import {
  type Contents,
  hashesIn,
  loadValue,
  partsOf,
  type StoredValue,
} from '../../store/index.ts';
import { readRun } from '../history/load-run.ts';
import { packagesIn } from '../history/run-index-tables.ts';
import { runStream } from '../history/run-log.ts';
import { recordOf } from '../history/run-record.ts';
import { type Entry, type LogFacts, logPrefix, OwnerLogs } from './owner-logs.ts';
import { PART_LENGTH, ReplicaStore } from './replica-store.ts';
import {
  digestWith,
  type Frame,
  historyStartIn,
  identityOfEvent,
  isOverBy,
  withoutEffectLog,
} from './run-frames.ts';

/** The position at which a frame starts, in the replicated log and in this node's journal. */
type Position = Pick<Replica, 'length' | 'digest' | 'sequence'>;

/** The location of a run's replicated log, and how far replication has got. */
interface Replica {
  readonly run: RunId;
  readonly log: string;
  readonly number: number;
  readonly home: NodeId;
  readonly slot: number;
  /** The number of entries in the log. */
  length: number;
  /** The digest of the events in those entries. */
  digest: string;
  /** The sequence number of the last replicated event in the local journal. */
  sequence: number;
  /**
   * The position and size of each frame that this incarnation has written. That is enough to
   * rebuild the frames from the journal.
   */
  readonly frames: (Position & Readonly<Record<keyof Frame, number>>)[];
  state: 'ours' | 'lost';
  /** The push in progress. A caller that arrives meanwhile waits for one more push. */
  pushing: Promise<void> | undefined;
}

export interface RunReplicatorParts {
  readonly state: SharedState;
  readonly node: NodeId;
  readonly journal: Journal;
  readonly contents: Contents;
  readonly timers: Timers;
  readonly random: Random;
  /** Returns whether there is another node that could take over a run. */
  readonly isNeeded: () => boolean;
  /** How many of this node's finished runs keep their logs. Default: 100. */
  readonly endedRunsMax?: number | undefined;
}

const FRAME_EVENTS = 100;
/** The number of logs read concurrently. */
const READ_AT_ONCE = 16;
/**
 * How many logs of finished runs a node keeps, and the average number of entries allowed for each.
 */
const ENDED_RUNS_MAX = 100;
const ENTRIES_EACH = 10;
/**
 * How many of the most recently written logs are repaired after the shared state may have lost
 * writes.
 */
const WRITTEN_MAX = 10_000;
const OWNER_PREFIX = 'home.';

/** Replicates the event histories of runs to the cluster's shared state. */
export class RunReplicator {
  readonly #parts: RunReplicatorParts;
  readonly #store: ReplicaStore;
  readonly #runs = new Map<RunId, Replica>();
  /** The number of slots that this node has allocated. */
  #slots = 0;
  /**
   * The slots of finished runs, oldest first, with their entry counts. Until a slot is reused,
   * other nodes can read how its run ended.
   */
  readonly #finishedSlots = new Map<number, number>();
  /** The log that this incarnation last wrote to each slot of each owner node, finished or not. */
  readonly #written = new Map<string, Replica>();
  /** The sequence number of this node's latest log. */
  #number = 0;
  /** This node's runs that another node has taken over. */
  readonly elsewhere = new Set<RunId>();
  #isClosed = false;

  constructor(parts: RunReplicatorParts) {
    const { state, journal, contents, timers } = parts;
    this.#parts = parts;
    this.#store = new ReplicaStore({ state, journal, contents, timers });
  }

  /**
   * Registers this node as an owner of logs, and reports every node that is one. Returns a function
   * that stops the watch.
   */
  watchOwners(onOwner: (owner: NodeId) => void): () => void {
    const { state, node } = this.#parts;
    void this.#store.write(`${OWNER_PREFIX}${node}`, null);
    let wasAway = false;
    const watched = state.watch(OWNER_PREFIX, (change) => {
      wasAway ||= change.kind === 'lost';
      if (change.kind === 'caught-up' && wasAway) void this.#restore();
      if (change.kind === 'entry') onOwner(change.key.slice(OWNER_PREFIX.length) as NodeId);
    });
    return watched.ok ? watched.value : () => undefined;
  }

  /**
   * Settles when all of a run's journaled events are replicated, or with `lost` if another node has
   * taken it over. Waits while the shared state is unavailable.
   */
  async replicate(runId: RunId): Promise<'kept' | 'lost'> {
    const known = this.#runs.get(runId);
    if (!known && !this.#parts.isNeeded()) return 'kept';
    const shared = known ?? this.#begin(runId);
    const before = shared.pushing;
    if (before) await before;
    shared.pushing ??= this.#push(shared).finally(() => {
      shared.pushing = undefined;
    });
    await shared.pushing;
    return shared.state === 'lost' ? 'lost' : 'kept';
  }

  /** Returns whether some of the run's events are still being replicated. */
  isBehind(runId: RunId): boolean {
    return this.#runs.get(runId)?.pushing !== undefined;
  }

  /** Returns whether this node is replicating the run. */
  has(runId: RunId): boolean {
    return this.#runs.has(runId);
  }

  /** Marks a run as finished, which frees its slot unless another node has taken the run over. */
  end(runId: RunId): void {
    const shared = this.#runs.get(runId);
    this.release(runId);
    if (shared?.state !== 'ours' || shared.home !== this.#parts.node) return;
    this.elsewhere.delete(runId);
    this.#finishedSlots.set(shared.slot, shared.length);
  }

  /** Stops replicating a run that another node takes over. */
  release(runId: RunId): void {
    const shared = this.#runs.get(runId);
    this.#runs.delete(runId);
    if (shared?.home === this.#parts.node) this.elsewhere.add(runId);
  }

  /** Returns the runs that this node currently holds for an owner node. */
  runsOf(owner: NodeId): readonly RunId[] {
    return [...this.#runs].flatMap(([run, shared]) => (shared.home === owner ? run : []));
  }

  /** Starts watching the logs of an owner node. The caller must close the result. */
  logsOf(owner: NodeId): OwnerLogs {
    return new OwnerLogs(this.#parts.state, owner);
  }

  /**
   * Recovers the logs of this node's earlier incarnations: reports the runs that it wrote to last,
   * and notes those that others have taken over. Nothing may be replicated before this, because a
   * new log could overwrite an unread one. Returns false while the logs are unknown.
   */
  async recover(logs: OwnerLogs, onRuns: (runs: readonly RunId[]) => void): Promise<boolean> {
    const { node } = this.#parts;
    const all = logs.all();
    for (const { run, slot, number } of all ?? []) {
      this.#number = Math.max(this.#number, number);
      this.#slots = Math.max(this.#slots, slot + 1);
      this.elsewhere.add(run);
    }
    // The other slots hold logs that a later log of the same run has superseded.
    const inUse = new Set((all ?? []).map(({ slot }) => slot));
    for (let slot = 0; slot < this.#slots; slot++)
      if (!inUse.has(slot)) this.#finishedSlots.set(slot, 0);
    const own = (all ?? []).filter(({ isOver, by }) => !isOver && by === node);
    await this.#takeAll(node, own, onRuns);
    const over = (all ?? []).filter(({ isOver }) => isOver);
    await this.#takeAll(node, over.toReversed(), onRuns);
    return all !== undefined;
  }

  /**
   * Copies an owner node's unfinished runs into the local journal and reports them, most recently
   * written first. A node that resumes one finds out whether it owns the run when it writes the
   * next log entry. Returns false if some could not be read or written.
   */
  async adopt(
    owner: NodeId,
    all: ReturnType<OwnerLogs['all']>,
    onRuns: (runs: readonly RunId[]) => void,
  ): Promise<boolean> {
    const isOwn = owner === this.#parts.node;
    // The owner node must also learn how its runs ended on other nodes.
    const isWanted = ({ isOver, run }: LogFacts) => !isOver || (isOwn && this.elsewhere.has(run));
    return all !== undefined && this.#takeAll(owner, all.filter(isWanted), onRuns);
  }

  /** Copies the recently finished runs of an unavailable node into the local journal. */
  async copyFinished(owner: NodeId, all: ReturnType<OwnerLogs['all']>): Promise<void> {
    const ended = (all ?? []).filter(({ isOver }) => isOver);
    await this.#takeAll(owner, ended, () => undefined);
  }

  /** Returns this node's runs that another node took over while this one was unreachable. */
  overtaken(logs: OwnerLogs): readonly RunId[] {
    const { node } = this.#parts;
    return (logs.all() ?? []).flatMap(({ run, log, by, length }) => {
      const known = this.#runs.get(run);
      return known?.log === log && by !== node && length > known.length ? run : [];
    });
  }

  /**
   * Finds signals and cancellations that this node accepted for runs that others have since taken
   * over. If the cluster was unreachable at the time, they are in no replicated log and only this
   * node knows of them.
   */
  async missedCommands(logs: OwnerLogs): Promise<readonly MissedCommand[]> {
    const { node, journal } = this.#parts;
    const found: MissedCommand[] = [];
    for (const facts of (logs.all() ?? []).filter(({ by }) => by !== node)) {
      const { run } = facts;
      const own = await readRun(journal, run);
      const frames = own.ok ? await this.#store.readFrames(node, facts) : undefined;
      if (!own.ok || !frames) continue;
      const replicated = new Set(
        frames.flatMap(({ events }) => events.map((event) => identityOfEvent(event))),
      );
      const unreplicated = own.value
        .slice(historyStartIn(own.value))
        .filter((event) => !replicated.has(identityOfEvent(event)));
      for (const { type, body } of unreplicated) {
        const { name, by, value, outcome } = Object(body) as Partial<CommandBody>;
        const { error } = Object(outcome) as { readonly error?: SkeinError };
        if (type === 'run.signalled' && name !== undefined && by !== undefined && value) {
          const loaded = await loadValue(value, journal);
          if (loaded.ok) found.push({ run, signal: { name, by, value: loaded.value } });
        }
        if (type === 'run.completed' && error?.code === 'RUN_CANCELLED') found.push({ run });
      }
    }
    return found;
  }

  /** Settles when all pending writes are done. */
  async settled(): Promise<void> {
    await Promise.all([...this.#runs.values()].map(({ pushing }) => pushing));
  }

  close(): void {
    this.#isClosed = true;
    this.#store.close();
  }

  #begin(runId: RunId): Replica {
    const slot = this.#pickSlot();
    const shared: Replica = {
      log: Buffer.from(this.#parts.random.bytes(9)).toString('base64url'),
      number: ++this.#number,
      home: this.#parts.node,
      slot,
      length: 0,
      digest: '',
      sequence: 0,
      run: runId,
      frames: [],
      state: 'ours',
      pushing: undefined,
    };
    this.#runs.set(runId, shared);
    return shared;
  }

  /**
   * Picks a slot for a new log: a new one while few finished logs are kept, otherwise the oldest
   * finished one.
   */
  #pickSlot(): number {
    const entries = [...this.#finishedSlots.values()].reduce((sum, length) => sum + length, 0);
    const [oldest] = this.#finishedSlots.keys();
    const { endedRunsMax = ENDED_RUNS_MAX } = this.#parts;
    const hasSpace =
      this.#finishedSlots.size < endedRunsMax && entries < endedRunsMax * ENTRIES_EACH;
    if (oldest === undefined || hasSpace) return this.#slots++;
    this.#finishedSlots.delete(oldest);
    return oldest;
  }

  async #push(shared: Replica): Promise<void> {
    const known = shared.length === 0 ? await readRun(this.#parts.journal, shared.run) : undefined;
    if (known?.ok) shared.sequence = historyStartIn(known.value);
    while (shared.state === 'ours' && !this.#isClosed) {
      const frame = await this.#frameAfter(shared.run, shared.sequence, FRAME_EVENTS);
      const [events, values] = [frame.events.length, frame.values.length];
      if (events === 0) return;
      const { length, digest, sequence } = shared;
      shared.frames.push({ length, digest, sequence, events, values });
      keepNewest(this.#written, `${shared.home}.${shared.slot}`, shared, WRITTEN_MAX);
      await this.#append(shared, shared, frame);
    }
  }

  /**
   * Runs when the shared state is reachable again. A server that lost power may have lost its last
   * writes, so they are repeated with the same content and keys. A node that resumed from a
   * truncated log would repeat completed work.
   */
  async #restore(): Promise<void> {
    const { node } = this.#parts;
    this.#store.clearRevisions();
    await this.#store.write(`${OWNER_PREFIX}${node}`, null);
    for (const [owner, written] of Map.groupBy([...this.#written.values()], (each) => each.home)) {
      const logs = this.logsOf(owner);
      await logs.caughtUp();
      const all = logs.all();
      logs.close();
      // The shared state is unavailable again. This repeats when it returns.
      if (!all) return;
      const digests = new Map(all.map(({ log, digest }) => [log, digest]));
      for (let at = 0; at < written.length; at += READ_AT_ONCE) {
        const some = written.slice(at, at + READ_AT_ONCE);
        await Promise.all(some.map((each) => this.#writeAgain(each, digests.get(each.log))));
      }
    }
    await this.#store.restorePackages();
  }

  /**
   * Rewrites the frames that the shared state lacks. If its digest matches none that this node
   * wrote, all frames are rewritten, because one may now be another node's.
   */
  async #writeAgain(shared: Replica, found: string | undefined): Promise<void> {
    if (found === shared.digest) return;
    const from = shared.frames.findIndex(({ digest }) => digest === found);
    const lost = shared.frames.slice(Math.max(0, from));
    for (const { events, values, ...place } of lost) {
      const frame = await this.#frameAfter(shared.run, place.sequence, events);
      // A frame that differs from the original would look like another node's write.
      const isSame = frame.events.length === events && frame.values.length === values;
      if (!isSame || shared.state === 'lost') return;
      await this.#append(shared, place, frame);
    }
  }

  async #frameAfter(run: RunId, sequence: number, limit: number): Promise<Frame> {
    const range = { afterStreamSequence: sequence, limit };
    const page = await this.#parts.journal.read(runStream(run), range);
    // The original timestamp is included, because another node's journal records only when it
    // copied the event.
    const events = (page.ok ? page.value : []).map(({ type, body, atMs }) => ({
      type,
      body: { atMs, ...withoutEffectLog(body) },
    }));
    return { events, values: await this.#valuesOf(events) };
  }

  /** Loads the values that the events reference. Packages are replicated under their own keys. */
  async #valuesOf(events: readonly JournalEvent[]): Promise<readonly Json[]> {
    const values: Json[] = [];
    for (const { body } of events) {
      const packages = packagesIn(body);
      for (const hash of packages) await this.#store.replicatePackage(hash);
      for (const hash of hashesIn(body)) {
        if (packages.includes(hash)) continue;
        const value = await loadValue({ hash, bytes: 0 }, this.#parts.journal);
        if (value.ok) values.push(value.value);
      }
    }
    return values;
  }

  /** Writes a frame at a position, and advances the position. */
  async #append(shared: Replica, place: Position, frame: Frame): Promise<void> {
    const { node: by } = this.#parts;
    const { run, log, number } = shared;
    const digest = frame.events.reduce(digestWith, place.digest);
    const parts = partsOf(JSON.stringify(frame), PART_LENGTH);
    const isOver = isOverBy(frame);
    for (const [at, text] of parts.entries()) {
      const isCut = at < parts.length - 1;
      const end = isCut ? {} : { digest, ...(isOver === undefined ? {} : { isOver }) };
      const entry: Entry = { run, log, number, part: at, by, text, isCut, ...end };
      const key = `${logPrefix(shared.home)}${shared.slot}.${place.length}`;
      if (!(await this.#store.write(key, entry as unknown as Json, entry))) {
        shared.state = 'lost';
        return;
      }
      place.length++;
    }
    place.digest = digest;
    place.sequence += frame.events.length;
  }

  async #takeAll(
    owner: NodeId,
    all: readonly LogFacts[],
    onRuns: (runs: readonly RunId[]) => void,
  ): Promise<boolean> {
    const wanted = all.filter(({ run }) => !this.#runs.has(run));
    let isWhole = true;
    for (let at = 0; at < wanted.length && !this.#isClosed; at += READ_AT_ONCE) {
      const some = wanted.slice(at, at + READ_AT_ONCE);
      const taken = await Promise.all(some.map((facts) => this.#take(owner, facts)));
      isWhole &&= !taken.includes('unknown');
      onRuns(some.flatMap(({ run }, place) => (taken[place] === 'ours' ? run : [])));
    }
    return isWhole;
  }

  /**
   * Copies a log into the local journal. Returns `unknown` if it could not be read or written now.
   */
  async #take(owner: NodeId, facts: LogFacts): Promise<'ours' | 'over' | 'unknown'> {
    const { run, log, number, slot, length, digest, isOver } = facts;
    const copied = await this.#copyHere(owner, facts);
    if (copied === undefined) return 'unknown';
    const { sequence, isEnded } = copied;
    this.elsewhere.delete(run);
    if (isOver && owner === this.#parts.node) this.#finishedSlots.set(slot, length);
    if (isOver) return 'over';
    this.#runs.set(run, {
      log,
      number,
      home: owner,
      slot,
      length,
      digest,
      sequence,
      run,
      frames: [],
      state: 'ours',
      pushing: undefined,
    });
    if (!isEnded) return 'ours';
    // The node died before it replicated the run's end. Without that, other nodes would execute the
    // run again.
    void this.replicate(run).then(() => this.end(run));
    return 'over';
  }

  /**
   * Copies a log into the local journal, unless the journal already has all of it and perhaps more.
   * A copy starts the event history afresh and supersedes earlier local events. Returns the local
   * sequence number of the log's last event, and whether later local events show that the run has
   * ended.
   */
  async #copyHere(
    owner: NodeId,
    facts: LogFacts,
  ): Promise<{ readonly sequence: number; readonly isEnded: boolean } | undefined> {
    const { journal, contents } = this.#parts;
    const { run } = facts;
    const own = await readRun(journal, run);
    if (!own.ok) return undefined;
    const from = historyStartIn(own.value);
    let digest = '';
    for (const [at, event] of own.value.slice(from).entries()) {
      digest = digestWith(digest, event);
      if (digest !== facts.digest) continue;
      if (own.value.at(-1)?.type === 'run.moved' && !facts.isOver)
        await this.#reclaim(run, own.value);
      const later = own.value.slice(from + at + 1);
      return { sequence: from + at + 1, isEnded: isOverBy({ events: later }) === true };
    }
    const frames = await this.#store.readFrames(owner, facts);
    if (!frames) return undefined;
    const events = frames.flatMap((frame) => frame.events);
    for (const value of frames.flatMap(({ values }) => values)) await contents.store(value).written;
    for (const { body } of events)
      for (const hash of packagesIn(body))
        if (!(await this.#store.fetchPackage(hash))) return undefined;
    const expectedStreamSequence = own.value.length;
    const appended = await journal.append(runStream(run), events, { expectedStreamSequence });
    if (!appended.ok) return undefined;
    return { sequence: appended.value.lastStreamSequence, isEnded: false };
  }

  /**
   * Takes back a run that no node has resumed since it was handed over. A paused run stays paused.
   */
  async #reclaim(run: RunId, events: readonly RecordedEvent[]): Promise<void> {
    const { journal, node } = this.#parts;
    const isPaused = recordOf(events)?.paused !== undefined;
    const body = { node, ...(isPaused ? { isPaused } : {}) };
    await journal.append(runStream(run), [{ type: 'run.resumed', body }]);
  }
}

/** A signal that a run has missed, or a missed cancellation if `signal` is absent. */
export interface MissedCommand {
  readonly run: RunId;
  readonly signal?: { readonly name: string; readonly by: string; readonly value: Json };
}

interface CommandBody {
  readonly name: string;
  readonly by: string;
  readonly value: StoredValue;
  readonly outcome: Json;
}
