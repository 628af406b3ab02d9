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
} from '../contracts/index.ts';
import { type ActorRef, defineActor, type RefOf } from '../kernel/index.ts';
import type { Execution, Invocation } from './execution.ts';
import type { skillPoolActor } from './skill-pool-actor.ts';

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

/** Has calls done again on other threads and compares. */
export const verifierActor = defineActor({
  kind: 'verifier',
  initial: (args: { readonly pool: ActorRef }) => ({
    pool: args.pool as RefOf<typeof skillPoolActor>,
  }),
  receive: {
    verify: (state, verification: Verification, ctx) => {
      const { ask } = ctx.detached();
      const { invocation, execution, verify, cpuMs: allMs } = verification;
      const mostMs = Math.floor(allMs / (verify.replicas - 1));
      const cpuMs = Math.max(1, Math.min(mostMs, invocation.resources.cpuMs * PATIENCE));
      const resources = { ...invocation.resources, cpuMs };
      let leftMs = allMs;
      const again = { ...invocation, resources, tape: execution.tape };
      const { task = invocation.seed } = invocation;
      const replay = async (replica: number): Promise<readonly Execution[]> => {
        const made: Execution[] = [];
        for (let left = AGAIN_MAX; ; left--) {
          const avoidThreads = [execution, ...made].map(({ thread }) => thread);
          const request = {
            ...again,
            avoidThreads,
            replica,
            task: `${task}/replay-${replica + 1}`,
          };
          leftMs -= cpuMs;
          const answer = await ask(state.pool, 'invoke', request, { timeoutMs: 600_000 });
          const last = answer.kind === 'answered' ? answer.value : undefined;
          if (last) made.push(last);
          leftMs += cpuMs - (last?.usage.cpuMs ?? 0);
          const isEnough = (last && saysSomething(last)) || left === 0 || leftMs < cpuMs;
          if (isEnough) return made;
        }
      };
      const replays = Array.from({ length: verify.replicas - 1 }, (_, at) => replay(at));
      const judged = Promise.all(replays).then((all) => {
        const last = all.flatMap((made) => made.at(-1) ?? []);
        const usage = all.flat().reduce((sum, each) => addUsage(sum, each.usage), NO_USAGE);
        return { ...judge(verification, [execution, ...last]), usage };
      });
      return ctx.replyLater(judged);
    },
  },
});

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
const saysSomething = ({ result, limitTouched }: Execution): boolean =>
  !limitTouched && (result.ok || !result.error.retryable);

/** Whether enough executions came to the same. */
export function judge(
  { step, verify }: Verification,
  executions: readonly Execution[],
): Omit<Verdict, 'usage'> {
  const outcomes = executions.map((each) => ({ thread: each.thread, outcome: outcomeOf(each) }));
  const votes = new Map<string, Execution[]>();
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
