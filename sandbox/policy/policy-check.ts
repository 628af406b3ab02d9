/**
 * The policy check, which is the only path from a skill to a capability. A call is served only if
 * it can be described to the policy, the engine permits it in time and, above low risk, approvers
 * have approved this exact action. An infrastructure fault delays the call, and every other outcome is a denial.
 */
import {
  type CapabilityGrants,
  type Failure,
  failure,
  isOutage,
  type Json,
  outageBeforeEffect,
  type Result,
  reasonOf,
  sleep,
  within,
} from '../../contracts/index.ts';
import { type CapabilityAction, RESOURCE_ID_MAX } from '../capabilities/capability.ts';
import {
  actionOf,
  type CapabilityCall,
  type HostEffects,
  refuseBeforeApproval,
  refuseCall,
  reviewedArguments,
  serveCall,
} from '../capabilities/dispatch.ts';
import { serveWithGuards } from '../guards/serve-with-guards.ts';
import { ACTIONS } from './actions.ts';
import type { AuditFact, PolicyCheckContext } from './policy-context.ts';
import {
  actionHash,
  type Decision,
  type PolicyRequest,
  type Principal,
  refusal,
  undecided,
} from './policy-request.ts';

/** Far longer than a decision takes on an overloaded machine. A hung engine causes a denial. */
export const DECISION_MS_MAX = 10_000;

/**
 * Checks and serves one host call. Fails with POLICY_DENIED, APPROVAL_* or an error of the
 * capability. Never rejects.
 */
export async function guardedCall(
  call: CapabilityCall,
  grants: CapabilityGrants,
  effects: HostEffects,
  context: PolicyCheckContext,
): Promise<Result<Json>> {
  const described = describe(call);
  if (!described) return refuseUndescribed(call, grants, effects, context);
  const request = { principal: context.principal, action: call.name, ...described };
  const permitted = withinDecision(grants, request);
  const serve = (screened: CapabilityCall, backends: HostEffects) =>
    serveCall(screened, permitted, backends);
  return guarded(call, request, context, {
    refuse: () => refuseCall(call, permitted, effects),
    refuseBeforeApproval: () => refuseBeforeApproval(call, effects),
    serve: () => serveWithGuards({ call, effects, context }, serve),
  });
}

/** Describes a host call to the policy. Returns undefined if its capability would refuse it anyway. */
export function grantedRequest(
  call: Pick<CapabilityCall, 'name' | 'args'>,
  grants: CapabilityGrants,
  principal: Principal,
): PolicyRequest | undefined {
  const described = describe(call);
  const request = described && { principal, action: call.name, ...described };
  return request && !refuseCall(call, withinDecision(grants, request)) ? request : undefined;
}

/**
 * Checks a workflow's call of a tool, whose name and input are the arguments. Succeeds if the tool may
 * be called now. Fails with POLICY_DENIED or APPROVAL_*.
 */
export function guardedToolCall(
  call: CapabilityCall,
  context: PolicyCheckContext,
): Promise<Result<Json>> {
  const { resource, attributes } = toolCallRequest(context.principal, String(call.args[0]));
  return guardedAction(call, { resource, attributes }, context);
}

/** Describes a call of a tool to the policy, which does not see its input. */
export const toolCallRequest = (principal: Principal, tool: string): PolicyRequest => ({
  principal,
  action: 'tool.call',
  resource: { type: 'Tool', id: tool },
  attributes: {},
});

/** Checks an action that the caller performs itself. Fails with POLICY_DENIED or APPROVAL_*. */
export function guardedAction(
  call: CapabilityCall,
  action: CapabilityAction,
  context: PolicyCheckContext,
): Promise<Result<Json>> {
  const request = { principal: context.principal, action: call.name, ...action };
  return guarded(call, request, context, {
    refuse: () => undefined,
    serve: async () => ({ ok: true, value: null }),
  });
}

interface GuardedAction {
  /** Returns why the action would fail whatever the policy says. */
  readonly refuse: () => Failure | undefined;
  /** The same for what only the backend knows, which takes a round trip. */
  readonly refuseBeforeApproval?: () => Promise<Failure | undefined>;
  readonly serve: () => Promise<Result<Json>>;
}

