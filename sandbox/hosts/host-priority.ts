/**
 * Lowers the scheduling priority of a host while it keeps computing. Each host is a session of its
 * own, and a kernel with autogroups divides the CPU between sessions whatever the `nice` value of their
 * processes. Ten skills in endless loops would leave the node an eleventh, and delay the kill switch.
 *
 * Only CPU time counts, or a call that is starved on a busy machine would be penalized further.
 */
import type { Ports, ProcessHandle, TimerHandle } from '../../contracts/index.ts';
import { HOST_PRIORITY } from '../confinement/launch.ts';

/** Each five steps of `nice` leave a third of the weight. */
const LEVELS = [
  { afterCpuMs: 250, nice: HOST_PRIORITY },
  { afterCpuMs: 50, nice: 5 },
] as const;
/** Most calls end before the first poll. Reading the CPU time costs more than a short call. */
const POLL_INTERVAL_MS = 250;
/** A series of calls that each compute this long takes as much from the node as one endless call. */
const HEAVY_CALL_MS = 20;
/** On a busy machine light calls take long too. After finding one, this many long calls are not measured. */
const UNMEASURED_CALLS = 14;
/** A tenant can keep many hosts busy in that way, so their priority falls further. */
const SERIES = { afterCpuMs: 500, nice: 15, endsAfterIdleMs: 5_000 } as const;

export class HostPriority {
  readonly #handle: Pick<ProcessHandle, 'processorTimes' | 'yieldProcessor'>;
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  #nice = 0;
  #poll: TimerHandle | undefined;
  /** When the latest call started or ended. */
  #changedMs = 0;
  #seriesCpuMs = 0;
  #unmeasuredCalls = 0;
  /** The CPU time of the host at the end of the previous call, if that was long enough to read it. */
  #ranMs: number | undefined;

  constructor(handle: ProcessHandle, ports: Pick<Ports, 'clock' | 'timers'>) {
    this.#handle = handle;
    this.#ports = ports;
  }

  /** Sets the priority for a new call, and watches it until `stop`. */
  watch(): void {
    if (!this.#handle.yieldProcessor || !this.#handle.processorTimes) return;
    this.#poll?.cancel();
    if (this.#lapMs() > SERIES.endsAfterIdleMs) this.#seriesCpuMs = 0;
    this.#set(this.#seriesCpuMs >= SERIES.afterCpuMs ? SERIES.nice : 0);
    if (this.#nice === 0) this.#pollLater();
  }

  stop(): void {
    if (!this.#handle.yieldProcessor) return;
    this.#poll?.cancel();
    const before = this.#ranMs;
    const isMeasured = this.#lapMs() >= HEAVY_CALL_MS && --this.#unmeasuredCalls < 0;
    this.#ranMs = isMeasured ? this.#handle.processorTimes?.()?.ranMs : undefined;
    const usedMs = before === undefined ? 0 : (this.#ranMs ?? before) - before;
    // One light call does not end a series.
    this.#seriesCpuMs = usedMs < HEAVY_CALL_MS ? this.#seriesCpuMs / 2 : this.#seriesCpuMs + usedMs;
    const wasStarved = isMeasured && before !== undefined && this.#seriesCpuMs < HEAVY_CALL_MS;
    if (wasStarved) this.#unmeasuredCalls = UNMEASURED_CALLS;
  }

  #lapMs(): number {
    const sinceMs = this.#changedMs;
    this.#changedMs = this.#ports.clock.monotonicMs();
    return this.#changedMs - sinceMs;
  }

  #pollLater(firstRanMs?: number): void {
    this.#poll = this.#ports.timers.after(POLL_INTERVAL_MS, () => {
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
