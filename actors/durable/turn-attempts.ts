/**
 * Tells a turn that is repeated after an interruption from one that is retried after its own failure. The first must not
 * repeat its calls of other actors. The second needs new replies, or a turn that has thrown because of a reply would fail forever.
 */
import { keepNewest, type Random } from '../../contracts/index.ts';

const TASKS_MAX = 10_000;
const ID_BYTES = 8;

/** A node that takes an actor over knows of no failure. Its first attempt may get the first replies again, and its next gets new ones. */
export class TurnAttempts {
  readonly #ids = new Map<string, string>();

  /** Returns a text that is part of the idempotency keys of the turn's calls. */
  idOf(task: string): string | undefined {
    return this.#ids.get(task);
  }

  fail(task: string, random: Random): void {
    keepNewest(this.#ids, task, Buffer.from(random.bytes(ID_BYTES)).toString('hex'), TASKS_MAX);
  }
}
