/**
 * Applies the kill switch to work that the node does for skills outside their threads. A call
 * starts only if it is not halted, and a later halt aborts it.
 */
import type { Json, Result, SkeinError } from '../../contracts/index.ts';
import type { HaltCheck, HaltSubject } from './active-orders.ts';

interface InFlight {
  readonly subject: HaltSubject;
  readonly giveUp: (error: SkeinError) => void;
}

/** Tracks in-flight calls so that a halt order can abort them. */
export class HaltableCalls {
  readonly #judge: HaltCheck;
  readonly #inFlight = new Set<InFlight>();

  constructor(judge: HaltCheck) {
    this.#judge = judge;
  }

  /**
   * Returns the result of `call`, or aborts its signal and fails with HALTED. Rejects if `call`
   * rejects.
   */
  async serve(
    { skill, tenant }: HaltSubject,
    call: (signal: AbortSignal) => Promise<Result<Json>>,
  ): Promise<Result<Json>> {
    const subject = {
      skill,
      tenant,
    };
    const refusal = this.#judge(subject);
    if (refusal) return { ok: false, error: refusal };
    const abort = new AbortController();
    const halted = Promise.withResolvers<Result<Json>>();
    const giveUp = (error: SkeinError): void => {
      halted.resolve({ ok: false, error });
      abort.abort();
    };
    const inFlight = { subject, giveUp };
    this.#inFlight.add(inFlight);
    try {
      return await Promise.race([call(abort.signal), halted.promise]);
    } finally {
      this.#inFlight.delete(inFlight);
    }
  }

  /** Aborts the calls that are now halted and returns their number. */
  halt(): number {
    let count = 0;
    for (const { subject, giveUp } of this.#inFlight) {
      const error = this.#judge(subject);
      if (!error) continue;
      giveUp(error);
      count++;
    }
    return count;
  }
}
