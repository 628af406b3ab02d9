/** Computes service levels from the counts of finished runs. */
import { ERROR_TABLE, type ErrorCode } from '../../contracts/index.ts';
import { MIDWAY_MARK } from '../../runs/index.ts';

/** The number of finished runs, by error code or OK. */
export type OutcomeCounts = Readonly<Record<string, number>>;

/** Deliberate outcomes do not count against the SLO. Neither does invalid input, unless its code has MIDWAY_MARK. */
const DELIBERATE_OUTCOMES: ReadonlySet<string> = new Set([
  'RUN_CANCELLED',
  'APPROVAL_DENIED',
  'HALTED',
]);
/** Returns whether a run with this outcome counts as neither a success nor a failure. */
export const isExcluded = (code: string): boolean =>
  DELIBERATE_OUTCOMES.has(code) || ERROR_TABLE[code as ErrorCode]?.category === 'input';

/** A service level objective. */
export interface Objective {
  /** The percentage of events that must be good. */
  readonly percent: number;
}
/** The SLO window, in days. */
export const SLO_WINDOW_DAYS = 30;

/** How the runs of one window compare with an objective. */
export interface ServiceLevel {
  readonly runs: number;
  readonly notWell: number;
  /** The success ratio, from 0 to 1. It is 1 if there were no runs. */
  readonly well: number;
  /**
   * The rate at which the error budget is consumed. At 1, the budget lasts exactly one SLO window.
   */
  readonly burnRate: number;
}

/** Computes the success ratio and the burn rate against an objective. */
export function serviceLevelOf(ends: OutcomeCounts, { percent }: Objective): ServiceLevel {
  const all = Object.entries(ends).filter(([code]) => !isExcluded(code));
  const sum = (some: typeof all): number => some.reduce((total, [, count]) => total + count, 0);
  return levelOf(sum(all), sum(all.filter(([code]) => code !== 'OK')), percent);
}

/** Computes the share of fast runs, from the counts of an `ends` query with `withinMs`. */
export const latencyLevelOf = (
  { within = 0, slower = 0 }: OutcomeCounts,
  { percent }: Objective,
): ServiceLevel => levelOf(within + slower, slower, percent);

function levelOf(runs: number, notWell: number, percent: number): ServiceLevel {
  const share = runs === 0 ? 0 : notWell / runs;
  return { runs, notWell, well: 1 - share, burnRate: share / (1 - percent / 100) };
}

/** Returns the error codes that count against the SLO, most frequent first. */
export const failureCauses = (
  ends: OutcomeCounts,
): readonly (readonly [code: string, count: number])[] =>
  Object.entries(ends)
    .filter(([code]) => code !== 'OK' && !isExcluded(code))
    .map(([code, count]) => [code.replace(MIDWAY_MARK, ''), count] as const)
    .sort(([, a], [, b]) => b - a);

/** The burn rate at which a 30-day error budget lasts two days. */
export const FAST_BURN = 14.4;

/** A single failure in a quiet period must not page the operator. */
export const FAILURES_MIN = 5;
