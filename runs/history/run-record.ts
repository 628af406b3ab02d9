/**
 * The state of a run, folded from its event history. The run actor decides what to do next from
 * this state, a node resumes from it after a restart, and queries are answered from it.
 */

import type { Cost } from '../../actors/index.ts';
import {
  addUsage,
  awaitsCode,
  type Budget,
  CODE_LABEL,
  hostWaitIn,
  isOutage,
  isOutageBeforeEffect,
  mayBeProcessed,
  NO_USAGE,
  type RecordedEvent,
  type SkeinError,
  type Usage,
} from '../../contracts/index.ts';
import type { StoredValue } from '../../store/index.ts';
import type { Wait } from '../engine/plans/plan-waits.ts';
import type { ToolDelivery } from '../tools/deliveries.ts';
import {
  type AdmissionRecord,
  applyToAdmission,
  isWaiver,
  newAdmissionRecord,
} from './admission-record.ts';
import type { CallProgress } from './call-events.ts';
import type { RecordedOutcome, RunEvent, RunFailure, RunStarted } from './events.ts';
import { type GuardIntervention, withDecision } from './guard-interventions.ts';
import { applyToStream, newStreamRecord, type StreamRecord } from './stream-record.ts';
import {
  applyToWorkflow,
  newWorkflowRecord,
  rewind,
  type WorkflowRecord,
} from './workflow-record.ts';

/** The state of one call of a step. */
export interface CallRecord {
  /** The number of the latest attempt, from 1. */
  readonly attempt: number;
  readonly startWallMs: number;
  /**
   * `running`: started, with no known result. `retrying`: due for another attempt. `waiting`: for
   * approval, a time, a signal or a peer cluster. `checking`: its output awaits verification.
   * `done`: it has its output. `failed`: it is not retried.
   */
  readonly state: 'running' | 'retrying' | 'waiting' | 'checking' | 'done' | 'failed';
  /** The number of attempts that were lost with a thread or a node. */
  readonly lost: number;
  /**
   * The number of attempts made before a manual retry. They no longer count against the retry
   * limit.
   */
  readonly excused: number;
  /** The latest attempt may have caused a side effect. */
  readonly hasReached?: boolean;
  readonly output?: StoredValue;
  readonly outputHash?: string;
  /** The ID of the failure rule that supplied the output. */
  readonly rule?: string;
  /** The call failed, and its output describes the error. */
  readonly hasFailed?: true;
  readonly facts?: StoredValue;
  readonly waitsFor?: Wait;
  /** A `waiting` call has been held because its tool keeps failing, and has seen no sign of a recovery since. */
  readonly isHeldAsFailing?: boolean;
  /** What the latest attempt had done when it was last held for approval. */
  readonly held?: { readonly tape: StoredValue; readonly logBytes: number } | undefined;
  /** What the latest attempt has recorded since it started or was held. */
  readonly checkpoints?: Extract<RunEvent, { readonly type: 'attempt.checkpoint' }>[] | undefined;
  /** False while `held` and `checkpoints` have every effect of an at-most-once attempt. */
  readonly isInDoubt?: boolean | undefined;
  /** How often the attempt has resumed from its latest checkpoint. */
  readonly recoveries?: number | undefined;
  /** How often outages have delayed the call. */
  readonly delays?: number;
  /** A `retrying` call resumes its latest attempt instead of making another. */
  readonly isDelayed?: boolean;
  /** A fault has cut off an attempt that may have taken effect, and no repeat has been answered since. */
  readonly isCutOff?: boolean;
  /** The error of the latest failed or delayed attempt. */
  readonly error?: SkeinError;
  /** The wall-clock time at which the backoff of a `retrying` call ends. */
  readonly retryAtMs?: number | undefined;
  /** The length of that backoff. The history may not tell it for omitted attempts. */
  readonly retryInMs?: number | undefined;
  /** When the first failed attempt of a workflow's call started. A manual retry resets it. */
  readonly failingSinceMs?: number | undefined;
  readonly progress?: CallProgress;
  /** The call may have a `CallNote`. */
  readonly isNoted?: true;
  readonly forwarded?: Forwarded;
  /** What the latest replica has declared about the tool. */
  readonly effects?: ToolDelivery['effects'];
  /** Set while a `running` call is assigned to a replica. */
  readonly delivery?: (ToolDelivery & { readonly atMs: number }) | undefined;
}

