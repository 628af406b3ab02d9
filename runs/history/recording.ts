/**
 * A recording holds what is needed to replay a run: each call with its input, its effect log and
 * its result.
 */

import Type from 'typebox';
import type { ContractTerms } from '../../actors/index.ts';
import { hashOf } from '../../actors/index.ts';
import {
  type CorrelationId,
  checker,
  failure,
  type Json,
  type Plan,
  type RecordedEvent,
  type Result,
  type Retry,
  type RunId,
  type SkillPackage,
  type Step,
  type StructuredOutcome,
  sortsKeys,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import {
  CeilingSchema,
  GrantSchema,
  ManifestSchema,
  PlanSchema,
  StepSchema,
} from '../../contracts/schemas.ts';
import { readTextFile } from '../../host/index.ts';
import { revealsSecret, type TapedEffect } from '../../sandbox/index.ts';
import { type JournalReader, loadValue, type StoredValue } from '../../store/index.ts';
import type { VerificationFacts } from '../engine/calls/attempt.ts';
import { targetOfCall } from '../engine/plans/plan-agent-loop.ts';
import { chunksOf, type Item, itemsOf, readItem, readsFiles } from '../engine/plans/step-items.ts';
import { compensationOf, isUndo, outputsOf, undoName } from '../engine/run/compensation.ts';
import type { Scope } from '../plan/references.ts';
import { codeKeyOf } from '../workflow/definition.ts';
import { type AttemptDecisions, decisionsIn } from './attempt-decisions.ts';
import type { RunEvent } from './events.ts';
import { type LoadedRun, loadRun, outcomeOf, readRun } from './load-run.ts';
import type { RunTable } from './run-table.ts';
import type { RecordedCommand } from './workflow-record.ts';
import {
  type CallOrigin,
  originsIn,
  type RecordedWorkflow,
  RecordedWorkflowSchema,
  readWorkflow,
} from './workflow-recording.ts';

/** One recorded attempt of a call. */
export interface RecordedCall {
  readonly step: string;
  readonly call: number;
  readonly attempt: number;
  /** An index into `skills`. */
  readonly skill: number;
  /** Set if a workflow called something other than a skill. `skill` is then the workflow's own code. */
  readonly command?: Pick<RecordedCommand, 'via' | 'target'>;
  readonly startWallMs: number;
  /** The input, or the reason why it can no longer be reconstructed. */
  readonly input: Result<Json>;
  /** The effect log, or null if it was not stored. */
  readonly effects: readonly TapedEffect[] | null;
  readonly result: Result<Json>;
}

/** A run as plain JSON, for export to a file. */
export interface RunRecording {
  readonly format: typeof RECORDING;
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
  readonly tenant: TenantId;
  readonly startedAtMs: number;
  readonly plan: Plan;
  readonly input: Json;
  readonly terms: ContractTerms;
  readonly skills: readonly SkillPackage[];
  readonly calls: readonly RecordedCall[];
  /** The skills got objects in their own key order. By default they got sorted keys. */
  readonly keepsOrder?: true;
  /** Replaces `runId` in the seeds of its skills' random numbers. */
  readonly seed?: string;
  /** Calls that only waited, with the values that they received. They are not replayed. */
  readonly waited?: readonly Omit<RecordedCall, 'skill'>[];
  /** Set if the run executed workflow code. The only step of `plan` then just names its package. */
  readonly workflow?: RecordedWorkflow;
  /** Null if the run has not finished. */
  readonly outcome: StructuredOutcome | null;
  /** Set on request. An exported recording does not have them. */
  readonly decisions?: readonly AttemptDecisions[];
}

/** Returns the name of the skill, tool, actor, child or host call that a call reached, if any. */
export const calleeOf = (
  { skills }: Pick<RunRecording, 'skills'>,
  { skill = -1, command }: Partial<Pick<RecordedCall, 'skill' | 'command'>>,
): string | undefined => command?.target ?? skills[skill]?.manifest.name;

/** Returns whether a package executed the call, and not a tool or an actor. */
export const isPackageCall = ({ command }: RecordedCall): boolean =>
  !command || command.via === 'host';

const RECORDING = 'skein run 1';
const ENDED = Type.Object({ ok: Type.Boolean() });
const isRecording = checker(
  Type.Object({
    format: Type.Literal(RECORDING),
    runId: Type.String({ pattern: '^run-[0-9a-f]{16}$' }),
    correlationId: Type.String(),
    tenant: Type.String(),
    startedAtMs: Type.Number({ minimum: 0, maximum: 8.64e15 }),
    // The labels that Skein sets, such as a business key, are not bound by the limits of a plan file.
    plan: Type.Object(
      {
        ...PlanSchema.properties,
        labels: Type.Optional(Type.Record(Type.String(), Type.String())),
      },
      { additionalProperties: false },
    ),
    input: Type.Unknown(),
    terms: Type.Object({
      grants: Type.Union([Type.Literal('to-policy'), GrantSchema]),
      ceilings: Type.Array(CeilingSchema),
    }),
    skills: Type.Array(
      Type.Object({
        manifest: ManifestSchema,
        source: Type.String(),
        contentHash: Type.String(),
        folder: Type.Optional(Type.String()),
      }),
    ),
    calls: Type.Array(
      Type.Object({
        step: Type.Union([
          StepSchema.properties.id,
          Type.String({ pattern: `^${undoName('')}[\\w-]{1,64}$` }),
        ]),
        call: Type.Integer({ minimum: 0 }),
        attempt: Type.Integer({ minimum: 1 }),
        skill: Type.Integer({ minimum: 0 }),
        startWallMs: Type.Number(),
        input: ENDED,
        result: ENDED,
        effects: Type.Union([
          Type.Null(),
          Type.Array(
            Type.Object({
              seq: Type.Integer(),
              name: Type.String(),
              args: Type.Array(Type.Unknown()),
            }),
          ),
        ]),
      }),
    ),
    keepsOrder: Type.Optional(Type.Literal(true)),
    seed: Type.Optional(Type.String({ maxLength: 100 })),
    workflow: Type.Optional(RecordedWorkflowSchema),
    outcome: Type.Unknown(),
  }),
);

/** Reads a file that `skein export` wrote. Fails with FILE_UNREADABLE or RECORDING_INVALID. */
export async function readRecording(file: string): Promise<Result<RunRecording>> {
  const text = readTextFile(file);
  if (!text.ok) return text;
  const checked = isRecording(parsed(text.value));
  if (!checked.ok) return failure('RECORDING_INVALID', { file, ...checked.mismatch });
  const recording = checked.value as unknown as RunRecording;
  const { calls, skills, workflow } = recording;
  const expected = `an index into \`skills\`, which has ${skills.length} entries`;
  const badIndex = (pointer: string, index: number | undefined) =>
    failure('RECORDING_INVALID', { file, pointer, found: `skill ${index}`, expected });
  if (workflow && !skills[workflow.code]) return badIndex('/workflow/code', workflow.code);
  const at = calls.findIndex(({ skill }) => !skills[skill]);
  return at < 0 ? success(recording) : badIndex(`/calls/${at}/skill`, calls[at]?.skill);
}

/**
 * Builds the recording of a run, given its run ID or correlation ID. Fails with RUN_NOT_FOUND or an
 * error of the journal.
 */
export async function recordingOf(
  id: string,
  journal: JournalReader,
  runs: Pick<RunTable, 'find'>,
  { withDecisions = false }: { readonly withDecisions?: boolean } = {},
): Promise<Result<RunRecording>> {
  const found = await runs.find(id);
  if (!found.ok) return found;
  const runId = found.value?.runId;
  const loaded = runId ? await loadRun(runId, journal, true) : success(undefined);
  if (!loaded.ok) return loaded;
  if (!runId || !loaded.value) return failure('RUN_NOT_FOUND', { runId: id });
  const events = await readRun(journal, runId);
  if (!events.ok) return events;
  const outcome = await outcomeOf(runId, journal);
  if (!outcome.ok) return outcome;
  const { definition, past } = loaded.value;
  const { correlationId, tenant, plan, input, terms } = definition;
  const history = past.record.workflow;
  const code = history ? await readWorkflow(loaded.value, history, journal) : success(undefined);
  if (!code.ok) return code;
  const origins = code.value
    ? originsIn(code.value.steps, loaded.value)
    : new CallInputs(loaded.value).originOf;
  const reader = new CallReader(origins, journal);
  const calls = await reader.read(events.value);
  if (!calls.ok) return calls;
  const policies = withDecisions ? await retryPoliciesOf(loaded.value, journal) : undefined;
  if (policies?.ok === false) return policies;
  return success({
    format: RECORDING,
    runId,
    correlationId,
    tenant,
    plan,
    input,
    terms,
    startedAtMs: past.record.startedAtMs,
    skills: reader.skills,
    calls: calls.value,
    ...(!sortsKeys(past.record.started.behaviour) && { keepsOrder: true }),
    ...(past.record.started.seed && { seed: past.record.started.seed }),
    waited: reader.waited,
    ...(code.value && { workflow: { ...code.value, code: reader.indexOf(codeKeyOf(definition)) } }),
    outcome: outcome.value,
    ...(policies && { decisions: decisionsIn(events.value, policies.value, outcome.value) }),
  });
}

/** Returns the retry policy of each step, from the plan or from the calls of a workflow. */
async function retryPoliciesOf(
  loaded: LoadedRun,
  journal: JournalReader,
): Promise<Result<ReadonlyMap<string, Retry | undefined>>> {
  const policies = new Map(new CallInputs(loaded).steps.map(({ id, retry }) => [id, retry]));
  for (const [step, { via, stored }] of loaded.past.record.workflow?.commands ?? []) {
    if (via !== 'skill') continue;
    const command = await loadValue(stored, journal);
    if (!command.ok) return command;
    policies.set(step, Object(Object(command.value).options).retry);
  }
  return success(policies);
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text.slice(0, 100);
  }
}

