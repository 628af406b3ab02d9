/** A bounded list of the latest undelivered messages, which can be inspected and resent. */
import { type CorrelationId, LIMITS, type SkeinError } from '../contracts/index.ts';
import type { Envelope } from './envelope.ts';

/** A message that could not be delivered, and the reason. */
export interface DeadLetter {
  readonly id: number;
  readonly atMs: number;
  readonly to: string;
  readonly from: string | undefined;
  readonly type: string;
  readonly reason: SkeinError;
  readonly correlationId: CorrelationId | undefined;
}

interface Entry {
  readonly letter: DeadLetter;
  readonly envelope: Envelope;
}

export class DeadLetters {
  readonly #entries = new Map<number, Entry>();
  #total = 0;

  /** The total number of dead letters, including those evicted from the list. */
  get total(): number {
    return this.#total;
  }

  record(envelope: Envelope, reason: SkeinError, atMs: number): DeadLetter {
    const letter: DeadLetter = {
      id: ++this.#total,
      atMs,
      to: envelope.target.address,
      from: envelope.sender?.address,
      type: envelope.type,
      reason,
      correlationId: envelope.trace?.correlationId,
    };
    this.#entries.set(letter.id, { letter, envelope });
    if (this.#entries.size > LIMITS.deadLetters) this.#evictOldest();
    return letter;
  }

  list(): readonly DeadLetter[] {
    return [...this.#entries.values()].map((entry) => entry.letter);
  }

  /**
   * Removes a dead letter in order to resend it.
   * @returns undefined if it is not in the list
   */
  withdraw(id: number): Envelope | undefined {
    const entry = this.#entries.get(id);
    this.#entries.delete(id);
    return entry?.envelope;
  }

  #evictOldest(): void {
    for (const id of this.#entries.keys()) {
      this.#entries.delete(id);
      return;
    }
  }
}
