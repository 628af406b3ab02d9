/** Retries failed runs, together with their failed children. */
import {
  checker,
  type Failure,
  failure,
  type Journal,
  type Json,
  KeyedMutex,
  keyReused,
  limitConcurrency,
  type Result,
  type RunId,
  success,
} from '../../../contracts/index.ts';
import type { HaltCheck } from '../../../sandbox/index.ts';
import type { StoredValue } from '../../../store/index.ts';
import type { Idempotency, RunEvent } from '../../history/events.ts';
import { type LoadedRun, loadRun } from '../../history/load-run.ts';
import { CallInputs } from '../../history/recording.ts';
import { applyEvent, type RunRecord, waitsIn } from '../../history/run-record.ts';
import { skillKeyOf } from '../../workflow/definition.ts';
import { type Replay, rewound, WithdrawnInputs } from '../../workflow/withdrawn-inputs.ts';
import type { NodeRuns } from '../node-runs.ts';
import type { FlowGates } from '../run/run-args.ts';
import type { Forwarded } from '../start/deployed-code.ts';
import { labelsAfterStoredMove } from '../start/deployment-lookup.ts';
import { idempotencyOfRetry } from './idempotent-fork-retry.ts';
import type { RetryRun } from './run-control.ts';

type Request = RetryRun & Forwarded;
type Retried = Extract<RunEvent, { readonly type: 'run.retried' }>;

export interface RunRetriesParts {
  readonly journal: Journal;
  readonly runs: NodeRuns;
  readonly halted: HaltCheck | undefined;
  readonly store: (value: Json) => Promise<Result<StoredValue>>;
  /** Resolves and stores the current versions of a run's code and skills. */
  readonly currentSkills: (
    run: LoadedRun,
    requester: Forwarded['requester'],
  ) => Promise<Result<Retried['skills']>>;
  readonly replay: Replay;
  readonly flow: Pick<FlowGates, 'supersederOf'> | undefined;
}

const CHILDREN_AT_ONCE = 16;

const conflict = (runId: RunId, state: string): Failure =>
  failure('RUN_CONFLICT', { runId, state, wish: 'retry' });

export class RunRetries {
  readonly #parts: RunRetriesParts;
  readonly #mutex = new KeyedMutex();
  readonly #underWay = new Set<RunId>();

  constructor(parts: RunRetriesParts) {
    this.#parts = parts;
  }

  /** Returns whether a run may be unfinished again although the index lists it as failed. */
  isUnderWay(runId: RunId): boolean {
    return this.#underWay.has(runId);
  }

