/** What the policy check of a call depends on, and what it reports. */
import type { Clock, CorrelationId, Json, Result, Timers } from '../../contracts/index.ts';
import type { CallGuards } from '../guards/guard-link.ts';
import type { Decision, PolicyRequest, Principal } from './policy-request.ts';

/** A policy decision, as reported to the audit log. */
export interface AuditFact {
  readonly decision: Decision;
  readonly request: PolicyRequest;
  readonly correlationId: CorrelationId;
  /** Whether the action has external effects. */
  readonly isEffect: boolean;
  /** Whether many permitted calls may share a record, which lists their correlation IDs as targets. */
  readonly isListable?: boolean;
  /** The writer whose append replicates the record. Only its own calls count as repeats, because that append may fail. */
  readonly carrier?: string | undefined;
  /** The approval that the call consumed. */
  readonly approval?: string;
  /** The error code that the skill received. */
  readonly code?: string;
}

/** An action that requires approval. */
export interface ActionFacts {
  /** SHA-256, hex, over the canonical JSON of tenant, content hash, call and arguments. */
  readonly hash: string;
  readonly decision: Decision;
  readonly request: PolicyRequest;
  readonly call: string;
  readonly args: readonly Json[];
  readonly correlationId: CorrelationId;
  /** Stays the same when the call is retried after a node failure. */
  readonly idempotencyKey?: string;
}

/** The policy interface of one run. */
export interface RunPolicy {
  /** A rejection counts as a denial. */
  readonly decide: (request: PolicyRequest) => Decision | Promise<Decision>;
  readonly audit?: (fact: AuditFact) => void;
  /**
   * Waits briefly until the reported decisions are replicated, and returns whether they are. Never
   * rejects. It is absent outside a cluster.
   */
  readonly confirmAudit?: () => Promise<boolean>;
  /**
   * Consumes an action's approval and returns its ID, or fails with APPROVAL_*. If absent, only
   * low-risk actions are allowed.
   */
  readonly claim?: (action: ActionFacts) => Promise<Result<string>>;
}

export interface PolicyCheckContext {
  /** If undefined, everything is denied. */
  readonly policy: RunPolicy | undefined;
  readonly principal: Principal;
  readonly correlationId: CorrelationId;
  readonly clock: Clock;
  readonly timers: Timers;
  /** How long a call waits for the audit log before it fails with an outage. By default it waits until it ends. */
  readonly patienceMs?: number | undefined;
  /** The ID of a permit for this call whose audit record is durable already. A changed policy gives another ID. */
  readonly recordedDecision?: string | undefined;
  /** The guards of the calls that reach a model. */
  readonly guards?: CallGuards | undefined;
}
