/** Authorises the actions of operators and API clients with the same policy as those of skills. */
import {
  type CorrelationId,
  failure,
  outageBeforeEffect,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import {
  type Decision,
  type PolicyRefs,
  type PolicyRequest,
  runPolicyOf,
} from '../../sandbox/index.ts';

/** An action that a user is about to perform. */
export type OperatorRequest = Omit<PolicyRequest, 'principal'> & {
  readonly by: string;
  readonly tenant: string;
};

/**
 * Decides a request. With `toldOf`, the ID of its target, the decision is written to the audit log
 * whether or not it permits. Fails with POLICY_DENIED, or with NODE_AWAY during an outage.
 */
export async function authorizeOperator(
  system: ActorSystem,
  refs: PolicyRefs,
  { by, tenant, ...what }: OperatorRequest,
  {
    policyGeneration = 0,
    toldOf,
    isListable,
  }: {
    readonly policyGeneration?: number;
    readonly toldOf?: string;
    readonly isListable?: boolean;
  } = {},
): Promise<Result<Decision>> {
  const policy = await runPolicyOf(system, refs, { grants: {}, policyGeneration });
  const principal = { name: by, version: '', contentHash: '', tenant };
  const request = { ...what, principal };
  const decision = await policy?.decide(request);
  if (decision?.isUndecided) return outageBeforeEffect(decision.reasons.join('; '));
  const isAllowed = decision?.allowed === true && decision.risk === 'low';
  const reason = decision?.allowed
    ? `the action has ${decision.risk} risk and needs approval, which this request cannot wait for`
    : (decision?.reasons.join('; ') ?? 'no policy is loaded');
  if (decision && toldOf !== undefined) {
    const code = isAllowed ? {} : { code: 'POLICY_DENIED' };
    const audited = { ...decision, allowed: isAllowed };
    // The target takes the place of the correlation ID that a skill's decision has.
    const correlationId = toldOf as CorrelationId;
    policy?.audit?.({
      decision: audited,
      request,
      correlationId,
      isEffect: true,
      isListable,
      ...code,
    });
    // The request goes ahead even if this fails, because an operator must be able to halt a node without NATS.
    if (isAllowed) await policy?.confirmAudit?.();
  }
  if (decision && isAllowed) return success(decision);
  const { action, resource } = what;
  return failure('POLICY_DENIED', {
    action,
    resource: resource.id,
    reason,
    decision: decision?.id ?? '',
  });
}
