/** Lists the approvals of all nodes, and sends a vote to the node that can count it. */
import { isRunId, type NodeId, success } from '../../contracts/index.ts';
import { type ApprovalView, listedApprovals } from '../../sandbox/index.ts';
import { type NodeApprovals, runOf } from '../engine/approvals.ts';
import { newestApprovals } from './merge-results.ts';
import type { PeerCalls } from './peer-calls.ts';
import { ASK_MS, checkedReply, isApproval, OWNER_MS } from './peer-schemas.ts';
import type { RunRouter } from './run-router.ts';

export interface ClusterApprovalsParts {
  readonly own: NodeApprovals;
  readonly router: RunRouter;
  readonly calls: PeerCalls;
  /** Returns the other nodes that may be running. */
  readonly others: () => readonly NodeId[];
}

export function clusterApprovals({
  own,
  router,
  calls,
  others,
}: ClusterApprovalsParts): NodeApprovals {
  const elsewhere = async (): Promise<readonly ApprovalView[]> => {
    const answers = await Promise.all(
      others().map((node) => calls.call<readonly unknown[]>(node, 'approvals', null, ASK_MS)),
    );
    return answers.flatMap((answer) =>
      answer.ok && Array.isArray(answer.value)
        ? (answer.value.filter((each) => isApproval(each).ok) as ApprovalView[])
        : [],
    );
  };
  const show: NodeApprovals['show'] = async (approval) => {
    const here = await own.show(approval);
    const there = (await elsewhere()).filter((each) => each.approval === approval);
    const [found] = newestApprovals([...(here.ok ? [here.value] : []), ...there]);
    return found ? success(found) : here;
  };
  return {
    show,
    list: async (limit, tenant) => {
      const here = await own.list(limit, tenant);
      if (!here.ok) return here;
      const there = (await elsewhere()).filter(
        ({ request }) => tenant === undefined || request.principal.tenant === tenant,
      );
      return success(listedApprovals(newestApprovals([...here.value, ...there]), limit));
    },
    vote: async (vote) => {
      const shown = await show(vote.approval);
      const run = shown.ok ? runOf(shown.value) : undefined;
      const ask = async (node: NodeId, request: object) =>
        checkedReply(
          node,
          await calls.call<ApprovalView>(node, 'vote', request, OWNER_MS),
          isApproval,
        );
      if (isRunId(run)) {
        const voted = await router.atOwner({
          key: run,
          send: (owner) => ask(owner, { run, vote }),
          isRepeatable: vote.idempotencyKey !== undefined,
          isWriting: () => true,
        });
        if (voted.ok || voted.error.code !== 'APPROVAL_NOT_FOUND') return voted;
      }
      // An approval that belongs to no unfinished run is known only to the node that requested it.
      const here = await own.vote(vote);
      if (here.ok || here.error.code !== 'APPROVAL_NOT_FOUND') return here;
      for (const node of others()) {
        const there = await ask(node, { vote });
        if (
          there.ok ||
          (there.error.code.startsWith('APPROVAL_') && there.error.code !== 'APPROVAL_NOT_FOUND')
        )
          return there;
      }
      return here;
    },
  };
}