type Origins = (
  step: string,
  call: number,
) => CallOrigin | undefined | Promise<CallOrigin | undefined>;

class CallReader {
  readonly skills: SkillPackage[] = [];
  readonly waited: Omit<RecordedCall, 'skill'>[] = [];
  readonly #journal: JournalReader;
  readonly #originOf: Origins;
  /** The index in `skills` for each skill name in the plan. */
  readonly #places = new Map<string, number>();

  constructor(originOf: Origins, journal: JournalReader) {
    this.#journal = journal;
    this.#originOf = originOf;
  }

  /** Returns the index in `skills` of the latest package with this key. */
  indexOf(key: string): number {
    return this.#places.get(key) ?? 0;
  }

  async read(events: readonly RecordedEvent[]): Promise<Result<readonly RecordedCall[]>> {
    const began = new Map<string, Extract<RunEvent, { readonly type: 'attempt.started' }>>();
    const calls: RecordedCall[] = [];
    for (const { type, body, atMs } of events) {
      const event = { type, ...(body as object) } as RunEvent;
      if (event.type === 'run.started') {
        // Events before the last `run.started` are a stale copy.
        calls.length = 0;
        this.waited.length = 0;
        const taken = await this.#takeFirst(event.definition);
        if (!taken.ok) return taken;
      }
      if (
        event.type === 'run.retried' ||
        event.type === 'workflow.pinned' ||
        event.type === 'run.upgraded'
      ) {
        const taken = await this.#take(event.skills ?? {});
        if (!taken.ok) return taken;
      }
      if (event.type === 'attempt.started')
        began.set(`${event.step}/${event.call}/${event.attempt}`, event);
      if (event.type !== 'attempt.succeeded' && event.type !== 'attempt.failed') continue;
      const { step: id, call, attempt } = event;
      const name = `${id}/${call}/${attempt}`;
      const { startWallMs, inputHash } = began.get(name) ?? {};
      began.delete(name);
      const origin = await this.#originOf(id, call);
      if (!origin) continue;
      const result = await this.#resultOf(event);
      const { skill: key, input: found, ...command } = origin;
      // No skill was called if the step only waited, or if an output was supplied for a failed
      // call.
      if (startWallMs === undefined) {
        const place = { step: id, call, attempt, startWallMs: atMs };
        this.waited.push({ ...place, ...command, input: found, effects: [], result });
        continue;
      }
      const effects = await this.#effectsOf(event);
      if (!effects.ok) return effects;
      const isOther = found.ok && inputHash !== undefined && hashOf(found.value) !== inputHash;
      const reason = 'the file has changed since the run';
      const input = isOther
        ? failure('FILE_UNREADABLE', { file: `the file of step ${id}`, reason })
        : found;
      const place = { step: id, call, attempt, skill: this.indexOf(key), startWallMs };
      calls.push({ ...place, ...command, input, effects: effects.value, result });
    }
    return success(calls);
  }

