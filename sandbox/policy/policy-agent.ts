/**
 * Evaluates the node's policy on one thread. While skills run, the thread follows policy changes.
 * Each call names the generation under which it was sent and waits until the thread has it. A
 * thread that cannot reach the node's policy allows nothing.
 */

import {
  type CapabilityGrants,
  LIMITS,
  outageBeforeEffect,
  type Result,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, AskResult, RefOf } from '../../kernel/index.ts';
import type { approvalActor } from './approval-actor.ts';
import type { auditActor } from './audit-actor.ts';
import type { DecisionRecord } from './audit-record.ts';
import { type AuditBatch, AuditWindow, WINDOW_MS } from './audit-window.ts';
import { PolicyEngine } from './cedar-engine.ts';
import { grantsSource } from './grant-policies.ts';
import type { PolicyInForce, policyActor } from './policy-actor.ts';
import type { ActionFacts, AuditFact, RunPolicy } from './policy-context.ts';
import { grantsPolicy } from './policy-for-tests.ts';
import { type PolicyRequest, refusal, undecided } from './policy-request.ts';

/**
 * The policy source for a skill actor: the node's policy actors, or `grants` if there is no
 * operator policy.
 */
export type SkillPolicy = 'grants' | PolicyRefs;

/** References to a node's policy, audit and approval actors. */
export interface PolicyRefs {
  readonly policy: ActorRef;
  readonly audit: ActorRef;
  readonly approvals: ActorRef;
  /** Whether the audit log is replicated, so that effects must wait for it. */
  readonly isReplicated?: boolean;
}

export interface PolicyTerms {
  readonly grants: CapabilityGrants;
  /** The policy generation when the call was sent. By default, any generation will do. */
  readonly policyGeneration?: number;
}

/** A permit that was given and recorded ahead of its effect. The policy is asked again just before the effect. */
export interface Clearance {
  /** The ID of the decision. */
  readonly decision: string;
  /** The audit record that the carrier must make durable before the effect. A repeated decision has none. */
  readonly record?: DecisionRecord | undefined;
  /** Without a carrier, the effect waits for this. It settles when the audit log has written the record, or has failed to. */
  readonly written?: Promise<unknown> | undefined;
}

/** An effect that follows a durable write. */
type PlannedEffect = Pick<AuditFact, 'request' | 'correlationId' | 'carrier'>;

const FETCH_MS = 5_000;
const CLAIM_MS = 10_000;
const CONFIRM_MS = 1_000;
/** The timeout of the long poll for changes, which is renewed while the thread has work. */
const FOLLOW_MS = 60_000;

/**
 * Returns the policy for one run. Without a source it returns undefined, which denies everything.
 */
export async function runPolicyOf(
  system: ActorSystem,
  policy: SkillPolicy | undefined,
  { grants, policyGeneration = 0 }: PolicyTerms,
): Promise<RunPolicy | undefined> {
  if (policy === undefined) return undefined;
  if (policy === 'grants') return grantsPolicy(grants);
  const agent = agentOf(system, policy);
  await agent.reach(policyGeneration);
  return {
    decide: (request) => agent.decide(request, grants),
    audit: (fact) => agent.audit(fact),
    claim: (action) => agent.claim(action),
    ...(policy.isReplicated && { confirmAudit: () => agent.confirmAudit() }),
  };
}

/**
 * Permits a low-risk effect at once, so that its audit record shares the write that precedes it. Returns undefined, and
 * records nothing, if the effect needs the whole check.
 */
export function clearAhead(
  system: ActorSystem,
  policy: SkillPolicy | undefined,
  effect: PlannedEffect,
  terms: Required<PolicyTerms>,
): Clearance | undefined {
  if (typeof policy !== 'object' || (policy.isReplicated && !effect.carrier)) return undefined;
  return agentOf(system, policy).clear(effect, terms);
}

/** Sends the records that this thread still holds back to the audit log. */
export const flushAudit = (system: ActorSystem, refs: PolicyRefs): void =>
  agentOf(system, refs).flush();

const agentOf = (system: ActorSystem, refs: PolicyRefs): PolicyAgent =>
  system.extension('policy', () => {
    const agent = new PolicyAgent(system, refs);
    return { value: agent, close: async () => agent.flush() };
  });

export class PolicyAgent {
  readonly #system: ActorSystem;
  readonly #ref: RefOf<typeof policyActor>;
  readonly #audit: RefOf<typeof auditActor>;
  readonly #approvals: RefOf<typeof approvalActor>;
  readonly #engine = new PolicyEngine();
  readonly #window = new AuditWindow();
  #confirmation: { readonly upTo: number; readonly isConfirmed: Promise<boolean> } | undefined;
  /** The latest write of a record for `clear`. The earlier ones settle before it. */
  #written: Promise<unknown> | undefined;
  #isFlushing = false;
  #inForce: PolicyInForce | undefined;
  #isFollowing = false;
  #usedAtMs = 0;

  constructor(system: ActorSystem, { policy, audit, approvals }: PolicyRefs) {
    this.#system = system;
    this.#ref = policy as RefOf<typeof policyActor>;
    this.#audit = audit as RefOf<typeof auditActor>;
    this.#approvals = approvals as RefOf<typeof approvalActor>;
  }

