/**
 * A node's approvals, projected from the `approvals` stream of its journal. Operations are
 * serialized and take effect only once written, so two claims can never consume the same approval.
 */

import { createHash } from 'node:crypto';
import {
  APPROVAL_STREAM,
  canonicalJson,
  failure,
  type Journal,
  type Json,
  limitConcurrency,
  type Replication,
  type Result,
  success,
} from '../../contracts/index.ts';
import {
  type Approval,
  type ApprovalEvent,
  type ApprovalFacts,
  type ApprovalState,
  type ApprovalTerms,
  afterEvent,
  approversNeeded,
  checkApprovable,
  countedVotes,
  evaluateClaim,
  isRepeatedVote,
  requesterOf,
  requiredFor,
  stateOf,
  type Vote,
  validateVote,
} from './approval.ts';
import { listedApprovals, PER_NODE_MAX, whyTooMany } from './pending-approval-limits.ts';
import type { ActionFacts } from './policy-context.ts';

export interface ApprovalStoreParts {
  /**
   * Approval IDs are derived from the node ID, so a vote on one node is not valid for the same
   * action on another.
   */
  readonly node: string;
  readonly journal: Journal;
  /** Undefined outside a cluster. */
  readonly replication?: Replication | undefined;
  /** Returns the operator's current approval settings. */
  readonly terms: () => Promise<Result<ApprovalTerms>>;
  readonly nowMs: () => number;
  readonly onEvent: (event: ApprovalEvent) => void;
}

/** An approval as shown to approvers and operators. */
export interface ApprovalView extends ApprovalFacts {
  readonly state: ApprovalState;
  readonly approversNeeded: number;
  readonly approvedBy: readonly string[];
  readonly deniedBy: string | null;
  readonly reason: string | null;
  readonly usedBy: string | null;
}

/** Beyond this many approvals, each new event drops one that has expired. */
const RETAINED_MAX = 2_000;
const ARGUMENT_BYTES_MAX = 64 * 1024;
const CONFIRM_MS = 5_000;

export class ApprovalStore {
  readonly #parts: ApprovalStoreParts;
  readonly #approvals = new Map<string, Approval>();
  #sequence = 0;
  #restores = 0;
  #loaded: Promise<Result<null>> | undefined;
  readonly #serialize = limitConcurrency(1);

  constructor(parts: ApprovalStoreParts) {
    this.#parts = parts;
  }

