/** Takes the decisions of guards to the audit log, and what they hold to approvers. */
import { hash } from 'node:crypto';
import { failure, type Json, type Result, type SkeinError } from '../../contracts/index.ts';
import type { CapabilityCall } from '../capabilities/capability.ts';
import { requesterOf } from '../policy/approval.ts';
import type { PolicyCheckContext } from '../policy/policy-context.ts';
import {
  actionHash,
  type Decision,
  decisionId,
  type PolicyRequest,
} from '../policy/policy-request.ts';
import type { GuardDecision } from './guard-link.ts';

/** A text that waits for approval. */
export interface Hold extends Pick<GuardDecision, 'guard' | 'on' | 'tool' | 'reason'> {
  readonly text: string;
}

/** The model call that is guarded. */
export interface GuardedExchange {
  readonly call: Pick<CapabilityCall, 'idempotencyKey'>;
  readonly context: PolicyCheckContext;
  readonly model: string;
}

const ACTION = 'guard.check';
/** The texts of one approval fit its 64 KiB even if each character takes three bytes. */
const REVIEWED_LENGTH = 16_000;
const REVIEWED_HOLDS = 16;

function factsOf(
  { guard, on, tool, verdict }: GuardDecision,
  { context: { principal, correlationId }, model }: GuardedExchange,
): { request: PolicyRequest; decision: Decision; correlationId: typeof correlationId } {
  const attributes = { on, verdict, model, ...(tool !== undefined && { tool }) };
  const request = { principal, action: ACTION, resource: { type: 'Guard', id: guard }, attributes };
  const decision: Decision = {
    id: decisionId('', request),
    allowed: verdict !== 'block' && verdict !== 'hold',
    risk: verdict === 'hold' || verdict === 'approved' ? 'medium' : 'low',
    determining: [],
    reasons: [`${verdict} (${on}${tool === undefined ? '' : ` of ${tool}`})`],
    policyHash: '',
    cached: false,
  };
  return { request, decision, correlationId };
}

const CODES: Readonly<Record<string, string>> = {
  block: 'GUARD_BLOCKED',
  hold: 'APPROVAL_REQUIRED',
};

/** The audit log cannot be erased, so it gets neither the text nor the guard's reason, which may quote it. */
export function auditDecision(decision: GuardDecision, exchange: GuardedExchange): void {
  const { verdict, approval } = decision;
  const code = CODES[verdict];
  exchange.context.policy?.audit?.({
    ...factsOf(decision, exchange),
    isEffect: true,
    ...(code && { code }),
    ...(approval && { approval }),
  });
}

/** Consumes the approval of these texts and returns its ID, or requests one. Fails with APPROVAL_* or an outage. */
export async function claimHolds(
  holds: readonly [Hold, ...Hold[]],
  exchange: GuardedExchange,
): Promise<Result<string>> {
  const { call, context } = exchange;
  // An approver's client computes the hash from the arguments that it shows.
  const [{ guard }] = holds;
  const actor = actorOf(exchange);
  const args = [...reviewed(holds), ...(actor === undefined ? [] : [{ actor }])];
  const action = actionHash({ name: ACTION, args }, context.principal);
  if (!context.policy?.claim) {
    const reason = `the guard ${guard} holds the call, and approvals are not available here`;
    return failure('APPROVAL_REFUSED', { approval: action.slice(0, 16), reason, guard });
  }
  const claimed = await context.policy.claim({
    ...factsOf({ ...holds[0], verdict: 'hold' }, exchange),
    hash: action,
    call: ACTION,
    args,
    ...(call.idempotencyKey !== undefined && { idempotencyKey: call.idempotencyKey }),
  });
  if (claimed.ok || !claimed.error.code.startsWith('APPROVAL_')) return claimed;
  const { error } = claimed;
  const details = { ...error.details, guard };
  return {
    ok: false,
    error: { ...error, details, retryable: error.retryable && isOfRun(exchange) } as SkeinError,
  };
}

/**
 * Only in a run are the refusals of guards retryable. A client would repeat an actor's turn at once, and
 * with it the calls that the turn made before.
 */
export const isOfRun = ({ call }: GuardedExchange): boolean => requesterOf(call) !== undefined;

/** The key of a call in a turn begins with the actor's address. */
const actorOf = ({ call }: GuardedExchange): string | undefined =>
  /^skein:\/\/[^#@]+/.exec(call.idempotencyKey ?? '')?.[0];

/** Shortens what is too long for an approver to read, and says so. A digest binds the approval to the rest. */
function reviewed(holds: readonly Hold[]): readonly Json[] {
  const shown = holds.slice(0, REVIEWED_HOLDS);
  const length = Math.floor(REVIEWED_LENGTH / shown.length);
  const listed = shown.map(({ text, ...held }): Json => {
    if (text.length <= length) return { ...held, text };
    const whole = { length: text.length, sha256: hash('sha256', text) };
    return { ...held, textStart: text.slice(0, length).toWellFormed(), ...whole };
  });
  const further = holds.slice(shown.length);
  if (further.length === 0) return listed;
  return [
    ...listed,
    { furtherHolds: further.length, sha256: hash('sha256', JSON.stringify(further)) },
  ];
}
