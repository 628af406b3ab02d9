/** Waits for the work that a scenario's load has left behind, so that the invariants see its outcome. */
import { sleep } from '../../../contracts/index.ts';
import type { OpenRun, Reminder, Stage } from './stage.ts';

const POLL_MS = 1_000;
/** Work that is due within this time is waited for. */
const WAKES_MS = 120_000;
/** This exceeds the retries of ordinary calls and the longest failover. */
const PATIENCE_MS = 600_000;
/** These waits can last for days in a healthy application. */
const LASTING: ReadonlySet<string> = new Set(['signal', 'approval', 'event', 'child', 'time']);
/** A run waits for these signals of flow control, which come after a time that its status does not show. */
const TIMED_GATES: ReadonlySet<string | null> = new Set(['skein/debounce', 'skein/rateLimit']);

/** The tool calls of an execution so far, and those that have not returned. */
export interface ToolCalls {
  readonly started: number;
  readonly open: number;
}

/**
 * Waits until two looks in a row find the work at rest, with no tool call between them. It gives up once the
 * backlog has not shrunk for ten minutes, and then describes what is stuck.
 */
export async function settle(stage: Stage, calls: ToolCalls): Promise<readonly string[]> {
  const { clock, timers } = stage;
  let [fewest, shrunkAtMs] = [Number.POSITIVE_INFINITY, 0];
  // A fixed horizon ends the wait for a reminder that sets itself again.
  const horizonMs = clock.wallMs() + WAKES_MS;
  for (let quietAt = -1; ; await sleep(timers, POLL_MS)) {
    const runs = await stage.openRuns();
    if (runs.length < fewest) [fewest, shrunkAtMs] = [runs.length, clock.monotonicMs()];
    const unchangedMs = clock.monotonicMs() - shrunkAtMs;
    const isQuiet =
      calls.open === 0 && runs.every((run) => isAtRest(run, clock.wallMs(), unchangedMs));
    const isLate = unchangedMs > PATIENCE_MS;
    const isConfirmed = isQuiet && quietAt === calls.started;
    quietAt = isQuiet ? calls.started : -1;
    if (!isConfirmed && !isLate) continue;
    const due = (await stage.reminders()).filter((each) => isDue(each, horizonMs));
    // A run that polls in a loop never rests, and is not stuck either.
    if (isLate) return [...runs.flatMap(whyStuck), ...due.map(describeReminder)];
    if (due.length === 0) return [];
    const nextMs = Math.min(...due.map(({ dueAtMs }) => dueAtMs));
    await sleep(timers, Math.max(POLL_MS, nextMs - clock.wallMs()));
    quietAt = -1;
  }
}

/** Returns whether the run does nothing until it gets a signal, or until much later. */
const isAtRest = ({ state, waitsFor }: OpenRun, nowMs: number, unchangedMs: number): boolean =>
  state === 'waiting' &&
  waitsFor.every(({ kind, name, until }) =>
    TIMED_GATES.has(name)
      ? unchangedMs > WAKES_MS
      : LASTING.has(kind) && (until === null || Date.parse(until) > nowMs + WAKES_MS),
  );

const isDue = ({ dueAtMs, isPeriodic, reason }: Reminder, horizonMs: number): boolean =>
  reason !== undefined || (!isPeriodic && dueAtMs <= horizonMs);

/** Describes a run that needs an operator or a deploy to continue. */
function whyStuck({ id, state, code, waitsFor }: OpenRun): readonly string[] {
  if (state === 'paused') return [`${id} is paused${code ? ` with ${code}` : ''}`];
  const wait = waitsFor.find(({ kind }) => !LASTING.has(kind));
  return wait ? [`${id} still waits for the ${wait.kind} ${wait.name}`] : [];
}

const describeReminder = ({ actor, name, reason }: Reminder): string =>
  `the reminder ${name} of ${actor} ${reason === undefined ? 'has not fired' : `keeps failing: ${reason}`}`;
