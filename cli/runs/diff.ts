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
  folded,
  type GlobalOptions,
  milliseconds,
  printJson,
  printLine,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { nameOfCall, recordingFor, shortened, stepsOf } from './replay.ts';

/** A difference, with the part of the run in which it was found. */
export interface Parting extends Difference {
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
  const parted = partingsOf(left, right);
  if (json) printJson({ runs: [left.runId, right.runId], differences: parted });
  else showPartings([left, right], parted);
  return parted.length === 0 ? 0 : 1;
}

/** Returns the differences between two runs, earliest first. */
export function partingsOf(one: RunRecording, other: RunRecording): readonly Parting[] {
  const parted = (what: string, of: (run: RunRecording) => unknown) =>
    [...differences(of(one) as Json, of(other) as Json)].map((each) => ({ what, ...each }));
  const steps = new Set([one, other].flatMap(stepsOf));
  return [
    parted('the plan', planOf),
    parted('the input', ({ input }) => input),
    parted('the grants', ({ terms }) => terms),
    parted('the skills', skillsOf),
    ...[...steps].map((id) => stepParting(one, other, id) ?? []),
  ].flat();
}

function partingOf(what: string, one: Json, other: Json): Parting | undefined {
  const found = firstDifference(one, other);
  return found && { what, ...found };
}

/** Keys the steps by ID, so that an inserted step does not make all later ones differ. */
const planOf = ({ plan: { steps, ...plan } }: RunRecording) => ({
  ...plan,
  steps: Object.fromEntries(steps.map((step) => [step.id, step])),
});

/** Finds the first call of a step that differs. */
function stepParting(one: RunRecording, other: RunRecording, id: string): Parting | undefined {
  const [mine, theirs] = [lastCalls(one, id), lastCalls(other, id)];
  for (const [at, call] of mine) {
    const twin = theirs.get(at);
    const [own, its] = [one.skills[call.skill], twin && other.skills[twin.skill]];
    const found = twin && callParting(call, twin, own?.contentHash === its?.contentHash);
    if (found) return { ...found, what: `${nameOfCall(one, call)}: ${found.what}` };
  }
  return partingOf(`${id}: number of calls`, mine.size, theirs.size);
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
function callParting(
  call: RecordedCall,
  twin: RecordedCall,
  isSameSkill: boolean,
): Parting | undefined {
  const given = partingOf('input', plain(call.input), plain(twin.input));
  if (given) return given;
  const gave = partingOf('output', plain(call.result), plain(twin.result));
  if (!gave) return partingOf('number of attempts', call.attempt, twin.attempt);
  // Clock, randomness and headers always differ and are rarely the cause. They are compared last,
  // and only if the skill is the same.
  for (const isAll of isSameSkill ? [false, true] : [false]) {
    const others = heardBy(twin, isAll);
    for (const [at, { name, args, answer }] of heardBy(call, isAll).entries()) {
      const same = others[at]?.name === name ? others[at] : undefined;
      const found =
        partingOf(`arguments of ${name}`, args, same?.args ?? null) ??
        partingOf(`response of ${name}`, answer, same?.answer ?? null);
      if (found) return found;
    }
  }
  return gave;
}

const BY_CHANCE = /^(clock|random|timer)\./;

function heardBy({ effects }: RecordedCall, isAll: boolean) {
  const heard = (effects ?? []).filter(({ name }) => isAll || !BY_CHANCE.test(name));
  return heard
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

function showPartings(runs: readonly RunRecording[], parted: readonly Parting[]): void {
  for (const [at, { runId, startedAtMs, plan, outcome }] of runs.entries()) {
    const took = outcome === null ? '' : ` after ${milliseconds(outcome.elapsedMs)}`;
    const end = outcome === null ? 'not finished' : outcome.ok ? 'succeeded' : whyFailed(outcome);
    const said = `${bold(printable(plan.plan))}, ${runId}, ${shortTime(startedAtMs)}: ${printable(end)}${took}`;
    printLine(`${at + 1}  ${folded(said, 3)}`);
  }
  if (parted.length === 0) return printLine('\nThe runs are identical.');
  for (const { what, pointer, one, other } of parted.slice(0, SHOWN_MAX)) {
    printLine(`\n${folded(printable(`${what}${pointer && `, at ${pointer}`}`), 0)}`);
    for (const [at, value] of [one, other].entries())
      printLine(
        `  ${at + 1}  ${folded(value === undefined ? 'nothing' : shortened(JSON.stringify(value)), 5)}`,
      );
  }
  if (parted.length > SHOWN_MAX)
    printLine(`\n… ${parted.length - SHOWN_MAX} more; use --json to see all`);
}
