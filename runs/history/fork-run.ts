/**
 * Forks a run. The new run reuses the results before a step and executes the rest again, optionally
 * with different input, skills or plan.
 */

import { hasSideEffects } from '../../actors/index.ts';
import {
  CALLER_ID_LABEL,
  canonicalJson,
  failure,
  type Journal,
  type Json,
  NO_USAGE,
  type Plan,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { type Contents, loadValue, type StoredValue } from '../../store/index.ts';
import { skillsOf } from '../engine/plans/plan-agent-loop.ts';
import { undoName } from '../engine/run/compensation.ts';
import type { RunDefinition } from '../engine/run/run-args.ts';
import { labelsAfterStoredMove } from '../engine/start/deployment-lookup.ts';
import type { ExecuteRequest, Prepared } from '../engine/start/prepare-run.ts';
import { beginTrace } from '../engine/start/run-request.ts';
import { inputProblem, mergeInput } from '../plan/plan-file.ts';
import { dependenciesOf } from '../plan/plan-graph.ts';
import { FORK_LABEL } from '../workflow/definition.ts';
import type { Idempotency, RunEvent, RunStarted } from './events.ts';
import type { LoadedRun, StoredDefinition } from './load-run.ts';
import { CallInputs } from './recording.ts';
import { runStream } from './run-log.ts';
import type { RunRecord } from './run-record.ts';

/** The options of `RunControl.fork`. */
export interface ForkRun {
  readonly by: string;
  /**
   * The first step to execute again, or `STEP/CALL` to start within a step with tools. Default: the
   * step that failed. In a workflow, all steps with higher numbers are executed again too.
   */
  readonly from?: string;
  /** Input that is merged over the original run's input. */
  readonly input?: Json;
  /** Uses the current code of the workflow and of its skills. */
  readonly newCode?: boolean;
  /** An alias of `newCode`. */
  readonly skills?: boolean;
  /** A different plan to follow. The steps that it changes are executed again. Not for workflows. */
  readonly target?: ExecuteRequest['target'];
  /** Allows the fork to repeat side effects of the original run. */
  readonly mayRepeat?: boolean;
  /**
   * Creates at most one fork of this run for the key, and answers a repeat with that fork. With
   * another `from`, `input`, `skills` or `target`, it fails with IDEMPOTENCY_KEY_REUSED.
   */
  readonly idempotencyKey?: string;
}

/** The run that a fork created. */
export interface Forked {
  readonly runId: RunId;
  /** The steps whose results were reused. */
  readonly kept: readonly string[];
  /** The steps that will be executed. The code of a workflow may choose others. */
  readonly steps: readonly string[];
}

export interface ForkParts {
  /** The ID of the new run. */
  readonly runId: RunId;
  readonly idempotency?: Idempotency | undefined;
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly contents: Contents;
  /** Skills that replace those of the original run. */
  readonly skills: Readonly<Record<string, StoredValue>>;
  /** A plan that replaces the original one, already prepared with its input. */
  readonly next?: Prepared | undefined;
  /** Steps that used a result that a spot check found wrong. They are never reused. */
  readonly wrongSteps: readonly string[];
}

/**
 * Writes the start of the fork's event history; the caller then resumes it. Fails with
 * ARGUMENT_INVALID, INPUT_INVALID or EFFECT_REPEATED.
 */
export async function forkRun(
  recalled: LoadedRun,
  { by, from, input: given, mayRepeat = false }: ForkRun,
  parts: ForkParts,
): Promise<Result<Forked>> {
  const { next, wrongSteps, runId } = parts;
  const { past } = recalled;
  const definition = { ...recalled.definition, ...next };
  const { plan } = definition;
  const { record } = past;
  const ids = plan.steps.map(({ id }) => id);
  const changed = stepsChanged(recalled.definition.plan, plan);
  const revoked = ids.filter((id) => wrongSteps.includes(id));
  const wanted = from ?? changed[0] ?? revoked[0] ?? whereItFailed(recalled);
  const place = placeOf(wanted, { definition, past });
  if (!place.ok) return place;
  const { step: first } = place.value;
  const firstCall = stepsFrom(plan, revoked).has(first) ? 0 : place.value.call;
  const input = next ? next.input : mergeInput(definition.input, given);
  const wrong = inputProblem(plan, input, given);
  if (wrong) return failure('INPUT_INVALID', { of: `plan ${plan.plan}`, ...wrong });
  // A workspace belongs to one run, so the steps that wrote files are executed again.
  const writers = ids.filter((id) =>
    skillsOfStep(id, definition).some(({ manifest }) => manifest.capabilities?.fs === 'write'),
  );
  const undone = ids.filter(
    (id) => record.steps.get(id)?.state !== 'succeeded' || record.steps.has(undoName(id)),
  );
  // Their dependents are executed again too, which preserves the order.
  const later = stepsFrom(plan, [first, ...revoked, ...changed, ...writers, ...undone]);
  const isKept = (id: string): boolean => !later.has(id);
  /**
   * In the step where the fork starts, the calls that are reused. Some calls before the starting
   * point may not have completed.
   */
  const isDone = (id: string, call: number): boolean =>
    id === first && call < firstCall && record.steps.get(id)?.called.get(call)?.state === 'done';
  const repeated = await stepsThatRepeat(
    ids.filter((id) => !isKept(id)),
    recalled,
    isDone,
  );
  if (repeated.length > 0 && !mayRepeat)
    return failure('EFFECT_REPEATED', { steps: repeated, from: first });

  const origin = { run: definition.runId, from: from ?? first, by };
  const started = await forkStarted(record, { ...definition, input }, origin, parts);
  if (!started.ok) return started;
  const events: RunEvent[] = [started.value];
  for (const id of ids.filter((each) => isKept(each) || isDone(each, 0))) {
    const { calls = 0, called } = record.steps.get(id) ?? {};
    const [{ manifest } = {}] = skillsOfStep(id, definition);
    const { name: skill = '', version = '' } = manifest ?? {};
    events.push({ type: 'step.started', step: id, calls });
    for (const [call, { output = { value: null } }] of called ?? []) {
      if (!isKept(id) && !isDone(id, call)) continue;
      const place = { step: id, call, attempt: 1, skill, version, thread: '' };
      events.push({ type: 'attempt.succeeded', ...place, outputHash: '', usage: NO_USAGE, output });
    }
    if (isKept(id)) events.push({ type: 'step.succeeded', step: id, elapsedMs: 0 });
  }
  const appended = await appendEvents(runId, events, parts);
  if (!appended.ok) return appended;
  return success({ runId, kept: ids.filter(isKept), steps: ids.filter((id) => !isKept(id)) });
}

/** Stores the definition of a fork, and returns its first event. Fails as the journal does. */
export async function forkStarted(
  record: RunRecord,
  { plan, terms, folder, workDir = folder, input, skills: used }: RunDefinition,
  forkOf: NonNullable<RunStarted['forkOf']>,
  { system, journal, contents, skills: replacements, runId, idempotency }: ForkParts,
): Promise<Result<RunStarted>> {
  const stored = await loadValue(record.started.definition, journal);
  if (!stored.ok) return stored;
  // The original's caller did not ask for the fork, so the fork starts a trace of its own.
  const {
    callerTrace: _caller,
    awaitedBy: _ancestors,
    ...old
  } = stored.value as unknown as StoredDefinition;
  const skills = { ...old.skills, ...record.skills, ...replacements };
  const kept = contents.store({
    ...old,
    plan,
    terms,
    folder,
    workDir,
    input,
    skills,
  } as unknown as Json);
  const written = await kept.written;
  if (written?.ok === false) return written;
  const { context, correlationId } = beginTrace(system, runId);
  // An event that was replicated from another node carries its original timestamp, which is
  // dropped.
  const {
    context: _,
    atMs: __,
    traceparent: ___,
    traceLink: _link,
    acceptedAtMs: _accepted,
    requestedAtMs: _requested,
    startByMs: _deadline,
    seed: _seed,
    ...started
  }: RunStarted & { atMs?: number } = record.started;
  const { [CALLER_ID_LABEL]: _id, ...labels } = started.labels ?? {};
  const moved = await labelsAfterStoredMove(labels, skills, journal);
  if (!moved.ok) return moved;
  return success({
    ...started,
    labels: { ...(moved.value ?? labels), [FORK_LABEL]: forkOf.run },
    runId,
    correlationId,
    node: system.node,
    packages: Object.values(skills).flatMap((each) => ('hash' in each ? each : [])),
    plan: plan.plan,
    steps: plan.steps.length,
    budget: plan.budget ?? {},
    skills: [...new Set([...used.values()].map(({ manifest }) => manifest.name))],
    definition: kept.stored,
    forkOf: { ...forkOf, ...(idempotency && { idempotency }) },
    ...(context ? { context } : {}),
  });
}

/** Writes the first events of a fork. Fails as the journal does. */
export async function appendEvents(
  runId: RunId,
  events: readonly RunEvent[],
  { journal, contents }: Pick<ForkParts, 'journal' | 'contents'>,
): Promise<Result<unknown>> {
  const recorded = events.map(({ type, ...body }) => ({ type, body: body as unknown as Json }));
  const back = await contents.restore(recorded);
  return back.ok ? journal.append(runStream(runId), recorded, { expectedStreamSequence: 0 }) : back;
}

/** Returns the steps that are new or different in the new plan. */
const stepsChanged = (before: Plan, now: Plan): readonly string[] => {
  const known = new Set(before.steps.map((step) => canonicalJson(step)));
  return now.steps.flatMap((step) => (known.has(canonicalJson(step)) ? [] : step.id));
};

/** Returns the given steps and all steps that depend on them. */
function stepsFrom({ steps }: Plan, first: readonly string[]): ReadonlySet<string> {
  const found = new Set(first);
  for (let size = 0; size < found.size;) {
    size = found.size;
    for (const step of steps)
      if (dependenciesOf(step).some((each) => found.has(each))) found.add(step.id);
  }
  return found;
}

function whereItFailed({ definition, past }: LoadedRun): string | undefined {
  const { failed, outcome } = past.record;
  const { step, item } =
    failed ?? (outcome?.ok === false && outcome.error.code === 'ANSWER_REVOKED' ? outcome : {});
  const hasTools = definition.plan.steps.some(({ id, tools }) => id === step && tools);
  return hasTools && item !== undefined ? `${step}/${item}` : step;
}

/** Parses the fork's starting point. Fails with ARGUMENT_INVALID. */
function placeOf(
  from: string | undefined,
  { definition: { plan }, past: { record } }: Pick<LoadedRun, 'definition' | 'past'>,
): Result<{ readonly step: string; readonly call: number }> {
  const [, id = '', call] = /^([^/]*)(?:\/(\d{1,6}))?$/.exec(from ?? '') ?? [];
  const step = plan.steps.find((each) => each.id === id);
  const refuse = (expected: string) =>
    failure('ARGUMENT_INVALID', { argument: 'from', found: from ?? 'none', expected });
  if (!step) return refuse(`a step to start from: ${plan.steps.map((each) => each.id).join(', ')}`);
  if (call === undefined) return success({ step: id, call: 0 });
  const { called = new Map() } = record.steps.get(id) ?? {};
  if (step.tools && called.has(Number(call))) return success({ step: id, call: Number(call) });
  return refuse(step.tools ? `one of the step's ${called.size} calls, numbered from ${id}/0` : id);
}

const skillsOfStep = (id: string, { plan, skills }: Pick<RunDefinition, 'plan' | 'skills'>) =>
  plan.steps
    .filter((step) => step.id === id)
    .flatMap(skillsOf)
    .flatMap((name) => skills.get(name) ?? []);

/** Returns the steps whose recorded side effects the fork would repeat. */
async function stepsThatRepeat(
  ids: readonly string[],
  recalled: LoadedRun,
  isDone: (id: string, call: number) => boolean,
): Promise<readonly string[]> {
  const inputs = new CallInputs(recalled);
  const { skills } = recalled.definition;
  const found = new Set<string>();
  for (const step of recalled.definition.plan.steps.filter(({ id }) => ids.includes(id)))
    for (const [call, { hasReached }] of recalled.past.record.steps.get(step.id)?.called ?? []) {
      if (found.has(step.id) || !hasReached || isDone(step.id, call)) continue;
      const made = step.tools ? await inputs.of(step, call) : undefined;
      const skill = skills.get(made?.ok ? made.value.skill : step.skill);
      // The manifest of a workflow does not cover what it calls.
      if (skill && (skill.manifest.workflow || hasSideEffects(skill))) found.add(step.id);
    }
  return [...found];
}
