/**
 * The second host of a queue. It serves the other calls while a resident turn waits in the first. No
 * turn may hold it, so a turn that waits for another turn of the same queue is always answered.
 */
import type { Result, TimerHandle, Timers } from '../../contracts/index.ts';
import type { LeasedHost } from '../hosts/host-process.ts';
import type { HostedRun } from './hosted-run.ts';

export interface SpareHostOptions {
  readonly timers: Timers;
  /** Never rejects. */
  readonly lease: () => Promise<Result<LeasedHost>>;
  /** Called when `execute` is worth calling again. */
  readonly changed: () => void;
}

/** The process ends after a whole period without a call. Starting one costs about 1% of that. */
export const SPARE_IDLE_MS = 10_000;
/** A failed lease fails no call, because the first host may become free. It is retried this late. */
export const SPARE_RETRY_MS = 1_000;

export class SpareHost {
  readonly #options: SpareHostOptions;
  #host: LeasedHost | undefined;
  #latest: HostedRun | undefined;
  #timer: TimerHandle | undefined;
  #isLeasing = false;
  #wasUsed = false;
  #isClosed = false;

  constructor(options: SpareHostOptions) {
    this.#options = options;
  }

  get isAlive(): boolean {
    return this.#host?.isAlive() === true;
  }

  get memoryBytes(): number {
    return this.#host?.memoryBytes() ?? 0;
  }

  get isComputing(): boolean {
    return this.#latest?.isComputing === true;
  }

  /** Executes a run. If there is no process, it leases one instead, and the run stays runnable. */
  execute(run: HostedRun): void {
    if (!this.#host?.isAlive()) return void this.#lease();
    this.#latest = run;
    this.#wasUsed = true;
    this.#host.execute(run, { isSpare: true });
  }

  close(): void {
    this.#isClosed = true;
    this.release();
  }

  /** Ends the process. A run that waits in it is suspended. */
  release(): void {
    if (this.#isLeasing && !this.#isClosed) return;
    this.#latest = undefined;
    this.#timer?.cancel();
    this.#host?.dispose();
  }

  async #lease(): Promise<void> {
    if (this.#isLeasing || this.#isClosed) return;
    const { timers, lease, changed } = this.#options;
    const finish = (): void => {
      this.#isLeasing = false;
      changed();
    };
    this.#isLeasing = true;
    this.#timer?.cancel();
    const leased = await lease();
    this.#host = leased.ok ? leased.value : undefined;
    if (this.#isClosed) return this.close();
    if (leased.ok) {
      this.#endWhenIdle();
      finish();
    } else this.#timer = timers.after(SPARE_RETRY_MS, finish);
  }

  #endWhenIdle(): void {
    this.#wasUsed = false;
    this.#timer = this.#options.timers.after(SPARE_IDLE_MS, () => {
      if (this.#wasUsed || this.isComputing) return this.#endWhenIdle();
      // A run that waits in it is suspended, as after any loss of its host.
      this.#latest = undefined;
      this.#host?.dispose();
      this.#options.changed();
    });
  }
}
