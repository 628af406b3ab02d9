/**
 * Deletes the objects of a partition to which nothing refers. An owner leaves them behind when it dies
 * between an upload and its record in the log, and they may hold data that has since been deleted.
 */
import { type Clock, type LogStore, resultOf, valueIn } from '../../contracts/index.ts';

export interface OrphansParts {
  readonly data: LogStore;
  readonly clock: Clock;
  /** The beginnings of the names of the partition's objects. Each ends with a dot. */
  readonly prefixes: readonly string[];
  /**
   * Returns a test of whether the partition refers to an object or is uploading it. `id` is the part of
   * the name between the prefix and the next dot.
   */
  readonly inUse: () => (id: string) => boolean;
  /** Returns whether it is certain that no other node has begun to write to the partition. */
  readonly isOwner: () => Promise<boolean>;
}

/** By then NATS has synced what the previous owner wrote, and a failover is over. */
const FIRST_MS = 180_000;
const EVERY_MS = 86_400_000;

export class Orphans {
  readonly #parts: OrphansParts;
  #dueAtMs: number;

  constructor(parts: OrphansParts) {
    this.#parts = parts;
    this.#dueAtMs = parts.clock.monotonicMs() + FIRST_MS;
  }

  /** Makes a pass if one is due. One that fails is soon due again. */
  async collect(): Promise<void> {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs < this.#dueAtMs) return;
    this.#dueAtMs = nowMs + FIRST_MS;
    const isDone = await resultOf(() => this.#pass());
    if (isDone.ok && isDone.value) this.#dueAtMs = nowMs + EVERY_MS;
  }

  async #pass(): Promise<boolean> {
    const { data, prefixes, inUse, isOwner } = this.#parts;
    for (const prefix of prefixes) {
      const chunks = data.list ? valueIn(await data.list(prefix)) : [];
      const isUsed = inUse();
      const orphans = chunks.filter((log) => !isUsed(log.slice(prefix.length).split('.')[0] ?? ''));
      if (orphans.length > 0 && !(await isOwner())) return false;
      for (const log of orphans) {
        const chunk = valueIn(await data.last(log));
        if (chunk) valueIn(await data.remove(log, chunk.sequence));
      }
    }
    return true;
  }
}
