/** Lists the approvals of all nodes, and sends a vote to the node that can count it. */
import { isRunId, type NodeId, type Result, success } from '../../contracts/index.ts';
import { type ApprovalView, listedApprovals } from '../../sandbox/index.ts';
import { type NodeApprovals, runOf } from '../engine/calls/approval-waits.ts';
import { newestApprovals } from './merge-results.ts';
import type { PeerCalls } from './peer-calls.ts';
import { ASK_MS, checkedReply, isApproval, isLocated, OWNER_MS } from './peer-schemas.ts';
import { clusterUnavailable, type PartialAnswer, type RunRouter } from './run-router.ts';

export interface ClusterApprovalsParts {
  readonly node: NodeId;
  readonly own: NodeApprovals;
  readonly router: RunRouter;
  readonly calls: PeerCalls;
  /** Returns the other nodes that may be running. */
  readonly others: () => readonly NodeId[];
}

interface NodeList {
  readonly node: NodeId;
  readonly approvals: readonly ApprovalView[];
}

interface Gathered {
  readonly approvals: readonly ApprovalView[];
  /** The members that did not answer. They own no partition, but may know approvals that belong to no run. */
  readonly silent: readonly NodeId[];
}

/** Every release answers `locate` with the partitions that the node serves, whether or not the run exists. */
const ANY_RUN = 'run-0000000000000000';

export function clusterApprovals({
  node: self,
  own,
  router,
  calls,
  others,
}: ClusterApprovalsParts): NodeApprovals {
  const listOf = async (node: NodeId): Promise<Result<NodeList>> => {
    const answer = await calls.call<readonly unknown[]>(node, 'approvals', null, ASK_MS);
    if (!answer.ok) return answer;
    const all = Array.isArray(answer.value) ? answer.value : [];
    return success({
      node,
      approvals: all.filter((each) => isApproval(each).ok) as ApprovalView[],
    });
  };
  const listsOf = async (nodes: readonly NodeId[]): Promise<readonly NodeList[]> =>
    (await Promise.all(nodes.map(listOf))).flatMap((each) => (each.ok ? each.value : []));
  const listOfOwner = async (owner: NodeId): Promise<Result<PartialAnswer<NodeList>>> => {
    const located = await calls.call<PartialAnswer<unknown>>(owner, 'locate', ANY_RUN, ASK_MS);
    const served = checkedReply(owner, located, isLocated);
    if (!served.ok) return served;
    const list = await listOf(owner);
    return list.ok ? success({ partitions: served.value.partitions, value: list.value }) : list;
  };
  /** Returns the other nodes' approvals. Waits for every partition to have an owner, or fails with CLUSTER_UNAVAILABLE. */
  const elsewhere = async (): Promise<Result<Gathered>> => {
    const owners = await router.atAllOwners(listOfOwner);
    if (!owners.ok) return owners;
    const missingIn = (lists: readonly NodeList[]) =>
      others().filter((other) => lists.every(({ node }) => node !== other));
    const lists = [...owners.value, ...(await listsOf(missingIn(owners.value)))];
    const approvals = lists.flatMap((list) => (list.node === self ? [] : list.approvals));
    return success({ approvals, silent: missingIn(lists) });
  };
  const newest = async (approval: string, there: readonly ApprovalView[]) => {
    const here = await own.show(approval);
    const copies = there.filter((each) => each.approval === approval);
    const [found] = newestApprovals([...(here.ok ? [here.value] : []), ...copies]);
    return found ? success(found) : here;
  };
  const show: NodeApprovals['show'] = async (approval) => {
    // An approval that some node knows is shown without waiting for the failover of another.
    const reachable = (await listsOf(others())).flatMap((list) => list.approvals);
    const known = await newest(approval, reachable);
    if (known.ok) return known;
    const there = await elsewhere();
    if (!there.ok) return there;
    const found = await newest(approval, there.value.approvals);
    const [silent] = there.value.silent;
    return found.ok || silent === undefined ? found : noAnswerFrom(silent);
  };
  return {
    show,
    list: async (limit, tenant) => {
      const all = await elsewhere();
      if (!all.ok) return all;
      const here = await own.list(limit, tenant);
      if (!here.ok) return here;
      const there = all.value.approvals.filter(
        ({ request }) => tenant === undefined || request.principal.tenant === tenant,
      );
      return success(listedApprovals(newestApprovals([...here.value, ...there]), limit));
    },
    vote: async (vote) => {
      const shown = await show(vote.approval);
      if (!shown.ok && shown.error.code === 'CLUSTER_UNAVAILABLE') return shown;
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
      let silent: NodeId | undefined;
      for (const node of others()) {
        const there = await ask(node, { vote });
        if (
          there.ok ||
          (there.error.code.startsWith('APPROVAL_') && there.error.code !== 'APPROVAL_NOT_FOUND')
        )
          return there;
        if (there.error.retryable) silent = node;
      }
      return silent === undefined ? here : noAnswerFrom(silent);
    },
  };
}

const noAnswerFrom = (node: NodeId): Result<never> =>
  clusterUnavailable(`${node}, which may have the approval, does not answer`);
