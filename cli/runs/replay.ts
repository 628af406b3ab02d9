/**
 * `skein replay` re-executes a run's calls from its event history, without external effects. `skein
 * export` writes a run to a file for replay elsewhere. `skein fork` starts a new run from a step of
 * an old one.
 */

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  counted,
  failure,
  type Json,
  printable,
  type Result,
  type SkillPackage,
  success,
  whyFailed,
} from '../../contracts/index.ts';
import { makeFolder, realPorts, realProcesses } from '../../host/index.ts';
import {
  type Forked,
  isPackageCall,
  type RecordedCall,
  Replay,
  type Replayed,
  type RunRecording,
  readRecording,
  replayWorkflow,
  tapeFileOf,
  whyNotReplayable,
} from '../../runs/index.ts';
import { startSandbox } from '../../sandbox/index.ts';
import {
  isActorFile,
  loadSkillPackage,
  splitDefinitionPath,
  withReusedContext,
} from '../../skills/index.ts';
import { askJournals, askNode } from '../shared/ask-node.ts';
import { askUser } from '../shared/confirm.ts';
import { writeNewJson } from '../shared/files.ts';
import { readInput } from '../shared/input.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printHint,
  printJson,
  printLine,
  printNote,
  reportError,
  shortTime,
  wrap,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf, findRunning } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';
import { BAD, nameOfCall, Tally } from './replay-tally.ts';
import { listed } from './replay-text.ts';
import { showWorkflowReplay } from './replay-workflow.ts';
import { requestOf } from './run.ts';
import { followCommand } from './runs.ts';

export interface ReplayRunOptions extends GlobalOptions {
  /** Replays only this step. */
  readonly step?: string;
  /** A skill folder or a workflow file to use instead of the recorded version. */
  readonly with?: string;
  /** Saves calls that failed before and now succeed as tests of that skill. */
  readonly keep?: boolean;
  /** Breaks in a debugger where the workflow or the first failed call threw. */
  readonly inspect?: boolean;
}

export async function exportCommand(
  id: string,
  file: string | undefined,
  { data, json }: GlobalOptions,
): Promise<number> {
  const recording = await recordingOn(data, id);
  if (!recording.ok) return reportError(recording.error, json);
  const { runId, calls } = recording.value;
  if (file === '-') {
    printJson(recording.value);
    return 0;
  }
  const path = resolve(file ?? `${runId}.json`);
  const written = writeNewJson(path, recording.value);
  if (!written.ok) return reportError(written.error, json);
  const lacking = calls
    .filter(isPackageCall)
    .flatMap((call) => whyNotReplayable(recording.value, call)?.error.message ?? []);
  if (json) printJson({ run: runId, file: path, calls: calls.length, lacking: lacking.length });
  else {
    printLine(`${green('written')} ${path}: ${many(calls.length)}`);
    printNote('The file contains user input and service responses, but no secrets.');
    const [first] = lacking;
    if (first) printNote(wrap(`warning: ${many(lacking.length)} cannot be replayed: ${first}`, 2));
    printNote(`To replay it on any machine: npx skein replay ${file ?? `${runId}.json`}`);
  }
  return 0;
}

