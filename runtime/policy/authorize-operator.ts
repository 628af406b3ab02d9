/** What people do to a node themselves, by the same policy as skills. */
import { type CorrelationId, failure, type Result, success } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import {
  type Decision,
  type PolicyRefs,
  type PolicyRequest,
  runPolicyOf,
} from '../../sandbox/index.ts';

/** Something that somebody is about to do. */
export type PersonRequest = Omit<PolicyRequest, 'principal'> & {
  readonly by: string;
  readonly tenant: string;
};

/** `failureReportOf`: what it is done to; then it is on the audit log, permitted or not. Failure: POLICY_DENIED. */
export async function judgePerson(
  system: ActorSystem,
  refs: PolicyRefs,
  { by, tenant, ...what }: PersonRequest,
  {
    policyGeneration = 0,
    toldOf,
  }: { readonly policyGeneration?: number; readonly toldOf?: string } = {},
): Promise<Result<Decision>> {
  const policy = await runPolicyOf(system, refs, { grants: {}, policyGeneration });
  const principal = { name: by, version: '', contentHash: '', tenant };
  const request = { ...what, principal };
  const decision = await policy?.decide(request);
  const isAllowed = decision?.allowed === true && decision.risk === 'low';
  const reason = decision?.allowed
    ? `it is of ${decision.risk} risk, and cannot wait for approval`
    : (decision?.reasons.join('; ') ?? 'no policy is loaded');
  if (decision && toldOf !== undefined) {
    const code = isAllowed ? {} : { code: 'POLICY_DENIED' };
    const told = { ...decision, allowed: isAllowed };
    // In the place of the run that a skill belongs to.
    const correlationId = toldOf as CorrelationId;
    policy?.audit?.({ decision: told, request, correlationId, isEffect: true, ...code });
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
