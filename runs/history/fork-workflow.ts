/**
 * Forks the run of a workflow. The fork's history is the original's up to the point at which the code
 * issued a step, followed by the later results of the steps before that one. From there its code runs on.
 */

import { hasSideEffects } from '../../actors/index.ts';
import {
  CALLER_ID_LABEL,
  CODE_LABEL,
  DEPLOYMENT_LABEL,
  EVENT_WAIT,
  failure,
  NO_USAGE,
  type Result,
  success,
} from '../../contracts/index.ts';
import { loadValue } from '../../store/index.ts';
import type { WorkflowParts } from '../engine/run/run-args.ts';
import { mergeInput } from '../plan/plan-file.ts';
import { effectsOfHostCall } from '../workflow/call-targets.ts';
import { openCallbackIn } from '../workflow/callbacks.ts';
import {
  codeOf,
  ENGINE_LABELS,
  FIRST_LABEL,
  FLOW_LABEL,
  FORK_LABEL,
  PARENT_LABEL,
  skillKeyOf,
} from '../workflow/definition.ts';
import { changeLabels } from '../workflow/labels.ts';
import { fieldOf } from '../workflow/request-order.ts';
import type { WorkflowControl } from '../workflow/workflow-control.ts';
import type { RunEvent } from './events.ts';
import {
  appendEvents,
  type Forked,
  type ForkParts,
  type ForkRun,
  forkStarted,
} from './fork-run.ts';
import type { LoadedRun } from './load-run.ts';
import { applyEvent, isUndelivered, newRecord, type RunRecord } from './run-record.ts';
import {
  type InheritedIdentity,
  type InputRecord,
  isPastFailure,
  type WorkflowRecord,
} from './workflow-record.ts';

export interface WorkflowForkParts extends Omit<ForkParts, 'skills' | 'next'> {
  readonly code: Pick<WorkflowControl, 'currentSkills' | 'replayProblem'>;
  readonly tools: WorkflowParts['tools'];
}

/** The most step IDs that an error lists. */
const LISTED_MAX = 20;
const abridged = (ids: readonly string[]): readonly string[] =>
  ids.length > LISTED_MAX ? [...ids.slice(0, LISTED_MAX), `${ids.length - LISTED_MAX} more`] : ids;

/**
 * Writes the start of the fork's event history; the caller then resumes it. Fails with ARGUMENT_INVALID,
 * EFFECT_REPEATED, or WORKFLOW_DIVERGED if new input or code would not issue the reused steps.
 */
export async function forkWorkflow(
  original: LoadedRun,
  how: ForkRun,
  parts: WorkflowForkParts,
): Promise<Result<Forked>> {
  const { record } = original.past;
  const history = record.workflow as WorkflowRecord;
  const ids = [...history.commands.keys()];
  const from = firstStep(ids, how.from, record, parts.wrongSteps);
  if (!from.ok) return from;
  const events = reusedEvents(record, history, ids.indexOf(from.value));
  const issuedAt = history.inputs.findLast(({ commands }) => commands <= ids.indexOf(from.value));
  const callback = openCallbackIn(recordWith(record.started, events), issuedAt?.nowMs ?? 0);
  if (callback !== undefined) {
    const expected = `${callback} or an earlier step, because the URL of that callback belongs to the original run`;
    return failure('ARGUMENT_INVALID', { argument: 'from', found: from.value, expected });
  }
  const ended = new Set(
    events.flatMap((event) =>
      event.type === 'step.succeeded' || event.type === 'step.failed' ? event.step : [],
    ),
  );
  const steps = ids.filter((id) => !ended.has(id));
  const repeated: string[] = [];
  for (const id of how.mayRepeat ? [] : steps)
    if (await mayHaveHadEffects(id, original, parts)) repeated.push(id);
  if (repeated.length > 0) {
    const mayBeUndone = from.value !== ids[0] && isPastFailure(history, record.outcome);
    const first = mayBeUndone ? { first: ids[0] } : {};
    return failure('EFFECT_REPEATED', { steps: abridged(repeated), from: from.value, ...first });
  }

  const reused = await labelsAfter(events, record, parts);
  if (!reused.ok) return reused;
  // The fork is no child and no continuation, and does not answer the original's request.
  const labels = Object.fromEntries(
    Object.entries(reused.value).filter(
      ([name]) =>
        name === FLOW_LABEL ||
        name === CODE_LABEL ||
        !(ENGINE_LABELS.includes(name) || name === 'skein/request' || name === CALLER_ID_LABEL),
    ),
  );
  const { plan, input, runId: run } = original.definition;
  const definition = {
    ...original.definition,
    plan: { ...plan, labels },
    input: how.input === undefined ? input : mergeInput(input, how.input),
  };
  const checked = await checkReplay({ ...original, definition }, events, how, parts);
  if (!checked.ok) return checked;
  const { skills, inherited } = checked.value;
  const forkOf = { run, from: from.value, by: how.by };
  const started = await forkStarted(record, definition, forkOf, { ...parts, skills });
  if (!started.ok) return started;
  const version = started.value.labels[DEPLOYMENT_LABEL];
  const allLabels = {
    ...labels,
    [FORK_LABEL]: run,
    ...(version && { [DEPLOYMENT_LABEL]: version }),
  };
  const { runId } = parts;
  const appended = await appendEvents(
    runId,
    [{ ...started.value, labels: allLabels, inherited }, ...events],
    parts,
  );
  return appended.ok ? success({ runId, kept: [...ended], steps }) : appended;
}

