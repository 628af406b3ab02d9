/**
 * What does a durable run of three small steps cost? Alone, with 32 in flight, and in processor time; each step in the sandbox, and again with a skill
 * that is trusted and has none, beside Restate, whose steps are closures in the process of their caller.
 *
 *     node bench/runs/three-steps.ts
 */
import { contest, type Question } from '../harness/contest.ts';
import type { Measured } from '../harness/statistics.ts';
import { alone, processorTime, type Runner, together } from './parts/load.ts';
import { startRestate } from './parts/restate.ts';
import { startSkein } from './parts/skein.ts';

const question = (
  metric: string,
  unit: string,
  measure: (runner: Runner) => Promise<Measured>,
  isTrusted = false,
): Question => ({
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
  question('3 steps, alone, p50', 'ms', alone),
  question('steps, 32 runs in flight', 'steps/s', together),
  question('processor time of 3 steps', 'ms', processorTime),
  question('trusted skills: 3 steps, alone, p50', 'ms', alone, true),
  question('trusted skills: steps, 32 runs in flight', 'steps/s', together, true),
]);
