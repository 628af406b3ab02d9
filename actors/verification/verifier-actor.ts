/**
 * Takes verifications and hands each to a verifier on a worker thread. The skill's code, the effect log and the outputs stay here,
 * because they can be megabytes; only hashes cross threads. Replays are remembered, so a verifier that takes over from a lost
 * thread repeats none of them.
 */
import { failure, type Json, LIMITS, NO_USAGE, sleep, success } from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  type ActorSystem,
  type Detached,
  defineActor,
  keptAcrossRestarts,
  type RefOf,
} from '../../kernel/index.ts';
import type { Execution } from '../execution.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import {
  type Ballot,
  REPLAY_MS,
  type Replay,
  runBallot,
  type Verdict,
  type Verification,
  type Vote,
} from './verification.ts';
import type { BallotOrder, verifierWorker } from './verifier-worker.ts';

interface VerifierArgs {
  readonly pool: ActorRef;
  /** The verifiers on the worker threads. A node without worker threads runs its ballots here. */
  readonly workers?: readonly ActorRef[];
}

interface OpenVerification {
  readonly verification: Verification;
  /** Sends with the trace and deadline of the `verify` message. */
  readonly send: Detached;
  /** A vote carries the index of its output in this list. */
  readonly outputs: Json[];
  readonly replays: Map<string, Promise<Vote | null>>;
}

interface VerifierState extends Required<VerifierArgs> {
  readonly kept: { readonly open: Map<number, OpenVerification>; lastId: number };
}

/** How many verifiers may be lost with one ballot before the verification is reported as unavailable. */
const LOSSES_MAX = 5;
/** The pause after no verifier could be reached. */
const PAUSE_MS = 100;

/** Re-executes calls on other threads and compares their outputs. */
export const verifierActor = defineActor({
  kind: 'verifier',
  initial: ({ pool, workers = [] }: VerifierArgs, ctx: ActorContext): VerifierState => ({
    pool,
    workers,
    kept: keptAcrossRestarts(ctx, () => ({ open: new Map(), lastId: 0 })),
  }),
  receive: {
    verify: (state, verification: Verification, ctx) => {
      const { step, verify, cpuMs, invocation, execution } = verification;
      const send = ctx.detached();
      const open: OpenVerification = { verification, send, outputs: [], replays: new Map() };
      const first = voteOf(open, execution);
      const ballot: Ballot = { step, verify, cpuMs, callCpuMs: invocation.resources.cpuMs, first };
      const id = ++state.kept.lastId;
      state.kept.open.set(id, open);
      const judged =
        state.workers.length === 0
          ? runBallot(ballot, (wanted) => replayOnce(state, open, wanted))
          : onWorker(state.workers, { ballot, id, holder: ctx.self }, send, ctx.system);
      const verdict = judged.then(({ result, ...facts }): Verdict => {
        if (!result.ok) return { result, ...facts };
        return { result: success(open.outputs[result.value as number] as Json), ...facts };
      });
      return ctx.replyLater(verdict.finally(() => state.kept.open.delete(id)));
    },
    replay: (state, { id, wanted }: { readonly id: number; readonly wanted: Replay }, ctx) => {
      const open = state.kept.open.get(id);
      return open ? ctx.replyLater(replayOnce(state, open, wanted)) : null;
    },
  },
  // Each open verification can have a replay request waiting beside it.
  mailbox: { capacity: LIMITS.waitingCalls },
});

/** Tries the verifiers in turn. While none is reachable it waits as long as a thread may take to start. */
async function onWorker(
  workers: readonly ActorRef[],
  order: BallotOrder,
  { ask }: Detached,
  system: ActorSystem,
): Promise<Verdict> {
  let losses = 0;
  let pausedMs = 0;
  for (let tries = 1; ; tries++) {
    const worker = workers[(order.id + tries) % workers.length] as RefOf<typeof verifierWorker>;
    const answer = await ask(worker, 'ballot', order, { timeoutMs: REPLAY_MS });
    if (answer.kind === 'answered') return answer.value;
    if (answer.kind === 'unknown') losses++;
    if (losses > LOSSES_MAX || pausedMs >= LIMITS.threadStartMs || system.isStopping) {
      const facts = { step: order.ballot.step, reason: answer.error.message };
      const result = failure('VERIFICATION_UNAVAILABLE', facts);
      return { result, executions: [], agreeing: 0, usage: NO_USAGE };
    }
    if (tries % workers.length !== 0) continue;
    await sleep(system.timers, PAUSE_MS);
    pausedMs += PAUSE_MS;
  }
}

function replayOnce(
  { pool }: VerifierState,
  open: OpenVerification,
  { replica, round, avoidThreads, cpuMs }: Replay,
): Promise<Vote | null> {
  const key = `${replica}/${round}`;
  const known = open.replays.get(key);
  if (known) return known;
  const { invocation, execution } = open.verification;
  const request = {
    ...invocation,
    resources: { ...invocation.resources, cpuMs },
    tape: execution.tape,
    avoidThreads,
    replica,
    task: `${invocation.task ?? invocation.seed}/replay-${replica + 1}`,
  };
  const vote = open.send
    .ask(pool as RefOf<typeof skillPoolActor>, 'invoke', request, { timeoutMs: REPLAY_MS })
    .then((answer) => (answer.kind === 'answered' ? voteOf(open, answer.value) : null));
  open.replays.set(key, vote);
  return vote;
}

function voteOf({ outputs }: OpenVerification, execution: Execution): Vote {
  const { result, outputHash, limitTouched, thread, usage } = execution;
  const indexed = result.ok ? success(outputs.push(result.value) - 1) : result;
  return { result: indexed, outputHash, limitTouched, thread, usage };
}