/** Returns the labels that the reused steps have left. Fails as the journal does. */
async function labelsAfter(
  events: readonly RunEvent[],
  { started, workflow }: RunRecord,
  { journal }: WorkflowForkParts,
): Promise<Result<RunRecord['labels']>> {
  let { labels } = started;
  for (const event of events) {
    const command =
      event.type === 'step.succeeded' ? workflow?.commands.get(event.step) : undefined;
    if (command?.via !== 'labels') continue;
    const loaded = await loadValue(command.stored, journal);
    if (!loaded.ok) return loaded;
    const changed = changeLabels(labels, fieldOf(loaded.value, 'input') ?? null);
    if (changed.ok) labels = changed.value;
  }
  return success(labels);
}

function recordWith(started: RunRecord['started'], events: readonly RunEvent[]): RunRecord {
  const record = newRecord(started, 0);
  for (const event of events) applyEvent(record, event, 0);
  return record;
}

/** Returns the step to start from. A result that a spot check found wrong is never reused. */
function firstStep(
  ids: readonly string[],
  from: string | undefined,
  { outcome }: RunRecord,
  wrongSteps: readonly string[],
): Result<string> {
  const wanted = from ?? (outcome?.ok === false ? outcome.step : undefined);
  const first = ids.find((id) => id === wanted || wrongSteps.includes(id));
  if (first !== undefined && (wanted === undefined || ids.includes(wanted))) return success(first);
  const expected =
    ids.length > 0
      ? `a step to start from: ${abridged(ids).join(', ')}`
      : 'a run with steps; start the workflow again instead';
  return failure('ARGUMENT_INVALID', { argument: 'from', found: from ?? 'none', expected });
}

/** Returns the events that follow the fork's first one. `count` commands are taken over. */
function reusedEvents(
  record: RunRecord,
  history: WorkflowRecord,
  count: number,
): readonly RunEvent[] {
  const commands = [...history.commands].slice(0, count);
  const { patches } = history;
  const events: RunEvent[] = patches.length > 0 ? [{ type: 'workflow.patched', patches }] : [];
  let issued = 0;
  const issueUpTo = (most: number): void => {
    for (const [step, { seq: _, ...command }] of commands.slice(issued, most)) {
      events.push({ type: 'step.started', step, calls: 1, command });
      if (command.via === 'reply') events.push({ type: 'step.succeeded', step, elapsedMs: 0 });
    }
    issued = Math.max(issued, most);
  };
  const { inputs } = history;
  let { tools } = history;
  const before = inputs.filter((input) => input.commands <= count);
  for (const [at, input] of before.entries()) {
    issueUpTo(input.commands);
    events.push(...eventsOf(input.cause, record));
    const next = before[at + 1];
    const isSameActivation = next?.nowMs === input.nowMs && next.commands === input.commands;
    // The inputs that led to no reused command are delivered afresh, so that new timers count from now.
    if (isSameActivation || input.commands === count) continue;
    events.push({
      type: 'workflow.activated',
      inputs: at + 1,
      nowMs: input.nowMs,
      ...(tools && { tools }),
    });
    tools = undefined;
  }
  issueUpTo(count);
  for (const { cause } of inputs.slice(before.length))
    if (cause.type === 'step.succeeded' && (history.commands.get(cause.step)?.seq ?? 0) <= count)
      events.push(...eventsOf(cause, record));
  return events;
}

