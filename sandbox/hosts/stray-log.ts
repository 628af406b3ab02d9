/** Logs the errors that unsandboxed runs leave behind, each under the run that caused it. */
import { keepNewest } from '../../contracts/index.ts';
import { STRAYS_MAX } from '../protocol/frames.ts';

/** An error of a run before these is logged under the oldest of them. */
const RUNS_MAX = 1_000;

export class StrayLog {
  readonly #logs = new Map<number, (message: string) => void>();
  #allowed = 0;

  add(run: number, log: (message: string) => void): void {
    keepNewest(this.#logs, run, log, RUNS_MAX);
    this.#allowed += STRAYS_MAX;
  }

  /** Returns false if the process has no unsandboxed run, or has sent more errors than it may. */
  write(run: number, message: string): boolean {
    if (this.#allowed === 0) return false;
    this.#allowed--;
    const own = this.#logs.get(run);
    if (own) own(message);
    else this.#logs.values().next().value?.(`${message} (caused by an earlier run)`);
    return true;
  }
}
