/** A delegated call executes under the policy of its host, so it goes only where that cannot allow it more. */
import type { Invocation, WhyNotAllowed } from '../../actors/index.ts';
import type { NodeId } from '../../contracts/index.ts';
import { principalOf } from '../../sandbox/index.ts';
import { explainCall } from './explain.ts';
import type { NodePolicy } from './node-policy.ts';

/** These capabilities reach nothing outside the call. */
const INERT: ReadonlySet<string> = new Set(['log', 'clock', 'random']);

/** `mismatchOf` describes how another node's policy differs from this one's, if it does. */
export function delegationPolicy(
  policy: Pick<NodePolicy, 'inForce'>,
  mismatchOf: (node: NodeId) => Promise<string | undefined> | undefined,
): WhyNotAllowed {
  /** Whether the policy has only one decision to make about a call, and permits it without approval. */
  const isDecidedHere = ({ skill, tenant, grants }: Invocation): boolean => {
    const requested = Object.entries(skill.manifest.capabilities ?? {});
    if (requested.some(([name, terms]) => terms && !INERT.has(name))) return false;
    const principal = principalOf(skill, tenant);
    const call = { principal, contract: { grants, withheld: {} }, name: 'run', args: [] };
    const explained = explainCall(call, policy);
    return (
      explained.ok && explained.value.decision.allowed && explained.value.decision.risk === 'low'
    );
  };
  return async (node, invocation) => {
    if (policy.inForce.kind === 'grants') return undefined;
    const mismatch = await mismatchOf(node);
    return mismatch === undefined || isDecidedHere(invocation) ? undefined : mismatch;
  };
}