/** The state of a call that a peer cluster executes, as one remote run for all its attempts. */
export interface Forwarded {
  readonly peer: string;
  /** The budget that the latest attempt may spend there. */
  readonly budget: Cost;
  /** The number of remote events received. `isOver`: the last one was `run.completed`. */
  readonly heard: number;
  readonly isOver: boolean;
  /**
   * The latest local attempt covers one remote attempt. Once that is seen, further remote attempts
   * are counted separately.
   */
  readonly hasAttempted: boolean;
}

/** The attempts and resources that a run or a step has used. */
export interface Spent {
  readonly attempts: number;
  readonly usage: Usage;
}
export const NOTHING_SPENT: Spent = { attempts: 0, usage: NO_USAGE };

/** The state of a step that has started. */
export interface StepRecord {
  readonly calls: number;
  readonly startedAtMs: number;
  readonly called: Map<number, CallRecord>;
  /** What the step has used since its budget was last renewed. */
  spent: Spent;
  /** What it had used before that. */
  usedBefore?: Usage;
  state: 'running' | 'succeeded' | 'failed';
  endedAtMs?: number;
}

/** Returns all that a step has used. */
export const usageOfStep = ({ spent, usedBefore }: StepRecord): Usage =>
  usedBefore ? addUsage(usedBefore, spent.usage) : spent.usage;

/** The state of a run, derived from its events. */
export interface RunRecord {
  /** The time of the latest manual retry. */
  retriedAtMs?: number;
  readonly started: RunStarted;
  readonly startedAtMs: number;
  readonly steps: Map<string, StepRecord>;
  /** Set if the run executes workflow code. */
  readonly workflow?: WorkflowRecord;
  readonly admission: AdmissionRecord;
  readonly stream: StreamRecord;
  /** The current labels, which a workflow's code can change. */
  labels: RunStarted['labels'];
  attempts: number;
  usage: Usage;
  /** The first failure. */
  failed: RunFailure | undefined;
  /** The failure for which the run is being compensated. */
  undoing: RunFailure | undefined;
  outcome: RecordedOutcome | undefined;
  paused: Omit<Extract<RunEvent, { readonly type: 'run.paused' }>, 'type'> | undefined;
  /** The signals that no step has consumed yet, by name. */
  readonly signals: Map<string, StoredValue[]>;
  /** The hashes of the signals that were sent with an idempotency key, by key. */
  readonly signalKeys: Map<string, string>;
  /** The same for retries. */
  readonly retryKeys: Map<string, string>;
  /** The events of the run's approvals, by approval ID. */
  readonly approvals: Map<string, readonly StoredValue[]>;
  /** The latest decisions of guards, other than passes. */
  guardDecisions?: readonly GuardIntervention[];
  /** What the guards have made of each text since the latest manual retry. */
  readonly guardMemos: Map<string, StoredValue>;
  /** Skills that a retry has replaced, keyed by their names in the plan. */
  skills: Readonly<Record<string, StoredValue>>;
  /** The budget that a retry has set instead of the plan's. */
  budget?: Budget;
  /** The usage at the time when the budget was last renewed. The budget counts from there. */
  baseline: Spent & { readonly workedMs: number };
  /** The time of the latest event. */
  atMs: number;
  /** The run's active time, which excludes the time when no node was executing it. */
  workedMs: number;
  /** The run has been idle since its latest event, because it is paused, suspended or finished. */
  isIdle: boolean;
  /** Set while submitted code is suspended for its own timers alone. */
  sleepsUntilMs?: number | undefined;
}

