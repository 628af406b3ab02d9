/**
 * Runs the cases of a fuzz target. Each case depends only on the seed and its number, so it can be
 * reproduced alone. A case fails if it throws, leaves an unhandled rejection, changes a prototype,
 * or is too slow three times.
 */
import { seededRandom } from '../../../chaos/environment/index.ts';
import type { Clock } from '../../../contracts/index.ts';
import { realClock, realTimers } from '../../../host/index.ts';
import { type Draw, drawFrom } from './draw.ts';

export interface FuzzTarget {
  readonly name: string;
  /** Builds the input of a case. This is not timed. */
  readonly prepare?: (draw: Draw) => unknown;
  /** Runs one case and returns an outcome label for the statistics. Throws on failure. */
  readonly one: (draw: Draw, prepared?: unknown) => Promise<string>;
  /** The time limit of a case. Default: 2,000. */
  readonly slowMs?: number;
  /** Returns coverage counts over all cases. */
  readonly reached?: () => Readonly<Record<string, number>>;
  readonly close?: () => Promise<void>;
}

export interface FuzzFailure {
  readonly at: number;
  readonly reason: string;
  /** The command that reproduces this case. */
  readonly command: string;
}

export interface FuzzReport {
  readonly target: string;
  readonly seed: string;
  readonly cases: number;
  readonly failed: number;
  /** The first ten failures. */
  readonly failures: readonly FuzzFailure[];
  readonly outcomes: Readonly<Record<string, number>>;
  readonly reached: Readonly<Record<string, number>>;
  readonly slowestMs: number;
  readonly heapGrewMiB: number;
  readonly tookS: number;
}

export interface FuzzOptions {
  readonly seed: string;
  readonly cases: number;
  /** Runs only this case. */
  readonly only?: number;
  /**
   * Overrides the target's time limit. The fastest of three attempts counts, because garbage
   * collection adds noise.
   */
  readonly slowMs?: number;
  /** Times the cases. Default: this thread's CPU time, which other processes do not affect. */
  readonly clock?: Pick<Clock, 'monotonicMs'>;
}

const SLOW_MS = 2_000;
const FAILURES_KEPT = 10;
/** The heap baseline is taken after this many cases, once shared data has been allocated. */
const WARM_CASES = 1_000;
const HEAP_GROWTH_MIB = 32;
const MIB = 1024 * 1024;
const PROTOTYPES = [Object, Array, Function, Promise, String, Number, Map, Error].map(
  ({ prototype }) => prototype as object,
);

export async function runFuzz(target: FuzzTarget, options: FuzzOptions): Promise<FuzzReport> {
  const { seed, cases, only, clock = cpuTime } = options;
  const { slowMs = target.slowMs ?? SLOW_MS } = options;
  const outcomes: Record<string, number> = {};
  const failures: FuzzFailure[] = [];
  let failed = 0;
  let slowestMs = 0;
  let unhandled: unknown[] = [];
  const onUnhandled = (reason: unknown): void => void unhandled.push(reason);
  process.on('unhandledRejection', onUnhandled);
  process.on('uncaughtException', onUnhandled);
  const stock = fingerprint();

  /** Runs one case and returns its outcome or its failure. */
  const attempt = async (at: number): Promise<{ outcome?: string; wrong?: string; ms: number }> => {
    const draw = drawFrom(seededRandom(`${seed}/${target.name}/${at}`));
    const prepared = target.prepare?.(draw);
    const startMs = clock.monotonicMs();
    let outcome: string | undefined;
    let wrong: string | undefined;
    try {
      outcome = await target.one(draw, prepared);
    } catch (thrown) {
      wrong = describeError(thrown);
    }
    const ms = clock.monotonicMs() - startMs;
    await new Promise<void>((resolve) => realTimers.immediate(resolve));
    if (unhandled.length > 0) wrong ??= `unhandled error: ${describeError(unhandled[0])}`;
    unhandled = [];
    if (fingerprint() !== stock) wrong ??= 'a prototype has changed';
    return { ms, ...(outcome === undefined ? {} : { outcome }), ...(wrong ? { wrong } : {}) };
  };
  const startMs = realClock.monotonicMs();
  let heapBefore = 0;
  const from = only ?? 0;
  const to = only === undefined ? cases : only + 1;
  for (let at = from; at < to; at++) {
    if (at === from + WARM_CASES) heapBefore = heapUsed();
    let tried = await attempt(at);
    for (let again = 0; again < 2 && !tried.wrong && tried.ms > slowMs; again++) {
      const next = await attempt(at);
      tried = { ...next, ms: Math.min(next.ms, tried.ms) };
    }
    slowestMs = Math.max(slowestMs, tried.ms);
    const wrong = tried.wrong ?? (tried.ms > slowMs ? `took ${tried.ms} ms` : undefined);
    const outcome = wrong ? 'WRONG' : (tried.outcome ?? '');
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    if (!wrong) continue;
    failed++;
    const command = `npm run drill -- fuzz --target ${target.name} --seed ${seed} --case ${at}`;
    if (failures.length < FAILURES_KEPT) failures.push({ at, reason: wrong, command });
  }
  const heapAfter = heapUsed();
  process.off('unhandledRejection', onUnhandled);
  process.off('uncaughtException', onUnhandled);
  await target.close?.();
  const grewMiB = heapBefore === 0 ? 0 : (heapAfter - heapBefore) / MIB;
  if (gc && grewMiB > HEAP_GROWTH_MIB) {
    failed++;
    const reason = `the heap has grown by ${grewMiB} MiB`;
    failures.push({
      at: to,
      reason,
      command: `npm run drill -- fuzz --target ${target.name} --seed ${seed}`,
    });
  }
  return {
    target: target.name,
    seed,
    cases: to - from,
    failed,
    failures,
    outcomes,
    reached: target.reached?.() ?? {},
    slowestMs: Math.round(slowestMs),
    heapGrewMiB: Math.round(grewMiB * 10) / 10,
    tookS: Math.round((realClock.monotonicMs() - startMs) / 1_000),
  };
}

const cpuTime: Pick<Clock, 'monotonicMs'> = {
  monotonicMs: () => {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1_000;
  },
};

/** Heap growth is checked only with `--expose-gc`, because garbage would otherwise count. */
const { gc } = globalThis as { gc?: () => void };

const describeError = (thrown: unknown): string =>
  thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);

function heapUsed(): number {
  gc?.();
  return process.memoryUsage().heapUsed;
}

const fingerprint = (): string =>
  PROTOTYPES.map((prototype) => Object.getOwnPropertyNames(prototype).length).join();

/** Throws if a property of the case does not hold. */
export function claim(holds: boolean, description: string): asserts holds {
  if (!holds) throw new Error(description);
}
