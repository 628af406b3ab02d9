/** The load of the `runs` suite: runs of three sequential steps that each return a greeting. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Session } from '../../harness/contest.ts';
import { processTreeCpuMs, processTreePssKiB } from '../../harness/process-tree.ts';
import { type Measured, percentile } from '../../harness/statistics.ts';

/** Executes one run, and resolves with the output of its last step. */
export type Run = () => Promise<unknown>;
/** Starts a system, and resolves once it accepts runs. It adds what must be stopped to `cleanup`. */
export type Start = (cleanup: AsyncDisposableStack) => Promise<Run>;

/** The times of one run, in milliseconds from the start of the load. */
interface Sample {
  readonly sentMs: number;
  readonly endMs: number;
}

const GREETING = JSON.stringify({ greeting: 'Hello, you!' });
const STEPS = 3;
const IN_FLIGHT = 32;
const SCALE = process.env.BENCH_SMOKE ? 0.1 : 1;
/** The load is continuous, so that no phase but the first includes a ramp. */
const COLD_UNTIL_MS = 8_000 * SCALE;
const WARM_FROM_MS = 12_000 * SCALE;
const WARM_UNTIL_MS = 20_000 * SCALE;
const ALONE_WARM_UP_MS = 1_000 * SCALE;
const ALONE_MS = 3_000 * SCALE;
const HUNG_MS = 120_000;
/** The process is killed after this time, and could then not stop its servers. */
export const LIMIT_MS = HUNG_MS + 60_000;

async function load(run: Run, lanes: number, forMs: number): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  const startMs = performance.now();
  const lane = async (): Promise<void> => {
    for (let sentMs = 0; sentMs < forMs;) {
      const found = JSON.stringify(await run());
      if (found !== GREETING) throw new Error(`unexpected output: ${found}`);
      const endMs = performance.now() - startMs;
      samples.push({ sentMs, endMs });
      sentMs = endMs;
    }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  return samples;
}

const timesOf = (samples: readonly Sample[]): readonly number[] =>
  samples.map(({ sentMs, endMs }) => endMs - sentMs);

/**
 * Counts each run by the share of its duration that lies in the interval. Whole runs would distort
 * the rate of a system that finishes them in waves.
 */
const runsBetween = (samples: readonly Sample[], fromMs: number, untilMs: number): number =>
  samples.reduce((sum, { sentMs, endMs }) => {
    const insideMs = Math.min(endMs, untilMs) - Math.max(sentMs, fromMs);
    return insideMs > 0 ? sum + insideMs / (endMs - sentMs) : sum;
  }, 0);

const rateOf = (runs: number, forMs: number): Measured => ({
  value: (runs * STEPS * 1_000) / forMs,
  n: Math.round(runs * STEPS),
});

/** Returns the median latency of sequential runs, in milliseconds. */
export async function latency(run: Run): Promise<Measured> {
  await load(run, 1, ALONE_WARM_UP_MS);
  return percentile(timesOf(await load(run, 1, ALONE_MS)), 0.5);
}

async function underLoad(run: Run): Promise<Record<'cold' | 'warm' | 'p99' | 'cpu', Measured>> {
  const [samples, cpuFromMs, cpuUntilMs] = await Promise.all([
    load(run, IN_FLIGHT, WARM_UNTIL_MS),
    delay(WARM_FROM_MS).then(() => processTreeCpuMs()),
    delay(WARM_UNTIL_MS).then(() => processTreeCpuMs()),
  ]);
  const warm = runsBetween(samples, WARM_FROM_MS, WARM_UNTIL_MS);
  return {
    cold: rateOf(runsBetween(samples, 0, COLD_UNTIL_MS), COLD_UNTIL_MS),
    warm: rateOf(warm, WARM_UNTIL_MS - WARM_FROM_MS),
    p99: percentile(timesOf(samples.filter(({ endMs }) => endMs > WARM_FROM_MS)), 0.99),
    cpu: { value: (cpuUntilMs - cpuFromMs) / warm, n: Math.round(warm) },
  };
}

/** Starts a system and measures it. The system is stopped even if it fails or hangs. */
export async function measureWith<T>(start: Start, measure: (run: Run) => Promise<T>): Promise<T> {
  const cleanup = new AsyncDisposableStack();
  const hung = delay(HUNG_MS).then(() => Promise.reject(new Error(`hung for ${HUNG_MS} ms`)));
  try {
    return await Promise.race([start(cleanup).then(measure), hung]);
  } finally {
    await cleanup.disposeAsync();
  }
}

/** Measures every metric on one start of each system. `prefix` and `noun` form the labels. */
export function sessionOf(
  starts: Readonly<Record<string, Start>>,
  { prefix = '', noun = 'steps' } = {},
): Session {
  const warm = `${prefix}${noun}, ${IN_FLIGHT} runs in flight`;
  const cold = `${warm}, first 8 s`;
  const p50 = `${prefix}latency of 3 ${noun}, p50`;
  const p99 = `${prefix}latency of 3 ${noun}, ${IN_FLIGHT} runs in flight, p99`;
  const cpu = `${prefix}CPU time of 3 ${noun}`;
  const measure = async (run: Run): Promise<Record<string, Measured>> => {
    const loaded = await underLoad(run);
    return {
      [warm]: loaded.warm,
      [cold]: loaded.cold,
      [p50]: await latency(run),
      [p99]: loaded.p99,
      [cpu]: loaded.cpu,
    };
  };
  const units = { [warm]: 'steps/s', [cold]: 'steps/s', [p50]: 'ms', [p99]: 'ms', [cpu]: 'ms' };
  return sessionWith(starts, units, measure);
}

/** Measures the warm throughput in runs, the memory of all processes after that, and a lone run. */
export function briefSessionOf(starts: Readonly<Record<string, Start>>, name: string): Session {
  const [rate, memory, p50] = [
    `${name}: runs, ${IN_FLIGHT} in flight`,
    `${name}: memory after that load`,
    `${name}: latency of a lone run, p50`,
  ] as const;
  return sessionWith(starts, { [rate]: 'runs/s', [memory]: 'MB', [p50]: 'ms' }, async (run) => {
    const { warm, cpu } = await underLoad(run);
    return {
      [rate]: { value: warm.value / STEPS, n: cpu.n },
      [memory]: { value: (processTreePssKiB() * 1024) / 1e6, n: 1 },
      [p50]: await latency(run),
    };
  });
}

function sessionWith(
  starts: Readonly<Record<string, Start>>,
  units: Session['units'],
  measure: (run: Run) => Promise<Record<string, Measured>>,
): Session {
  return {
    suite: 'runs',
    units,
    limitMs: LIMIT_MS,
    // Restate's server asks GitHub for its latest release, and no setting turns that off.
    offline: ['Restate'],
    contestants: Object.fromEntries(
      Object.entries(starts).map(([name, start]) => [name, () => measureWith(start, measure)]),
    ),
  };
}
