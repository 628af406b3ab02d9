/**
 * Verification by re-execution. A step is replayed from its effect log on other threads, and the
 * hashes of the canonical outputs are compared. Of `replicas` executions, including the original,
 * `quorum` must agree.
 */
import {
  addUsage,
  failure,
  type Json,
  NO_USAGE,
  type Result,
  type Step,
  success,
  type Usage,
  type Verify,
} from '../../contracts/index.ts';
import type { Execution, Invocation } from '../execution.ts';

/**
 * Returns the replica settings of a step, if it has any. A step that sets `confidence` instead is
 * spot-checked when its result arrives from another node.
 */
export function replicasOf({ verify }: Pick<Step, 'verify'>): Verify | undefined {
  const { replicas, quorum } = verify ?? {};
  return replicas && quorum ? { replicas, quorum } : undefined;
}

/** A completed call that is to be verified. */
export interface Verification {
  readonly step: string;
  readonly verify: Verify;
  readonly invocation: Invocation;
  readonly execution: Execution;
  /** The total CPU time allowed for all re-executions. */
  readonly cpuMs: number;
}

/** The result of a verification and its cost. */
export interface Verdict {
  /** The value that the quorum agreed on, or the reason why there is none. */
  readonly result: Result<Json>;
  readonly executions: readonly { readonly thread: string; readonly outcome: string }[];
  readonly agreeing: number;
  /** The resources used by the re-executions. */
  readonly usage: Usage;
}

/** How often an inconclusive re-execution is retried on another thread. */
const RETRIES_MAX = 2;
/**
 * CPU time varies between executions. This factor lets an honest replica finish whatever the
 * original only just finished.
 */
export const CPU_ALLOWANCE_FACTOR = 2;

/** Returns the total CPU time allowed for verifying a call whose own limit is `cpuMs`. */
export const verificationMs = ({ replicas }: Verify, cpuMs: number): number =>
  (replicas - 1) * cpuMs * CPU_ALLOWANCE_FACTOR * (1 + RETRIES_MAX);

/** The timeout for one replay or one ballot. */
export const REPLAY_MS = 600_000;

/** An execution as a verifier sees it, without its effect log. */
export type Vote = Pick<Execution, 'result' | 'outputHash' | 'limitTouched' | 'thread' | 'usage'>;

/** What a verifier needs to know about a verification. */
export interface Ballot extends Pick<Verification, 'step' | 'verify' | 'cpuMs'> {
  /** The CPU limit of the original call. */
  readonly callCpuMs: number;
  readonly first: Vote;
}

/** One re-execution that a verifier asks for. */
export interface Replay {
  readonly replica: number;
  /** Counts the tries of this replica, from 0. */
  readonly round: number;
  readonly avoidThreads: readonly string[];
  readonly cpuMs: number;
}

/** Collects a vote for each replica and judges them. `replay` resolves to null when no execution came back. */
export async function runBallot(
  ballot: Ballot,
  replay: (wanted: Replay) => Promise<Vote | null>,
): Promise<Verdict> {
  const { first, verify, callCpuMs, cpuMs: allMs } = ballot;
  const mostMs = Math.floor(allMs / (verify.replicas - 1));
  const cpuMs = Math.max(1, Math.min(mostMs, callCpuMs * CPU_ALLOWANCE_FACTOR));
  let leftMs = allMs;
  const votesOf = async (replica: number): Promise<readonly Vote[]> => {
    const made: Vote[] = [];
    for (let round = 0; ; round++) {
      const avoidThreads = [first, ...made].map(({ thread }) => thread);
      leftMs -= cpuMs;
      const last = await replay({ replica, round, avoidThreads, cpuMs });
      if (last) made.push(last);
      leftMs += cpuMs - (last?.usage.cpuMs ?? 0);
      const isEnough = (last && isConclusive(last)) || round === RETRIES_MAX || leftMs < cpuMs;
      if (isEnough) return made;
    }
  };
  const all = await Promise.all(
    Array.from({ length: verify.replicas - 1 }, (_, at) => votesOf(at)),
  );
  const last = all.flatMap((made) => made.at(-1) ?? []);
  const usage = all.flat().reduce((sum, each) => addUsage(sum, each.usage), NO_USAGE);
  return { ...judge(ballot, [first, ...last]), usage };
}

/**
 * Returns an execution's outcome as a comparable string. An output that a limit may have affected
 * proves nothing.
 */
export const outcomeOf = ({
  result,
  outputHash,
  limitTouched,
}: Pick<Execution, 'result' | 'outputHash' | 'limitTouched'>): string => {
  if (!result.ok) return result.error.code;
  return limitTouched ? 'limit touched' : (outputHash ?? 'no hash');
};

/**
 * An execution that hit a limit, or lost its thread or host, is inconclusive: it is no evidence for
 * or against the result.
 */
const isConclusive = ({ result, limitTouched }: Vote): boolean =>
  !limitTouched && (result.ok || !result.error.retryable);

/** Decides whether a quorum of executions produced the same output. */
export function judge(
  { step, verify }: Pick<Verification, 'step' | 'verify'>,
  executions: readonly Vote[],
): Omit<Verdict, 'usage'> {
  const outcomes = executions.map((each) => ({ thread: each.thread, outcome: outcomeOf(each) }));
  const votes = new Map<string, Vote[]>();
  for (const each of executions.filter(isConclusive)) {
    const outcome = outcomeOf(each);
    votes.set(outcome, [...(votes.get(outcome) ?? []), each]);
  }
  const values = [...votes.values()].filter(([first]) => first?.result.ok);
  const [largest = []] = values.sort((a, b) => b.length - a.length);
  const facts = { executions: outcomes, agreeing: largest.length };
  const [winner] = largest;
  if (winner?.result.ok && largest.length >= verify.quorum) {
    return { result: success(winner.result.value), ...facts };
  }
  const hashes = outcomes.map(({ thread, outcome }) => `${thread}: ${outcome}`);
  // A disagreement requires two conclusive executions with different outcomes.
  const result =
    votes.size > 1
      ? failure('VERIFICATION_DISAGREED', { step, quorum: verify.quorum, hashes })
      : failure('VERIFICATION_UNAVAILABLE', { step, reason: hashes.join(', ') });
  return { result, ...facts };
}
