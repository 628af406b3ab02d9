/**
 * The pure state machine of an approval. An approval covers one exact action, is signed by
 * approvers and is consumed once. An invalid transition returns a failure.
 *
 *     waiting -> approved -> used
 *     waiting | approved -> denied        waiting | approved -> expired, by the clock
 */
import {
  canonicalJson,
  checkIdempotencyKey,
  failure,
  isRunId,
  type Json,
  keyReused,
  type Result,
  success,
} from '../../contracts/index.ts';
import { isSignedBy } from '../../transport/index.ts';
import type { ActionFacts } from './policy-context.ts';
import type { PolicyRequest } from './policy-request.ts';
import type { Risk } from './risk.ts';

/** The request that approvers decide on, as plain data. */
export interface ApprovalFacts {
  readonly approval: string;
  /** The hash of the exact action; see `actionHash`. */
  readonly actionHash: string;
  readonly call: string;
  readonly args: readonly Json[];
  readonly request: PolicyRequest;
  readonly risk: Risk;
  readonly decision: string;
  readonly policyHash: string;
  readonly correlationId: string;
  /**
   * The only call that may use the approval, as `run/step/call`. If undefined, any identical action
   * may, such as a repeated ask to an actor.
   */
  readonly askedBy?: string;
  /** It was requested in data format 1, where a repeated run found the approval of the same action. */
  readonly isForAnyRun?: true;
  readonly requestedAtMs: number;
  /** The approval must be given and used before this time. */
  readonly expiresAtMs: number;
}

/** An approver's signed verdict on a pending action. */
export interface Vote {
  readonly approval: string;
  readonly verdict: 'approve' | 'deny';
  /** An approver's name from approvers.yaml. */
  readonly by: string;
  readonly reason?: string;
  /** An Ed25519 signature over `voteBytes`, in base64. */
  readonly signature: string;
  /**
   * A repeat of the vote with this key succeeds in any state of the approval, and is not counted
   * again. Another vote on the approval with this key fails with IDEMPOTENCY_KEY_REUSED.
   */
  readonly idempotencyKey?: string;
}

export interface CastVote extends Vote {
  readonly atMs: number;
  /** The signer's public key, as 43 characters of base64url. */
  readonly publicKey: string;
}

/** An event in an approval's lifecycle, as stored in the journal. */
export type ApprovalEvent =
  | { readonly type: 'approval.requested'; readonly body: ApprovalFacts }
  | { readonly type: 'approval.approved'; readonly body: CastVote }
  | { readonly type: 'approval.denied'; readonly body: CastVote }
  | {
      readonly type: 'approval.used';
      readonly body: {
        readonly approval: string;
        readonly correlationId: string;
        readonly idempotencyKey?: string;
      };
    }
  /** Another node has taken over the run and its approval. */
  | { readonly type: 'approval.moved'; readonly body: { readonly approval: string } };

export interface Approval {
  readonly facts: ApprovalFacts;
  readonly votes: readonly CastVote[];
  readonly denied?: CastVote;
  /** The correlation ID of the run that consumed the approval. */
  readonly usedBy?: string;
  /** The idempotency key of the approved call. A retry with this key needs no new approval. */
  readonly usedFor?: string;
}

export type ApprovalState = 'waiting' | 'approved' | 'denied' | 'used' | 'expired';

/** An approver's name and public key. */
export interface Approver {
  readonly name: string;
  readonly publicKey: Uint8Array;
  readonly keyText: string;
}

/** The operator's approval settings. */
export interface ApprovalTerms {
  readonly approvers: readonly Approver[];
  /** Whether high-risk actions can be approved at all. */
  readonly allowsHigh: boolean;
  readonly expiresAfterMs: number;
}

/** Extracts the requesting call of a run from an idempotency key. */
export function requesterOf({ idempotencyKey = '' }: Pick<ActionFacts, 'idempotencyKey'>) {
  const [run] = idempotencyKey.split('/');
  return isRunId(run) ? idempotencyKey.slice(0, idempotencyKey.lastIndexOf('/')) : undefined;
}

/** Applies an event. Returns undefined if the approval is unknown or has moved. */
export function afterEvent(
  approval: Approval | undefined,
  event: ApprovalEvent,
): Approval | undefined {
  if (event.type === 'approval.requested') return { facts: event.body, votes: [] };
  if (!approval) return undefined;
  switch (event.type) {
    case 'approval.approved':
      return { ...approval, votes: [...approval.votes, event.body] };
    case 'approval.denied':
      return { ...approval, denied: event.body };
    case 'approval.used':
      return {
        ...approval,
        usedBy: event.body.correlationId,
        ...(event.body.idempotencyKey === undefined ? {} : { usedFor: event.body.idempotencyKey }),
      };
    case 'approval.moved':
      return undefined;
  }
}

/** Returns the number of approvers that an action of this risk needs. */
export const approversNeeded = (risk: Risk): number => (risk === 'high' ? 2 : 1);

/**
 * Returns the votes of current approvers. A vote stops counting if its approver is removed or
 * changes keys.
 */
export const countedVotes = (
  { votes }: Approval,
  { approvers }: ApprovalTerms,
): readonly CastVote[] =>
  votes.filter(({ by, publicKey }) =>
    approvers.some(({ name, keyText }) => name === by && keyText === publicKey),
  );

/** Returns the state of an approval at the given time. */
export function stateOf(approval: Approval, terms: ApprovalTerms, nowMs: number): ApprovalState {
  const { facts, denied, usedBy } = approval;
  if (usedBy !== undefined) return 'used';
  if (denied) return 'denied';
  if (nowMs >= facts.expiresAtMs) return 'expired';
  const isDisabled = facts.risk === 'high' && !terms.allowsHigh;
  const isEnough = countedVotes(approval, terms).length >= approversNeeded(facts.risk);
  return isEnough && !isDisabled ? 'approved' : 'waiting';
}

