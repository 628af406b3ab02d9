/**
 * `skein diff`: lists the differences between two runs in execution order, so the likely cause
 * comes first. Only the first difference of each step is shown.
 */

import type { Json, Result } from '../../contracts/index.ts';
import { printable, whyFailed } from '../../contracts/index.ts';
import type { RunRecording } from '../../runs/index.ts';
import {
  type Difference,
  differences,
  firstDifference,
  type RecordedCall,
  type RecordedStep,
} from '../../runs/index.ts';
import { isPart } from '../../sandbox/index.ts';
import {
  bold,
  formatDuration,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
  shortTime,
  wrap,
} from '../shared/output.ts';
import { recordingFor, stepsOf } from './replay.ts';
import { nameOfCall } from './replay-tally.ts';
import { shortened } from './replay-text.ts';

/** A difference, with the part of the run in which it was found. */
export interface RunDifference extends Difference {
  readonly what: string;
}

/**
 * `one` and `other` are run IDs or files from `skein export`.
 * @returns 1 if they differ, like `diff`
 */
export async function diffCommand(
  one: string,
  other: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const runs: RunRecording[] = [];
  for (const run of [one, other]) {
    const recording = await recordingFor(run, data);
    if (!recording.ok) return reportError(recording.error, json);
    runs.push(recording.value);
  }
  const [left, right] = runs as [RunRecording, RunRecording];
  const differing = runDifferences(left, right);
  if (json) printJson({ runs: [left.runId, right.runId], differences: differing });
  else showDifferences([left, right], differing);
  return differing.length === 0 ? 0 : 1;
}

/** Returns the differences between two runs, earliest first. */
export function runDifferences(one: RunRecording, other: RunRecording): readonly RunDifference[] {
  const differing = (what: string, of: (run: RunRecording) => unknown) =>
    [...differences(of(one) as Json, of(other) as Json)].map((each) => ({ what, ...each }));
  const steps = new Set([one, other].flatMap(stepsOf));
  const areWorkflows = one.workflow && other.workflow;
  return [
    differing('the plan', planOf),
    differing('the input', ({ input }) => input),
    differing('the grants', ({ terms }) => terms),
    differing('the skills', skillsOf),
    ...(areWorkflows
      ? workflowDifferences(one, other)
      : [...steps].map((id) => stepDifference(one, other, id) ?? [])),
  ].flat();
}

/**
 * Compares the signals, and then the steps by position until the two runs take different paths. The order
 * of results is often incidental, so it is reported only if nothing before explains another path or outcome.
 */
function workflowDifferences(one: RunRecording, other: RunRecording): readonly RunDifference[] {
  const compare = (what: string, of: (run: RunRecording) => unknown) =>
    differenceOf(what, of(one) as Json, of(other) as Json);
  const found = [compare('the signals', signalsOf)];
  const [mine = [], theirs = []] = [one.workflow?.steps, other.workflow?.steps];
  const [myCalls, theirCalls] = [one, other].map(
    ({ calls }) => new Map(calls.map((call) => [call.step, call])),
  );
  let effect: RunDifference | undefined;
  for (let at = 0; at < Math.max(mine.length, theirs.length) && !effect; at++) {
    const [step, twin] = [mine[at], theirs[at]];
    const [call, twinCall] = [myCalls?.get(step?.step ?? ''), theirCalls?.get(twin?.step ?? '')];
    effect = differenceOf(`step ${at + 1}`, step?.step ?? null, twin?.step ?? null);
    if (effect || !step || !twin) continue;
    const isSameSkill =
      one.skills[call?.skill ?? -1]?.contentHash ===
      other.skills[twinCall?.skill ?? -1]?.contentHash;
    // A step without a call is a timer or a child, or was reused by a fork.
    const within =
      (call && twinCall ? callDifference(call, twinCall, isSameSkill) : undefined) ??
      resultDifference(step, twin);
    found.push(within && { ...within, what: `${step.step}: ${within.what}` });
  }
  effect ??= compare('the outcome', ({ outcome }) => outcome && plain(outcome as Result<Json>));
  if (effect && !found.some(Boolean))
    found.push(compare('the order of results and signals', orderOf));
  return [...found, effect].filter((each) => each !== undefined);
}

/** The deadlines of timers are not compared, because they depend on when a run started. */
const resultDifference = (step: RecordedStep, twin: RecordedStep): RunDifference | undefined =>
  (step.via === 'timer' ? undefined : differenceOf('input', step.input, twin.input)) ??
  differenceOf('output', outputOf(step), outputOf(twin));

const outputOf = ({ via, result }: RecordedStep): Json =>
  result ? (via === 'timer' && result.ok ? 'fired' : plain(result)) : 'not finished';

const signalsOf = ({ workflow }: RunRecording) =>
  workflow?.inputs.flatMap((input) =>
    input.kind === 'signal' ? { name: input.name, value: input.value } : [],
  );

