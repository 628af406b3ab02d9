/**
 * Lowers the scheduling priority of a host while one call keeps computing. Each host is a session of its
 * own, and a kernel with autogroups divides the CPU between sessions whatever the `nice` value of their
 * processes. Ten skills in endless loops would leave the node an eleventh, and delay the kill switch.
 *
 * Only CPU time counts, or a call that is starved on a busy machine would be penalized further.
 */
import type { ProcessHandle, TimerHandle, Timers } from '../../contracts/index.ts';
import { HOST_PRIORITY } from '../confinement/launch.ts';

/** Each five steps of `nice` leave a third of the weight. */
const LEVELS = [
  { afterCpuMs: 250, nice: HOST_PRIORITY },
  { afterCpuMs: 50, nice: 5 },
] as const;
/** Most calls end before the first poll. Reading the CPU time costs more than a short call. */
const POLL_INTERVAL_MS = 250;

export class HostPriority {
  readonly #handle: Pick<ProcessHandle, 'processorTimes' | 'yieldProcessor'>;
  readonly #timers: Timers;
  #nice = 0;
  #poll: TimerHandle | undefined;

  constructor(handle: ProcessHandle, timers: Timers) {
    this.#handle = handle;
    this.#timers = timers;
  }

  /** Restores the normal priority for a new call, and watches it until `stop`. */
  watch(): void {
    if (!this.#handle.yieldProcessor || !this.#handle.processorTimes) return;
    this.stop();
    this.#set(0);
    this.#pollLater();
  }

  stop(): void {
    this.#poll?.cancel();
  }

  #pollLater(firstRanMs?: number): void {
    this.#poll = this.#timers.after(POLL_INTERVAL_MS, () => {
      const { ranMs } = this.#handle.processorTimes?.() ?? {};
      const usedMs = ranMs === undefined ? 0 : ranMs - (firstRanMs ?? ranMs);
      const level = LEVELS.find(({ afterCpuMs }) => usedMs >= afterCpuMs);
      if (level) this.#set(level.nice);
      if (this.#nice < HOST_PRIORITY) this.#pollLater(firstRanMs ?? ranMs);
    });
  }

  #set(nice: number): void {
    if (nice === this.#nice) return;
    this.#nice = nice;
    this.#handle.yieldProcessor?.(nice);
  }
}
