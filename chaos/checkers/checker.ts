/**
 * Types shared by the invariant checkers, which observe the workload's facts and report violations.
 */
import type { Fact } from '../facts/fact.ts';

export interface Violation {
  readonly invariant: string;
  readonly what: string;
}

/** Checks one invariant against the facts of a simulation. */
export interface Checker {
  readonly observe: (fact: Fact, nowMs: number) => void;
  /** Called at the end, after all faults are healed and the workload has stopped. */
  readonly finish: (nowMs: number) => void;
}

/**
 * The invariants that a plan's `verify` can select. The simulator's own checks, such as `bounds`,
 * always apply.
 */
export const INVARIANTS = [
  ...(['order', 'no loss', 'asks', 'watch', 'restarts', 'journal', 'runs', 'effects'] as const),
  ...(['membership', 'one owner', 'owned again', 'lease', 'fence', 'hand-over'] as const),
  ...(['delegation', 'placement', 'acknowledged work', 'reminders', 'liveness'] as const),
  ...(['partitions', 'one run', 'durability'] as const),
];

/** Reports a violation of an invariant. */
export type Report = (invariant: (typeof INVARIANTS)[number], what: string) => void;
/** Creates a checker for one simulation. */
export type MakeChecker = (report: Report) => Checker;
