/**
 * What a run is: its events, folded. The run actor decides by this what comes next, a node goes on from it after a restart, and whoever
 * asks about a run is answered from it.
 */

import type { Cost } from '../../actors/index.ts';
import {
  addUsage,
  type Budget,
  NO_USAGE,
  type RecordedEvent,
  type SkeinError,
  type Usage,
} from '../../contracts/index.ts';
import type { StoredValue } from '../../store/index.ts';
import type { Wait } from '../engine/waits.ts';
import type { RecordedOutcome, RunEvent, RunFailure, RunStarted } from './events.ts';

/** One call of a step. */
export interface CallRecord {
  /** The last that was begun, from 1. */
  readonly attempt: number;
  readonly startWallMs: number;
  /**
   * `running`: begun, and nobody knows how it ended. `retrying`: it is to be tried again. `waiting`: for people, a moment or a signal. `checking`: it has a
   * value that is to be verified. `done`: it has its value. `failed`: it is not tried again.
   */
  readonly state: 'running' | 'retrying' | 'waiting' | 'checking' | 'done' | 'failed';
  /** Attempts that were lost with a thread or a node. */
  readonly lost: number;
  /** Attempts that were made before somebody said that it is to be tried again: they count no more. */
  readonly excused: number;
  /** The last attempt may have done something outside, as far as its run knows. */
  readonly hasReached?: boolean;
  readonly output?: StoredValue;
  readonly outputHash?: string;
  /** Of the operator, that has given the output. */
  readonly rule?: string;
  /** Its output says what it has failed of. */
  readonly hasFailed?: true;
  readonly facts?: StoredValue;
  readonly waitsFor?: Wait;
  /** Of the last attempt that failed. */
  readonly error?: SkeinError;
  readonly forwarded?: Forwarded;
}

/** Of a call that a peer makes, as one run for all its attempts. */
export interface Forwarded {
  readonly peer: string;
  /** What the last attempt may spend there. */
  readonly budget: Cost;
  /** Events of that run. `isOver`: the last was its end. */
  readonly heard: number;
  readonly isOver: boolean;
  /** The last attempt stands for one of the peer's; those after it count by themselves. */
  readonly hasAttempted: boolean;
}

/** What was spent on a run, or on a step of it. */
export interface Spent {
  readonly attempts: number;
  readonly usage: Usage;
}
export const NOTHING_SPENT: Spent = { attempts: 0, usage: NO_USAGE };

/** One step that was begun. */
export interface StepRecord {
  readonly calls: number;
  readonly startedAtMs: number;
  readonly called: Map<number, CallRecord>;
  /** Since somebody last said that the run is to go on. */
  spent: Spent;
  state: 'running' | 'succeeded' | 'failed';
  endedAtMs?: number;
}

/** A run as its events tell it. */
export interface RunRecord {
  readonly started: RunStarted;
  readonly startedAtMs: number;
  readonly steps: Map<string, StepRecord>;
  attempts: number;
  usage: Usage;
  /** The first that went wrong. */
  failed: RunFailure | undefined;
  /** Why it takes back what it did. */
  undoing: RunFailure | undefined;
  outcome: RecordedOutcome | undefined;
  paused: Omit<Extract<RunEvent, { readonly type: 'run.paused' }>, 'type'> | undefined;
  /** That came and that no step has heard yet, by their name. */
  readonly signals: Map<string, StoredValue[]>;
  /** What happened to its approvals, by their ID. */
  readonly approvals: Map<string, readonly StoredValue[]>;
  /** That came instead of those that it had, as the plan names them. */
  skills: Readonly<Record<string, StoredValue>>;
  /** That came instead of that of its plan. */
  budget?: Budget;
  /** What it had used when somebody last said that it is to go on: its budget counts from there. */
  forgiven: Spent & { readonly workedMs: number };
  /** Of its last event. */
  atMs: number;
  /** Without the time in which no node did anything for it. */
  workedMs: number;
  /** Since its last event nobody has worked on it: somebody holds it, or it waits. */
  rests: boolean;
}

export const newRecord = (started: RunStarted, atMs: number): RunRecord => ({
  started,
  startedAtMs: atMs,
  steps: new Map(),
  attempts: 0,
  usage: NO_USAGE,
  failed: undefined,
  undoing: undefined,
  outcome: undefined,
  paused: undefined,
  signals: new Map(),
  approvals: new Map(),
  skills: {},
  atMs,
  workedMs: 0,
  rests: false,
  forgiven: { ...NOTHING_SPENT, workedMs: 0 },
});