export const newRecord = (started: RunStarted, atMs: number): RunRecord => ({
  started,
  startedAtMs: atMs,
  steps: new Map(),
  ...(started.isWorkflow && { workflow: newWorkflowRecord(started) }),
  labels: started.labels ?? {},
  admission: newAdmissionRecord(started, atMs),
  stream: newStreamRecord(),
  attempts: 0,
  usage: NO_USAGE,
  failed: undefined,
  undoing: undefined,
  outcome: undefined,
  paused: undefined,
  signals: new Map(),
  signalKeys: new Map(),
  retryKeys: new Map(),
  approvals: new Map(),
  guardMemos: new Map(),
  skills: {},
  atMs,
  workedMs: 0,
  isIdle: false,
  baseline: { ...NOTHING_SPENT, workedMs: 0 },
});

/**
 * Returns whether an attempt was lost with its thread or its host was killed, which is not the
 * skill's failure.
 */
export const isLost = ({ code, details }: SkeinError): boolean =>
  code === 'THREAD_LOST' ||
  code === 'ACTOR_RESTARTED' ||
  (code === 'SANDBOX_DIED' && String((details as { exit?: unknown }).exit).startsWith('killed by'));

/** Returns whether a call still waits for the replica of its first attempt. */
export const isUndelivered = ({ state, waitsFor, attempt }: CallRecord): boolean =>
  state === 'waiting' && waitsFor?.kind === 'tool' && attempt === 1;

/** Returns whether a replica has an open call of the run. */
export const hasDeliveries = ({ steps }: RunRecord): boolean =>
  steps.values().some(({ state, called }) => state === 'running' && called.get(0)?.delivery);

/** Folds events into a run's state. Returns undefined if there is no `run.started` event. */
export function recordOf(
  events: readonly Pick<RecordedEvent, 'type' | 'body' | 'atMs'>[],
): RunRecord | undefined {
  let record: RunRecord | undefined;
  for (const { type, body, atMs: writtenAtMs } of events) {
    const event = { type, ...(body as object) } as RunEvent;
    // An event that was replicated from another node carries its original timestamp.
    const { atMs = writtenAtMs } = body as { readonly atMs?: number };
    if (event.type === 'run.started') record = newRecord(event, atMs);
    else if (record) applyEvent(record, event, atMs);
  }
  return record;
}

/** The time before one of these events does not count as active time. */
const IDLE: ReadonlySet<RunEvent['type']> = new Set([
  ...([
    'run.resumed',
    'run.paused',
    'run.signalled',
    'run.approval',
    'run.retried',
    'run.moved',
    'run.cancelling',
    'run.upgraded',
    'run.queued',
    'run.admitted',
  ] as const),
]);

/** Returns how long submitted code has slept since its latest event. That counts as active time. */
export const sleptMs = ({ sleepsUntilMs = 0, atMs }: RunRecord, nowMs: number): number =>
  Math.max(0, Math.min(sleepsUntilMs, nowMs) - atMs);

function trackActiveTime(record: RunRecord, event: RunEvent, atMs: number): void {
  const { type } = event;
  const { stalledMs = 0 } = event.type === 'run.resumed' ? event : {};
  const isIdle = (IDLE.has(type) && stalledMs === 0) || (record.isIdle && type === 'run.undoing');
  record.workedMs += isIdle ? sleptMs(record, atMs) : Math.max(0, atMs - record.atMs);
  record.workedMs = Math.max(0, record.workedMs - stalledMs);
  record.isIdle = type === 'run.parked' || type === 'run.paused' || type === 'run.completed';
  record.atMs = atMs;
  const isAsleep =
    event.type === 'run.parked' &&
    CODE_LABEL in Object(record.started.labels) &&
    waitsIn(record).every(({ kind }) => kind === 'time');
  record.sleepsUntilMs = isAsleep ? (event.wakeAtMs ?? undefined) : undefined;
}

