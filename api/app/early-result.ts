/** The output that the owner of a run sends after it has confirmed the start, which saves the request for the result. */
import type { EarlyOutput } from './request-socket.ts';

/** The run may be erased or expire later, so an older output is not used. */
const FRESH_MS = 1_000;

export class EarlyResult {
  #output: Promise<EarlyOutput> | undefined;
  #expiry: NodeJS.Timeout | undefined;

  readonly expect = (output: Promise<EarlyOutput>): void => {
    this.#output = output;
    void output.then(() => {
      if (this.#output) this.#expiry = setTimeout(() => this.take(), FRESH_MS).unref();
    });
  };

  /** Returns the output once, if it is still to come or has just arrived. */
  take(): Promise<EarlyOutput> | undefined {
    const output = this.#output;
    this.#output = undefined;
    clearTimeout(this.#expiry);
    return output;
  }
}
