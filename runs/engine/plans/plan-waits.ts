/**
 * The built-in skills `sleep` and `signal` execute no code: the run waits for a time or a signal.
 * This module is pure.
 */
import {
  checker,
  type EventMatch,
  failure,
  type Json,
  parseTimestamp,
  type Result,
  type RunId,
  type SkillPackage,
  success,
  TIMESTAMP_EXPECTED,
  timeSpan,
  type WaitReason,
} from '../../../contracts/index.ts';

/**
 * How often a run that is not suspended compares its deadlines with the wall clock, which may jump
 * while a timer is pending.
 */
export const CLOCK_CHECK_MS = 5_000;
/** A run is not suspended for a wait shorter than this. */
export const SUSPEND_MIN_MS = 2_000;

/** What a call waits for. `untilMs` is a wall-clock time, or null for no deadline. */
export type Wait =
  | { readonly kind: 'approval'; readonly approval: string; readonly untilMs: number }
  /** `outage` is the error code of the infrastructure fault that has delayed the call, or TOOL_MISSING if it needs a deploy. */
  | { readonly kind: 'time'; readonly untilMs: number; readonly outage?: string }
  /** The call waits for a tool, or with `isHost` for a host. Only a tool that no replica has ever served has a deadline. */
  | {
      readonly kind: 'tool';
      readonly name: string;
      readonly reason?: WaitReason;
      readonly isHost?: true;
      readonly untilMs: number | null;
    }
  /** The call waits for the outcome of a child workflow, or only for the start of a detached one. */
  | {
      readonly kind: 'child';
      readonly run: RunId;
      readonly isDetached?: true;
      readonly untilMs: null;
    }
  /**
   * The peer cluster is polled again at `untilMs`. `isAway`: it is unreachable; otherwise its run
   * is suspended.
   */
  | {
      readonly kind: 'peer';
      readonly peer: string;
      readonly reason: string;
      readonly isAway: boolean;
      readonly sinceMs: number;
      readonly untilMs: number;
    }
  /** The tenant's events actor has registered the wait for this `epoch` of the run. */
  | {
      readonly kind: 'event';
      readonly name: string;
      readonly match: EventMatch;
      readonly epoch: string;
      readonly untilMs: number | null;
    }
  | {
      readonly kind: 'signal';
      readonly name: string;
      /** The prompt shown to the sender of the signal. */
      readonly question?: string;
      readonly untilMs: number | null;
    };

/**
 * Returns the wait that a `sleep` or `signal` call stands for, or undefined for any other skill.
 * Fails with INPUT_INVALID.
 */
export function waitOf(
  { manifest: { name: skill, input: schema } }: SkillPackage,
  input: Json,
  nowMs: number,
): Result<Wait> | undefined {
  if (skill !== 'sleep' && skill !== 'signal') return undefined;
  const refuse = (pointer: string, found: string, expected: string) =>
    failure('INPUT_INVALID', { of: skill, pointer, found, expected });
  const checked = checker(schema as object)(input);
  if (!checked.ok) {
    const { pointer, found, expected } = checked.mismatch;
    return refuse(pointer, found, expected);
  }
  const given = input as Readonly<
    Record<'for' | 'until' | 'name' | 'question' | 'within', string | undefined>
  >;
  if (skill === 'signal') {
    const untilMs = given.within === undefined ? null : nowMs + spanMs(given.within);
    const { name = '', question } = given;
    return success({ kind: 'signal', name, ...(question ? { question } : {}), untilMs });
  }
  if ((given.for === undefined) === (given.until === undefined))
    return refuse(
      '',
      given.for ? 'both `for` and `until`' : 'neither `for` nor `until`',
      'one of them',
    );
  if (given.for !== undefined) return success({ kind: 'time', untilMs: nowMs + spanMs(given.for) });
  const untilMs = deadlineIn(given.until ?? '');
  if (untilMs === undefined)
    return refuse('/until', JSON.stringify(given.until?.slice(0, 100)), TIMESTAMP_EXPECTED);
  return success({ kind: 'time', untilMs });
}

const ISO_DATE = /^\d{4}-\d\d-\d\d/;
const YEAR = /\b\d{4}\b/;
const MONTH = /\d[-/]\d|\b(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)/i;

/**
 * Existing plans rely on the forms of `Date.parse`. That also finds a time in `tomorrow 9` and in
 * 30 February, so the text must name a year and a month, and an ISO date must exist.
 */
function deadlineIn(text: string): number | undefined {
  const [date] = ISO_DATE.exec(text) ?? [];
  const isDate = date
    ? parseTimestamp(date, { date: true }) !== undefined
    : YEAR.test(text) && MONTH.test(text);
  const atMs = isDate ? Date.parse(text) : Number.NaN;
  return Number.isNaN(atMs) ? undefined : atMs;
}

const spanMs = (text: string): number => timeSpan.read(text) ?? 0;

/** Returns the earliest deadline, or null if no wait has one. */
export function earliest(waits: readonly Pick<Wait, 'untilMs'>[]): number | null {
  const all = waits.flatMap(({ untilMs }) => untilMs ?? []);
  return all.length === 0 ? null : all.reduce((one, other) => Math.min(one, other));
}