  /** Settles once this thread has that generation or a later one, or has failed to fetch it. */
  async reach(generation: number): Promise<void> {
    this.#usedAtMs = this.#system.clock.monotonicMs();
    if (this.#inForce && this.#isFollowing && this.#inForce.generation >= generation) return;
    this.#take(await this.#system.ask(this.#ref, 'inForce', undefined, { timeoutMs: FETCH_MS }));
    // A policy that is known to be outdated must not decide: it may permit what the new one forbids.
    if (this.#inForce && this.#inForce.generation < generation) this.#inForce = undefined;
    if (!this.#isFollowing) void this.#follow();
  }

  decide(request: PolicyRequest, grants: CapabilityGrants) {
    this.#usedAtMs = this.#system.clock.monotonicMs();
    const inForce = this.#inForce;
    if (!inForce) return undecided(request, 'the node’s policy is unreachable from this thread');
    switch (inForce.kind) {
      case 'denied':
        return (inForce.isOutage ? undecided : refusal)(request, inForce.reason);
      case 'grants':
        return this.#engine.decide(grantsSource(grants), request);
      case 'file':
        return this.#engine.decide(inForce.set, request);
    }
  }

  /**
   * Consumes an action's approval. Without a reply the action is not approved, although the
   * approval may have been consumed.
   */
  async claim(action: ActionFacts): Promise<Result<string>> {
    const answer = await this.#system.ask(this.#approvals, 'claim', action, {
      timeoutMs: CLAIM_MS,
    });
    return answer.kind === 'answered' ? answer.value : outageBeforeEffect(answer.error.message);
  }

  /**
   * Sends a decision to the audit log: the first occurrence immediately, and repeats once per
   * second.
   */
  audit(fact: AuditFact): void {
    this.#send(this.#addToWindow(fact));
  }

  /** Implements `clearAhead`. */
  clear(
    effect: PlannedEffect,
    { grants, policyGeneration: generation }: Required<PolicyTerms>,
  ): Clearance | undefined {
    if (!this.#isFollowing || this.#inForce?.generation !== generation) return undefined;
    const decision = this.decide(effect.request, grants);
    if (!decision.allowed || decision.risk !== 'low') return undefined;
    const before = this.#window.firstRecords;
    const { records, more } = this.#addToWindow({ ...effect, decision, isEffect: true });
    const isFirst = this.#window.firstRecords > before;
    if (effect.carrier !== undefined) {
      this.#send({ records: isFirst ? records.slice(0, -1) : records, more });
      return { decision: decision.id, record: isFirst ? records.at(-1) : undefined };
    }
    // The record nearly always shares the commit of the run's events. A busy node may begin that commit without it.
    if (isFirst) this.#written = this.#system.ask(this.#audit, 'decisions', { records, more });
    else this.#send({ records, more });
    return { decision: decision.id, written: this.#written };
  }

  #addToWindow(fact: AuditFact): AuditBatch {
    const { clock, timers } = this.#system;
    const batch = this.#window.add(fact, clock.monotonicMs());
    if (this.#isFlushing || this.#window.isEmpty) return batch;
    this.#isFlushing = true;
    timers.after(WINDOW_MS, () => {
      this.#isFlushing = false;
      this.flush();
    });
    return batch;
  }

  /**
   * Returns whether the first record of each decision so far was replicated within a second. Nothing
   * waits for the records of repeats.
   */
  confirmAudit(): Promise<boolean> {
    const upTo = this.#window.firstRecords;
    if (this.#confirmation?.upTo !== upTo) {
      const confirmation = { upTo, isConfirmed: this.#confirm() };
      this.#confirmation = confirmation;
      void confirmation.isConfirmed.then((isConfirmed) => {
        if (!isConfirmed && this.#confirmation === confirmation) this.#confirmation = undefined;
      });
    }
    return this.#confirmation.isConfirmed;
  }

  async #confirm(): Promise<boolean> {
    const options = { timeoutMs: CONFIRM_MS + FETCH_MS };
    const answer = await this.#system.ask(this.#audit, 'confirm', CONFIRM_MS, options);
    return answer.kind === 'answered' && answer.value.ok;
  }

  flush(): void {
    this.#send(this.#window.flush());
  }

  #send(batch: AuditBatch): void {
    if (batch.records.length === 0 && batch.more === 0) return;
    this.#system.tell(this.#audit, 'decisions', batch);
  }

  #take(answer: AskResult<PolicyInForce>): void {
    if (answer.kind === 'answered') {
      if (answer.value.generation >= (this.#inForce?.generation ?? 0)) this.#inForce = answer.value;
    } else if (answer.error.code !== 'ASK_TIMEOUT') this.#inForce = undefined;
  }

  /**
   * Follows policy changes until no call can still be running on this thread. The next run fetches
   * the policy again.
   */
  async #follow(): Promise<void> {
    const { clock } = this.#system;
    this.#isFollowing = true;
    while (
      this.#inForce &&
      clock.monotonicMs() - this.#usedAtMs < LIMITS.skillWallMsMax + FOLLOW_MS
    ) {
      const { generation } = this.#inForce;
      const asked = this.#system.ask(this.#ref, 'after', generation, { timeoutMs: FOLLOW_MS });
      this.#take(await asked);
    }
    this.#isFollowing = false;
  }
}