  /** Loads the skills that the run started with from its definition. */
  async #takeFirst(definition: StoredValue): Promise<Result<void>> {
    const stored = await loadValue(definition, this.#journal);
    if (!stored.ok) return stored;
    const { skills = {} } = stored.value as { readonly skills?: Record<string, StoredValue> };
    return this.#take(skills);
  }

  async #take(skills: Readonly<Record<string, StoredValue>>): Promise<Result<void>> {
    for (const [wanted, where] of Object.entries(skills)) {
      const skill = await loadValue(where, this.#journal);
      if (!skill.ok) return skill;
      this.#places.set(wanted, this.skills.push(skill.value as unknown as SkillPackage) - 1);
    }
    return success(undefined);
  }

  async #resultOf(event: Attempted): Promise<Result<Json>> {
    if (event.type === 'attempt.succeeded') return loadValue(event.output, this.#journal);
    return { ok: false, error: event.error };
  }

  async #effectsOf(event: Attempted): Promise<Result<readonly TapedEffect[] | null>> {
    const { tape, usage, thread } = event;
    const facts = event.type === 'attempt.succeeded' ? event.facts : undefined;
    const stored = tape ?? facts;
    // The effect log of an attempt that was interrupted with its node is unknown.
    if (!stored) return success(usage.hostCalls > 0 || thread === '' ? null : []);
    const loaded = await loadValue(stored, this.#journal);
    if (!loaded.ok) return loaded;
    const value = loaded.value as unknown;
    if (tape) return success(withoutSecrets(value as TapedEffect[]));
    const { isWithheld, tape: verified } = value as VerificationFacts;
    return success(isWithheld ? null : withoutSecrets(verified.effects));
  }
}

