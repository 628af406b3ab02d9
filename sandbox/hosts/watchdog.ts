/**
 * The node's watchdog for a silent host. A host normally enforces limits itself; this catches one
 * that is stuck or compromised. Time with calls in flight and other time are budgeted separately,
 * because a legitimate run can use both in full. A host that was starved of CPU gets more time.
 */
import type {
  Clock,
  ProcessorTimes,
  ResourceContract,
  TimerHandle,
  Timers,
} from '../../contracts/index.ts';
import { watchdogTimeouts } from './host-limits.ts';

export interface HostWatchdogOptions {
  readonly resources: ResourceContract;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Reads the host's scheduler statistics. If they are unavailable, no extra time is given. */
  readonly processorTimes: () => ProcessorTimes | undefined;
  /**
   * `wall`: the host was idle with a call in flight, or its state is unknown. `machine`: it was
   * stopped or starved for longer than the maximum extension. `cpu`: any other case, since a host
   * without calls has nothing to wait for.
   */
  readonly onEnd: (kind: 'cpu' | 'wall' | 'machine') => void;
}

type Phase = 'withCallsMs' | 'withoutMs';

/** How long an overdue host is sampled before the watchdog decides. */
const WINDOW_MS = 50;
/** How long a busy machine can take to report that a process has exited. */
const EXIT_NOTICE_MS = 1_000;
/** A host is starved if it spends this share of the window waiting for a CPU. */
const STARVED_RATIO = 0.2;
/** The longest that a run can hold its host beyond its limits, whatever the machine's load. */
const ADDED_MS_MAX = 60_000;
/** The share of a budget after which starvation counts. Reading the statistics costs more than a short run. */
const BASELINE_RATIO = 0.1;

export class HostWatchdog {
  readonly #options: HostWatchdogOptions;
  readonly #budgetMs: Readonly<Record<Phase, number>>;
  #remainingMs: Record<Phase, number>;
  #phase: Phase = 'withoutMs';
  #sinceMs: number;
  #timer: TimerHandle;
  /** The time that the host had waited for a CPU early in this run. */
  #baselineDelayedMs: number | undefined;
  #addedMs = 0;
  #ranMs = 0;
  #wasStopped = false;
  #wasStarved = false;
  #isStopped = false;

  constructor(options: HostWatchdogOptions) {
    this.#options = options;
    this.#budgetMs = watchdogTimeouts(options.resources);
    this.#remainingMs = { ...this.#budgetMs };
    this.#sinceMs = options.clock.monotonicMs();
    this.#timer = this.#arm();
  }

  /** Switches budgets when the first call starts or the last one is answered. */
  callsAreOpen(areOpen: boolean): void {
    const phase = areOpen ? 'withCallsMs' : 'withoutMs';
    if (phase !== this.#phase) this.#continueIn(phase);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
  }

  #continueIn(phase: Phase): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#remainingMs[this.#phase] -= nowMs - this.#sinceMs;
    [this.#phase, this.#sinceMs] = [phase, nowMs];
    this.#timer.cancel();
    this.#timer = this.#arm();
  }

  /** Lets pending frames be read first, because the host may already have finished. */
  #end(kind: 'cpu' | 'wall' | 'machine'): void {
    const { timers, onEnd } = this.#options;
    timers.immediate(() => {
      if (!this.#isStopped) onEnd(kind);
    });
  }

  /**
   * Handles a host without statistics. It may have just died, so its exit gets time to arrive
   * first.
   */
  #endWithoutStats(): void {
    this.#timer = this.#options.timers.after(EXIT_NOTICE_MS, () => this.#end('wall'));
  }

  #arm(): TimerHandle {
    const { timers, processorTimes } = this.#options;
    const remainingMs = this.#remainingMs[this.#phase];
    if (this.#baselineDelayedMs !== undefined)
      return timers.after(Math.max(0, remainingMs), () => this.#sample());
    const restMs = this.#budgetMs[this.#phase] * (1 - BASELINE_RATIO);
    return timers.after(Math.max(0, remainingMs - restMs), () => {
      this.#baselineDelayedMs = processorTimes()?.delayedMs ?? Number.POSITIVE_INFINITY;
      this.#continueIn(this.#phase);
    });
  }

  /** Restarts the budgets after the process was stopped for an unknown time. */
  #restart(): void {
    this.#remainingMs = { ...this.#budgetMs };
    this.#sinceMs = this.#options.clock.monotonicMs();
    this.#timer = this.#arm();
  }

  #sample(): void {
    const { processorTimes, clock, timers, resources } = this.#options;
    const before = processorTimes();
    if (!before) return this.#endWithoutStats();
    if (this.#addedMs >= ADDED_MS_MAX) return this.#end('machine');
    const sinceMs = clock.monotonicMs();
    this.#timer = timers.after(WINDOW_MS, () => {
      const after = processorTimes();
      if (!after) return this.#endWithoutStats();
      const ranMs = after.ranMs - before.ranMs;
      const tookMs = clock.monotonicMs() - sinceMs;
      this.#addedMs += tookMs;
      this.#ranMs += ranMs;
      if (after.isStopped || this.#wasStopped) {
        this.#wasStopped = after.isStopped;
        return after.isStopped ? this.#sample() : this.#restart();
      }
      const wasDelayed = after.delayedMs - before.delayedMs > WINDOW_MS * STARVED_RATIO;
      // The kernel accounts a run-queue wait only when it ends. An ongoing wait shows as a runnable
      // process that barely ran.
      const isStarved = wasDelayed || (after.isRunnable === true && ranMs < WINDOW_MS / 2);
      if (this.#ranMs > resources.cpuMs) return this.#end('cpu');
      const isComputing = ranMs > WINDOW_MS / 2;
      const isWaiting = this.#phase === 'withCallsMs' && !isComputing;
      // A host that has a CPU again may have used little of its time so far.
      const isCatchingUp = this.#wasStarved && isComputing;
      this.#wasStarved ||= isStarved;
      // The host may have been starved only before this sample, and gets that time back.
      const isOwedTime = this.#addedMs < after.delayedMs - (this.#baselineDelayedMs ?? 0);
      // If this thread was itself delayed, the host may be waiting for it, so the sample is
      // repeated.
      const isConclusive = !isStarved && !isCatchingUp && !isOwedTime && tookMs < 2 * WINDOW_MS;
      if (isConclusive) return this.#end(isWaiting ? 'wall' : 'cpu');
      this.#sample();
    });
  }
}
