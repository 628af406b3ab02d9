/**
 * What the nodes of a cluster know of each other's runs, so that none dies with its node. Each node writes its runs down for itself first, and
 * then here: a log for each, of which an entry is written once, by compare-and-set. So two nodes that both believe that a run is theirs meet at
 * the next entry: one of them has it, and the other learns that it has not.
 *
 *     log.<home>.<slot>.<place>   an entry; logs that are over are written over by later runs, the oldest first, so that the bucket does not grow
 *     home.<node>                 that the node has logs
 *     package.<hash>.<part>       a skill package that runs hold on to; one that is there is not written again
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
import { type Entry, HomeLogs, type LogFacts, logPrefix } from './owner-logs.ts';
import { PART_LENGTH, ReplicaStore } from './replica-store.ts';
import { digestWith, type Frame, isOverBy, startIn, untaped, wordOf } from './run-frames.ts';

/** Where a frame begins: in its log, and in the journal of this node. */
type Place = Pick<Shared, 'length' | 'digest' | 'sequence'>;

/** Where the record of a run stands, and how far this node has come with it. */
interface Shared {
  readonly run: RunId;
  readonly log: string;
  readonly number: number;
  readonly home: NodeId;
  readonly slot: number;
  /** Entries that there are. */
  length: number;
  /** Of the events in them. */
  digest: string;
  /** Events of the node's own journal that are in them. */
  sequence: number;
  /** Those that this life has written, each with how much is in it: the journal can tell them again. */
  readonly frames: (Place & Readonly<Record<keyof Frame, number>>)[];
  state: 'ours' | 'lost';
  /** Under way; whoever asks meanwhile waits for one more. */
  pushing: Promise<void> | undefined;
}

export interface SharedRunsParts {
  readonly state: SharedState;
  readonly node: NodeId;
  readonly journal: Journal;
  readonly contents: Contents;
  readonly timers: Timers;
  readonly random: Random;
  /** Whether there is another node that could go on with a run. */
  readonly isNeeded: () => boolean;
  /** Of this node, whose records stay as they are; default 100. */
  readonly endedRunsMax?: number | undefined;
}

const FRAME_EVENTS = 100;
/** Logs that are read at the same time. */
const READ_AT_ONCE = 16;
/** Of runs of a node that are over: so many logs, with so many entries each, stay as they are. */
const ENDED_RUNS_MAX = 100;
const ENTRIES_EACH = 10;
/** Logs that are looked after when the state may have lost writes: those written to last. */
const WRITTEN_MAX = 10_000;
const HOMES = 'home.';

/** The records of runs in the shared state of a cluster. */
export class SharedRuns {
  readonly #parts: SharedRunsParts;
  readonly #store: ReplicaStore;
  readonly #runs = new Map<RunId, Shared>();
  /** Of this node, that there are. */
  #slots = 0;
  /** Those of them whose runs are over, the oldest first, with their entries: as long as these stand others know how the runs ended. */
  readonly #over = new Map<number, number>();
  /** By home and slot: the log that this life has written to there, over or not. */
  readonly #written = new Map<string, Shared>();
  /** The number of the last log of this node. */
  #number = 0;
  /** Runs of this node that another was the last to go on with. */
  readonly elsewhere = new Set<RunId>();
  #isClosed = false;

  constructor(parts: SharedRunsParts) {
    const { state, journal, contents, timers } = parts;
    this.#parts = parts;
    this.#store = new ReplicaStore({ state, journal, contents, timers });
  }

  /** Says that there are logs of this node, and tells of every node that has some. @returns what ends it */
  homes(onHome: (home: NodeId) => void): () => void {
    const { state, node } = this.#parts;
    void this.#store.write(`${HOMES}${node}`, null);
    let wasAway = false;
    const watched = state.watch(HOMES, (change) => {
      wasAway ||= change.kind === 'lost';
      if (change.kind === 'caught-up' && wasAway) void this.#restore();
      if (change.kind === 'entry') onHome(change.key.slice(HOMES.length) as NodeId);
    });
    return watched.ok ? watched.value : () => undefined;
  }