/** `run` is a run ID or a file from `skein export`. */
export async function replayRunCommand(run: string, options: ReplayRunOptions): Promise<number> {
  const { json, step, with: folder, keep, inspect } = options;
  const recording = await recordingFor(run, options.data, { withDecisions: true });
  if (!recording.ok) return reportError(recording.error, json);
  if (folder === undefined && (keep || inspect)) {
    const argument = keep ? '--keep' : '--inspect';
    const expected = '--with FOLDER as well, to name the skill, or --with FILE for a workflow';
    const invalid = failure('ARGUMENT_INVALID', {
      argument,
      found: 'the flag without --with',
      expected,
    });
    return reportError(invalid.error, json);
  }
  const replacement =
    folder === undefined ? success(undefined) : await replacementSkill(recording.value, folder);
  if (!replacement.ok) return reportError(replacement.error, json);
  const { workflow, skills } = recording.value;
  const isCode =
    workflow && replacement.value?.manifest.name === skills[workflow.code]?.manifest.name;
  if (isCode && (keep || (inspect && step !== undefined))) {
    const wrong = {
      argument: keep ? '--keep' : '--step',
      found: 'a workflow',
      expected: '--with a skill folder',
    };
    return reportError(failure('ARGUMENT_INVALID', wrong).error, json);
  }
  if (isCode && inspect && replacement.value) {
    const { debugWorkflow } = await import('./debug-workflow.ts');
    return debugWorkflow({ ...recording.value, workflow }, replacement.value, json);
  }
  const replaysCode = workflow && step === undefined && (isCode || !replacement.value);
  const calls = callsOf(recording.value, step, replacement.value, replaysCode === true);
  if (!calls.ok) return reportError(calls.error, json);
  if (inspect && folder !== undefined) {
    const { debugCall } = await import('./debug-call.ts');
    const [first] = calls.value.toSorted((a, b) => Number(a.result.ok) - Number(b.result.ok));
    const call = first as RecordedCall;
    const wanted = { call, name: nameOfCall(recording.value, call) };
    return debugCall(recording.value, wanted, resolve(folder), options);
  }
  const sandbox = await startSandbox({ ports: realPorts, processes: realProcesses, warmHosts: 0 });
  if (!sandbox.ok) return reportError(sandbox.error, json);
  const replay = new Replay(recording.value, sandbox.value);
  if (!json) showRun(recording.value);
  const code =
    replaysCode &&
    (await replayWorkflow({ ...recording.value, workflow }, sandbox.value, replacement.value));
  const isCodeGood = !code || !BAD.some((label) => label === code.verdict);
  if (code) showWorkflowReplay({ ...recording.value, workflow }, code, json);
  const tally = new Tally(recording.value, json, replacement.value !== undefined);
  let reportedMs = realPorts.clock.monotonicMs();
  for (const [at, made] of calls.value.entries()) {
    const replayed = await replay.repeat(made, replacement.value);
    tally.add(made, replayed);
    if (realPorts.clock.monotonicMs() - reportedMs > PROGRESS_MS) {
      reportedMs = realPorts.clock.monotonicMs();
      printNote(`${at + 1} of ${calls.value.length} calls`);
    }
    const isKept = keep && folder !== undefined && !made.result.ok && replayed.now.ok;
    if (isKept) keepAsTest(folder, recording.value, made, replayed);
  }
  replay.close();
  await sandbox.value.close();
  if (calls.value.length > 0) tally.end();
  return tally.isGood && isCodeGood ? 0 : 1;
}

export interface ForkOptions extends GlobalOptions {
  readonly from?: string;
  /** JSON, `@file` or `-`. */
  readonly input?: string;
  readonly newCode?: boolean;
  /** The path of a replacement plan. */
  readonly plan?: string;
  readonly yes?: boolean;
  readonly idempotencyKey?: string;
}

/** Starts a new run from an earlier one, and follows it. */
export async function forkCommand(id: string, options: ForkOptions): Promise<number> {
  const { data, json, from, newCode, yes, idempotencyKey } = options;
  const input = await readInput(options.input);
  if (!input.ok) return reportError(input.error, json);
  const given = input.value === undefined ? {} : { input: input.value as Json };
  const other =
    options.plan === undefined ? undefined : await requestOf(options.plan, [], undefined, data);
  if (other?.ok === false) return reportError(other.error, json);
  const target = other ? { target: other.value.target } : {};
  const request = { by: userName(), ...(from === undefined ? {} : { from }), ...given, ...target };
  const ask = (mayRepeat: boolean): Promise<Result<Forked>> => {
    const body = { ...request, mayRepeat, newCode: newCode === true, idempotencyKey };
    const path = `/v1/runs/${encodeURIComponent(id)}/fork`;
    return askNode<Forked>(data, { path, body });
  };
  let forked = await ask(yes === true);
  const mayAsk = !forked.ok && forked.error.code === 'EFFECT_REPEATED' && process.stdin.isTTY;
  if (!forked.ok && mayAsk) {
    if (await askUser([forked.error.message], 'Repeat the side effect? [y/N] '))
      forked = await ask(true);
  }
  if (!forked.ok) return reportError(forked.error, json);
  const { runId, kept, steps } = forked.value;
  const taken = kept.length > 0 ? `reuses ${listed(kept)} and ` : '';
  // Workflow code may take another path than before, so only its first step is certain.
  const original = await askJournals(data, { kind: 'run', run: id });
  const isCode = original.ok && original.value.workflow && steps.length > 1;
  const rest = isCode ? `continues from ${steps[0]}` : `executes ${listed(steps)}`;
  printNote(wrap(`${runId} ${taken}${rest}`, 2));
  if (remoteOf() || (await findRunning(data, clientOf(data)))) return followCommand(runId, options);
  if (json) printJson(forked.value);
  else printHint(`${runId} will start when a node is running: skein up`);
  return 0;
}

/** `wanted` is a run ID or a file from `skein export`. */
export const recordingFor = (
  wanted: string,
  data: string,
  more: Parameters<typeof recordingOn>[2] = {},
): Promise<Result<RunRecording>> =>
  /[./]/.test(wanted) || existsSync(wanted)
    ? readRecording(resolve(wanted))
    : recordingOn(data, wanted, more);

