/**
 * Enforces a run's limits inside the host process, from a thread that guest code cannot block:
 * isolate CPU time, time spent waiting for answers, and resident memory. A thread cannot use CPU
 * faster than time passes, so the next poll is due when the remaining budget could be spent. Time
 * spent waiting for a CPU is not charged. The node's watchdog covers the case that this process is
 * stuck.
 */
import type { Clock, ResourceContract, TimerHandle, Timers } from '../../contracts/index.ts';
import type { Realm } from './realm.ts';

const MIB = 1024 * 1024;
/**
 * Resident memory allowed above the contract, for in-flight buffers, code and the garbage
 * collector.
 */
const RESIDENT_SLACK_MIB = 96;
const POLL_INTERVAL_MS = 10;
/**
 * Waiting is charged in slices, so a period in which this process is stopped or starved costs at
 * most one slice.
 */
const WAIT_SLICE_MS = 500;
/** The private address space of an isolate: 512 MiB for code, which is hardly touched, its thread and a small heap. */
export const ISOLATE_DATA_MIB = 523;
/** A host frees its garbage after a whole period of this length without a run. */
export const HOST_IDLE_MS = 4_000;
/** A batch of activations begins no further input after this time. */
export const QUANTUM_MS = 100;

/**
 * Returns the extra memory for copying, parsing and validating large inputs and outputs outside the
 * isolate: four times their size, less the allowance that every run has.
 */
export function copyShareMiB({ inputBytes, outputBytes }: ResourceContract): number {
  return Math.max(0, Math.ceil((4 * (inputBytes + outputBytes)) / MIB) - 32);
}

export interface LimitWatch {
  /** Charges the time until `answer` settles against `wallMs`. */
  readonly waiting: (answer: Promise<void>) => Promise<void>;
  readonly stop: () => void;
}

/** The clock and timers of a host process, and readings of what it has used. */
export interface HostMeters {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly residentBytes: () => number;
  /** CPU time of the whole process, an upper bound on the guest's. */
  readonly processCpuMs: () => number;
}

/**
 * Returns a function that reads the CPU time that an isolate has used from now on. During an entry,
 * isolated-vm counts elapsed time even if the thread is not scheduled, so the process's CPU time caps
 * that estimate. Once V8 has disposed of the isolate, the last reading stays.
 */
export function cpuMeter(
  { isolate }: Pick<Realm, 'isolate'>,
  { processCpuMs }: HostMeters,
): () => number {
  const [startNs, startMs] = [isolate.cpuTime, processCpuMs()];
  let usedNs = 0n;
  return () => {
    if (!isolate.isDisposed) usedNs = isolate.cpuTime - startNs;
    return Math.min(Number(usedNs) / 1e6, processCpuMs() - startMs);
  };
}

export interface LimitedRun extends Omit<HostMeters, 'processCpuMs'> {
  readonly resources: ResourceContract;
  readonly cpuMs: () => number;
}

export function watchLimits(
  run: LimitedRun,
  onHit: (limit: 'cpu' | 'wall' | 'heap') => void,
): LimitWatch {
  const { clock, timers, resources, residentBytes } = run;
  const { cpuMs, wallMs, memoryMiB } = resources;
  const allowedMiB = memoryMiB + RESIDENT_SLACK_MIB + copyShareMiB(resources);
  const residentMax = residentBytes() + allowedMiB * MIB;
  const poll = (): void => {
    const remainingMs = cpuMs - run.cpuMs();
    if (remainingMs <= 0) return onHit('cpu');
    if (residentBytes() > residentMax) return onHit('heap');
    next = timers.after(Math.max(1, Math.min(remainingMs, POLL_INTERVAL_MS)), poll);
  };
  let next = timers.after(Math.min(cpuMs, POLL_INTERVAL_MS), poll);
  let restMs = wallMs;
  return {
    waiting: async (answer) => {
      let isOver = false;
      let sinceMs = 0;
      const spend = (): void => {
        restMs -= Math.min(clock.monotonicMs() - sinceMs, WAIT_SLICE_MS);
      };
      const wait = (): TimerHandle => {
        sinceMs = clock.monotonicMs();
        return timers.after(Math.max(0, Math.min(restMs, WAIT_SLICE_MS)), () => {
          spend();
          if (restMs > 0) wall = wait();
          // An answer that has already arrived is read first.
          else timers.immediate(() => !isOver && onHit('wall'));
        });
      };
      let wall = wait();
      await answer;
      isOver = true;
      wall.cancel();
      if (restMs > 0) spend();
    },
    stop: () => next.cancel(),
  };
}
