/**
 * Measures the latency, throughput and CPU time of a durable run of three small steps, with and
 * without the sandbox. The baseline is Restate, whose steps are closures in the service's own
 * process.
 *
 *     node bench/runs/three-steps.ts
 */
import { type Benchmark, contest } from '../harness/contest.ts';
import type { Measured } from '../harness/statistics.ts';
import { cpuTime, latency, type Runner, throughput } from './parts/load.ts';
import { startRestate } from './parts/restate.ts';
import { startSkein } from './parts/skein.ts';

const benchmark = (
  metric: string,
  unit: string,
  measure: (runner: Runner) => Promise<Measured>,
  isTrusted = false,
): Benchmark => ({
  suite: 'runs',
  metric,
  unit,
  limitMs: 180_000,
  contestants: {
    Skein: async () => measure(await startSkein({ isTrusted })),
    Restate: async () => measure(await startRestate()),
  },
});

await contest(import.meta.filename, [
  benchmark('latency of 3 steps, p50', 'ms', latency),
  benchmark('steps, 32 runs in flight', 'steps/s', throughput),
  benchmark('CPU time of 3 steps', 'ms', cpuTime),
  benchmark('no sandbox: latency of 3 steps, p50', 'ms', latency, true),
  benchmark('no sandbox: steps, 32 runs in flight', 'steps/s', throughput, true),
]);
