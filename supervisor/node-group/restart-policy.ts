/**
 * Pure decisions of a group supervisor: whether a node is ready, and whether to restart it after it
 * exits.
 */
import type { ProcessExit, Random, SkeinError } from '../../contracts/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import { judgeRestart } from '../restart-intensity.ts';
import type { Strategy } from '../strategy.ts';

/**
 * The first restart is almost immediate. After five within a minute, another is unlikely to help.
 */
export const NODE_STRATEGY: Strategy = {
  scope: 'one-for-one',
  intensity: { maxRestarts: 5, windowMs: 60_000 },
  backoff: { minMs: 100, maxMs: 5_000, jitterRatio: 0.2 },
  whenExhausted: 'stop',
};

export type RestartDecision =
  | { readonly kind: 'restart'; readonly delayMs: number; readonly recentMs: readonly number[] }
  | {
      readonly kind: 'failed';
      readonly why: 'bad settings' | 'damaged data' | 'too many restarts';
    };

/**
 * `skein` exits with code 2 for invalid flags, files or data, so a restart would fail the same way.
 */
const BAD_INPUT = 2;

export interface EndedNode {
  readonly exit: ProcessExit;
  /** The startup error that the node reported, if any. */
  readonly error: SkeinError | undefined;
  /** Whether the process had become ready. */
  readonly wasReady: boolean;
  /** The times of the restarts within the intensity window. */
  readonly recentMs: readonly number[];
  readonly nowMs: number;
}

/** Decides what to do after a process exits unexpectedly. */
export function decideRestart(
  { exit, error, wasReady, recentMs, nowMs }: EndedNode,
  { intensity, backoff }: Strategy,
  random: Random,
): RestartDecision {
  // A process from an earlier supervisor may still be shutting down.
  const isTransient = error?.code === 'NODE_RUNNING';
  // A build that has only timed out names no line.
  const hasBadSource = error?.code === 'SKILL_BUILD_FAILED' && 'line' in (error.details ?? {});
  if ((exit.exitCode === BAD_INPUT || hasBadSource) && !wasReady && !isTransient)
    return { kind: 'failed', why: 'bad settings' };
  // A restart would find the journal just as corrupt.
  if (error?.code === 'JOURNAL_CORRUPT') return { kind: 'failed', why: 'damaged data' };
  const verdict = judgeRestart(recentMs, nowMs, intensity);
  if (verdict.kind === 'exhausted') return { kind: 'failed', why: 'too many restarts' };
  const delayMs = backoff ? backoffDelayMs(backoff, verdict.recent.length, random) : 0;
  return { kind: 'restart', delayMs, recentMs: verdict.recent };
}

/** A node has joined once it sees every running node of its group as a member. */
export const knowsAll = (members: readonly string[], running: readonly string[]): boolean =>
  running.every((node) => members.includes(node));

export const describeProcessExit = ({ exitCode, signal }: ProcessExit): string =>
  signal ??
  (exitCode === null
    ? 'the process failed to start, or its exit status is unknown'
    : `exit code ${exitCode}`);