async function guarded(
  call: CapabilityCall,
  request: PolicyRequest,
  context: PolicyCheckContext,
  action: GuardedAction,
): Promise<Result<Json>> {
  const decision = await decideInTime(request, context);
  if (decision.isUndecided) return outageBeforeEffect(decision.reasons.join('; '));
  const fact = {
    decision,
    request,
    correlationId: context.correlationId,
    isEffect: ACTIONS[call.name]?.isEffect ?? true,
  };
  if (!decision.allowed) {
    // If no policy matched, the capability may be able to give a more specific reason.
    const isUnmatched = decision.determining.length === 0 && decision.policyHash !== '';
    const refused = isUnmatched ? action.refuse() : undefined;
    const answer = refused ?? denialOf(decision, request);
    audit(context, { ...fact, code: answer.error.code });
    return answer;
  }
  const serve = async (): Promise<Result<Json>> => {
    const answer = await action.serve();
    if (isRefusal(answer)) audit(context, { ...fact, code: answer.error.code });
    else if (!fact.isEffect) audit(context, fact);
    return answer;
  };
  const isLow = decision.risk === 'low';
  if (isLow && !fact.isEffect) return serve();
  // The capability checks first, so that no approval is requested or consumed for a call that it
  // would refuse.
  const refused = action.refuse() ?? (isLow ? undefined : await action.refuseBeforeApproval?.());
  if (refused) {
    audit(context, { ...fact, code: refused.error.code });
    return refused;
  }
  // An external effect is reported to the audit log before it is performed, in case the node dies
  // midway.
  if (isLow && decision.id === context.recordedDecision) return serve();
  if (isLow) {
    audit(context, fact);
    const stalled = context.policy?.confirmAudit && (await untilReplicated(call, context));
    return stalled ?? serve();
  }
  const claimed = await claimFor(call, request, decision, context);
  if (!claimed.ok) {
    if (isOutage(claimed.error)) return claimed;
    const held = { ...decision, allowed: false, reasons: [claimed.error.message] };
    audit(context, { ...fact, decision: held, code: claimed.error.code });
    return claimed;
  }
  audit(context, { ...fact, approval: claimed.value });
  const stalled = context.policy?.confirmAudit && (await untilReplicated(call, context));
  return stalled ?? action.serve();
}

const CONFIRM_RETRY_MS = 100;

/**
 * Holds an effect until its decision would survive the loss of this node, or until the call has
 * ended, in which case it is not served.
 */
async function untilReplicated(
  { signal }: CapabilityCall,
  { policy, clock, timers, patienceMs = Infinity }: PolicyCheckContext,
): Promise<Failure | undefined> {
  const untilMs = clock.monotonicMs() + patienceMs;
  while (!signal.aborted && (await policy?.confirmAudit?.()) === false) {
    if (clock.monotonicMs() >= untilMs)
      return outageBeforeEffect('the audit log cannot be replicated');
    await sleep(timers, CONFIRM_RETRY_MS);
  }
  return undefined;
}

/**
 * Describes a call for the policy. Returns undefined for an unknown action or possibly truncated
 * text.
 */
function describe(call: Pick<CapabilityCall, 'name' | 'args'>): CapabilityAction | undefined {
  const action = Object.hasOwn(ACTIONS, call.name) ? actionOf(call) : undefined;
  const texts = action ? [action.resource.id, ...Object.values(action.attributes).flat()] : [];
  const isUntruncated = texts.every(
    (text) => typeof text !== 'string' || text.length < RESOURCE_ID_MAX,
  );
  return action?.resource.id && isUntruncated ? action : undefined;
}

/**
 * Narrows a wildcard grant of hosts, channels, models or memories to the resource that the policy
 * just decided on.
 */
export function withinDecision(
  grants: CapabilityGrants,
  { resource: { type, id } }: Pick<PolicyRequest, 'resource'>,
): CapabilityGrants {
  const { http, notify, llm, memory } = grants;
  if (type === 'Host' && http?.hosts.includes('*'))
    return { ...grants, http: { ...http, hosts: [id] } };
  if (type === 'Channel' && notify?.channels.includes('*'))
    return { ...grants, notify: { channels: [id] } };
  if (type === 'Model' && llm?.models.includes('*'))
    return { ...grants, llm: { ...llm, models: [id] } };
  if (type === 'Memory' && memory?.agents.includes('*'))
    return { ...grants, memory: { agents: [id] } };
  return grants;
}

/** Decides, once per run, whether the run may start or may log. */
export async function guardedStart(
  action: 'run' | 'log',
  context: PolicyCheckContext,
): Promise<Result<null>> {
  const request = { principal: context.principal, action, ...WHOLE_RUN };
  const decision = await decideInTime(request, context);
  if (decision.isUndecided) return outageBeforeEffect(decision.reasons.join('; '));
  const isLow = decision.allowed && decision.risk === 'low';
  const reasons = [
    `${action} is marked as ${decision.risk} risk, but a whole run can only be low risk`,
  ];
  const judged = decision.allowed && !isLow ? { ...decision, allowed: false, reasons } : decision;
  if (!judged.allowed || action === 'run') {
    const { correlationId } = context;
    const code = judged.allowed ? {} : { code: 'POLICY_DENIED' };
    audit(context, { decision: judged, request, correlationId, isEffect: false, ...code });
  }
  return judged.allowed ? { ok: true, value: null } : denialOf(judged, request);
}
/** The resource and attributes of decisions that apply to a whole run. */
export const WHOLE_RUN = { resource: { type: 'Node', id: 'self' }, attributes: {} };

