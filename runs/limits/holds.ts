/**
 * The pauses and Retry-After times of dependencies, with one entry of the key-value store for each owner. Every
 * node has a copy, so a call checks them without a request. A node that changes one has the others read it again.
 */
import {
  type Clock,
  type KeyValue,
  RequestCoalescer,
  type Result,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { type Dependency, idOf } from './dependency.ts';

export type Hold = {
  readonly paused?: { readonly by: string; readonly atMs: number };
  /** The wall-clock time before which no call starts. */
  readonly retryAtMs?: number;
};

export interface HoldsParts {
  readonly values: KeyValue;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Called when the holds of an owner have been read. */
  readonly onRead: (owner: string) => void;
}

type Stored = readonly (readonly [name: string, hold: Hold])[];

/** Namespaces below `skill/` move with a node that joins a cluster. */
const SPACE = 'skill/_call-holds';
/** A copy that is in use is read again after this time, in case the node has missed a notice. */
const REFRESH_MS = 10_000;
/** Beyond this many, a Retry-After holds only on its own node, so that the entry has room for pauses. */
const STORED_DELAYS_MAX = 200;
const NONE: Hold = {};

export class Holds {
  readonly #parts: HoldsParts;
  readonly #reads: RequestCoalescer;
  readonly #copies = new Map<string, { holds: ReadonlyMap<string, Hold>; readAtMs: number }>();
  /** The Retry-After times that this node has learnt, which apply before they are stored. */
  readonly #delays = new Map<string, number>();

  constructor(parts: HoldsParts) {
    this.#parts = parts;
    this.#reads = new RequestCoalescer(parts.timers);
  }

  isLoaded(owner: string): boolean {
    return this.#copies.has(owner);
  }

  /** Fails as the store does. */
  load(owner: string): Promise<Result<void>> {
    const { values, clock, onRead } = this.#parts;
    return this.#reads.ask(owner, async () => {
      const entry = await values.get(SPACE, owner);
      if (!entry.ok) return entry;
      const holds = new Map((entry.value?.value ?? []) as Stored);
      this.#copies.set(owner, { holds, readAtMs: clock.monotonicMs() });
      onRead(owner);
      return success(undefined);
    });
  }

  /** Returns the names of an owner's dependencies that have had a hold. */
  names(owner: string): readonly string[] {
    return [...(this.#copies.get(owner)?.holds.keys() ?? [])];
  }

  /** Returns what holds a dependency now, or undefined until that is known. */
  of(dependency: Dependency): Hold | undefined {
    const { clock } = this.#parts;
    const copy = this.#copies.get(dependency.owner);
    if (!copy) return undefined;
    if (clock.monotonicMs() - copy.readAtMs > REFRESH_MS) {
      copy.readAtMs = clock.monotonicMs();
      void this.load(dependency.owner);
    }
    const stored = copy.holds.get(dependency.name);
    if (!stored && this.#delays.size === 0) return NONE;
    const retryAtMs = Math.max(stored?.retryAtMs ?? 0, this.#delays.get(idOf(dependency)) ?? 0);
    if (retryAtMs <= clock.wallMs()) this.#delays.delete(idOf(dependency));
    return this.#current({ ...stored, retryAtMs });
  }

  /** Applies a Retry-After on this node. Returns false if a later one applies already. */
  delay(dependency: Dependency, retryAtMs: number): boolean {
    if (retryAtMs <= (this.of(dependency)?.retryAtMs ?? 0)) return false;
    this.#delays.set(idOf(dependency), retryAtMs);
    return true;
  }

  /** Stores the latest Retry-After of this node. Fails as the store does. */
  storeDelay(dependency: Dependency): Promise<Result<void>> {
    return this.#reads.ask(`delay ${idOf(dependency)}`, () =>
      this.#change(dependency, (hold, count) => {
        const retryAtMs = Math.max(hold.retryAtMs ?? 0, this.#delays.get(idOf(dependency)) ?? 0);
        return count < STORED_DELAYS_MAX ? { ...hold, retryAtMs } : hold;
      }),
    );
  }

  /** Pauses a dependency, or resumes it if `by` is undefined. Fails as the store does. */
  setPaused(dependency: Dependency, by: string | undefined): Promise<Result<void>> {
    const atMs = Math.floor(this.#parts.clock.wallMs());
    return this.#change(dependency, ({ paused, ...rest }) =>
      by === undefined ? rest : { ...rest, paused: paused ?? { by, atMs } },
    );
  }

  #current({ paused, retryAtMs = 0 }: Hold): Hold {
    return {
      ...(paused && { paused }),
      ...(retryAtMs > this.#parts.clock.wallMs() && { retryAtMs }),
    };
  }

  async #change(
    { owner, name }: Dependency,
    change: (hold: Hold, count: number) => Hold,
  ): Promise<Result<void>> {
    const { values } = this.#parts;
    for (;;) {
      const entry = await values.get(SPACE, owner);
      if (!entry.ok) return entry;
      const holds = new Map((entry.value?.value ?? []) as Stored);
      holds.set(name, change(holds.get(name) ?? NONE, holds.size));
      const next = [...holds]
        .map(([each, hold]): [string, Hold] => [each, this.#current(hold)])
        .filter(([, hold]) => hold.paused ?? hold.retryAtMs);
      const expectedRevision = entry.value?.revision ?? 0;
      const stored = await values.put(SPACE, owner, next, { expectedRevision });
      if (stored.ok) return this.load(owner);
      if (stored.error.code !== 'JOURNAL_CONFLICT') return stored;
    }
  }
}
