/**
 * Replays the code of a recorded workflow in a sandbox. It receives the recorded results and signals
 * in their order, and must issue the recorded commands. No call is made.
 */
import {
  activationCall,
  reportsIn,
  resourcesOf,
  type WorkflowSandbox,
} from '../../actors/index.ts';
import {
  DEFAULT_TENANT,
  type Failure,
  isSameResult,
  type Json,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { grantsPolicy, type Sandbox } from '../../sandbox/index.ts';
import { codeKeyOf } from '../workflow/definition.ts';
import { resultOfEnding } from '../workflow/endings.ts';
import { readCommand } from '../workflow/guest-output.ts';
import { whyNotUpgradable } from '../workflow/upgrade-check.ts';
import { type Progress, WorkflowInstance } from '../workflow/workflow-instance.ts';
import type { RunRecording } from './recording.ts';
import { CUT_OFF } from './replay.ts';
import { type InputRecord, newWorkflowRecord, type WorkflowRecord } from './workflow-record.ts';
import type { RecordedInput, RecordedStep, RecordedWorkflow } from './workflow-recording.ts';

/** The result of replaying a workflow's code. */
export interface ReplayedWorkflow {
  /**
   * `mended`: the run failed, and the code now returns. `cannot tell`: it now goes on beyond the
   * failure. `cut off`: the run was ended from outside or by a limit.
   */
  readonly verdict: 'same' | 'mended' | 'different' | 'cannot tell' | 'cut off';
  /** How the code ends. Null if it has not ended when the history does. */
  readonly now: Result<Json> | null;
  /** The targets of the commands that it issues beyond the history. */
  readonly next: readonly string[];
}

type WorkflowRecording = RunRecording & { readonly workflow: RecordedWorkflow };
type Queue = ReturnType<Sandbox['queue']>;

/** Checks whether unfinished runs can move to new code. It replays one at a time, in one sandbox host. */
export class UpgradeChecker {
  readonly #sandbox: Pick<Sandbox, 'queue'>;
  readonly #code: SkillPackage;
  readonly #queue: Queue;

  constructor(sandbox: Pick<Sandbox, 'queue'>, code: SkillPackage) {
    this.#sandbox = sandbox;
    this.#code = code;
    this.#queue = sandbox.queue(DEFAULT_TENANT, resourcesOf(code.manifest));
  }

  /** Returns whether a run is unfinished, and executes a version of the code's package. */
  concerns(recording: RunRecording): recording is WorkflowRecording {
    const { workflow, skills, outcome } = recording;
    return !outcome && skills[workflow?.code ?? -1]?.manifest.name === this.#code.manifest.name;
  }

  /** Fails as an upgrade of the run would. */
  whyNot(recording: WorkflowRecording): Promise<Failure | undefined> {
    const { workflow } = recording;
    return whyNotUpgradable({
      workflow: workflow.name,
      history: historyOf(workflow),
      code: this.#code,
      replayBefore: () => replayAlone(recording, recordedCode(recording), this.#sandbox),
      replayAfter: () => replayIn(recording, this.#code, sandboxOn(this.#queue, recording)),
    });
  }

  close(): void {
    this.#queue.close();
  }
}

const recordedCode = ({ skills, workflow }: WorkflowRecording): SkillPackage =>
  skills[workflow.code] as SkillPackage;

function replayAlone(
  recording: WorkflowRecording,
  code: SkillPackage,
  sandbox: Pick<Sandbox, 'queue'> | WorkflowSandbox,
): Promise<Result<Progress>> {
  if (!('queue' in sandbox)) return replayIn(recording, code, sandbox);
  const queue = sandbox.queue(recording.tenant, resourcesOf(code.manifest));
  return replayIn(recording, code, sandboxOn(queue, recording)).finally(() => queue.close());
}

function replayIn(
  recording: WorkflowRecording,
  code: SkillPackage,
  sandbox: WorkflowSandbox,
): Promise<Result<Progress>> {
  const { runId, tenant, plan, input, terms, workflow } = recording;
  const results = new Map(workflow.steps.map(({ step, result }) => [step, result]));
  const history = historyOf(workflow);
  const instance = new WorkflowInstance({
    sandbox,
    definition: {
      runId,
      tenant,
      plan,
      input,
      workflow: workflow.name,
      skills: new Map([[codeKeyOf(recording), code]]),
    },
    terms,
    record: { workflow: history, steps: new Map() },
    load: async (stored, step = '') => results.get(step) ?? success(Object(stored).value as Json),
  });
  return instance.advance(history.inputs.length);
}

/** Never rejects. `replacement` is run instead of the recorded code. */
export async function replayWorkflow(
  recording: WorkflowRecording,
  sandbox: Pick<Sandbox, 'queue'> | WorkflowSandbox,
  replacement?: SkillPackage,
): Promise<ReplayedWorkflow> {
  const { workflow, outcome } = recording;
  const code = replacement ?? recordedCode(recording);
  const history = historyOf(workflow);
  const progress = await replayAlone(recording, code, sandbox);
  const now = progress.ok ? endingOf(progress.value, workflow.name, { code, history }) : progress;
  const next = (progress.ok && !now ? progress.value.commands : []).flatMap((line) => {
    const read = readCommand(line, workflow.name);
    return read.ok ? read.value.command.target : [];
  });
  const hasContinued = progress.ok && progress.value.status.ending?.kind === 'continued';
  const isOtherEnding = outcome?.ok && hasContinued !== (outcome.continuedAs !== undefined);
  const verdict = isOtherEnding ? 'different' : verdictOn(now, outcome);
  return { verdict, now, next };
}

function endingOf(
  { status: { ending } }: Progress,
  name: string,
  run: Parameters<typeof resultOfEnding>[2],
): Result<Json> | null {
  if (!ending) return null;
  if (ending.kind === 'continued' && !run.code.manifest.workflow?.sealed)
    return run.history.cancellation
      ? { ok: false, error: run.history.cancellation }
      : success(null);
  const result = resultOfEnding(ending, name, run);
  return result.ok ? success(result.value) : { ok: false, error: result.error };
}

function verdictOn(
  now: Result<Json> | null,
  outcome: RunRecording['outcome'],
): ReplayedWorkflow['verdict'] {
  const hasDiverged = now?.ok === false && now.error.code === 'WORKFLOW_DIVERGED';
  if (hasDiverged) return 'different';
  if (!outcome) return now?.ok === false ? 'different' : 'same';
  if (now && isSameResult(now, outcome as Result<Json>)) return 'same';
  if (outcome.ok) return 'different';
  // The failure of a step ended the run only because the code did not handle it.
  if (outcome.step === undefined && CUT_OFF.has(outcome.error.code)) return 'cut off';
  if (!now) return 'cannot tell';
  return now.ok ? 'mended' : 'different';
}

function historyOf({ inputs, steps: all, ...start }: RecordedWorkflow): WorkflowRecord {
  const steps = new Map(all.map((step) => [step.step, step]));
  const history = newWorkflowRecord(start);
  for (const { step, via, target, digest, input } of all)
    history.commands.set(step, {
      via,
      target,
      digest,
      stored: { value: { target, input } },
      seq: history.commands.size + 1,
    });
  history.inputs = inputs.map((input) => ({
    cause: causeOf(input, steps),
    nowMs: input.nowMs,
    commands: all.length,
  }));
  // A run that has not been activated yet still has its start.
  if (inputs.length === 0) history.inputs = newWorkflowRecord().inputs;
  history.activated = inputs.length;
  history.waited = start.handled ?? inputs.length;
  history.patches = start.patches ?? [];
  const cancel = inputs.find((input) => input.kind === 'cancel');
  history.cancellation = cancel?.error;
  return history;
}

function causeOf(
  input: RecordedInput,
  steps: ReadonlyMap<string, RecordedStep>,
): InputRecord['cause'] {
  if (input.kind === 'start') return { type: 'run.started' };
  if (input.kind === 'cancel') return { type: 'run.cancelling', error: input.error };
  if (input.kind === 'part')
    return { type: 'workflow.received', request: input.step, part: { value: input.value } };
  if (input.kind === 'signal') {
    const { name, value, update: key, startsRun } = input;
    const update = key !== undefined && { isUpdate: true as const, idempotency: { key, hash: '' } };
    return {
      type: 'run.signalled',
      name,
      by: '',
      value: { value },
      ...update,
      ...(startsRun && { start: { value: null } }),
    };
  }
  const { step } = input;
  const { result } = steps.get(step) ?? {};
  return result?.ok === false
    ? { type: 'step.failed', step, error: result.error }
    : { type: 'step.succeeded', step, elapsedMs: 0 };
}

/** Executes instances without a node. Each replaces the one before it in the host. */
const sandboxOn = (queue: Queue, { correlationId }: RunRecording): WorkflowSandbox => ({
  open: (program) => ({
    activate: async (activation) => {
      const activations = [{ ...activation, instance: 'replay' }];
      const call = activationCall(program, { activations, released: [] });
      const policy = grantsPolicy(call.grants);
      const { result } = await queue.run({ ...call, correlationId, policy, effects: {} });
      const reports = reportsIn(result, call);
      return reports.ok ? (reports.value[0] ?? success(null)) : reports;
    },
    close: () => undefined,
  }),
});