/** Applies one event to a run's state. */
export function applyEvent(record: RunRecord, event: RunEvent, atMs: number): void {
  trackActiveTime(record, event, atMs);
  applyToStream(record.stream, event);
  if (record.started.imported) startImportedAttempt(record, event);
  if (record.workflow && !isWaiver(record, event)) applyToWorkflow(record.workflow, event);
  if (record.workflow) applyToAdmission(record.admission, record.workflow, event, atMs);
  switch (event.type) {
    case 'step.started': {
      const { step, calls } = event;
      const began = { calls, startedAtMs: atMs, called: new Map(), spent: NOTHING_SPENT };
      record.steps.set(step, { ...began, state: 'running' });
      return;
    }
    case 'attempt.started': {
      const { attempt, startWallMs, announces, peer, budget = {} } = event;
      const before = callIn(record, event)?.forwarded ?? { heard: 0, isOver: false };
      if (peer !== undefined)
        change(record, event, { forwarded: { ...before, peer, budget, hasAttempted: false } });
      spend(record, event.step, { attempts: 1, usage: NO_USAGE });
      const hasReached = announces !== true;
      return change(record, event, { attempt, startWallMs, hasReached, state: 'running' });
    }
    case 'attempt.reached':
      if (event.delivery)
        return change(record, event, {
          state: 'running',
          effects: event.delivery.effects,
          delivery: { atMs, ...event.delivery },
        });
      return change(record, event, { hasReached: true, isInDoubt: true });
    case 'attempt.checkpoint': {
      const { checkpoints = [] } = callIn(record, event) ?? {};
      checkpoints.push(event);
      return change(record, event, { checkpoints, isInDoubt: event.isInDoubt, recoveries: 0 });
    }
    case 'attempt.delayed':
      return applyDelay(record, event, atMs);
    case 'attempt.recovered':
      if (callIn(record, event)?.isDelayed || callIn(record, event)?.state === 'waiting')
        return change(record, event, { state: 'running', isDelayed: false });
      return change(record, event, { recoveries: (callIn(record, event)?.recoveries ?? 0) + 1 });
    case 'attempt.failed':
      return applyFailure(record, event, atMs);
    case 'attempt.omitted': {
      const { attempt, count, usage, error, retryAtMs, lost, excused } = event;
      spend(record, event.step, { attempts: count, usage });
      const backoff = { retryAtMs, retryInMs: undefined };
      return change(record, event, {
        attempt,
        error,
        ...backoff,
        lost,
        excused,
        state: 'retrying',
      });
    }
    case 'step.noted':
      return change(record, event, { isNoted: true, progress: event.progress });
    case 'attempt.succeeded': {
      const { usage, output, outputHash, facts, rule, hasFailed } = event;
      spend(record, event.step, { usage });
      dropProgress(record, event);
      const { waitsFor } = callIn(record, event) ?? {};
      if (waitsFor?.kind === 'signal') record.signals.get(waitsFor.name)?.shift();
      const value = facts ? { output, outputHash, facts } : { output };
      const by = { ...(rule === undefined ? {} : { rule }), ...(hasFailed ? { hasFailed } : {}) };
      return change(record, event, { ...value, ...by, state: facts ? 'checking' : 'done' });
    }
    case 'step.waiting': {
      const { approval, expiresAtMs, usage, tape } = event;
      spend(record, event.step, { usage });
      const waitsFor = { kind: 'approval', approval, untilMs: expiresAtMs } as const;
      const held = tape && { tape, logBytes: usage.logBytes };
      dropProgress(record, event);
      return change(record, event, { state: 'waiting', waitsFor, held, isInDoubt: false });
    }
    case 'step.paused': {
      const before = callIn(record, event);
      const { wait } = event;
      const held = wait.kind === 'tool' && {
        isHeldAsFailing: isHeldAsFailing(wait.reason, before),
      };
      const attempt = before?.attempt || 1;
      return change(record, event, { attempt, state: 'waiting', waitsFor: wait, ...held });
    }
    case 'peer.event':
      return applyPeerEvent(record, event);
    case 'run.signalled':
      if (!record.workflow)
        record.signals.set(event.name, [...(record.signals.get(event.name) ?? []), event.value]);
      if (event.idempotency) record.signalKeys.set(event.idempotency.key, event.idempotency.hash);
      return;
    case 'run.approval': {
      const { approval, event: happened } = event;
      record.approvals.set(approval, [...(record.approvals.get(approval) ?? []), happened]);
      return;
    }
    case 'step.resumed':
    case 'peer.reached':
      return change(record, event, { state: 'running' });
    case 'guard.decided':
      if (event.usage) spend(record, event.step, { usage: event.usage });
      record.guardDecisions = withDecision(record.guardDecisions, event);
      return;
    case 'guard.noted':
      for (const [key, memo] of Object.entries(event.memos)) record.guardMemos.set(key, memo);
      return;
    case 'step.verified':
      spend(record, event.step, event);
      if (event.output) change(record, event, { state: 'done', output: event.output });
      return;
    default:
      return applyLifecycleEvent(record, event, atMs);
  }
}

