/** The storage of an actor under test, ordered like a node's. */
import type { ReadableStorage } from '../../actors/index.ts';
import {
  failure,
  type Json,
  LIMITS,
  type Result,
  type StorageRange,
  success,
  type TurnOutput,
} from '../../contracts/index.ts';

const compareKeys = (one: string, other: string): number =>
  Buffer.compare(Buffer.from(one), Buffer.from(other));

/** It is immutable, so a failed turn leaves nothing to roll back. */
export class MemoryStorage {
  /** In the order of their keys. */
  readonly entries: readonly [string, Json][];
  readonly #values: ReadonlyMap<string, Json>;

  constructor(entries: Iterable<[string, Json]> = []) {
    this.entries = [...entries].sort(([one], [other]) => compareKeys(one, other));
    this.#values = new Map(this.entries);
  }

  /** Returns what a turn reads, given the sequence of the actor's latest event and its connections. */
  readable(lastEvent = 0, connections: ReadableStorage['connections'] = () => []): ReadableStorage {
    return {
      get: (key) => this.#values.get(key),
      range: (range) => this.#range(range),
      lastEvent: () => lastEvent,
      connections,
    };
  }

  #range({ prefix = '', start = '', end, limit, reverse }: StorageRange = {}): [string, Json][] {
    const found = this.entries.filter(
      ([key]) =>
        key.startsWith(prefix) &&
        compareKeys(key, start) >= 0 &&
        (end === undefined || compareKeys(key, end) < 0),
    );
    return (reverse ? found.reverse() : found).slice(0, limit);
  }

  /** Returns the storage after a turn. Fails with ARGUMENT_INVALID for a key that is too long. */
  after({ writes }: TurnOutput): Result<MemoryStorage> {
    if (!writes) return success(this);
    const values = new Map(this.#values);
    for (const { key, value } of writes) {
      const bytes = Buffer.byteLength(key);
      if (bytes > LIMITS.actorStorageKeyBytes) {
        const expected = `at most ${LIMITS.actorStorageKeyBytes} bytes`;
        return failure('ARGUMENT_INVALID', { argument: 'key', found: `${bytes} bytes`, expected });
      }
      if (value === undefined) values.delete(key);
      else values.set(key, value);
    }
    return success(new MemoryStorage(values));
  }
}
