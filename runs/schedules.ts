/**
 * Runs plans on cron schedules. Each schedule is a virtual actor, which one node of the cluster
 * hosts and another takes over if that node fails. The schedules file defines what runs and when.
 * The actor stores what has happened.
 */

import { hash } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { Cron } from 'croner';
import { defineVirtualActor, type VirtualActors, type VirtualContext } from '../cluster/index.ts';
import type { StructuredOutcome } from '../contracts/index.ts';
import {
  checker,
  failure,
  type Json,
  LIMITS,
  type Log,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  SkeinException,
  sleep,
  success,
  type Timers,
  timeSpan,
} from '../contracts/index.ts';
import { SchedulesFileSchema } from '../contracts/schemas.ts';
import { readConfig } from '../host/config-file.ts';
import { readBounded } from '../host/index.ts';
import type { ExecuteRequest } from './engine/prepare-run.ts';
import type { RunEvent } from './history/events.ts';
import type { RunReport } from './history/run-report.ts';
import type { RunState } from './history/run-summary.ts';
import { readPlan, rejectPlanModule } from './plan/plan-file.ts';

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
  readonly isPaused: boolean;
  /** Null while the schedule is paused. */
  readonly nextAtMs: number | null;
  readonly last: {
    readonly runId: RunId;
    readonly atMs: number;
    readonly state: RunState | null;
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
  last: { runId: string; atMs: number } | null;
  skipped: number;
  error: string | null;
}

const check = checker(SchedulesFileSchema);
/** An occurrence that is later than this counts as missed, because no node was available. */
const LATE_MS = 60_000;
const WAIT_MS = 2_000;
const PLAN_TRIES = 30;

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

async function planIn(name: string, file: string): Promise<Result<ExecuteRequest['target']>> {
  const module = rejectPlanModule(name);
  if (module) return module;
  const path = resolve(dirname(file), name);
  const text = await readBounded(path, LIMITS.planBytes);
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
    if (nextAfter({ cron, timeZone }, 0) !== undefined) return undefined;
    return { pointer: 'cron', found: `${cron.slice(0, 60)}, which never occurs`, expected };
  } catch (thrown) {
    return { pointer: 'cron', found: `${cron.slice(0, 60)}: ${reasonOf(thrown)}`, expected };
  }
}

type Times = Pick<Schedule, 'cron' | 'timeZone'>;
const timesOf = ({ cron, timeZone }: Times): Cron =>
  new Cron(cron, { timezone: timeZone, paused: true, mode: '5-or-6-parts' });
const nextAfter = (times: Times, atMs: number): number | undefined =>
  timesOf(times).nextRun(new Date(atMs))?.getTime();
/** Returns the latest occurrence before `atMs`. */
const lastBefore = (times: Times, atMs: number): number | undefined =>
  timesOf(times).previousRuns(1, new Date(atMs))[0]?.getTime();

export interface ScheduledParts {
  readonly log: Log;
  readonly schedules: Schedules;
  readonly node: {
    readonly execute: (
      request: ExecuteRequest,
      onEvent: (event: RunEvent) => void,
      left: AbortSignal,
    ) => Promise<StructuredOutcome>;
    readonly query: (query: {
      readonly kind: 'run';
      readonly run: string;
    }) => Promise<Result<RunReport>>;
  };
  readonly timers: Timers;
}

/** Manages the virtual actors behind a node's schedules, and lets operators control them. */
export class ScheduledRuns {
  readonly #parts: ScheduledParts;
  readonly #virtual: VirtualActors;
  readonly #actor: ReturnType<typeof scheduleActor>;

  constructor(virtual: VirtualActors, parts: ScheduledParts) {
    this.#parts = parts;
    this.#virtual = virtual;
    this.#actor = scheduleActor(parts);
  }