/** A call waits for these reasons whether or not its tool has recovered. */
const BEFORE_BREAKER: readonly unknown[] = ['noReplica', 'checking', 'paused', 'retryAfter'];

const isHeldAsFailing = (reason: string | undefined, before: CallRecord | undefined): boolean =>
  reason === 'failing' ||
  (before?.state === 'waiting' &&
    before.isHeldAsFailing === true &&
    BEFORE_BREAKER.includes(reason));

function applyFailure(
  record: RunRecord,
  event: Extract<RunEvent, { type: 'attempt.failed' }>,
  atMs: number,
): void {
  spend(record, event.step, event);
  dropProgress(record, event);
  const { error, retryInMs, isExcused } = event;
  const {
    lost,
    excused,
    startWallMs,
    failingSinceMs = startWallMs,
  } = callIn(record, event) ?? NOT_STARTED;
  const counts = isExcused
    ? { lost: 0, excused: excused + lost + 1 }
    : { lost: lost + (isLost(error) ? 1 : 0) };
  const state = retryInMs === null ? 'failed' : 'retrying';
  const retryAtMs = retryInMs ? Math.ceil(atMs + retryInMs) : undefined;
  change(record, event, {
    state,
    error,
    retryAtMs,
    retryInMs: retryInMs ?? undefined,
    isCutOff: isLost(error) || (isOutage(error) && !isOutageBeforeEffect(error)),
    ...counts,
    ...(record.workflow && { failingSinceMs }),
  });
}

function applyDelay(
  record: RunRecord,
  event: Extract<RunEvent, { type: 'attempt.delayed' }>,
  atMs: number,
): void {
  const { error, retryInMs, usage, tape } = event;
  spend(record, event.step, { usage });
  if (tape) {
    dropProgress(record, event);
    change(record, event, { held: { tape, logBytes: usage.logBytes }, isInDoubt: false });
  }
  const { delays = 0, isCutOff = false } = callIn(record, event) ?? {};
  const retryAtMs = Math.ceil(atMs + retryInMs);
  change(record, event, {
    state: 'retrying',
    isDelayed: true,
    delays: delays + 1,
    isCutOff: isCutOff || mayBeProcessed(error),
    error,
    retryAtMs,
    retryInMs,
  });
}

/** An imported run records only the end of each attempt. */
function startImportedAttempt(record: RunRecord, event: RunEvent): void {
  if (event.type !== 'attempt.succeeded' && event.type !== 'attempt.failed') return;
  spend(record, event.step, { attempts: 1, usage: NO_USAGE });
  change(record, event, { attempt: event.attempt });
}

/** Applies an event that concerns a whole step or the whole run. */
function applyLifecycleEvent(record: RunRecord, event: RunEvent, atMs: number): void {
  switch (event.type) {
    case 'step.succeeded':
      return endStep(record, event.step, 'succeeded', atMs);
    case 'step.failed': {
      const { step, item, error } = event;
      // A workflow's code decides what the failure of a step means.
      if (!record.workflow)
        record.failed ??= item === undefined ? { step, error } : { step, item, error };
      return endStep(record, step, 'failed', atMs);
    }
    case 'run.paused':
      record.paused = event;
      return;
    case 'run.resumed':
      return event.isPaused ? undefined : unpause(record);
    case 'run.undoing':
      endBackoffs(record);
      return startCompensation(record, event);
    case 'run.retried':
      record.skills = { ...record.skills, ...event.skills };
      record.labels = event.labels ?? record.labels;
      dropCutOffProgress(record);
      endBackoffs(record);
      record.paused = undefined;
      record.retriedAtMs = atMs;
      // A guard may have been corrected.
      record.guardMemos.clear();
      record.budget = event.budget ?? record.budget;
      if (event.idempotency) record.retryKeys.set(event.idempotency.key, event.idempotency.hash);
      return retry(record, event);
    case 'run.labelled':
      record.labels = event.labels;
      return;
    case 'run.cancelling':
      if (event.idempotency) record.signalKeys.set(event.idempotency.key, event.idempotency.hash);
      return;
    case 'workflow.pinned':
      record.skills = { ...record.skills, ...event.skills };
      return;
    case 'run.upgraded':
      record.skills = { ...record.skills, ...event.skills };
      record.labels = event.labels ?? record.labels;
      for (const step of event.dropped ?? []) record.steps.delete(step);
      if (event.dropped) record.paused = undefined;
      return dropCutOffProgress(record);
    case 'workflow.rewound':
      for (const step of event.dropped) record.steps.delete(step);
      return;
    case 'run.completed':
      record.outcome = event.outcome;
      return;
    default:
  }
}

