/** What the logs of a home come to, as a watch of the shared state tells: of however many entries, without their texts. */
import type { Json, NodeId, RunId, SharedState, StateChange } from '../../contracts/index.ts';

/** One entry of a log: a frame, or a part of one. */
export interface Entry {
  readonly run: RunId;
  /** Of this log, and no other that stood or will stand in its place, of the same run either. */
  readonly log: string;
  /** Of the logs of its home, from 1: the higher, the later. */
  readonly number: number;
  /** Of its frame, from 0. */
  readonly part: number;
  readonly by: NodeId;
  /** Of a `Frame`, as JSON. */
  readonly text: string;
  /** The next entry goes on with the text. */
  readonly isCut: boolean;
  /** Whether the run is over, when its frame says anything of that. */
  readonly isOver?: boolean;
  /** Of all events of the log up to here, where a frame ends. */
  readonly digest?: string;
}

/** The log that stands in a slot now. */
export interface LogFacts {
  readonly slot: number;
  readonly run: RunId;
  readonly log: string;
  readonly number: number;
  /** Whose its last entry is. */
  readonly by: NodeId;
  readonly isOver: boolean;
  /** Of all its events: whoever has them needs not read them. */
  readonly digest: string;
  /** Entries. */
  readonly length: number;
  /** Of its last entry: the higher, the later. */
  readonly revision: number;
}

export const logPrefix = (home: NodeId): string => `log.${home}.`;

type Seen = Omit<Entry, 'text'> & { readonly revision: number };

/** Follows the logs of one home until it is closed. */
export class HomeLogs {
  /** By slot, and there by place. */
  readonly #slots = new Map<number, Map<number, Seen>>();
  readonly #prefix: string;
  readonly #end: () => void;
  /** How often it was told something: what has been looked at once needs no second look before that grows. */
  changes = 0;
  #isWhole = false;
  #tell: () => void = () => undefined;

  constructor(state: SharedState, home: NodeId) {
    this.#prefix = logPrefix(home);
    const watched = state.watch(this.#prefix, (change) => this.#take(change));
    this.#end = watched.ok ? watched.value : () => undefined;
  }

  /** The last log of each run, those last written to first. Undefined: the state is away, or has not told them all. */
  all(): readonly LogFacts[] | undefined {
    if (!this.#isWhole) return undefined;
    const found = [...this.#slots].flatMap(([slot, entries]) => factsOf(slot, entries) ?? []);
    const byRun = new Map<RunId, LogFacts>();
    for (const facts of found.toSorted((a, b) => a.number - b.number)) byRun.set(facts.run, facts);
    return [...byRun.values()].toSorted((a, b) => b.revision - a.revision);
  }

  /** Settles when `all` knows them, or will not. */
  whole(): Promise<void> {
    return new Promise((resolve) => {
      this.#tell = resolve;
      if (this.#isWhole) resolve();
    });
  }

  close(): void {
    this.#end();
    this.#isWhole = false;
    this.#tell();
  }

  #take(change: StateChange): void {
    this.changes++;
    if (change.kind === 'begin') this.#slots.clear();
    if (change.kind === 'lost') this.#isWhole = false;
    if (change.kind === 'caught-up') {
      this.#isWhole = true;
      this.#tell();
    }
    if (change.kind !== 'entry' && change.kind !== 'deleted') return;
    const [slot = 0, place = 0] = change.key.slice(this.#prefix.length).split('.').map(Number);
    const entries = this.#slots.get(slot) ?? new Map<number, Seen>();
    this.#slots.set(slot, entries);
    if (change.kind === 'deleted') entries.delete(place);
    else entries.set(place, seenIn(change.value, change.revision));
  }
}

const seenIn = (value: Json, revision: number): Seen => {
  const { text: _, ...facts } = value as unknown as Entry;
  return { ...facts, revision };
};

function factsOf(slot: number, entries: ReadonlyMap<number, Seen>): LogFacts | undefined {
  const first = entries.get(0);
  if (!first) return undefined;
  let [last, length, isOver, digest] = [first, 0, false, ''];
  for (let entry: Seen | undefined = first; entry?.log === first.log; ) {
    last = entry;
    isOver = entry.isOver ?? isOver;
    digest = entry.digest ?? digest;
    entry = entries.get(++length);
  }
  const { run, log, number } = first;
  return { slot, run, log, number, by: last.by, isOver, digest, length, revision: last.revision };
}