  async open(): Promise<Result<void>> {
    const registered = await this.#virtual.register(this.#actor);
    if (!registered.ok) return registered;
    for (const name of this.#parts.schedules.keys()) void this.#plan(name);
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
    for (const name of this.#parts.schedules.keys()) {
      const view = await this.#ask(name, 'show');
      if (!view.ok) return view;
      views.push(view.value);
    }
    return success(views);
  }

  /**
   * Pauses or resumes a schedule, or starts a run now. Fails with SCHEDULE_NOT_FOUND, or with the
   * reason why the run cannot start.
   */
  async steer(
    name: string,
    action: 'run' | 'pause' | 'resume',
    by = 'an operator',
  ): Promise<Result<ScheduleView>> {
    const view = await this.#ask(name, action);
    if (view.ok) this.#parts.log.info(`schedule ${action} requested`, { schedule: name, by });
    return view;
  }

  async #ask(
    name: string,
    type: 'show' | 'run' | 'pause' | 'resume',
  ): Promise<Result<ScheduleView>> {
    const schedule = this.#parts.schedules.get(name);
    if (!schedule) return failure('SCHEDULE_NOT_FOUND', { schedule: name });
    const answer = await this.#virtual.get(this.#actor, name).ask(type);
    if (answer.kind !== 'answered') return { ok: false, error: answer.error };
    const { times, nextAtMs, isPaused, last, skipped, error } = answer.value;
    const { cron, timeZone } = schedule;
    const state = last && (await stateOf(last.runId, this.#parts.node));
    return success({
      name,
      cron,
      timeZone,
      isPaused,
      skipped,
      error,
      nextAtMs: isPaused || times === '' ? null : nextAtMs,
      last: last && { runId: last.runId as RunId, atMs: last.atMs, state: state || null },
    });
  }
}

/** Returns a run's state, or undefined if the run is no longer known. */
async function stateOf(
  run: string,
  { query }: ScheduledParts['node'],
): Promise<RunState | undefined> {
  const found = await query({ kind: 'run', run });
  return found.ok ? found.value.run.state : undefined;
}

const timesText = ({ cron, timeZone }: Times): string => `${cron} ${timeZone}`;

function scheduleActor({ schedules, node }: ScheduledParts) {
  const setNext = (stored: ScheduleState, schedule: Schedule, ctx: VirtualContext): void => {
    const nowMs = ctx.clock.wallMs();
    stored.times = timesText(schedule);
    stored.nextAtMs = nextAfter(schedule, nowMs) ?? nowMs + LATE_MS;
    ctx.remind('due', { afterMs: stored.nextAtMs - nowMs });
  };
  /**
   * Starts the run of one occurrence exactly once. Its ID is derived from the time, so a run that
   * has already started is found.
   */
  const begin = async (
    stored: ScheduleState,
    { request }: Schedule,
    atMs: number,
    key: string,
  ): Promise<void> => {
    const runId = `run-${hash('sha256', `${key} ${atMs}`).slice(0, 16)}` as RunId;
    const isBegun = (await stateOf(runId, node)) !== undefined;
    const error = isBegun ? undefined : await beginRun({ ...request, runId }, node);
    // Throwing makes the reminder fire again.
    if (error?.retryable) throw new SkeinException(error);
    stored.error = error?.message ?? null;
    if (!error) stored.last = { runId, atMs };
  };
  const isBusy = async ({ last }: ScheduleState): Promise<boolean> => {
    const state = last && (await stateOf(last.runId, node));
    return Boolean(state) && state !== 'succeeded' && state !== 'failed';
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
      /** Sent when a node starts, because the schedule's times may have changed. */
      plan: (stored, _none: undefined, ctx) => {
        const schedule = schedules.get(ctx.key);
        if (schedule && stored.times !== timesText(schedule)) setNext(stored, schedule, ctx);
      },
      show: (stored) => stored,
      run: async (stored, _none: undefined, ctx) => {
        const schedule = schedules.get(ctx.key);
        if (schedule) await begin(stored, schedule, ctx.clock.wallMs(), ctx.key);
        return stored;
      },
      pause: (stored) => {
        stored.isPaused = true;
        return stored;
      },
      resume: (stored, _none: undefined, ctx) => {
        const schedule = schedules.get(ctx.key);
        if (schedule) setNext(stored, schedule, ctx);
        stored.isPaused = false;
        return stored;
      },
    },
    reminders: {
      due: async (stored, { dueAtMs }, ctx) => {
        const schedule = schedules.get(ctx.key);
        // The schedule has been removed from the file.
        if (!schedule) return ctx.erase();
        const nowMs = ctx.clock.wallMs();
        const atMs = Math.max(stored.nextAtMs, lastBefore(schedule, nowMs) ?? dueAtMs);
        const isMissed = nowMs - atMs > Math.max(LATE_MS, schedule.catchUpMs);
        const { overlap } = schedule;
        const mustWait =
          overlap !== 'allow' && !stored.isPaused && !isMissed && (await isBusy(stored));
        if (mustWait && overlap === 'wait') return ctx.remind('due', { afterMs: WAIT_MS });
        if (isMissed || mustWait) stored.skipped++;
        else if (!stored.isPaused) await begin(stored, schedule, atMs, ctx.key);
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
