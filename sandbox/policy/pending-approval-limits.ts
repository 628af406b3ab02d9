/** Bounds the approvals that wait, so that no requester floods the approvers or the node's memory. */
import { type ApprovalFacts, type ApprovalState, requesterOf } from './approval.ts';
import type { ActionFacts } from './policy-context.ts';

export const PER_NODE_MAX = 10_000;
const PER_TENANT_MAX = 1_000;
const PER_RUN_MAX = 100;
/** The limit for the actions that belong to no run, such as those of actors. */
const PER_SKILL_MAX = 20;
const FINISHED_LISTED = 100;

const runIn = (askedBy: string | undefined): string | undefined => askedBy?.split('/', 1)[0];

/** Returns why an action cannot join those that are waiting, if it cannot. */
export function whyTooMany(
  action: ActionFacts,
  waiting: readonly ApprovalFacts[],
): string | undefined {
  const { name, tenant } = action.request.principal;
  const run = runIn(requesterOf(action));
  const ofTenant = waiting.filter(({ request }) => request.principal.tenant === tenant);
  const own = ofTenant.filter(
    ({ askedBy, request }) => runIn(askedBy) === run && (run || request.principal.name === name),
  );
  const groups = [
    [own, run ? PER_RUN_MAX : PER_SKILL_MAX, run ? 'this run' : name],
    [ofTenant, PER_TENANT_MAX, `tenant ${tenant}`],
    [waiting, PER_NODE_MAX, 'this node'],
  ] as const;
  const [full, , whose] = groups.find(([group, most]) => group.length >= most) ?? [];
  return full && `${full.length} actions of ${whose} are already waiting for approval`;
}

/**
 * Shortens a list that is sorted newest first. Without a `limit` it keeps every open approval, because
 * one may wait for days, and the newest 100 others.
 */
export function listedApprovals<View extends { readonly state: ApprovalState }>(
  views: readonly View[],
  limit: number | undefined,
): readonly View[] {
  if (limit !== undefined) return views.slice(0, limit);
  let finished = 0;
  return views.filter(
    ({ state }) => state === 'waiting' || state === 'approved' || ++finished <= FINISHED_LISTED,
  );
}
