/**
 * Runs plans on cron schedules. Each schedule is a virtual actor, which one node of the cluster
 * hosts and another takes over if that node fails. The configuration defines what runs and when.
 * The actor stores what has happened.
 */

import { hash } from 'node:crypto';
import { basename, dirname, resolve } from 'node:path';
import Type from 'typebox';
import {
  defineVirtualActor,
  INTERNAL_ACCESS,
  type VirtualActors,
  type VirtualContext,
} from '../../cluster/index.ts';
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
  type SkeinError,
  SkeinException,
  sleep,
  success,
  type Timers,
  timeSpan,
  within,
} from '../../contracts/index.ts';
import { SchedulesFileSchema } from '../../contracts/schemas.ts';
import { readConfig } from '../../host/config-file.ts';
import { readBounded } from '../../host/index.ts';
import type { ExecuteRequest } from '../engine/start/prepare-run.ts';
import { readRequest } from '../engine/start/run-request.ts';
import type { RunState } from '../history/run-summary.ts';
import { checkPlan, isModule, readPlan, rejectPlanModule } from '../plan/plan-file.ts';
import { lastBefore, nextAfter, timesProblem, timesWarning } from './cron.ts';
import {
  beginRun,
  CLOCK_SKEW_MS,
  decide,
  isBusy,
  jitterOffsetMs,
  type LastRun,
  lastRunView,
  type RunStarter,
  statusOf,
  WAIT_MS,
} from './occurrences.ts';

/** A plan and the times at which it runs. */
export interface Schedule {
  readonly cron: string;
  readonly timeZone: string;
  readonly request: ExecuteRequest;
  readonly overlap: 'skip' | 'wait' | 'allow';
  readonly catchUpMs: number;
  /** Delays the runs by a fixed part of this time, which differs between schedules. */
  readonly jitterMs?: number;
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
  /** Present if its cron expression or time zone can be read in two ways. */
  readonly warning?: string;
}

/** The durable state of a schedule. */
interface ScheduleState {
  /** The cron expression and time zone from which `nextAtMs` was computed. */
  times: string;
  nextAtMs: number;
  /** The next occurrence is due this much later, because of the schedule's jitter. Default 0. */
  offsetMs?: number;
  isPaused: boolean;
  /** The due occurrence has waited for the previous run, so it is not missed however late it starts. */
  isWaiting?: boolean;
  last: LastRun | null;
  skipped: number;
  error: string | null;
}