/** Returns the events that give an input to the code. A reused result has no attempt and costs nothing. */
function eventsOf(
  cause: InputRecord['cause'],
  { steps, workflow }: RunRecord,
): readonly RunEvent[] {
  if (cause.type === 'run.started') return [];
  // An event that was replicated from another node carries its original timestamp.
  const { atMs: _, ...event }: typeof cause & { atMs?: number } = cause;
  if (event.type !== 'step.succeeded') return [event];
  const { step } = event;
  const { output = { value: null } } = steps.get(step)?.called.get(0) ?? {};
  const place = {
    step,
    call: 0,
    attempt: 1,
    skill: workflow?.commands.get(step)?.target ?? '',
    thread: '',
  };
  return [
    { type: 'attempt.succeeded', ...place, outputHash: '', usage: NO_USAGE, output },
    { ...event, elapsedMs: 0 },
  ];
}

/** What a child, an actor or a tool without a declaration has done is unknown, so each counts as an effect. */
async function mayHaveHadEffects(
  step: string,
  { definition, past: { record } }: LoadedRun,
  { tools, journal }: WorkflowForkParts,
): Promise<boolean> {
  const command = record.workflow?.commands.get(step);
  const call = record.steps.get(step)?.called.get(0);
  if (!command || !(call?.hasReached || call?.state === 'done')) return false;
  const { via, target, stored } = command;
  const isHarmless = (effects: string | undefined): boolean =>
    effects === 'none' || effects === 'read';
  switch (via) {
    case 'timer':
    case 'gate':
    case 'callback':
    case 'labels':
      return false;
    case 'runs':
      return target !== EVENT_WAIT;
    case 'tool':
      return (
        !isUndelivered(call) && !isHarmless((tools.find(target, definition.runId) ?? call).effects)
      );
    case 'host': {
      const loaded = await loadValue(stored, journal);
      const { manifest } = codeOf(definition);
      return (
        !loaded.ok || !isHarmless(effectsOfHostCall(target, Object(loaded.value).input, manifest))
      );
    }
    case 'skill': {
      const skill = definition.skills.get(skillKeyOf(definition, target));
      return !skill || hasSideEffects(skill);
    }
    default:
      return true;
  }
}

/**
 * Checks that the code issues the reused steps, and returns the skills and the identity with which it
 * does. It sees the fork's own ID unless those steps depend on the original's.
 */
async function checkReplay(
  run: LoadedRun,
  events: readonly RunEvent[],
  how: ForkRun,
  { code, runId }: WorkflowForkParts,
): Promise<
  Result<{ readonly skills: ForkParts['skills']; readonly inherited: InheritedIdentity }>
> {
  const { started } = run.past.record;
  const original = started.inherited ?? {
    seed: started.runId,
    runId: started.runId,
    ...(PARENT_LABEL in started.labels && { parentRunId: started.labels[PARENT_LABEL] }),
    ...(FIRST_LABEL in started.labels && { isContinuation: true as const }),
  };
  const tryAs = async (inherited: InheritedIdentity) => {
    const record = recordWith({ ...started, inherited }, events);
    const fork = { ...run, past: { ...run.past, record } };
    const skills = how.skills
      ? await code.currentSkills(fork)
      : ((await code.replayProblem(fork)) ?? success({}));
    return skills.ok ? success({ skills: skills.value, inherited }) : skills;
  };
  const own = await tryAs({ ...original, runId });
  return !own.ok && own.error.code === 'WORKFLOW_DIVERGED' ? tryAs(original) : own;
}
