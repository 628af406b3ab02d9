/**
 * Watches the shared state for the replicated logs of one owner node, and summarizes them without
 * keeping their content.
 */
import type { Json, NodeId, RunId, SharedState, StateChange } from '../../contracts/index.ts';

/** One entry of a replicated log: a frame, or a part of one. */
export interface Entry {
  readonly run: RunId;
  /**
   * A unique ID, which tells this log from any other that uses the same slot, even for the same
   * run.
   */
  readonly log: string;
  /** The log's sequence number on its owner node, from 1. */
  readonly number: number;
  /** The index of this part within its frame, from 0. */
  readonly part: number;
  readonly by: NodeId;
  /** A part of the JSON text of a `Frame`. */
  readonly text: string;
  /** The text continues in the next entry. */
  readonly isCut: boolean;
  /** Whether the run has finished. Set only if the frame changes that. */
  readonly isOver?: boolean;
  /** The digest of all events so far. Set on the last part of a frame. */
  readonly digest?: string;
}

/** A summary of the log that currently occupies a slot. */
export interface LogFacts {
  readonly slot: number;
  readonly run: RunId;
  readonly log: string;
  readonly number: number;
  /** The node that wrote the last entry. */
  readonly by: NodeId;
  readonly isOver: boolean;
  /** The digest of all its events. A node that already has them need not read the log. */
  readonly digest: string;
  /** The number of entries. */
  readonly length: number;
  /** The revision of the last entry. A higher revision is more recent. */
  readonly revision: number;
}

export const logPrefix = (owner: NodeId): string => `log.${owner}.`;

type Seen = Omit<Entry, 'text'> & { readonly revision: number };

/** Watches the logs of one owner node until it is closed. */
export class OwnerLogs {
  /** The entries by slot, then by position. */
  readonly #slots = new Map<number, Map<number, Seen>>();
  readonly #prefix: string;
  readonly #end: () => void;
  /** The number of updates received. The logs need no new scan until it grows. */
  changes = 0;
  #isCaughtUp = false;
  #notify: () => void = () => undefined;

  constructor(state: SharedState, owner: NodeId) {
    this.#prefix = logPrefix(owner);
    const watched = state.watch(this.#prefix, (change) => this.#take(change));
    this.#end = watched.ok ? watched.value : () => undefined;
  }

  /**
   * Returns the latest log of each run, most recently written first. Undefined while the shared
   * state is unavailable or the watch has not caught up.
   */
  all(): readonly LogFacts[] | undefined {
    if (!this.#isCaughtUp) return undefined;
    const found = [...this.#slots].flatMap(([slot, entries]) => factsOf(slot, entries) ?? []);
    const byRun = new Map<RunId, LogFacts>();
    for (const facts of found.toSorted((a, b) => a.number - b.number)) byRun.set(facts.run, facts);
    return [...byRun.values()].toSorted((a, b) => b.revision - a.revision);
  }

  /** Settles when the watch has caught up or is closed. */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#notify = resolve;
      if (this.#isCaughtUp) resolve();
    });
  }

  close(): void {
    this.#end();
    this.#isCaughtUp = false;
    this.#notify();
  }

  #take(change: StateChange): void {
    this.changes++;
    if (change.kind === 'begin') this.#slots.clear();
    if (change.kind === 'lost') this.#isCaughtUp = false;
    if (change.kind === 'caught-up') {
      this.#isCaughtUp = true;
      this.#notify();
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