async function decideInTime(
  request: PolicyRequest,
  context: PolicyCheckContext,
): Promise<Decision> {
  const { policy, clock, timers } = context;
  if (!policy) return refusal(request, 'no policy is loaded');
  const startMs = clock.monotonicMs();
  // A node that is paused or starved of CPU time is late too, so the call is tried again.
  const late = () =>
    undecided(request, `the policy engine did not respond within ${DECISION_MS_MAX} ms`);
  try {
    const answer = policy.decide(request);
    const decision =
      answer instanceof Promise ? await within(timers, DECISION_MS_MAX, answer) : answer;
    if (decision === 'late') return late();
    if (clock.monotonicMs() - startMs > DECISION_MS_MAX) return late();
    // A malformed decision is a denial.
    return typeof decision === 'object' && decision !== null && 'allowed' in decision
      ? { ...decision, allowed: decision.allowed === true }
      : refusal(request, 'the policy engine returned no decision');
  } catch (thrown) {
    return refusal(request, `the policy engine failed: ${reasonOf(thrown)}`);
  }
}

async function claimFor(
  call: CapabilityCall,
  request: PolicyRequest,
  decision: Decision,
  { policy, correlationId }: PolicyCheckContext,
): Promise<Result<string>> {
  const { name, idempotencyKey } = call;
  const args = reviewedArguments(call);
  const hash = actionHash({ name, args }, request.principal);
  if (!policy?.claim) {
    const reason = `${call.name} is ${decision.risk} risk, and approvals are not available here`;
    return failure('APPROVAL_REFUSED', { approval: hash.slice(0, 16), reason });
  }
  try {
    const key = idempotencyKey === undefined ? {} : { idempotencyKey };
    const claim = { hash, decision, request, call: name, args, correlationId, ...key };
    const claimed = await policy.claim(claim);
    if (claimed.ok || claimed.error.code.startsWith('APPROVAL_')) return claimed;
    const reason = `the approval could not be requested: ${claimed.error.code}`;
    if (isOutage(claimed.error)) return outageBeforeEffect(`${reason}: ${claimed.error.message}`);
    return failure('APPROVAL_REFUSED', { approval: hash.slice(0, 16), reason });
  } catch (thrown) {
    const reason = `the approval could not be requested: ${reasonOf(thrown)}`;
    return failure('APPROVAL_REFUSED', { approval: hash.slice(0, 16), reason });
  }
}

const REFUSAL_CODES: ReadonlySet<string> = new Set([
  'CAPABILITY_DENIED',
  'EGRESS_REFUSED',
  'HOST_CALL_INVALID',
]);

/** Whether the capability refused the call, as opposed to performing it and failing. */
const isRefusal = (answer: Result<Json>): answer is Failure =>
  !answer.ok && REFUSAL_CODES.has(answer.error.code);

function refuseUndescribed(
  call: CapabilityCall,
  grants: CapabilityGrants,
  effects: HostEffects,
  context: PolicyCheckContext,
): Failure {
  const [capability = ''] = call.name.split('.', 1);
  const reason = 'the call cannot be expressed as a policy request';
  const answer =
    refuseCall(call, grants, effects) ?? failure('CAPABILITY_DENIED', { capability, reason });
  const { principal, correlationId } = context;
  const resource = { type: 'Unknown', id: '' };
  const request = { principal, action: call.name, resource, attributes: {} };
  const decision = refusal(request, answer.error.message);
  audit(context, { decision, request, correlationId, isEffect: true, code: answer.error.code });
  return answer;
}

const denialOf = ({ id, reasons }: Decision, { action, resource }: PolicyRequest) =>
  failure('POLICY_DENIED', {
    action,
    resource: `${resource.type} ${resource.id}`.slice(0, 200),
    reason: reasons.join('; ').slice(0, 500),
    decision: id,
  });

/** Reports a decision to the audit log, which handles its own failures. */
function audit({ policy }: PolicyCheckContext, fact: AuditFact): void {
  try {
    policy?.audit?.(fact);
  } catch {
    // An exception in the audit listener must not affect the call.
  }
}