  /** Implements `RunControl.retry`. */
  async retry(id: string, { idempotencyKey: key, ...how }: Request): Promise<Result<void>> {
    const idempotency = key === undefined ? success(undefined) : idempotencyOfRetry(key, how);
    if (!idempotency.ok) return idempotency;
    const latest = await this.#parts.runs.related.latest(id);
    if (!latest.ok) return latest;
    const { runId, state } = latest.value;
    if (state !== 'failed' && key === undefined) return conflict(runId, state);
    return this.#mutex.take(runId, () => {
      this.#underWay.add(runId);
      return this.#retry(runId, state, how, idempotency.value).finally(() =>
        this.#underWay.delete(runId),
      );
    });
  }

  async #retry(
    runId: RunId,
    listedState: string,
    { isRepeatOnly, ...how }: Request,
    idempotency: Idempotency | undefined,
  ): Promise<Result<void>> {
    const { journal, runs, halted, flow } = this.#parts;
    const loaded = await loadRun(runId, journal, true, { withoutResults: true });
    if (!loaded.ok) return loaded;
    if (!loaded.value) return failure('RUN_NOT_FOUND', { runId });
    const { record } = loaded.value.past;
    const repeat = idempotency && (await this.#answerToRepeat(record, idempotency));
    if (repeat) return repeat;
    if (idempotency && isRepeatOnly) return conflict(runId, 'not retried with this key');
    if (record.outcome?.ok !== false)
      return conflict(runId, listedState === 'failed' ? 'running' : listedState);
    const error = halted?.({ tenant: record.started.tenant });
    if (error) return { ok: false, error };
    if (record.outcome.error.code === 'ANSWER_REVOKED' || (record.undoing && !record.failed))
      return conflict(runId, 'taken back');
    const later = await flow?.supersederOf(record);
    if (later) return conflict(runId, `superseded by the later run ${later} of its debounce`);
    const event = await this.#eventFor(loaded.value, how);
    if (!event.ok) return event;
    return runs.keys.reopen(record, async () => {
      const refused = await this.#retryChildren(record, event.value, how);
      if (refused) return refused;
      const noted = await runs.events.append(runId, { ...event.value, idempotency });
      if (noted.ok) runs.resume([runId]);
      return noted;
    });
  }

  async #answerToRepeat(
    { started, retryKeys }: RunRecord,
    idempotency: Idempotency,
  ): Promise<Result<void> | undefined> {
    const first = retryKeys.get(idempotency.key);
    if (first === undefined)
      return this.#parts.runs.inheritedKeys.answerToRepeat(started.runId, 'retry', idempotency);
    return first === idempotency.hash ? success(undefined) : keyReused(idempotency.key);
  }

  async #eventFor(
    run: LoadedRun,
    { by, budget, output, skills: wantsNew, requester }: Request,
  ): Promise<Result<Retried>> {
    const { store, currentSkills } = this.#parts;
    const { steps, failed, workflow } = run.past.record;
    const called = steps.get(failed?.step ?? '')?.called.values() ?? [];
    if (wantsNew && [...called].some(({ forwarded }) => forwarded?.heard))
      return failure('ARGUMENT_INVALID', {
        argument: 'new skills',
        found: 'a step that failed on a peer cluster',
        expected: 'a local step; use `skein fork` instead',
      });
    const withdrawn = await this.#inputsToWithdraw(run, wantsNew === true);
    if (!withdrawn.ok) return withdrawn;
    const wrong = output === undefined ? undefined : await checkOutput(run, output);
    if (wrong) return wrong;
    const skills = wantsNew
      ? await currentSkills(rewound(run, withdrawn.value), requester)
      : success(undefined);
    if (!skills.ok) return skills;
    const labels =
      skills.value &&
      (await labelsAfterStoredMove(run.past.record.labels, skills.value, this.#parts.journal));
    if (labels?.ok === false) return labels;
    const kept = output === undefined ? success(undefined) : await store(output);
    if (!kept.ok) return kept;
    return success({
      type: 'run.retried',
      by,
      budget,
      output: kept.value,
      skills: skills.value,
      labels: labels?.value,
      withdrawn: workflow && withdrawn.value,
    });
  }

  /** The failure of a child that has cleaned up stays, so that a futile retry is refused before it has effects. */
  async #inputsToWithdraw(run: LoadedRun, hasNewCode: boolean): Promise<Result<readonly number[]>> {
    const { workflow, steps } = run.past.record;
    if (!workflow) return success([]);
    const finalSteps = new Set<string>();
    for (const [step, { called }] of hasNewCode ? [] : steps) {
      const { waitsFor, error } = called.get(0) ?? {};
      const isCancelled = waitsFor?.kind === 'child' && error?.code === 'RUN_CANCELLED';
      if (isCancelled && (await this.#isFutile(waitsFor.run))) finalSteps.add(step);
    }
    return new WithdrawnInputs(run, workflow, this.#parts.replay).find(finalSteps, hasNewCode);
  }

  async #isFutile(child: RunId): Promise<boolean> {
    const { runs, journal } = this.#parts;
    const latest = await runs.related.latest(child);
    if (!latest.ok || latest.value.state !== 'failed') return false;
    const run = await loadRun(latest.value.runId, journal, true, { withoutResults: true });
    const found = run.ok && run.value ? await this.#inputsToWithdraw(run.value, false) : run;
    return !found.ok && found.error.code === 'RUN_CONFLICT';
  }

  /**
   * Applies the retry to `record`, and retries the failed children that the run then awaits. Only the
   * child that failed the run must be retriable. The run reads the failure of any other again.
   */
  async #retryChildren(
    record: RunRecord,
    event: Retried,
    { by, skills, requester }: Request,
  ): Promise<Failure | undefined> {
    const { step = '', item = 0 } = record.outcome?.ok === false ? record.outcome : {};
    const fatal = record.steps.get(step)?.called.get(item)?.waitsFor;
    applyEvent(record, event, record.atMs);
    const awaited = waitsIn(record).flatMap((wait) =>
      wait.kind === 'child' && !wait.isDetached ? wait : [],
    );
    const retry = async (wait: (typeof awaited)[number]): Promise<Failure | undefined> => {
      const child = await this.#parts.runs.related.latest(wait.run);
      if (!child.ok && child.error.code !== 'RUN_NOT_FOUND') return child;
      // A child that was held back does not exist yet, and new code may handle the loss of one.
      if (!child.ok)
        return wait !== fatal || skills
          ? undefined
          : conflict(record.started.runId, 'without its child');
      const { runId, state, code } = child.value;
      // The operator has checked only the effect that was reported.
      if (state !== 'failed' || (code === 'EFFECT_UNKNOWN' && wait !== fatal)) return undefined;
      const retried = await this.retry(runId, { by, skills, requester });
      if (retried.ok) return undefined;
      return retried.error.code === 'RUN_CONFLICT' && wait !== fatal ? undefined : retried;
    };
    const limited = limitConcurrency(CHILDREN_AT_ONCE);
    for (const isFatal of [true, false]) {
      const group = awaited.filter((wait) => (wait === fatal) === isFatal);
      const refused = (await Promise.all(group.map((wait) => limited(() => retry(wait))))).find(
        Boolean,
      );
      if (refused) return refused;
    }
    return undefined;
  }
}

/** Checks a supplied output against the schema of the skill that failed. Fails with SKILL_OUTPUT_INVALID. */
async function checkOutput(run: LoadedRun, output: Json): Promise<Failure | undefined> {
  const key = await failedSkillOf(run);
  if (!key.ok) return key;
  const { name = '', output: schema = true } =
    run.definition.skills.get(key.value ?? '')?.manifest ?? {};
  const checked = checker(schema as object)(output);
  return checked.ok
    ? undefined
    : failure('SKILL_OUTPUT_INVALID', { skill: name, ...checked.mismatch });
}

/**
 * Returns the key of the skill whose call failed the run, if it called one. Fails with ARGUMENT_INVALID
 * if a workflow failed by itself, because no call could then take a supplied output.
 */
async function failedSkillOf(run: LoadedRun): Promise<Result<string | undefined>> {
  const { definition, past } = run;
  const { workflow, outcome, failed } = past.record;
  if (workflow) {
    const command = workflow.commands.get((outcome?.ok === false && outcome.step) || '');
    if (command)
      return success(command.via === 'skill' ? skillKeyOf(definition, command.target) : undefined);
    const expected = 'none, because no call failed the workflow; fix its code and use `--new-code`';
    return failure('ARGUMENT_INVALID', { argument: 'output', found: 'an output', expected });
  }
  const step = definition.plan.steps.find((each) => each.id === failed?.step);
  // In a step with tools, the failed call may be a tool call.
  const made = step?.tools && (await new CallInputs(run).of(step, failed?.item ?? 0));
  return success(made?.ok ? made.value.skill : step?.skill);
}