/** The call went with its thread, or somebody killed its host: no fault of the skill. */
export const isLost = ({ code, details }: SkeinError): boolean =>
  code === 'THREAD_LOST' ||
  code === 'ACTOR_RESTARTED' ||
  (code === 'SANDBOX_DIED' && String((details as { exit?: unknown }).exit).startsWith('killed by'));

/** Undefined: it has no beginning. */
export function recordOf(
  events: readonly Pick<RecordedEvent, 'type' | 'body' | 'atMs'>[],
): RunRecord | undefined {
  let record: RunRecord | undefined;
  for (const { type, body, atMs: writtenAtMs } of events) {
    const event = { type, ...(body as object) } as RunEvent;
    // One that came from another node says when it was.
    const { atMs = writtenAtMs } = body as { readonly atMs?: number };
    if (event.type === 'run.started') record = newRecord(event, atMs);
    else if (record) take(record, event, atMs);
  }
  return record;
}

/** Before these nobody was working on the run. */
const IDLE: ReadonlySet<RunEvent['type']> = new Set([
  ...([
    'run.resumed',
    'run.paused',
    'run.signalled',
    'run.approval',
    'run.retried',
    'run.moved',
  ] as const),
]);

function keepTime(record: RunRecord, { type }: RunEvent, atMs: number): void {
  const isIdle = IDLE.has(type) || (record.rests && type === 'run.undoing');
  if (!isIdle) record.workedMs += Math.max(0, atMs - record.atMs);
  record.rests = type === 'run.parked' || type === 'run.paused' || type === 'run.completed';
  record.atMs = atMs;
}

/** Takes one event into the record. */
export function take(record: RunRecord, event: RunEvent, atMs: number): void {
  keepTime(record, event, atMs);
  if (record.started.imported) startImportedAttempt(record, event);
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
      return change(record, event, { hasReached: true });
    case 'attempt.failed': {
      spend(record, event.step, event);
      const { error, retryInMs } = event;
      const lost = (callIn(record, event)?.lost ?? 0) + (isLost(error) ? 1 : 0);
      const state = retryInMs === null ? 'failed' : 'retrying';
      return change(record, event, { state, lost, error });
    }
    case 'attempt.succeeded': {
      const { usage, output, outputHash, facts, rule, hasFailed } = event;
      spend(record, event.step, { usage });
      const { waitsFor } = callIn(record, event) ?? {};
      if (waitsFor?.kind === 'signal') record.signals.get(waitsFor.name)?.shift();
      const value = facts ? { output, outputHash, facts } : { output };
      const by = { ...(rule === undefined ? {} : { rule }), ...(hasFailed ? { hasFailed } : {}) };
      return change(record, event, { ...value, ...by, state: facts ? 'checking' : 'done' });
    }
    case 'step.waiting': {
      const { approval, expiresAtMs, usage } = event;
      spend(record, event.step, { usage });
      const waitsFor = { kind: 'approval', approval, untilMs: expiresAtMs } as const;
      return change(record, event, { state: 'waiting', waitsFor });
    }
    case 'step.paused': {
      const attempt = callIn(record, event)?.attempt || 1;
      return change(record, event, { attempt, state: 'waiting', waitsFor: event.wait });
    }
    case 'peer.event':
      return hear(record, event);
    case 'run.signalled':
      record.signals.set(event.name, [...(record.signals.get(event.name) ?? []), event.value]);
      return;
    case 'run.approval': {
      const { approval, event: happened } = event;
      record.approvals.set(approval, [...(record.approvals.get(approval) ?? []), happened]);
      return;
    }
    case 'step.resumed':
    case 'peer.reached':
      return change(record, event, { state: 'running' });
    case 'step.verified':
      spend(record, event.step, event);
      if (event.output) change(record, event, { state: 'done', output: event.output });
      return;
    default:
      return takeTurn(record, event, atMs);
  }
}

/** An imported run records only the end of each attempt. */
function startImportedAttempt(record: RunRecord, event: RunEvent): void {
  if (event.type !== 'attempt.succeeded' && event.type !== 'attempt.failed') return;
  spend(record, event.step, { attempts: 1, usage: NO_USAGE });
  change(record, event, { attempt: event.attempt });
}

