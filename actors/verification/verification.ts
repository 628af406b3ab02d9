/**
 * Verification by re-execution: a step is run again from its tape on other threads, and the hashes of its canonical output
 * are compared. `quorum` executions out of `replicas`, the first included, must agree.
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

/** Of a step that names its replicas. One that names a confidence is checked as it comes from another node. */
export function replicasOf({ verify }: Pick<Step, 'verify'>): Verify | undefined {
  const { replicas, quorum } = verify ?? {};
  return replicas && quorum ? { replicas, quorum } : undefined;
}

/** A call that was made and is to be checked. */
export interface Verification {
  readonly step: string;
  readonly verify: Verify;
  readonly invocation: Invocation;
  readonly execution: Execution;
  /** Processor time that all executions may take together which are made to verify it. */
  readonly cpuMs: number;
}

/** What a verification has found, and what it cost. */
export interface Verdict {
  /** The value that the quorum agreed on, or why there is none. */
  readonly result: Result<Json>;
  readonly executions: readonly { readonly thread: string; readonly outcome: string }[];
  readonly agreeing: number;
  /** Of the executions that were made to verify. */
  readonly usage: Usage;
}

/** An execution that says nothing of the answer is made again, elsewhere, so often. */
const AGAIN_MAX = 2;
/** Processor time is never the same twice: what the first execution just managed, an honest replica must manage too. */
export const PATIENCE = 2;

/** Processor time that the executions may take together which verify a call with a limit of so much. */
export const verificationMs = ({ replicas }: Verify, cpuMs: number): number =>
  (replicas - 1) * cpuMs * PATIENCE * (1 + AGAIN_MAX);

/** The longest that one replay, or one ballot, is waited for. */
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
  const cpuMs = Math.max(1, Math.min(mostMs, callCpuMs * PATIENCE));
  let leftMs = allMs;
  const votesOf = async (replica: number): Promise<readonly Vote[]> => {
    const made: Vote[] = [];
    for (let round = 0; ; round++) {
      const avoidThreads = [first, ...made].map(({ thread }) => thread);
      leftMs -= cpuMs;
      const last = await replay({ replica, round, avoidThreads, cpuMs });
      if (last) made.push(last);
      leftMs += cpuMs - (last?.usage.cpuMs ?? 0);
      const isEnough = (last && saysSomething(last)) || round === AGAIN_MAX || leftMs < cpuMs;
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

/** What an execution came to, as one comparable text. An output that a limit may have shaped proves nothing. */
export const outcomeOf = ({
  result,
  outputHash,
  limitTouched,
}: Pick<Execution, 'result' | 'outputHash' | 'limitTouched'>): string => {
  if (!result.ok) return result.error.code;
  return limitTouched ? 'limit touched' : (outputHash ?? 'no hash');
};

/** A limit that was met, a thread or a host that was lost: nobody lied, and nothing was shown. */
const saysSomething = ({ result, limitTouched }: Vote): boolean =>
  !limitTouched && (result.ok || !result.error.retryable);

/** Whether enough executions came to the same. */
export function judge(
  { step, verify }: Pick<Verification, 'step' | 'verify'>,
  executions: readonly Vote[],
): Omit<Verdict, 'usage'> {
  const outcomes = executions.map((each) => ({ thread: each.thread, outcome: outcomeOf(each) }));
  const votes = new Map<string, Vote[]>();
  for (const each of executions.filter(saysSomething)) {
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
  // To accuse somebody takes two who say different things.
  const result =
    votes.size > 1
      ? failure('VERIFICATION_DISAGREED', { step, quorum: verify.quorum, hashes })
      : failure('VERIFICATION_UNAVAILABLE', { step, reason: hashes.join(', ') });
  return { result, ...facts };
}