type Attempted = Extract<
  RunEvent,
  { readonly type: 'attempt.succeeded' } | { readonly type: 'attempt.failed' }
>;

/** Earlier releases stored the effect logs of calls that read a secret. */
const withoutSecrets = (effects: readonly TapedEffect[]): readonly TapedEffect[] | null =>
  effects.some(revealsSecret) ? null : effects;

/** Returns the compensation steps of a run and their input. */
function compensationStepsOf({ definition, past }: LoadedRun): {
  readonly steps: readonly Step[];
  readonly input: Json;
} {
  if (!past.record.undoing) return { steps: [], input: null };
  const { plan, input } = compensationOf(definition, past);
  return { steps: plan.steps.filter(({ id }) => isUndo(id)), input };
}

/** Reconstructs the inputs of a run's calls from its plan and its step outputs. */
export class CallInputs {
  /** The steps of the plan, followed by their compensation steps. */
  readonly steps: readonly Step[];
  readonly #loaded: LoadedRun;
  readonly #scope: Scope;
  readonly #undoScope: Scope;
  readonly #items = new Map<string, Promise<Result<readonly Item[] | undefined>>>();

  constructor(loaded: LoadedRun) {
    const { plan, input } = loaded.definition;
    this.#loaded = loaded;
    this.#scope = { input, steps: outputsOf(plan, loaded.past) };
    const undo = compensationStepsOf(loaded);
    this.#undoScope = { input: undo.input, steps: {} };
    this.steps = [...plan.steps, ...undo.steps];
  }

  /**
   * Returns the skill of a call, as the plan names it, and its input. Fails with
   * REFERENCE_UNRESOLVED, or with FILE_UNREADABLE for a file chunk.
   */
  async of(step: Step, index: number): Promise<ReturnType<typeof targetOfCall>> {
    const items = await this.#itemsOf(step);
    if (!items.ok) return items;
    const item = items.value?.[index];
    const isPiece = items.value && readsFiles(step) && item !== undefined;
    const read = isPiece ? await readItem(item) : success(item as Json);
    if (!read.ok) return read;
    const scope = this.#scopeOf(step);
    const own = items.value ? { ...scope, item: read.value, index } : scope;
    const { definition, past } = this.#loaded;
    const gave: Json[] = [];
    // Only in a step with tools does a call depend on the outputs of the other calls.
    for (const [call, value] of (step.tools && past.values.get(step.id)) ?? []) gave[call] = value;
    return targetOfCall(step, index, { scope: own, gave, skills: definition.skills });
  }

  /** Like `of`, for a step's ID. Returns undefined if there is no such step. */
  readonly originOf: Origins = async (id, index) => {
    const step = this.steps.find((each) => each.id === id);
    if (!step) return undefined;
    const made = await this.of(step, index);
    return made.ok
      ? { skill: made.value.skill, input: success(made.value.input) }
      : { skill: step.skill, input: made };
  };

  #scopeOf({ id }: Step): Scope {
    return isUndo(id) ? this.#undoScope : this.#scope;
  }

  #itemsOf(step: Step): Promise<Result<readonly Item[] | undefined>> {
    const known = this.#items.get(step.id);
    if (known) return known;
    const items = itemsOf(step, this.#scopeOf(step));
    const all =
      items.ok && items.value && readsFiles(step)
        ? chunksOf(
            step,
            items.value,
            this.#loaded.definition.skills.get(step.skill),
            () => undefined,
          )
        : Promise.resolve(items);
    this.#items.set(step.id, all);
    return all;
  }
}
