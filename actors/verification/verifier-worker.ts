/** A verifier on a worker thread. It decides which replays a verification needs, and judges their votes. */
import { moduleBeside } from '../../host/index.ts';
import { type ActorRef, defineActor } from '../../kernel/index.ts';
import { type Ballot, REPLAY_MS, type Replay, runBallot, type Vote } from './verification.ts';

/** A ballot, and the actor that holds its call and carries out the replays. */
export interface BallotOrder {
  readonly ballot: Ballot;
  readonly id: number;
  readonly holder: ActorRef;
}

/** Runs ballots. It keeps nothing between them, so any verifier can take over from one that was lost. */
export const verifierWorker = defineActor({
  kind: 'verifier',
  initial: () => ({}),
  receive: {
    ballot: (_state, { ballot, id, holder }: BallotOrder, ctx) => {
      const { ask } = ctx.detached();
      const replay = async (wanted: Replay): Promise<Vote | null> => {
        const answer = await ask(holder, 'replay', { id, wanted }, { timeoutMs: REPLAY_MS });
        return answer.kind === 'answered' ? (answer.value as Vote | null) : null;
      };
      return ctx.replyLater(runBallot(ballot, replay));
    },
    ping: () => null,
  },
});

/** Where a worker thread finds the verifier. */
export const VERIFIER_WORKER = { url: moduleBeside(import.meta.url, 'verifier-worker') };

export default verifierWorker;
