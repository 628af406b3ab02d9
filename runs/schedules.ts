/**
 * Runs plans on cron schedules. Each schedule is a virtual actor, which one node of the cluster
 * hosts and another takes over if that node fails. The configuration defines what runs and when.
 * The actor stores what has happened.
 */

import { hash } from 'node:crypto';
import { basename, dirname, resolve } from 'node:path';
import { Cron } from 'croner';
import Type from 'typebox';
import {
  defineVirtualActor,
  INTERNAL_ACCESS,
  type VirtualActors,
  type VirtualContext,
} from '../cluster/index.ts';
import {
  type Clock,
  checker,
  closed,
  DEFAULT_TENANT,
  failure,
  type Json,
  LIMITS,
  type Log,
  mayBeProcessed,
  mayHaveStarted,
  newRunId,
  type Random,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  SkeinException,
  type StructuredOutcome,
  sleep,
  success,
  type Timers,
  timeSpan,
  within,
} from '../contracts/index.ts';
import { SchedulesFileSchema } from '../contracts/schemas.ts';
import { readConfig } from '../host/config-file.ts';
import { readBounded } from '../host/index.ts';
import type { ExecuteRequest } from './engine/prepare-run.ts';
import { readRequest } from './engine/run-request.ts';
import type { RunEvent } from './history/events.ts';
import type { RunReport } from './history/run-report.ts';
import type { RunState, RunSummary } from './history/run-summary.ts';
import { checkPlan, isModule, readPlan, rejectPlanModule } from './plan/plan-file.ts';
import { FIRST_LABEL } from './workflow/definition.ts';

/** A plan and the times at which it runs. */
export interface Schedule {
  readonly cron: string;
  readonly timeZone: string;
  readonly request: ExecuteRequest;
  readonly overlap: 'skip' | 'wait' | 'allow';
  readonly catchUpMs: number;
}
/** Schedules by name. */
export type Schedules = ReadonlyMap<string, Schedule>;

/** The status of a schedule. */
export interface ScheduleView {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  /** The tenant whose runs it starts. */
  readonly tenant: string;
  /** The name of the plan, workflow or skill that it runs. */
  readonly target: string;
  /** The names of the skills that it calls directly. */
  readonly skills: readonly string[];
  readonly overlap: Schedule['overlap'];
  readonly isPaused: boolean;
  /** Null while the schedule is paused. */
  readonly nextAtMs: number | null;
  readonly last: {
    readonly runId: RunId;
    readonly atMs: number;
    readonly state: RunState | null;
    /** Present if the run was cancelled. Its state is then `failed`. */
    readonly isCancelled?: true;
  } | null;
  /**
   * The number of times that no run started, because the previous one was unfinished or no node was
   * available.
   */
  readonly skipped: number;
  /** Why the last run could not start. */
  readonly error: string | null;
}

/** The durable state of a schedule. */
interface ScheduleState {
  /** The cron expression and time zone from which `nextAtMs` was computed. */
  times: string;
  nextAtMs: number;
  isPaused: boolean;
  /** The due occurrence has waited for the previous run, so it is not missed however late it starts. */
  isWaiting?: boolean;
  last: { runId: string; atMs: number } | null;
  skipped: number;
  error: string | null;
}

const check = checker(SchedulesFileSchema);
/** An occurrence that is later than this counts as missed, because no node was available. */
const LATE_MS = 60_000;
/** A generous bound on the difference between the clocks of two nodes. */
const CLOCK_SKEW_MS = 3_600_000;
const WAIT_MS = 2_000;
const PLAN_TRIES = 30;
/** Monitoring waits this long for the schedules' actors. */
const MONITOR_MS = 1_000;

/**
 * Reads a schedules file. Fails with FILE_UNREADABLE, or with CONFIG_INVALID or PLAN_INVALID and
 * the location of the problem.
 */
