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
} from '../../runs/index.ts';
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
import { nameOfCall, recordingFor, shortened, stepsOf } from './replay.ts';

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
  return [
    differing('the plan', planOf),
    differing('the input', ({ input }) => input),
    differing('the grants', ({ terms }) => terms),
    differing('the skills', skillsOf),
    ...[...steps].map((id) => stepDifference(one, other, id) ?? []),
  ].flat();
}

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
