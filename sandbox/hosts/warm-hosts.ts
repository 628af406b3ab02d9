/**
 * A pool of ready, unassigned host processes that have never run a tenant's code. Taking one refills the
 * pool in the background, one start at a time, so that starts do not compete for CPU.
 */
import type { Timers } from '../../contracts/index.ts';
import type { WarmUp } from '../run/run-request.ts';
import type { HostProcess } from './host-process.ts';

export interface WarmHostsOptions {
  /** Processes kept ready; 0 turns warming off. */
  readonly size: number;
  readonly start: () => HostProcess;
  /** False while the sandbox may start no more processes. */
  readonly hasCapacity: () => boolean;
  readonly timers: Timers;
}

/**
 * Spawning a process blocks the thread for milliseconds, so the run that took the last host goes
 * first.
 */
const REFILL_AFTER_MS = 100;
/** Refilling stops after this many consecutive failed starts. The next `take` tries again. */
const FAILED_STARTS_MAX = 3;

export class WarmHosts {
  /** What each host executes when it joins the pool. */
  warmUp: WarmUp | undefined;
  readonly #options: WarmHostsOptions;
  readonly #ready: HostProcess[] = [];
  #starting = false;
  #failedStarts = 0;
  #closed = false;

  constructor(options: WarmHostsOptions) {
    this.#options = options;
  }

  /** Adds the first ready host to the pool and starts the rest in the background. */
  add(host: HostProcess): void {
    this.#keep(host);
    this.refill();
  }

  /** Adds a host to the pool. If it exits unused it is replaced, which counts as a failed start. */
  #keep(host: HostProcess): void {
    if (this.warmUp) host.warmUp(this.warmUp);
    this.#ready.push(host);
    void host.gone.then(() => {
      if (!this.#ready.includes(host)) return;
      this.#ready.splice(this.#ready.indexOf(host), 1);
      this.#failedStarts++;
      this.refill();
    });
  }

  /** Returns a live, unused host, or undefined if none is ready. */
  take(): HostProcess | undefined {
    this.#failedStarts = 0;
    let host = this.#ready.shift();
    while (host && !host.isAlive()) host = this.#ready.shift();
    this.refill();
    return host;
  }

  get readyCount(): number {
    return this.#ready.filter((host) => host.isAlive()).length;
  }

  refill(): void {
    if (this.#closed || this.#starting || this.readyCount >= this.#options.size) return;
    if (this.#failedStarts >= FAILED_STARTS_MAX || !this.#options.hasCapacity()) return;
    this.#starting = true;
    this.#options.timers.after(REFILL_AFTER_MS, () => void this.#startOne());
  }

  /** Stops refilling. The processes themselves belong to the sandbox, which kills them. */
  close(): void {
    this.#closed = true;
    this.#ready.length = 0;
  }

  async #startOne(): Promise<void> {
    if (!this.#closed && this.#options.hasCapacity()) {
      const host = this.#options.start();
      const ready = await host.ready;
      if (!ready.ok) this.#failedStarts++;
      else if (this.#closed) host.kill();
      else this.#keep(host);
    }
    this.#starting = false;
    this.refill();
  }
}
