/** A new run out of one that was: what was done before a step is taken over, and the rest is done once more, with other input or mended skills. */

import { reachesOut } from '../../actors/index.ts';
import {
  canonicalJson,
  failure,
  type Journal,
  type Json,
  NO_USAGE,
  newRunId,
  type Plan,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { type Contents, loadValue, type StoredValue } from '../../store/index.ts';
import { undoName } from '../engine/compensation.ts';
import type { ExecuteRequest, Prepared } from '../engine/prepare-run.ts';
import type { RunDefinition } from '../engine/run-args.ts';
import { beginTrace } from '../engine/run-request.ts';
import { skillsOf } from '../engine/tool-calls.ts';
import { inputFault, mergeInput } from '../plan/plan-file.ts';
import { dependenciesOf } from '../plan/plan-graph.ts';
import type { RunEvent, RunStarted } from './events.ts';
import type { Recalled, StoredDefinition } from './load-run.ts';
import { CallInputs } from './recording.ts';
import { runStream } from './run-log.ts';

/** Where it begins, and what is other than before. */
export interface ForkRun {
  readonly by: string;
  /** The first step that is done once more, or `STEP/CALL` in the middle of one with tools. Default: the one that failed. */
  readonly from?: string;
  /** Laid over the input that the run had. */
  readonly input?: Json;
  /** With its skills as they are now. */
  readonly skills?: boolean;
  /** By another plan: steps that it has changed are done once more. */
  readonly target?: ExecuteRequest['target'];
  /** What it may change outside a second time is known, and wanted. */
  readonly mayRepeat?: boolean;
}

/** The new run. */
export interface Forked {
  readonly runId: RunId;
  /** Taken over. */
  readonly kept: readonly string[];
  /** To be done. */
  readonly steps: readonly string[];
}

export interface ForkParts {
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly contents: Contents;
  /** Those that it is to have instead of its own. */
  readonly skills: Readonly<Record<string, StoredValue>>;
  /** The plan that it is to follow instead of its own, prepared with the input. */
  readonly next?: Prepared | undefined;
  /** They have used an answer that an audit found wrong: nothing of them is taken over. */
  readonly wrongSteps: readonly string[];
}

/** Writes its record as far as it is known; whoever goes on with runs does the rest. Failures: ARGUMENT_INVALID, INPUT_INVALID, EFFECT_REPEATED. */
export async function forkRun(
  recalled: Recalled,
  { by, from, input: given, mayRepeat = false }: ForkRun,
  { system, journal, contents, skills: mended, next, wrongSteps }: ForkParts,
): Promise<Result<Forked>> {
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
  const wrong = inputFault(plan, input, given);
  if (wrong) return failure('INPUT_INVALID', { of: `plan ${plan.plan}`, ...wrong });
  // Files of a run stay with it: who wrote some does it again.
  const writers = ids.filter((id) =>
    skillsOfStep(id, definition).some(({ manifest }) => manifest.capabilities?.fs === 'write'),
  );
  const undone = ids.filter(
    (id) => record.steps.get(id)?.state !== 'succeeded' || record.steps.has(undoName(id)),
  );
  // With what waits for one of them, so that all is done in its order.
  const later = stepsFrom(plan, [first, ...revoked, ...changed, ...writers, ...undone]);
  const isKept = (id: string): boolean => !later.has(id);
  /** Of the step that it begins in the middle of, calls that are not done again. Some before that place may have been under way. */
  const isDone = (id: string, call: number): boolean =>
    id === first && call < firstCall && record.steps.get(id)?.called.get(call)?.state === 'done';
  const repeated = await stepsThatRepeat(
    ids.filter((id) => !isKept(id)),
    recalled,
    isDone,
  );
  if (repeated.length > 0 && !mayRepeat)
    return failure('EFFECT_REPEATED', { steps: repeated, from: first });

  const stored = await loadValue(record.started.definition, journal);
  if (!stored.ok) return stored;
  const old = stored.value as unknown as StoredDefinition;
  const skills = { ...old.skills, ...record.skills, ...mended };
  const { terms, folder } = definition;
  const kept = contents.store({ ...old, plan, terms, folder, input, skills } as unknown as Json);
  const written = await kept.written;
  if (written?.ok === false) return written;
  const runId = newRunId(system.random);
  const { context, correlationId } = beginTrace(system, runId);
  // One that came from another node says when it began there.
  const { context: _, atMs: __, ...started }: RunStarted & { atMs?: number } = record.started;
  const packages = Object.values(skills).flatMap((each) => ('hash' in each ? each : []));
  const events: RunEvent[] = [
    {
      ...started,
      runId,
      correlationId,
      node: system.node,
      packages,
      plan: plan.plan,
      steps: plan.steps.length,
      budget: plan.budget ?? {},
      skills: [...new Set([...definition.skills.values()].map(({ manifest }) => manifest.name))],
      definition: kept.stored,
      forkOf: { run: definition.runId, from: from ?? first, by },
      ...(context ? { context } : {}),
    },
  ];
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
  const appended = await writeDown(runId, events, { journal, contents });
  if (!appended.ok) return appended;
  return success({ runId, kept: ids.filter(isKept), steps: ids.filter((id) => !isKept(id)) });
}

async function writeDown(
  runId: RunId,
  events: readonly RunEvent[],
  { journal, contents }: Pick<ForkParts, 'journal' | 'contents'>,
): Promise<Result<unknown>> {
  const recorded = events.map(({ type, ...body }) => ({ type, body: body as unknown as Json }));
  const back = await contents.restore(recorded);
  return back.ok ? journal.append(runStream(runId), recorded, { expectedStreamSequence: 0 }) : back;
}

/** In another plan: what is new in it, and what says something else there. */
const stepsChanged = (before: Plan, now: Plan): readonly string[] => {
  const known = new Set(before.steps.map((step) => canonicalJson(step)));
  return now.steps.flatMap((step) => (known.has(canonicalJson(step)) ? [] : step.id));
};

/** They, and all that waits for one of them. */
function stepsFrom({ steps }: Plan, first: readonly string[]): ReadonlySet<string> {
  const found = new Set(first);
  for (let size = 0; size < found.size; ) {
    size = found.size;
    for (const step of steps)
      if (dependenciesOf(step).some((each) => found.has(each))) found.add(step.id);
  }
  return found;
}

function whereItFailed({ definition, past }: Recalled): string | undefined {
  const { failed, outcome } = past.record;
  const { step, item } =
    failed ?? (outcome?.ok === false && outcome.error.code === 'ANSWER_REVOKED' ? outcome : {});
  const hasTools = definition.plan.steps.some(({ id, tools }) => id === step && tools);
  return hasTools && item !== undefined ? `${step}/${item}` : step;
}

/** Where it is to begin. Failure: ARGUMENT_INVALID. */
function placeOf(
  from: string | undefined,
  { definition: { plan }, past: { record } }: Pick<Recalled, 'definition' | 'past'>,
): Result<{ readonly step: string; readonly call: number }> {
  const [, id = '', call] = /^([^/]*)(?:\/(\d{1,6}))?$/.exec(from ?? '') ?? [];
  const step = plan.steps.find((each) => each.id === id);
  const refuse = (expected: string) =>
    failure('ARGUMENT_INVALID', { argument: 'from', found: from ?? 'none', expected });
  if (!step) return refuse(`a step to begin with: ${plan.steps.map((each) => each.id).join(', ')}`);
  if (call === undefined) return success({ step: id, call: 0 });
  const { called = new Map() } = record.steps.get(id) ?? {};
  if (step.tools && called.has(Number(call))) return success({ step: id, call: Number(call) });
  return refuse(step.tools ? `one of its ${called.size} calls, from ${id}/0` : id);
}

const skillsOfStep = (id: string, { plan, skills }: Pick<RunDefinition, 'plan' | 'skills'>) =>
  plan.steps
    .filter((step) => step.id === id)
    .flatMap(skillsOf)
    .flatMap((name) => skills.get(name) ?? []);

/** Those that have done something outside, as far as their run knows, which would be done again. */
async function stepsThatRepeat(
  ids: readonly string[],
  recalled: Recalled,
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
      if (skill && reachesOut(skill)) found.add(step.id);
    }
  return [...found];
}