function applyPeerEvent(
  record: RunRecord,
  peerEvent: Extract<RunEvent, { type: 'peer.event' }>,
): void {
  const before = callIn(record, peerEvent)?.forwarded;
  if (!before) return;
  const isAttempt = peerEvent.event.type === 'attempt.started';
  if (isAttempt && before.hasAttempted)
    spend(record, peerEvent.step, { attempts: 1, usage: NO_USAGE });
  const now = { heard: peerEvent.position, isOver: peerEvent.event.type === 'run.completed' };
  const hasAttempted = before.hasAttempted || isAttempt;
  change(record, peerEvent, { forwarded: { ...before, ...now, hasAttempted } });
}

function spend(
  record: RunRecord,
  id: string,
  { attempts = 0, usage }: { readonly attempts?: number; readonly usage: Usage },
): void {
  record.attempts += attempts;
  record.usage = addUsage(record.usage, usage);
  const step = record.steps.get(id);
  if (!step) return;
  const { spent } = step;
  step.spent = { attempts: spent.attempts + attempts, usage: addUsage(spent.usage, usage) };
}

const callIn = (
  { steps }: RunRecord,
  { step, call }: { readonly step: string; readonly call: number },
): CallRecord | undefined => steps.get(step)?.called.get(call);

const NOT_STARTED: CallRecord = {
  attempt: 0,
  startWallMs: 0,
  state: 'running',
  lost: 0,
  excused: 0,
};

function change(
  record: RunRecord,
  place: { readonly step: string; readonly call: number },
  changes: Partial<CallRecord>,
): void {
  const before = callIn(record, place) ?? NOT_STARTED;
  const ended = before.delivery && changes.state && { delivery: undefined };
  record.steps.get(place.step)?.called.set(place.call, { ...before, ...ended, ...changes });
}

/** Drops what an earlier execution of a call has recorded of its host calls. */
function dropProgress(record: RunRecord, place: Parameters<typeof callIn>[1]): void {
  const { held, checkpoints } = callIn(record, place) ?? {};
  if (held || checkpoints)
    change(record, place, { held: undefined, checkpoints: undefined, recoveries: undefined });
}

/** Other code must not resume from the host calls of an attempt that was cut off, because it could repeat one. */
function dropCutOffProgress(record: RunRecord): void {
  for (const [step, { called }] of record.steps)
    for (const [call, { state }] of called)
      if (state === 'running') dropProgress(record, { step, call });
}

/** Neither a manual retry nor compensation waits for the backoffs that the failure cut short. */
function endBackoffs(record: RunRecord): void {
  for (const [step, { called }] of record.steps)
    for (const [call, { state }] of called)
      if (state === 'retrying')
        change(record, { step, call }, { retryAtMs: undefined, failingSinceMs: undefined });
}

/** Lifts a pause, whatever caused it. */
function unpause(record: RunRecord): void {
  if (record.paused?.spent) renewBudget(record);
  record.paused = undefined;
}

/**
 * Starts compensation. The original failure is kept apart, because the compensation can fail too.
 */