/**
 * Returns the bytes that an approver signs, which bind the verdict to one action and expiry time.
 */
export const voteBytes = (
  {
    approval,
    actionHash,
    expiresAtMs,
  }: Pick<ApprovalFacts, 'approval' | 'actionHash' | 'expiresAtMs'>,
  { by, verdict, reason = '' }: Pick<Vote, 'by' | 'verdict' | 'reason'>,
): Uint8Array =>
  Buffer.from(
    `skein-approval-1\n${canonicalJson({ actionHash, approval, by, expiresAtMs, reason, verdict })}`,
  );

/** Returns whether an approval already has this vote under its key. Fails with ARGUMENT_INVALID or IDEMPOTENCY_KEY_REUSED. */
export function isRepeatedVote({ votes, denied }: Approval, vote: Vote): Result<boolean> {
  const { idempotencyKey: key } = vote;
  if (key === undefined) return success(false);
  const first = [...votes, denied].find((each) => each?.idempotencyKey === key);
  if (!first) return checkIdempotencyKey(key) ?? success(false);
  const fields = ['by', 'verdict', 'reason', 'signature'] as const;
  return fields.every((field) => first[field] === vote[field]) ? success(true) : keyReused(key);
}

/**
 * Validates a vote and returns its event. Fails with APPROVAL_REFUSED, APPROVAL_EXPIRED or
 * APPROVAL_DENIED.
 */
export function validateVote(
  approval: Approval,
  vote: Vote,
  terms: ApprovalTerms,
  nowMs: number,
): Result<ApprovalEvent> {
  const { facts } = approval;
  const { approval: id } = facts;
  const refused = (reason: string) => failure('APPROVAL_REFUSED', { approval: id, reason });
  const state = stateOf(approval, terms, nowMs);
  if (state === 'expired')
    return failure('APPROVAL_EXPIRED', { approval: id, expiresAtMs: facts.expiresAtMs });
  if (state === 'used') return refused('it has already been used');
  if (state === 'denied') return denialOf(approval);
  if (vote.approval !== id) return refused('the vote is for another approval');
  const own = terms.approvers.filter(({ name }) => name === vote.by);
  if (own.length === 0) return refused(`${vote.by} is not an approver`);
  const bytes = voteBytes(facts, vote);
  const signature = Buffer.from(vote.signature, 'base64');
  const signer = own.find(({ publicKey }) => isSignedBy(publicKey, bytes, signature));
  if (!signer)
    return refused(`the signature is not a valid signature by ${vote.by} for this action`);
  const { approval: _, verdict, by, reason, signature: signed, idempotencyKey } = vote;
  const cast: CastVote = {
    approval: id,
    verdict,
    by,
    signature: signed,
    atMs: nowMs,
    publicKey: signer.keyText,
    ...(reason === undefined ? {} : { reason }),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
  };
  if (verdict === 'deny') return success({ type: 'approval.denied', body: cast });
  if (facts.risk === 'high' && !terms.allowsHigh) return refused(HIGH_RISK_DISABLED);
  if (state === 'approved') return refused('it already has enough approvals');
  const isSame = countedVotes(approval, terms).some(
    (each) => each.by === by || each.publicKey === signer.keyText,
  );
  return isSame
    ? refused(`${by} has already approved it, and two different approvers are required`)
    : success({ type: 'approval.approved', body: cast });
}

export const HIGH_RISK_DISABLED =
  'high-risk actions are disabled on this node (release.high in approvers.yaml)';

/** Checks that an action of this risk can be approved at all. Fails with APPROVAL_REFUSED. */
export function checkApprovable(action: ActionFacts, terms: ApprovalTerms): Result<null> {
  const { risk } = action.decision;
  const refused = (reason: string) =>
    failure('APPROVAL_REFUSED', { approval: action.hash.slice(0, 16), reason });
  if (risk === 'high' && !terms.allowsHigh) return refused(HIGH_RISK_DISABLED);
  const approverCount = new Set(terms.approvers.map(({ name }) => name)).size;
  const needed = approversNeeded(risk);
  if (approverCount >= needed) return success(null);
  return refused(
    approverCount === 0
      ? 'this node has no approvers because there is no approvers.yaml'
      : `${needed} approvers are required, but approvers.yaml lists ${approverCount}`,
  );
}

/**
 * Evaluates a claim on an existing approval. Success means that it may be consumed; undefined means
 * that a new one must be requested.
 */
export function evaluateClaim(
  approval: Approval,
  terms: ApprovalTerms,
  nowMs: number,
): Result<ApprovalFacts> | undefined {
  const { facts } = approval;
  switch (stateOf(approval, terms, nowMs)) {
    case 'approved':
      return success(facts);
    case 'waiting':
      return requiredFor(facts);
    case 'denied':
      return nowMs < facts.expiresAtMs ? denialOf(approval) : undefined;
    default:
      return undefined;
  }
}

export const requiredFor = ({ approval, actionHash, call, risk, expiresAtMs }: ApprovalFacts) =>
  failure('APPROVAL_REQUIRED', {
    approval,
    actionHash,
    risk,
    expiresAtMs,
    action: call,
    approvers: approversNeeded(risk),
  });

const denialOf = ({ facts, denied }: Approval) =>
  failure('APPROVAL_DENIED', {
    approval: facts.approval,
    by: denied?.by ?? '',
    reason: denied?.reason ?? 'no reason given',
  });
