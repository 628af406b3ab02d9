/**
 * A node's watched copy of one actor type's directory: which nodes host the type, and which keys
 * have a pending reminder. The lease watch adds the owner of each key. Every node thus has the full
 * directory, and a message takes one hop.
 */
import type { Json, Result, SharedState, StateChange } from '../../contracts/index.ts';
import { type DueEntry, readDueEntry } from './reminder-index.ts';

export const hostKey = (kind: string, node: string): string => `dir.${kind}.host.${node}`;
export const duePrefix = (kind: string): string => `dir.${kind}.due.`;

export class Directory {
  readonly #hostPrefix: string;
  readonly #duePrefix: string;
  readonly #onChange: () => void;
  #hosts = new Map<string, Json>();
  #due = new Map<string, DueEntry>();
  #snapshot: { hosts: Map<string, Json>; due: Map<string, DueEntry> } | undefined;
  #isKnown = false;

  constructor(kind: string, onChange: () => void) {
    this.#hostPrefix = hostKey(kind, '');
    this.#duePrefix = duePrefix(kind);
    this.#onChange = onChange;
  }

  /** Starts the watch and returns a function that stops it. Fails as `SharedState.watch` does. */
  watch(state: SharedState, kind: string): Result<() => void> {
    return state.watch(`dir.${kind}.`, (change) => this.#apply(change));
  }

  /** Whether the first snapshot has loaded. Nothing can be placed before that. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  hosts(node: string): boolean {
    return this.#hosts.has(node);
  }

  /** False if no node has hosted the actor type for a week. */
  get hasHosts(): boolean {
    return this.#hosts.size > 0;
  }

  /** Returns the hosts that last announced themselves before `wallMs`. */
  hostsBefore(wallMs: number): readonly string[] {
    return [...this.#hosts].flatMap(([node, value]) => {
      const { atMs } = Object(value) as { readonly atMs?: unknown };
      return typeof atMs === 'number' && atMs >= wallMs ? [] : [node];
    });
  }

  /**
   * Returns the wall-clock time of the key's next reminder. The actor's record may have a later
   * time.
   */
  dueAtMs(stateKey: string): number | undefined {
    return this.#due.get(stateKey)?.atMs;
  }

  /** Returns up to `max` keys whose reminders are due. */
  dueBy(nowMs: number, max: number): readonly DueEntry[] {
    const found: DueEntry[] = [];
    for (const entry of this.#due.values()) {
      if (found.length >= max) break;
      if (entry.atMs <= nowMs) found.push(entry);
    }
    return found;
  }

  get hasDue(): boolean {
    return this.#due.size > 0;
  }

  #apply(change: StateChange): void {
    switch (change.kind) {
      case 'begin':
        this.#snapshot = { hosts: new Map(), due: new Map() };
        return;
      case 'entry':
        this.#put(change.key, change.value);
        break;
      case 'deleted':
        for (const { hosts, due } of this.#tables) {
          if (change.key.startsWith(this.#hostPrefix))
            hosts.delete(change.key.slice(this.#hostPrefix.length));
          due.delete(change.key);
        }
        break;
      case 'caught-up':
        if (this.#snapshot) {
          this.#hosts = this.#snapshot.hosts;
          this.#due = this.#snapshot.due;
        }
        this.#snapshot = undefined;
        this.#isKnown = true;
        break;
      case 'lost':
        // Keep the stale view. It is safe to use, because leases decide ownership.
        return;
    }
    if (this.#snapshot === undefined) this.#onChange();
  }

  get #tables() {
    return [{ hosts: this.#hosts, due: this.#due }, ...(this.#snapshot ? [this.#snapshot] : [])];
  }

  #put(key: string, value: Json): void {
    for (const { hosts, due } of this.#tables) {
      if (key.startsWith(this.#hostPrefix)) hosts.set(key.slice(this.#hostPrefix.length), value);
      const entry = key.startsWith(this.#duePrefix) ? readDueEntry(value) : undefined;
      if (entry) due.set(key, entry);
    }
  }
}
