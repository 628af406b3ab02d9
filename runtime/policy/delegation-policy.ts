/** A delegated call executes under the policy of its host, so it goes only where that cannot allow it more. */
import { type Invocation, outsideCapabilitiesOf, type WhyNotAllowed } from '../../actors/index.ts';
import type { NodeId } from '../../contracts/index.ts';
import { principalOf } from '../../sandbox/index.ts';
import { explainCall } from './explain.ts';
import type { NodePolicy } from './node-policy.ts';

type Policy = Pick<NodePolicy, 'inForce'>;

/** Whether the policy has only one decision to make about a call, and permits it without approval. */
export function isDecidedHere(policy: Policy, { skill, tenant, grants }: Invocation): boolean {
  if (outsideCapabilitiesOf(skill).length > 0) return false;
  if (policy.inForce.kind === 'grants') return true;
  const principal = principalOf(skill, tenant);
  const call = { principal, contract: { grants, withheld: {} }, name: 'run', args: [] };
  const explained = explainCall(call, policy);
  return (
    explained.ok && explained.value.decision.allowed && explained.value.decision.risk === 'low'
  );
}

/** `mismatchOf` describes how another node's policy differs from this one's, if it does. */
export function delegationPolicy(
  policy: Policy,
  mismatchOf: (node: NodeId) => Promise<string | undefined> | undefined,
): WhyNotAllowed {
  return async (node, invocation) => {
    if (policy.inForce.kind === 'grants') return undefined;
    const mismatch = await mismatchOf(node);
    return mismatch === undefined || isDecidedHere(policy, invocation) ? undefined : mismatch;
  };
}