const check = checker(SchedulesFileSchema);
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
    for (const [name, { cron, timeZone = 'UTC', workflow, plan, skill }] of Object.entries(
      checked.value,
    )) {
      const wrong = timesProblem(cron, timeZone);
      if (wrong) return { ok: false, mismatch: { ...wrong, pointer: `/${name}/${wrong.pointer}` } };
      const given = Object.entries({ workflow, plan, skill }).flatMap(([key, value]) =>
        value === undefined ? [] : key,
      );
      if (given.length !== 1) {
        const found =
          given.length === 0
            ? 'no workflow, plan or skill'
            : `both ${given.slice(0, 2).join(' and ')}`;
        return { ok: false, mismatch: { pointer: `/${name}`, found, expected: 'one of them' } };
      }
    }
    return checked;
  });
  if (!read.ok) return read;
  const schedules = new Map<string, Schedule>();
  for (const [name, { workflow, plan, skill, input, labels, ...times }] of Object.entries(
    read.value,
  )) {
    const path = workflow !== undefined && isModule(workflow) ? workflow : plan;
    const target =
      path === undefined
        ? success({ kind: 'skill', skill: workflow ?? skill ?? '' } as const)
        : await planIn(path, file);
    if (!target.ok) return target;
    const { cron, timeZone = 'UTC', overlap = 'skip', catchUp, jitter } = times;
    const catchUpMs = (catchUp && timeSpan.read(catchUp)) || 0;
    const request = {
      target: target.value,
      ...(input === undefined ? {} : { input: input as Json }),
      labels: { ...labels, schedule: name },
    };
    const jitterMs = jitter && timeSpan.read(jitter);
    schedules.set(name, {
      cron,
      timeZone,
      overlap,
      catchUpMs,
      ...(jitterMs && { jitterMs }),
      request,
    });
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
      jitterMs: Type.Optional(Type.Number({ minimum: 0 })),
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

export interface ScheduledParts {
  readonly log: Log;
  readonly schedules: Schedules;
  /** Whether a schedule that this node lacks is known to be removed. Default: it is. */
  readonly isRemoved?: (name: string) => boolean;
  readonly node: RunStarter;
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
    for (const [name, schedule] of this.#schedules) {
      if (before.get(name) === this.#planned.get(name)) continue;
      const { warning } = timesWarning(schedule);
      if (warning)
        this.#parts.log.warn('schedule has ambiguous times', { schedule: name, warning });
      void this.#plan(name);
    }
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
      ...timesWarning(schedule),
      nextAtMs:
        isPaused || times === '' ? null : nextAtMs + jitterOffsetMs(name, schedule.jitterMs),
      last: await lastRunView(last, this.#parts.node),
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

const timesText = ({ cron, timeZone, jitterMs }: Schedule): string =>
  jitterMs ? `${cron} ${timeZone} ${jitterMs}` : `${cron} ${timeZone}`;

function scheduleActor({ schedules, node, isRemoved = () => true }: ScheduledParts) {
  const setNext = (
    stored: ScheduleState,
    schedule: Schedule,
    ctx: VirtualContext,
    afterMs: number,
  ): void => {
    const nextAtMs = nextAfter(schedule, afterMs);
    stored.isWaiting = false;
    stored.times = nextAtMs === undefined ? '' : timesText(schedule);
    if (nextAtMs === undefined) return void ctx.cancelReminder('due');
    stored.nextAtMs = nextAtMs;
    stored.offsetMs = jitterOffsetMs(ctx.key, schedule.jitterMs);
    ctx.remind('due', { afterMs: Math.max(0, nextAtMs + stored.offsetMs - ctx.clock.wallMs()) });
  };
  /** Plans a schedule that has changed. It keeps an occurrence that only its jitter still delays. */
  const planAgain = (stored: ScheduleState, schedule: Schedule, ctx: VirtualContext): void => {
    const nowMs = ctx.clock.wallMs();
    const { nextAtMs, offsetMs = 0 } = stored;
    const isDelayed = nextAtMs <= nowMs && nowMs < nextAtMs + offsetMs;
    setNext(stored, schedule, ctx, isDelayed ? nextAtMs - 1 : nowMs);
    // A shorter jitter must not make it a missed one.
    stored.isWaiting = isDelayed && stored.nextAtMs + (stored.offsetMs ?? 0) < nowMs;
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
        if (isSetBack || stored.times !== timesText(schedule)) planAgain(stored, schedule, ctx);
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
        if (schedule && !stored.isWaiting) planAgain(stored, schedule, ctx);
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
        // A schedule with jitter follows a clock that is behind by its offset.
        const offsetMs = jitterOffsetMs(ctx.key, schedule.jitterMs);
        const nowMs = ctx.clock.wallMs() - offsetMs;
        const atMs = Math.max(stored.nextAtMs, lastBefore(schedule, nowMs) ?? dueAtMs - offsetMs);
        const busy =
          schedule.overlap !== 'allow' && !stored.isPaused && (await isBusy(stored.last, node));
        const decision = decide(schedule, { busy, lateMs: stored.isWaiting ? 0 : nowMs - atMs });
        if (decision === 'wait') stored.isWaiting = true;
        if (decision === 'wait' || decision === 'retry')
          return ctx.remind('due', { afterMs: WAIT_MS });
        if (decision === 'skip') stored.skipped++;
        else if (!stored.isPaused) {
          const error = await begin(stored, schedule, atMs, ctx.key);
          if (error?.retryable) return ctx.remind('due', { afterMs: WAIT_MS });
        }
        setNext(stored, schedule, ctx, ctx.clock.wallMs() - offsetMs);
      },
    },
  });
}