const orderOf = ({ workflow }: RunRecording) =>
  workflow?.inputs.map((input) => (input.kind === 'result' ? input.step : input.kind));

function differenceOf(what: string, one: Json, other: Json): RunDifference | undefined {
  const found = firstDifference(one, other);
  return found && { what, ...found };
}

/** Keys the steps by ID, so that an inserted step does not make all later ones differ. */
const planOf = ({ plan: { steps, ...plan } }: RunRecording) => ({
  ...plan,
  steps: Object.fromEntries(steps.map((step) => [step.id, step])),
});

/** Finds the first call of a step that differs. */
function stepDifference(
  one: RunRecording,
  other: RunRecording,
  id: string,
): RunDifference | undefined {
  const [mine, theirs] = [lastCalls(one, id), lastCalls(other, id)];
  for (const [at, call] of mine) {
    const twin = theirs.get(at);
    const [own, its] = [one.skills[call.skill], twin && other.skills[twin.skill]];
    const found = twin && callDifference(call, twin, own?.contentHash === its?.contentHash);
    if (found) return { ...found, what: `${nameOfCall(one, call)}: ${found.what}` };
  }
  return differenceOf(`${id}: number of calls`, mine.size, theirs.size);
}

/** Includes a hash prefix, because the same version can have different content. */
const skillsOf = ({ skills }: RunRecording): Json =>
  Object.fromEntries(
    skills.map(({ manifest, contentHash }) => [
      manifest.name,
      `${manifest.version} (${contentHash.replace(/^\w+:/, '').slice(0, 8)})`,
    ]),
  );

/** Returns the final attempt of each call of a step. */
const lastCalls = ({ calls }: RunRecording, id: string): ReadonlyMap<number, RecordedCall> =>
  new Map(calls.filter(({ step }) => step === id).map((made) => [made.call, made]));

/** Reports the input if it differs, else the responses to host calls, else the output. */
function callDifference(
  call: RecordedCall,
  twin: RecordedCall,
  isSameSkill: boolean,
): RunDifference | undefined {
  const given = differenceOf('input', plain(call.input), plain(twin.input));
  if (given) return given;
  const gave = differenceOf('output', plain(call.result), plain(twin.result));
  if (!gave) return differenceOf('number of attempts', call.attempt, twin.attempt);
  // Clock, randomness and headers always differ and are rarely the cause. They are compared last,
  // and only if the skill is the same.
  for (const isAll of isSameSkill ? [false, true] : [false]) {
    const others = effectsOf(twin, isAll);
    for (const [at, { name, args, answer }] of effectsOf(call, isAll).entries()) {
      const same = others[at]?.name === name ? others[at] : undefined;
      const found =
        differenceOf(`arguments of ${name}`, args, same?.args ?? null) ??
        differenceOf(`response of ${name}`, answer, same?.answer ?? null);
      if (found) return found;
    }
  }
  return gave;
}

const NONDETERMINISTIC = /^(clock|random|timer)\./;

function effectsOf({ effects }: RecordedCall, isAll: boolean) {
  const relevant = (effects ?? []).filter(({ name }) => isAll || !NONDETERMINISTIC.test(name));
  return relevant
    .filter((effect) => !isPart(effect))
    .toSorted((one, other) => one.seq - other.seq)
    .map(({ name, args, answer }) => {
      const value = answer ? plain(answer) : null;
      const isResponse = Object.hasOwn(Object(value), 'headers');
      const isPlain = isAll || !isResponse;
      return { name, args, answer: isPlain ? value : { ...(value as object), headers: null } };
    });
}

/** Reduces an error to its code and message. */
const plain = (result: Result<Json>): Json =>
  result.ok ? result.value : `${result.error.code}: ${result.error.message}`;

const SHOWN_MAX = 20;

function showDifferences(runs: readonly RunRecording[], differing: readonly RunDifference[]): void {
  for (const [at, { runId, startedAtMs, plan, outcome }] of runs.entries()) {
    const took = outcome === null ? '' : ` after ${formatDuration(outcome.elapsedMs)}`;
    const end = outcome === null ? 'not finished' : outcome.ok ? 'succeeded' : whyFailed(outcome);
    const summary = `${bold(printable(plan.plan))}, ${runId}, ${shortTime(startedAtMs)}: ${printable(end)}${took}`;
    printLine(`${at + 1}  ${wrap(summary, 3)}`);
  }
  if (differing.length === 0) return printLine('\nThe runs are identical.');
  for (const { what, pointer, one, other } of differing.slice(0, SHOWN_MAX)) {
    printLine(`\n${wrap(printable(`${what}${pointer && `, at ${pointer}`}`), 0)}`);
    for (const [at, value] of [one, other].entries())
      printLine(
        `  ${at + 1}  ${wrap(value === undefined ? 'nothing' : shortened(JSON.stringify(value)), 5)}`,
      );
  }
  if (differing.length > SHOWN_MAX)
    printLine(`\n… ${differing.length - SHOWN_MAX} more; use --json to see all`);
}