function startCompensation(
  record: RunRecord,
  { type: _, ...failed }: RunFailure & { type: string },
): void {
  record.undoing = failed;
  // A spot check may find a wrong result in a run that has already finished.
  record.outcome = undefined;
  record.failed = undefined;
  renewBudget(record);
}

/** Renews the budgets of the run and its steps. */
function renewBudget(record: RunRecord): void {
  const { attempts, usage, workedMs } = record;
  record.baseline = { attempts, usage, workedMs };
  for (const step of record.steps.values()) {
    step.usedBefore = usageOfStep(step);
    step.spent = NOTHING_SPENT;
  }
}

/**
 * Applies a manual retry. Failed calls start again, or the reported one counts as done if `output`
 * is given. Completed calls are kept. Any other call with an unknown side effect stays failed, so
 * that it is still reported.
 */
function retry(
  record: RunRecord,
  { output, withdrawn }: Extract<RunEvent, { type: 'run.retried' }>,
): void {
  const { workflow, outcome } = record;
  const { step, item = 0 } = (workflow && outcome?.ok === false ? outcome : record.failed) ?? {};
  const reopened = workflow && rewind(workflow, { withdrawn, failedStep: step });
  record.outcome = undefined;
  record.failed = undefined;
  renewBudget(record);
  for (const [id, each] of record.steps) {
    // A run that is being compensated retries only its compensation steps.
    if (each.state !== 'failed' || (record.undoing && !id.startsWith('undo:'))) continue;
    if (reopened?.has(id) === false) continue;
    each.state = 'running';
    for (const [index, call] of each.called) {
      const isReported = id === step && index === item;
      const isMissed = call.state === 'waiting' && call.waitsFor?.kind === 'signal';
      const isLeft = call.error?.code === 'EFFECT_UNKNOWN' && !isReported;
      // A call that timed out waiting for a signal starts a new wait.
      const { waitsFor: _, failingSinceMs: __, ...begun } = call;
      // A child run is not started a second time. Its outcome is read again.
      if (call.state === 'failed' && call.waitsFor?.kind === 'child')
        each.called.set(index, { ...call, state: 'waiting' });
      else if (isMissed) each.called.set(index, begun);
      else if (call.state === 'failed' && !isLeft)
        each.called.set(index, { ...begun, excused: call.attempt, lost: 0, state: 'retrying' });
    }
  }
  const failed = step === undefined ? undefined : record.steps.get(step);
  if (output && failed)
    failed.called.set(item, { ...(failed.called.get(item) ?? NOT_STARTED), state: 'done', output });
}

function endStep(record: RunRecord, id: string, state: StepRecord['state'], atMs: number): void {
  const step = record.steps.get(id);
  if (!step) return;
  step.state = state;
  step.endedAtMs = atMs;
}

function waitsOfCall({
  state,
  waitsFor,
  retryAtMs,
  isDelayed,
  error,
}: CallRecord): readonly Wait[] {
  const hostWait = state === 'retrying' && isDelayed && hostWaitIn(error);
  if (hostWait)
    return [
      { kind: 'tool', name: hostWait.host, reason: hostWait.reason, isHost: true, untilMs: null },
    ];
  if (state === 'retrying' && retryAtMs !== undefined) {
    const outage = error && awaitsCode(error) ? 'TOOL_MISSING' : error?.code;
    return [{ kind: 'time', untilMs: retryAtMs, ...(isDelayed && { outage }) }];
  }
  return state === 'waiting' && waitsFor ? [waitsFor] : [];
}

/** Returns what the run's calls are waiting for. A run that only waits needs no actor. */
export const waitsIn = ({ steps }: RunRecord): readonly Wait[] =>
  [...steps.values()].flatMap(({ called, state: ofStep }) =>
    [...(ofStep === 'running' ? called.values() : [])].flatMap(waitsOfCall),
  );

/** Returns the refusal of a call that waits for a version of an actor which can handle it. */
export const missingActorCodeIn = ({ steps }: RunRecord): SkeinError | undefined =>
  steps
    .values()
    .filter(({ state }) => state === 'running')
    .flatMap(({ called }) => called.values())
    .find(({ state, error }) => state === 'retrying' && error && awaitsCode(error))?.error;