  /** Consumes the action's approval, or requests one. Fails with APPROVAL_* or a journal error. */
  claim(action: ActionFacts): Promise<Result<string>> {
    return this.#enqueue(async (terms) => {
      const released = checkApprovable(action, terms);
      if (!released.ok) return released;
      const { correlationId, idempotencyKey: key } = action;
      const [known, ...others] = this.#matching(action);
      // A retry of an approved call whose outcome is unknown reuses its approval.
      const repeated = [known, ...others].find(
        (each) => key !== undefined && each?.usedFor === key,
      );
      if (repeated) return success(repeated.facts.approval);
      const judged = known && evaluateClaim(known, terms, this.#parts.nowMs());
      if (!judged) return this.#request(action, terms);
      if (!judged.ok) return judged;
      const { approval } = judged.value;
      const under = key === undefined ? {} : { idempotencyKey: key };
      const body = { approval, correlationId, ...under };
      const used = await this.#write({ type: 'approval.used', body });
      return used.ok ? success(approval) : used;
    });
  }

  /**
   * Fails with APPROVAL_NOT_FOUND, APPROVAL_REFUSED, APPROVAL_EXPIRED, APPROVAL_DENIED,
   * IDEMPOTENCY_KEY_REUSED or a journal error. After CLUSTER_UNAVAILABLE the vote counts, but is on this node's disk only.
   */
  async vote(vote: Vote): Promise<Result<ApprovalView>> {
    const voted = await this.#enqueue<ApprovalView>(async (terms) => {
      const approval = this.#approvals.get(vote.approval);
      if (!approval) return failure('APPROVAL_NOT_FOUND', { approval: vote.approval });
      const isRepeat = isRepeatedVote(approval, vote);
      if (!isRepeat.ok) return isRepeat;
      if (isRepeat.value) return this.#view(vote.approval, terms);
      const event = validateVote(approval, vote, terms, this.#parts.nowMs());
      if (!event.ok) return event;
      const written = await this.#write(event.value);
      return written.ok ? this.#view(vote.approval, terms) : written;
    });
    if (!voted.ok) return voted;
    const confirmed = await this.#parts.replication?.confirm({
      timeoutMs: CONFIRM_MS,
      unlessFull: true,
    });
    return confirmed?.ok === false ? confirmed : voted;
  }

  /** Imports approval events from another node, verifying each vote's signature. */
  take(events: readonly ApprovalEvent[]): Promise<Result<null>> {
    return this.#enqueue(async (terms) => {
      for (const event of events) {
        const known = this.#approvals.get(event.body.approval);
        const isVote = event.type === 'approval.approved' || event.type === 'approval.denied';
        const judged =
          known && isVote
            ? validateVote(known, event.body, terms, event.body.atMs)
            : success(event);
        const isOver = known === undefined || known.usedBy !== undefined;
        const isNew = event.type === 'approval.requested' ? !known : !isOver;
        const written = judged.ok && isNew ? await this.#write(judged.value, false) : success(null);
        if (!written.ok) return written;
      }
      return success(null);
    });
  }

  /**
   * Drops the open approvals of a run that has moved to another node with them, so that they cannot
   * be decided here.
   */
  moved({
    correlationId,
    runId,
  }: Record<'correlationId' | 'runId', string>): Promise<Result<null>> {
    return this.#enqueue(async () => {
      for (const { facts, usedBy } of [...this.#approvals.values()]) {
        if (facts.correlationId !== correlationId || usedBy !== undefined) continue;
        if (facts.askedBy?.startsWith(`${runId}/`) === false) continue;
        const { approval } = facts;
        const written = await this.#write({ type: 'approval.moved', body: { approval } }, false);
        if (!written.ok) return written;
      }
      return success(null);
    });
  }

  /** Lists approvals as `listedApprovals` does, optionally for one tenant. */
  list(limit?: number, tenant?: string): Promise<Result<readonly ApprovalView[]>> {
    return this.#enqueue(async (terms) => {
      const all = [...this.#approvals.values()].reverse();
      const views = all
        .filter(({ facts }) => !tenant || facts.request.principal.tenant === tenant)
        .map((each) => viewOf(each, terms, this.#parts.nowMs()));
      return success(listedApprovals(views, limit));
    });
  }

  /** Fails with APPROVAL_NOT_FOUND. */
  show(approval: string): Promise<Result<ApprovalView>> {
    return this.#enqueue(async (terms) => this.#view(approval, terms));
  }

  /** Rebuilds the projection from the journal, after the operations that are already queued. */
  reload(): void {
    void this.#serialize(async () => {
      this.#loaded = undefined;
    });
  }

  /** Returns the approvals that match an action, newest first. */
  #matching(action: ActionFacts): readonly Approval[] {
    const { hash, decision } = action;
    const requester = requesterOf(action);
    // A run that takes the ID of a deleted one names its calls alike, but has another correlation ID.
    const isOwn = ({ askedBy, correlationId }: ApprovalFacts): boolean =>
      askedBy === requester && (requester === undefined || correlationId === action.correlationId);
    return [...this.#approvals.values()]
      .reverse()
      .filter(
        ({ facts }) =>
          facts.actionHash === hash &&
          facts.risk === decision.risk &&
          (facts.isForAnyRun || isOwn(facts)),
      );
  }

  async #request(action: ActionFacts, terms: ApprovalTerms): Promise<Result<string>> {
    const { hash: actionHash, call, args, request, decision, correlationId } = action;
    const refused = (reason: string) =>
      failure('APPROVAL_REFUSED', { approval: actionHash.slice(0, 16), reason });
    const bytes = Buffer.byteLength(canonicalJson(args));
    if (bytes > ARGUMENT_BYTES_MAX)
      return refused(`the arguments are ${bytes} bytes, too large for an approver to review`);
    const requestedAtMs = this.#parts.nowMs();
    const waiting = [...this.#approvals.values()].filter(
      (each) => stateOf(each, terms, requestedAtMs) === 'waiting',
    );
    const excess = whyTooMany(
      action,
      waiting.map(({ facts }) => facts),
    );
    if (excess) return refused(excess);
    const unique = `${this.#parts.node} ${actionHash} ${this.#sequence} ${requestedAtMs}`;
    const askedBy = requesterOf(action);
    const facts: ApprovalFacts = {
      approval: `a-${createHash('sha256').update(unique).digest('hex').slice(0, 12)}`,
      actionHash,
      call,
      args,
      request,
      correlationId,
      requestedAtMs,
      ...(askedBy !== undefined && { askedBy }),
      risk: decision.risk,
      decision: decision.id,
      policyHash: decision.policyHash,
      expiresAtMs: requestedAtMs + terms.expiresAfterMs,
    };
    const written = await this.#write({ type: 'approval.requested', body: facts });
    return written.ok ? requiredFor(facts) : written;
  }

  #view(approval: string, terms: ApprovalTerms): Result<ApprovalView> {
    const found = this.#approvals.get(approval);
    if (!found) return failure('APPROVAL_NOT_FOUND', { approval });
    return success(viewOf(found, terms, this.#parts.nowMs()));
  }

  async #write(event: ApprovalEvent, isOwn = true): Promise<Result<null>> {
    const expectedStreamSequence = this.#sequence;
    const written = await this.#parts.journal.append(
      APPROVAL_STREAM,
      [{ type: event.type, body: event.body as unknown as Json }],
      { expectedStreamSequence },
    );
    if (!written.ok) {
      // The write may still have landed, so the projection is reloaded before the next operation.
      this.#loaded = undefined;
      return written;
    }
    this.#sequence = written.value.lastStreamSequence;
    this.#apply(event);
    if (isOwn) this.#parts.onEvent(event);
    return success(null);
  }

  #apply(event: ApprovalEvent): void {
    const { approval } = event.body;
    const after = afterEvent(this.#approvals.get(approval), event);
    if (!after) return void this.#approvals.delete(approval);
    this.#approvals.set(approval, after);
    if (this.#approvals.size > RETAINED_MAX) this.#dropOldest();
  }

  /** A used or denied approval stays while there is room, because its call may still ask for it. */
  #dropOldest(): void {
    const nowMs = this.#parts.nowMs();
    const isFull = this.#approvals.size > RETAINED_MAX + PER_NODE_MAX;
    for (const [id, { facts, usedBy, denied }] of this.#approvals)
      if (facts.expiresAtMs < nowMs || (isFull && (usedBy ?? denied)))
        return void this.#approvals.delete(id);
  }

  #enqueue<T>(work: (terms: ApprovalTerms) => Promise<Result<T>>): Promise<Result<T>> {
    return this.#serialize(async () => {
      const restores = this.#parts.replication?.restores ?? 0;
      if (restores !== this.#restores) this.#loaded = undefined;
      this.#restores = restores;
      this.#loaded ??= this.#load();
      const loaded = await this.#loaded;
      if (!loaded.ok) {
        this.#loaded = undefined;
        return loaded;
      }
      const terms = await this.#parts.terms();
      return terms.ok ? work(terms.value) : terms;
    });
  }

  async #load(): Promise<Result<null>> {
    this.#approvals.clear();
    this.#sequence = 0;
    for (;;) {
      const options = { afterStreamSequence: this.#sequence };
      const page = await this.#parts.journal.read(APPROVAL_STREAM, options);
      if (!page.ok) return page;
      for (const { type, body, streamSequence } of page.value) {
        this.#sequence = streamSequence;
        this.#apply({ type, body } as unknown as ApprovalEvent);
      }
      if (page.value.length === 0) return success(null);
    }
  }
}

function viewOf(approval: Approval, terms: ApprovalTerms, nowMs: number): ApprovalView {
  const { facts, denied, usedBy = null } = approval;
  return {
    ...facts,
    state: stateOf(approval, terms, nowMs),
    approversNeeded: approversNeeded(facts.risk),
    approvedBy: countedVotes(approval, terms).map(({ by }) => by),
    deniedBy: denied?.by ?? null,
    reason: denied?.reason ?? null,
    usedBy,
  };
}