/** In a cluster, the run may be known here while its event history is on another machine. */
export async function recordingOn(
  data: string,
  run: string,
  more: { readonly withDecisions?: boolean } = {},
): Promise<Result<RunRecording>> {
  const found = await askJournals(data, { kind: 'recording', run, ...more });
  if (found.ok || found.error.code !== 'RUN_NOT_FOUND') return found;
  const report = await askJournals(data, { kind: 'run', run });
  if (!report.ok) return found;
  const reason = `the event history is on node ${report.value.run.node}; run the command on that machine`;
  return failure('TAPE_MISSING', { skill: report.value.run.runId, reason });
}

/** A file can export several workflows. Unless the path names one, the run's own is meant. Fails like `usedSkill`. */
async function replacementSkill(
  recording: RunRecording,
  path: string,
): Promise<Result<SkillPackage>> {
  const given = await usedSkill(recording, path);
  const { workflow, skills } = recording;
  const name = workflow && skills[workflow.code]?.manifest.name;
  if (given.ok || !name || !isActorFile(path) || splitDefinitionPath(path).name) return given;
  const own = await usedSkill(recording, `${path}#${name}`);
  return own.ok ? own : given;
}

/** The next version of a deployment usually keeps `reuseContext`, so new code for a run is built as its own was. */
export const builtAsFor = ({ skills, workflow }: RunRecording, path: string): string =>
  skills[workflow?.code ?? -1]?.manifest.workflow?.reuseContext && isActorFile(path)
    ? withReusedContext(path)
    : path;

/** Fails like `loadSkillPackage`, or with ARGUMENT_INVALID if the run did not use the skill. */
async function usedSkill(recording: RunRecording, path: string): Promise<Result<SkillPackage>> {
  const { skills } = recording;
  const skill = await loadSkillPackage(builtAsFor(recording, path));
  if (!skill.ok) return skill;
  const names = [...new Set(skills.map(({ manifest }) => manifest.name))];
  const { name: found } = skill.value.manifest;
  if (names.includes(found)) return skill;
  const expected = `a skill that this run used: ${names.join(', ')}`;
  return failure('ARGUMENT_INVALID', { argument: '--with', found, expected });
}

/** Selects the calls to replay. Fails with ARGUMENT_INVALID if there are none, unless `mayBeEmpty`. */
function callsOf(
  recording: RunRecording,
  step: string | undefined,
  replacement: SkillPackage | undefined,
  mayBeEmpty: boolean,
): Result<readonly RecordedCall[]> {
  const { skills, workflow } = recording;
  const calls = recording.calls.filter(isPackageCall);
  const steps = stepsOf(recording);
  if (step !== undefined && !steps.includes(step)) {
    const expected = `a step of the ${workflow ? 'workflow' : 'plan'}: ${listed(steps)}`;
    return failure('ARGUMENT_INVALID', { argument: '--step', found: step, expected });
  }
  const wanted = calls.filter(
    (call) =>
      (step === undefined || call.step === step) &&
      (!replacement || skills[call.skill]?.manifest.name === replacement.manifest.name),
  );
  if (wanted.length > 0 || mayBeEmpty) return success(wanted);
  const found =
    step === undefined
      ? 'a run with no recorded skill calls'
      : `${step}, which made no ${workflow ? 'skill ' : ''}calls`;
  const called = listed([...new Set(calls.map((call) => call.step))]);
  const expected = called ? `a step that made calls: ${called}` : 'a run that called a skill';
  return failure('ARGUMENT_INVALID', {
    argument: step === undefined ? 'run' : '--step',
    found,
    expected,
  });
}

/** Saves the call as a recording that `skein skills test` replays. */
function keepAsTest(
  folder: string,
  recording: RunRecording,
  made: RecordedCall,
  { now }: Replayed,
): void {
  const { runId } = recording;
  const { step, call } = made;
  const path = join(resolve(folder), 'tapes', `${runId.slice(0, 8)}-${step}-${call}.json`);
  makeFolder(join(resolve(folder), 'tapes'), 0o777);
  const written = writeNewJson(path, tapeFileOf(recording, made, now));
  printNote(written.ok ? `Saved as a test: ${path}` : written.error.message);
}

function showRun({ plan, startedAtMs, outcome }: RunRecording): void {
  const end = outcome === null ? 'not finished' : outcome.ok ? 'succeeded' : whyFailed(outcome);
  const label = `${bold(printable(plan.plan))}, ${shortTime(startedAtMs)}: ${printable(end)}`;
  printLine(wrap(label, 2));
}

const PROGRESS_MS = 5_000;
const many = (calls: number): string => counted(calls, 'call');

/** Returns the steps that a workflow issued, or a plan's steps and any compensation steps that ran. */
export const stepsOf = ({
  plan,
  calls,
  workflow,
}: Pick<RunRecording, 'plan' | 'calls' | 'workflow'>): readonly string[] =>
  workflow?.steps.map(({ step }) => step) ?? [
    ...new Set([...plan.steps.map(({ id }) => id), ...calls.map(({ step }) => step)]),
  ];