  /** Settles when all that the journal has of a run is here too: `lost` when another node has gone on with it. Waits while the state is away. */
  async keep(runId: RunId): Promise<'kept' | 'lost'> {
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

  /** Whether something of it is on its way to the others. */
  isBehind(runId: RunId): boolean {
    return this.#runs.get(runId)?.pushing !== undefined;
  }

  /** Whether there is a log of it here. */
  has(runId: RunId): boolean {
    return this.#runs.has(runId);
  }

  /** The run is over: its place is free for the next, unless another node has gone on with it. */
  end(runId: RunId): void {
    const shared = this.#runs.get(runId);
    this.release(runId);
    if (shared?.state !== 'ours' || shared.home !== this.#parts.node) return;
    this.elsewhere.delete(runId);
    this.#over.set(shared.slot, shared.length);
  }

  /** Another node goes on with it. */
  release(runId: RunId): void {
    const shared = this.#runs.get(runId);
    this.#runs.delete(runId);
    if (shared?.home === this.#parts.node) this.elsewhere.add(runId);
  }

  /** Runs whose logs are at a home, as this node has them now. */
  runsOf(home: NodeId): readonly RunId[] {
    return [...this.#runs].flatMap(([run, shared]) => (shared.home === home ? run : []));
  }

  /** To be closed. */
  logsOf(home: NodeId): HomeLogs {
    return new HomeLogs(this.#parts.state, home);
  }

  /**
   * What earlier lives of this node have left: tells of the runs to which it has written last, and learns which others have gone on with.
   * Nothing is to be shared before: a new log could stand where one is that nobody has read. @returns false while the logs are not known
   */
  async recall(logs: HomeLogs, onRuns: (runs: readonly RunId[]) => void): Promise<boolean> {
    const { node } = this.#parts;
    const all = logs.all();
    for (const { run, slot, number } of all ?? []) {
      this.#number = Math.max(this.#number, number);
      this.#slots = Math.max(this.#slots, slot + 1);
      this.elsewhere.add(run);
    }
    // What stands in the others a later log of the same run has made void.
    const inUse = new Set((all ?? []).map(({ slot }) => slot));
    for (let slot = 0; slot < this.#slots; slot++) if (!inUse.has(slot)) this.#over.set(slot, 0);
    const own = (all ?? []).filter(({ isOver, by }) => !isOver && by === node);
    await this.#takeAll(node, own, onRuns);
    const over = (all ?? []).filter(({ isOver }) => isOver);
    await this.#takeAll(node, over.toReversed(), onRuns);
    return all !== undefined;
  }

  /**
   * Tells of runs of a home that have no end, now in this node's own journal too; the last to be written to come first. Whoever goes on with one
   * writes the next entry of its log, and so finds out whether it is theirs. @returns false when some could not be read or written now
   */
  async adopt(
    home: NodeId,
    all: ReturnType<HomeLogs['all']>,
    onRuns: (runs: readonly RunId[]) => void,
  ): Promise<boolean> {
    const isOwn = home === this.#parts.node;
    // How it ended elsewhere its own node has to know too.
    const isWanted = ({ isOver, run }: LogFacts) => !isOver || (isOwn && this.elsewhere.has(run));
    return all !== undefined && this.#takeAll(home, all.filter(isWanted), onRuns);
  }

  /** Has in this node's own journal too how the last runs of a home ended that is gone. */
  async remember(home: NodeId, all: ReturnType<HomeLogs['all']>): Promise<void> {
    const ended = (all ?? []).filter(({ isOver }) => isOver);
    await this.#takeAll(home, ended, () => undefined);
  }

  /** Runs of this node that another has gone on with while it could not be reached. */
  overtaken(logs: HomeLogs): readonly RunId[] {
    const { node } = this.#parts;
    return (logs.all() ?? []).flatMap(({ run, log, by, length }) => {
      const known = this.#runs.get(run);
      return known?.log === log && by !== node && length > known.length ? run : [];
    });
  }

  /**
   * What people have said here to runs that others have gone on with since. It is not in their logs when the cluster was away then, and nobody but this
   * node knows it.
   */
  async unheard(logs: HomeLogs): Promise<readonly Unheard[]> {
    const { node, journal } = this.#parts;
    const found: Unheard[] = [];
    for (const facts of (logs.all() ?? []).filter(({ by }) => by !== node)) {
      const { run } = facts;
      const own = await readRun(journal, run);
      const frames = own.ok ? await this.#store.readFrames(node, facts) : undefined;
      if (!own.ok || !frames) continue;
      const told = new Set(frames.flatMap(({ events }) => events.map((event) => wordOf(event))));
      const words = own.value.slice(startIn(own.value)).filter((event) => !told.has(wordOf(event)));
      for (const { type, body } of words) {
        const { name, by, value, outcome } = Object(body) as Partial<Word>;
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

  /** Settles when all that was to be written is. */
  async settled(): Promise<void> {
    await Promise.all([...this.#runs.values()].map(({ pushing }) => pushing));
  }

  close(): void {
    this.#isClosed = true;
    this.#store.close();
  }

  #begin(runId: RunId): Shared {
    const slot = this.#place();
    const shared: Shared = {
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

  /** Where a log may stand: a new place as long as few stand that are over. */
  #place(): number {
    const entries = [...this.#over.values()].reduce((sum, length) => sum + length, 0);
    const [oldest] = this.#over.keys();
    const { endedRunsMax = ENDED_RUNS_MAX } = this.#parts;
    const isRoomy = this.#over.size < endedRunsMax && entries < endedRunsMax * ENTRIES_EACH;
    if (oldest === undefined || isRoomy) return this.#slots++;
    this.#over.delete(oldest);
    return oldest;
  }

  async #push(shared: Shared): Promise<void> {
    const known = shared.length === 0 ? await readRun(this.#parts.journal, shared.run) : undefined;
    if (known?.ok) shared.sequence = startIn(known.value);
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
   * The state is back, and a server that lost its power has lost its last writes. They are written again, each as it was and where it
   * was: whoever goes on with a log that ends too early would do once more what is done.
   */
  async #restore(): Promise<void> {
    const { node } = this.#parts;
    this.#store.clearRevisions();
    await this.#store.write(`${HOMES}${node}`, null);
    for (const [home, written] of Map.groupBy([...this.#written.values()], (each) => each.home)) {
      const logs = this.logsOf(home);
      await logs.whole();
      const all = logs.all();
      logs.close();
      // It is away again, and this is done anew when it is back.
      if (!all) return;
      const digests = new Map(all.map(({ log, digest }) => [log, digest]));
      for (let at = 0; at < written.length; at += READ_AT_ONCE) {
        const some = written.slice(at, at + READ_AT_ONCE);
        await Promise.all(some.map((each) => this.#writeAgain(each, digests.get(each.log))));
      }
    }
    await this.#store.restorePackages();
  }

  /** The frames behind what the state has of a log. All, where that is not what this node wrote: one may be another's by now. */
  async #writeAgain(shared: Shared, found: string | undefined): Promise<void> {
    if (found === shared.digest) return;
    const from = shared.frames.findIndex(({ digest }) => digest === found);
    const lost = shared.frames.slice(Math.max(0, from));
    for (const { events, values, ...place } of lost) {
      const frame = await this.#frameAfter(shared.run, place.sequence, events);
      // One that is not as it was would look like that of another node.
      const isSame = frame.events.length === events && frame.values.length === values;
      if (!isSame || shared.state === 'lost') return;
      await this.#append(shared, place, frame);
    }
  }

  async #frameAfter(run: RunId, sequence: number, limit: number): Promise<Frame> {
    const range = { afterStreamSequence: sequence, limit };
    const page = await this.#parts.journal.read(runStream(run), range);
    // When it happened goes along: the journal of another node has the time at which it heard of it.
    const events = (page.ok ? page.value : []).map(({ type, body, atMs }) => ({
      type,
      body: { atMs, ...untaped(body) },
    }));
    return { events, values: await this.#valuesOf(events) };
  }

  /** What the events speak of; packages go to a place of their own. */
  async #valuesOf(events: readonly JournalEvent[]): Promise<readonly Json[]> {
    const values: Json[] = [];
    for (const { body } of events) {
      const packages = packagesIn(body);
      for (const hash of packages) await this.#store.keepPackage(hash);
      for (const hash of hashesIn(body)) {
        if (packages.includes(hash)) continue;
        const value = await loadValue({ hash, bytes: 0 }, this.#parts.journal);
        if (value.ok) values.push(value.value);
      }
    }
    return values;
  }

  /** Writes a frame at a place, and moves that past it. */
  async #append(shared: Shared, place: Place, frame: Frame): Promise<void> {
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
    home: NodeId,
    all: readonly LogFacts[],
    onRuns: (runs: readonly RunId[]) => void,
  ): Promise<boolean> {
    const wanted = all.filter(({ run }) => !this.#runs.has(run));
    let isWhole = true;
    for (let at = 0; at < wanted.length && !this.#isClosed; at += READ_AT_ONCE) {
      const some = wanted.slice(at, at + READ_AT_ONCE);
      const taken = await Promise.all(some.map((facts) => this.#take(home, facts)));
      isWhole &&= !taken.includes('unknown');
      onRuns(some.flatMap(({ run }, place) => (taken[place] === 'ours' ? run : [])));
    }
    return isWhole;
  }

  /** What a log says is in the journal of this node then. `unknown`: it could not be read or written now. */
  async #take(home: NodeId, facts: LogFacts): Promise<'ours' | 'over' | 'unknown'> {
    const { run, log, number, slot, length, digest, isOver } = facts;
    const copied = await this.#copyHere(home, facts);
    if (copied === undefined) return 'unknown';
    const { sequence, isEnded } = copied;
    this.elsewhere.delete(run);
    if (isOver && home === this.#parts.node) this.#over.set(slot, length);
    if (isOver) return 'over';
    this.#runs.set(run, {
      log,
      number,
      home,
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
    // It died before it could tell the others how the run ended: they would do it once more.
    void this.keep(run).then(() => this.end(run));
    return 'over';
  }

  /**
   * Into the journal of this node, unless it has all of it: then it may have more. What stands there of the run from before is void: its record
   * begins anew. @returns how many events there are of the log, and whether this node knows more: that the run has ended
   */
  async #copyHere(
    home: NodeId,
    facts: LogFacts,
  ): Promise<{ readonly sequence: number; readonly isEnded: boolean } | undefined> {
    const { journal, contents } = this.#parts;
    const { run } = facts;
    const own = await readRun(journal, run);
    if (!own.ok) return undefined;
    const from = startIn(own.value);
    let digest = '';
    for (const [at, event] of own.value.slice(from).entries()) {
      digest = digestWith(digest, event);
      if (digest !== facts.digest) continue;
      if (own.value.at(-1)?.type === 'run.moved' && !facts.isOver)
        await this.#comesBack(run, own.value);
      const later = own.value.slice(from + at + 1);
      return { sequence: from + at + 1, isEnded: isOverBy({ events: later }) === true };
    }
    const frames = await this.#store.readFrames(home, facts);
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

  /** Nobody has gone on with it since this node gave it away. Whoever paused it then has not let it go on. */
  async #comesBack(run: RunId, events: readonly RecordedEvent[]): Promise<void> {
    const { journal, node } = this.#parts;
    const isPaused = recordOf(events)?.paused !== undefined;
    const body = { node, ...(isPaused ? { isPaused } : {}) };
    await journal.append(runStream(run), [{ type: 'run.resumed', body }]);
  }
}

/** Something that a person has said to a run; without a signal: that it is to end. */
export interface Unheard {
  readonly run: RunId;
  readonly signal?: { readonly name: string; readonly by: string; readonly value: Json };
}

interface Word {
  readonly name: string;
  readonly by: string;
  readonly value: StoredValue;
  readonly outcome: Json;
}