export async function readSchedules(file: string): Promise<Result<Schedules>> {
  const read = await readConfig(file, (value) => {
    const checked = check(value);
    if (!checked.ok) return checked;
    for (const [name, { cron, timeZone = 'UTC', plan, skill }] of Object.entries(checked.value)) {
      const wrong = timesProblem(cron, timeZone);
      if (wrong) return { ok: false, mismatch: { ...wrong, pointer: `/${name}/${wrong.pointer}` } };
      if ((plan === undefined) === (skill === undefined)) {
        const found = plan === undefined ? 'neither plan nor skill' : 'both plan and skill';
        return { ok: false, mismatch: { pointer: `/${name}`, found, expected: 'one of them' } };
      }
    }
    return checked;
  });
  if (!read.ok) return read;
  const schedules = new Map<string, Schedule>();
  for (const [name, { plan, skill = '', input, labels, ...times }] of Object.entries(read.value)) {
    const target =
      plan === undefined ? success({ kind: 'skill', skill } as const) : await planIn(plan, file);
    if (!target.ok) return target;
    const { cron, timeZone = 'UTC', overlap = 'skip', catchUp } = times;
    const catchUpMs = (catchUp && timeSpan.read(catchUp)) || 0;
    const request = {
      target: target.value,
      ...(input === undefined ? {} : { input: input as Json }),
      labels: { ...labels, schedule: name },
    };
    schedules.set(name, { cron, timeZone, overlap, catchUpMs, request });
  }
  return success(schedules);
}

const checkFields = checker(
  Type.Object(
    {
      cron: Type.String({ maxLength: 200 }),
      timeZone: Type.String({ maxLength: 64 }),
      request: Type.Unknown(),
      overlap: Type.Enum(['skip', 'wait', 'allow']),
      catchUpMs: Type.Number({ minimum: 0 }),
    },
    closed,
  ),
);

/** Validates a schedule that does not come from a file. Fails with CONFIG_INVALID or ARGUMENT_INVALID. */
export function checkSchedule(value: unknown, name: string): Result<Schedule> {
  const checked = checkFields(value);
  if (!checked.ok) return failure('CONFIG_INVALID', { file: name, ...checked.mismatch });
  const wrong = timesProblem(checked.value.cron, checked.value.timeZone);
  if (wrong)
    return failure('CONFIG_INVALID', { file: name, ...wrong, pointer: `/${wrong.pointer}` });
  const request = readRequest(checked.value.request);
  return request.ok ? success({ ...checked.value, request: request.value }) : request;
}

async function planIn(name: string, file: string): Promise<Result<ExecuteRequest['target']>> {
  const module = await rejectPlanModule(name, dirname(file));
  if (module) return module;
  const path = resolve(dirname(file), name);
  const text = await readBounded(path, LIMITS.planBytes);
  if (text.ok && isModule(name)) return success({ kind: 'skill', skill: path });
  const plan = text.ok ? readPlan(text.value, path) : text;
  return plan.ok ? success({ kind: 'plan', plan: plan.value, folder: dirname(path) }) : plan;
}

function timesProblem(cron: string, timeZone: string) {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
  } catch {
    const expected = 'a time zone, such as Europe/Vienna';
    return { pointer: 'timeZone', found: timeZone.slice(0, 60), expected };
  }
  const expected = 'a cron expression, such as 0 2 * * * for 02:00 every day';
  try {
    // The library also takes a date, which would occur only once.
    if (timesOf({ cron, timeZone }).getOnce())
      return { pointer: 'cron', found: `${cron.slice(0, 60)}, which is a single date`, expected };
    if (nextAfter({ cron, timeZone }, 0) !== undefined) return undefined;
    return { pointer: 'cron', found: `${cron.slice(0, 60)}, which never occurs`, expected };
  } catch (thrown) {
    return { pointer: 'cron', found: `${cron.slice(0, 60)}: ${cronReasonOf(thrown)}`, expected };
  }
}