/** What happens to steps, and to the run as a whole. */
function takeTurn(record: RunRecord, event: RunEvent, atMs: number): void {
  switch (event.type) {
    case 'step.succeeded':
      return endStep(record, event.step, 'succeeded', atMs);
    case 'step.failed': {
      const { step, item, error } = event;
      record.failed ??= item === undefined ? { step, error } : { step, item, error };
      return endStep(record, step, 'failed', atMs);
    }
    case 'run.paused':
      record.paused = event;
      return;
    case 'run.resumed':
      return event.isPaused ? undefined : letGo(record);
    case 'run.undoing':
      return takeBack(record, event);
    case 'run.retried':
      record.skills = { ...record.skills, ...event.skills };
      record.paused = undefined;
      record.budget = event.budget ?? record.budget;
      return retry(record, event.output);
    case 'run.completed':
      record.outcome = event.outcome;
      return;
    default:
  }
}

function hear(record: RunRecord, told: Extract<RunEvent, { type: 'peer.event' }>): void {
  const before = callIn(record, told)?.forwarded;
  if (!before) return;
  const isAttempt = told.event.type === 'attempt.started';
  if (isAttempt && before.hasAttempted) spend(record, told.step, { attempts: 1, usage: NO_USAGE });
  const now = { heard: told.position, isOver: told.event.type === 'run.completed' };
  const hasAttempted = before.hasAttempted || isAttempt;
  change(record, told, { forwarded: { ...before, ...now, hasAttempted } });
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

const UNBEGUN: CallRecord = {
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
  const before = callIn(record, place) ?? UNBEGUN;
  record.steps.get(place.step)?.called.set(place.call, { ...before, ...changes });
}

/** It goes on, whoever held it. */
function letGo(record: RunRecord): void {
  if (record.paused?.spent) forgive(record);
  record.paused = undefined;
}

/** What failed was one thing; what is done about it may fail by itself. */
function takeBack(record: RunRecord, { type: _, ...failed }: RunFailure & { type: string }): void {
  record.undoing = failed;
  // An audit may find a wrong answer in a run that was over.
  record.outcome = undefined;
  record.failed = undefined;
  forgive(record);
}

/** Its budgets count from now on. */
function forgive(record: RunRecord): void {
  const { attempts, usage, workedMs } = record;
  record.forgiven = { attempts, usage, workedMs };
  for (const step of record.steps.values()) step.spent = NOTHING_SPENT;
}

/**
 * The call that failed is begun anew, or counts as done; what was done stays. Of others nothing is excused: what one of them has done outside, and
 * nobody knows, is still to be told.
 */
function retry(record: RunRecord, output: StoredValue | undefined): void {
  const { step, item = 0 } = record.failed ?? {};
  record.outcome = undefined;
  record.failed = undefined;
  forgive(record);
  for (const [id, each] of record.steps) {
    // What failed first is not done any more: what it did is taken back.
    if (each.state !== 'failed' || (record.undoing && !id.startsWith('undo:'))) continue;
    each.state = 'running';
    for (const [index, call] of each.called) {
      const isReported = id === step && index === item;
      const isMissed = call.state === 'waiting' && call.waitsFor?.kind === 'signal';
      const isLeft = call.error?.code === 'EFFECT_UNKNOWN' && !isReported;
      // What it waited for in vain it waits for anew.
      const { waitsFor: _, ...begun } = call;
      if (isMissed) each.called.set(index, begun);
      else if (call.state === 'failed' && !isLeft)
        each.called.set(index, { ...begun, excused: call.attempt, lost: 0, state: 'retrying' });
    }
  }
  const failed = step === undefined ? undefined : record.steps.get(step);
  if (output && failed)
    failed.called.set(item, { ...(failed.called.get(item) ?? UNBEGUN), state: 'done', output });
}

function endStep(record: RunRecord, id: string, state: StepRecord['state'], atMs: number): void {
  const step = record.steps.get(id);
  if (!step) return;
  step.state = state;
  step.endedAtMs = atMs;
}

/** What its calls wait for: a run that does nothing else needs no process. */
export const waitsIn = ({ steps }: RunRecord): readonly Wait[] =>
  [...steps.values()].flatMap(({ called }) =>
    [...called.values()].flatMap(({ state, waitsFor }) =>
      state === 'waiting' && waitsFor ? [waitsFor] : [],
    ),
  );