/** Rewords the library's errors, which name its classes and modes, and count days and months from 0. */
const cronReasonOf = (thrown: unknown): string =>
  reasonOf(thrown)
    .replace(/^\w*Error: (Cron\w+: )?(Syntax error, )?/, '')
    .replace(/^(mode '|invalid configuration format).*/s, 'it needs 5 fields, or 6 with seconds')
    .replace(/^Invalid value for (\w+):.*/s, 'the $1 is out of range')
    .replace('dayOfWeek', 'weekday')
    .replace(/^From value is larger.*/s, 'a range cannot wrap around')
    .replace(/^configuration entry \d+ (\(.*\))/s, 'a field $1')
    .replace(/^Invalid ISO8601.*/s, 'a field contains a colon')
    .replace(/\.$/, '');

type Times = Pick<Schedule, 'cron' | 'timeZone'>;
/** As in Vixie cron, a time that a daylight saving change skips or repeats runs once. */
const timesOf = ({ cron, timeZone }: Times): Cron =>
  new Cron(cron, {
    timezone: timeZone,
    paused: true,
    mode: '5-or-6-parts',
    fixedTimeRule: 'no-wildcard',
  });
const nextAfter = (times: Times, atMs: number): number | undefined =>
  timesOf(times).nextRun(new Date(atMs))?.getTime();
/** Returns the latest occurrence before `atMs`. */
const lastBefore = (times: Times, atMs: number): number | undefined =>
  timesOf(times).previousRuns(1, new Date(atMs))[0]?.getTime();

export interface ScheduledParts {
  readonly log: Log;
  readonly schedules: Schedules;
  /** Whether a schedule that this node lacks is known to be removed. Default: it is. */
  readonly isRemoved?: (name: string) => boolean;
  readonly node: {
    readonly execute: (
      request: ExecuteRequest,
      onEvent: (event: RunEvent) => void,
      left: AbortSignal,
    ) => Promise<StructuredOutcome>;
    readonly query: {
      (query: { readonly kind: 'run'; readonly run: string }): Promise<Result<RunReport>>;
      (query: {
        readonly kind: 'runs';
        readonly label: string;
        readonly sinceMs: number;
        readonly limit: number;
      }): Promise<Result<readonly RunSummary[]>>;
    };
  };
  readonly timers: Timers;
  readonly clock: Clock;
  readonly random: Random;
}

/** Manages the virtual actors behind a node's schedules, and lets operators control them. */
export class ScheduledRuns {
  readonly #parts: ScheduledParts;
  readonly #virtual: VirtualActors;
  readonly #actor: ReturnType<typeof scheduleActor>;
  readonly #schedules: Map<string, Schedule>;
  readonly #stopWatching: (() => void) | undefined;
  /** The times with which each schedule's actor was last told to plan. */
  #planned: ReadonlyMap<string, string> = new Map();
  #opening: Promise<Result<void>> | undefined;
  readonly #startErrors = new Map<string, string | null>();
  #readingErrors: Promise<unknown> | undefined;

  constructor(virtual: VirtualActors, parts: ScheduledParts) {
    this.#schedules = new Map(parts.schedules);
    this.#parts = { ...parts, schedules: this.#schedules };
    this.#virtual = virtual;
    this.#actor = scheduleActor(this.#parts);
    this.#stopWatching = parts.clock.onJump?.(() => {
      for (const name of this.#planned.keys()) void this.#plan(name);
    });
  }

  close(): void {
    this.#stopWatching?.();
  }

  open(): Promise<Result<void>> {
    return this.replace(new Map(this.#schedules));
  }

  /** Replaces the schedules while the node runs. Fails like `VirtualActors.register`. */
  async replace(schedules: Schedules): Promise<Result<void>> {
    this.#schedules.clear();
    for (const [name, schedule] of schedules) this.#schedules.set(name, schedule);
    if (!this.#opening && schedules.size === 0) return success(undefined);
    this.#opening ??= this.#virtual.registerAs(this.#actor, INTERNAL_ACCESS);
    const registered = await this.#opening;
    if (!registered.ok) {
      this.#opening = undefined;
      return registered;
    }
    const before = this.#planned;
    this.#planned = new Map([...this.#schedules].map(([name, each]) => [name, timesText(each)]));
    for (const [name, times] of this.#planned)
      if (before.get(name) !== times) void this.#plan(name);
    return success(undefined);
  }

  /** Retries, because the cluster may have no owner node for the actor yet. */
  async #plan(name: string): Promise<void> {
    for (let tries = 0; tries < PLAN_TRIES; tries++) {
      const answer = await this.#virtual.get(this.#actor, name).ask('plan');
      if (answer.kind === 'answered') return;
      await sleep(this.#parts.timers, WAIT_MS);
    }
  }

  /** Returns each schedule with its next due time and its last run. */
  async list(): Promise<Result<readonly ScheduleView[]>> {
    const views: ScheduleView[] = [];
    // The schedules can be replaced while this waits.
    for (const name of [...this.#schedules.keys()]) {
      if (!this.#schedules.has(name)) continue;
      const view = await this.#ask(name, 'show');
      if (!view.ok) return view;
      views.push(view.value);
    }
    return success(views);
  }

  /**
   * Returns why each schedule's last run could not start, by name. It is null if the run started or
   * the schedule is paused. For a schedule whose node does not answer within a second, the last answer stands.
   */
  async startErrors(): Promise<ReadonlyMap<string, string | null>> {
    const read = async (name: string): Promise<void> => {
      const answer = await this.#virtual.get(this.#actor, name).ask('show');
      if (answer.kind !== 'answered') return;
      this.#startErrors.set(name, answer.value.isPaused ? null : answer.value.error);
    };
    const names = [...this.#planned.keys()];
    if (names.length === 0) return new Map();
    this.#readingErrors ??= Promise.allSettled(names.map(read)).finally(() => {
      this.#readingErrors = undefined;
    });
    await within(this.#parts.timers, MONITOR_MS, this.#readingErrors);
    return new Map(names.map((name) => [name, this.#startErrors.get(name) ?? null]));
  }

  /** Pauses a schedule. `by` names the caller in the log. Fails with SCHEDULE_NOT_FOUND. */
  pause(name: string, by?: string): Promise<Result<ScheduleView>> {
    return this.#control(name, 'pause', by);
  }

  /** Resumes a paused schedule. Fails with SCHEDULE_NOT_FOUND. */
  resume(name: string, by?: string): Promise<Result<ScheduleView>> {
    return this.#control(name, 'resume', by);
  }

  /**
   * Starts a run of a schedule now, even if it is paused. Fails with SCHEDULE_NOT_FOUND, or with the
   * reason why the run cannot start. The run gets `runId`, if that is given, and then starts only once.
   */
  trigger(name: string, by?: string, runId?: RunId): Promise<Result<ScheduleView>> {
    return this.#control(name, 'run', by, runId);
  }

  /** An alias of `pause`, `resume` and, with the action `run`, `trigger`. */
  steer(
    name: string,
    action: 'run' | 'pause' | 'resume',
    by?: string,
  ): Promise<Result<ScheduleView>> {
    return this.#control(name, action, by);
  }

  async #control(
    name: string,
    action: 'run' | 'pause' | 'resume',
    by = 'an operator',
    runId = action === 'run' ? newRunId(this.#parts.random) : undefined,
  ): Promise<Result<ScheduleView>> {
    const view = await this.#ask(name, action, runId);
    if (runId && !view.ok && mayBeProcessed(view.error)) return mayHaveStarted(runId, view.error);
    if (view.ok) this.#parts.log.info(`schedule ${action} requested`, { schedule: name, by });
    return view;
  }

  async #ask(
    name: string,
    type: 'show' | 'run' | 'pause' | 'resume',
    runId?: RunId,
  ): Promise<Result<ScheduleView>> {
    const schedule = this.#parts.schedules.get(name);
    if (!schedule) return failure('SCHEDULE_NOT_FOUND', { schedule: name });
    const answer = await this.#virtual.get(this.#actor, name).ask(type, runId);
    if (answer.kind !== 'answered') return { ok: false, error: answer.error };
    const { times, nextAtMs, isPaused, last, skipped, error } = answer.value;
    const { cron, timeZone, overlap, request } = schedule;
    const status = last && (await statusOf(last, this.#parts.node));
    const { state = null, code } = (status?.ok && status.value) || {};
    const cancelled = code === 'RUN_CANCELLED' && ({ isCancelled: true } as const);
    return success({
      name,
      cron,
      timeZone,
      tenant: request.tenant ?? DEFAULT_TENANT,
      ...namesIn(request.target),
      overlap,
      isPaused,
      skipped,
      error,
      nextAtMs: isPaused || times === '' ? null : nextAtMs,
      last: last && { runId: last.runId as RunId, atMs: last.atMs, state, ...cancelled },
    });
  }
}

function namesIn(target: ExecuteRequest['target']): Pick<ScheduleView, 'target' | 'skills'> {
  const nameOf = (skill: string): string => basename(skill).replace(/@.*/, '');
  if (target.kind === 'skill')
    return { target: basename(target.skill), skills: [nameOf(target.skill)] };
  const checked = target.kind === 'plan' ? checkPlan(target.plan) : undefined;
  if (!checked?.ok) return { target: target.kind, skills: [] };
  const { plan, steps } = checked.value;
  return { target: plan, skills: [...new Set(steps.map(({ skill }) => nameOf(skill)))] };
}

/**
 * Returns a run's state and error code, or undefined if the run is no longer known. A workflow that has continued
 * as new is in the state of its latest run. Fails while the run's owner is unavailable.
 */
async function statusOf(
  { runId: run, atMs }: NonNullable<ScheduleState['last']>,
  { query }: ScheduledParts['node'],
): Promise<Result<Pick<RunSummary, 'state' | 'code'> | undefined>> {
  let found = await query({ kind: 'run', run });
  if (found.ok ? found.value.workflow?.continuedAs : !found.error.retryable) {
    // Labels have no index, so without a start time this would read every retained run.
    const sinceMs = atMs - CLOCK_SKEW_MS;
    const newest = await query({ kind: 'runs', label: `${FIRST_LABEL}=${run}`, sinceMs, limit: 1 });
    if (!newest.ok && newest.error.retryable) return newest;
    const [latest] = newest.ok ? newest.value : [];
    if (latest?.state !== 'succeeded') return success(latest);
    found = await query({ kind: 'run', run: latest.runId });
  }
  // That run may itself have just continued.
  while (found.ok && found.value.workflow?.continuedAs)
    found = await query({ kind: 'run', run: found.value.workflow.continuedAs });
  if (found.ok) return success(found.value.run);
  return found.error.retryable ? found : success(undefined);
}

const timesText = ({ cron, timeZone }: Times): string => `${cron} ${timeZone}`;

function scheduleActor({ schedules, node, isRemoved = () => true }: ScheduledParts) {
  const setNext = (stored: ScheduleState, schedule: Schedule, ctx: VirtualContext): void => {
    const nowMs = ctx.clock.wallMs();
    const nextAtMs = nextAfter(schedule, nowMs);
    stored.isWaiting = false;
    stored.times = nextAtMs === undefined ? '' : timesText(schedule);
    if (nextAtMs === undefined) return void ctx.cancelReminder('due');
    stored.nextAtMs = nextAtMs;
    ctx.remind('due', { afterMs: nextAtMs - nowMs });
  };
  /**
   * Starts the run of one occurrence exactly once. Its ID is derived from the time, so a run that
   * has already started is found. Returns why the run did not start.
   */
  const begin = async (
    stored: ScheduleState,
    { request }: Schedule,
    atMs: number,
    key: string,
    runId = `run-${hash('sha256', `${key} ${atMs}`).slice(0, 16)}` as RunId,
  ): Promise<SkeinError | undefined> => {
    const earlier = await statusOf({ runId, atMs }, node);
    const isBegun = earlier.ok && earlier.value !== undefined;
    const error = isBegun ? undefined : await beginRun({ ...request, runId }, node);
    // Throwing makes the reminder fire again. A mismatch or a quota can last, so the operator must see it.
    const mayLast = error?.code === 'POLICY_MISMATCH' || error?.code === 'QUOTA_EXCEEDED';
    if (error?.retryable && !mayLast) throw new SkeinException(error);
    stored.error = error?.message ?? null;
    if (!error) stored.last = { runId, atMs };
    return error;
  };
  const isBusy = async ({ last }: ScheduleState): Promise<boolean | 'unknown'> => {
    const status = last && (await statusOf(last, node));
    if (status?.ok === false) return 'unknown';
    const state = status?.value?.state;
    return state !== undefined && state !== 'succeeded' && state !== 'failed';
  };
  return defineVirtualActor({
    kind: 'schedule',
    initial: (): ScheduleState => ({
      times: '',
      nextAtMs: 0,
      isPaused: false,
      last: null,
      skipped: 0,
      error: null,
    }),
    receive: {
      /** Sent when a node starts, learns of a change or sees its clock jump. */
      plan: (stored, _none: undefined, ctx) => {
        const schedule = schedules.get(ctx.key);
        if (!schedule) return;
        // After the clock was set back, earlier occurrences than the planned one lie ahead.
        const isSetBack =
          (nextAfter(schedule, ctx.clock.wallMs() + CLOCK_SKEW_MS) ?? Infinity) < stored.nextAtMs;
        if (isSetBack || stored.times !== timesText(schedule)) setNext(stored, schedule, ctx);
      },
      show: (stored) => stored,
      run: async (stored, runId: RunId | undefined, ctx) => {
        const schedule = schedules.get(ctx.key);
        const error =
          schedule && (await begin(stored, schedule, ctx.clock.wallMs(), ctx.key, runId));
        if (error?.code === 'QUOTA_EXCEEDED') throw new SkeinException(error);
        return stored;
      },
      pause: (stored) => {
        stored.isPaused = true;
        return stored;
      },
      resume: (stored, _none: undefined, ctx) => {
        const schedule = schedules.get(ctx.key);
        if (schedule && !stored.isWaiting) setNext(stored, schedule, ctx);
        stored.isPaused = false;
        return stored;
      },
    },
    reminders: {
      due: async (stored, { dueAtMs }, ctx) => {
        const schedule = schedules.get(ctx.key);
        if (!schedule && isRemoved(ctx.key)) return ctx.erase();
        // This node has not received the schedule yet.
        if (!schedule) return ctx.remind('due', { afterMs: WAIT_MS });
        const nowMs = ctx.clock.wallMs();
        const atMs = Math.max(stored.nextAtMs, lastBefore(schedule, nowMs) ?? dueAtMs);
        const { overlap, catchUpMs } = schedule;
        const busy = overlap !== 'allow' && !stored.isPaused && (await isBusy(stored));
        const isMissed = !stored.isWaiting && nowMs - atMs > Math.max(LATE_MS, catchUpMs);
        const mustWait = overlap === 'wait' && (busy === true || (busy === 'unknown' && !isMissed));
        if (mustWait) stored.isWaiting = true;
        if (mustWait || busy === 'unknown') return ctx.remind('due', { afterMs: WAIT_MS });
        if (isMissed || busy) stored.skipped++;
        else if (!stored.isPaused) {
          const error = await begin(stored, schedule, atMs, ctx.key);
          if (error?.retryable) return ctx.remind('due', { afterMs: WAIT_MS });
        }
        setNext(stored, schedule, ctx);
      },
    },
  });
}

/**
 * Starts a run and detaches from it once its start is recorded. Returns an error if it did not
 * start.
 */
function beginRun(
  request: ExecuteRequest,
  { execute }: ScheduledParts['node'],
): Promise<SkeinError | undefined> {
  return new Promise((settle) => {
    const left = new AbortController();
    const onEvent = ({ type }: { readonly type: string }): void => {
      if (type !== 'run.started') return;
      left.abort();
      settle(undefined);
    };
    void execute(request, onEvent, left.signal).then((outcome) =>
      settle(outcome.ok ? undefined : outcome.error),
    );
  });
}
