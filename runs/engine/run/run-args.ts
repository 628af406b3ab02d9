/** The arguments of a run actor. */

import type {
  ContractTerms,
  LocalCalls,
  ToolRegistry,
  TransientEvent,
  WorkflowSandbox,
} from '../../../actors/index.ts';
import type {
  FlowGate,
  Json,
  KeyValue,
  ResourceLimits,
  Result,
  RunId,
  SkeinError,
  SkillPackage,
  StructuredOutcome,
  TenantId,
  TraceContext,
} from '../../../contracts/index.ts';
import {
  CURRENT_BEHAVIOUR,
  DATA_FORMAT,
  HANDLES_FAILURE_LABEL,
  handlesFailure,
} from '../../../contracts/index.ts';
import type { ActorRef, ActorSystem } from '../../../kernel/index.ts';
import type { SkillRegistry } from '../../../skills/index.ts';
import type { Claim, ClaimAnswer, FlowScope } from '../../flow/gate-messages.ts';
import type { RunEvent, RunStarted } from '../../history/events.ts';
import type { RunLog } from '../../history/run-log.ts';
import type { RunRecord } from '../../history/run-record.ts';
import type { CallLimiter } from '../../limits/call-limiter.ts';
import type { RunDeliveries } from '../../requests/delivery.ts';
import type { ConnectedTools } from '../../tools/connected-tools.ts';
import type { RunEvents } from '../../triggers/waits/messages.ts';
import { guardsOf } from '../../workflow/definition.ts';
import type { DeployedTools } from '../../workflow/deployed-tools.ts';
import { nonceOf, OWN_KEYS_FORMAT } from '../calls/call-identity.ts';
import type { FailureRule } from '../calls/failure-rules.ts';
import type { LongTools } from '../calls/long-tools.ts';
import type { RemoteSteps } from '../calls/remote-protocol.ts';
import { readsFiles } from '../plans/step-items.ts';
import type { RunLease } from '../scheduling/run-resources.ts';
import type { WorkCounter } from '../scheduling/work-counter.ts';
import { type DeploymentLookup, withDeploymentLabel } from '../start/deployment-lookup.ts';
import type { RelatedDefinition, RunDefinition } from '../start/run-definition.ts';

export type { RelatedDefinition, RunDefinition };

/** The run that starts a child. */
export interface Parent {
  readonly runId: RunId;
  /** It will await this child, and awaits no other. */
  readonly isOnlyAwaited: boolean;
}

/** How a run reaches its children, its continuation and its parent. `RelatedRuns` implements it. */
export interface RunRelations {
  newRunId(beside: RunId): RunId;
  create(
    run: RelatedDefinition,
    before: RunRecord,
    signals: readonly RunEvent[],
  ): Promise<Result<void>>;
  createChild(run: RelatedDefinition, parent: Parent): Promise<Result<void>>;
  hasQuota(tenant: TenantId): boolean;
  exists(run: RunId): Promise<Result<boolean>>;
  outcomeOf(child: RunId): Promise<Result<StructuredOutcome | null>>;
  cancel(child: RunId, error: SkeinError): Promise<Result<void>>;
  ended(record: RunRecord): void;
}

export type Signalled = Extract<RunEvent, { readonly type: 'run.signalled' }>;

/** How a run passes its business key and its unread signals on. `BusinessKeys` implements it. */
export interface KeyHandover {
  handOver(
    ending: RunDefinition,
    record: RunRecord,
    unread: () => readonly Signalled[],
  ): Promise<Result<RunId>>;
}

/** How a run passes its flow control gates. `FlowControl` implements it. */
export interface FlowGates {
  claim(scope: FlowScope, claim: Claim): Promise<Result<ClaimAnswer>>;
  confirmStart(scope: FlowScope, gate: FlowGate, start: number): Promise<void>;
  supersederOf(record: RunRecord): Promise<string | undefined>;
  watermark(record: RunRecord, beforeMs: number): Promise<number>;
  leave(record: RunRecord, kept?: readonly FlowGate[]): Promise<void>;
  leaveGate(record: RunRecord, gate: FlowGate): Promise<void>;
}

/** The node services that workflow code depends on. */
export interface WorkflowParts {
  readonly sandbox: WorkflowSandbox;
  readonly tools: ToolRegistry;
  /** The most calls of embedded tools that execute at once on this node. Default: no limit. */
  readonly toolConcurrency?: number | undefined;
  /** Holds the notes of open calls. */
  readonly values: KeyValue;
  /** Without it, a run waits only for the tools that its node had when it started. */
  readonly deployedTools?: DeployedTools | undefined;
  readonly calls: Pick<
    LocalCalls,
    'callers' | 'tool' | 'clearTool' | 'clearActor' | 'authorizeTool' | 'actor' | 'authorize'
  >;
  /** Without it, no application can serve tools to this node. */
  readonly connected?: ConnectedTools | undefined;
  readonly limiter: CallLimiter;
  readonly deliveries: () => RunDeliveries;
  readonly events: RunEvents;
  /** Without it, every run is admitted at once. */
  readonly flow?: FlowGates | undefined;
  /** Returns the base of callback URLs. Without one, a run that needs a callback is paused. */
  readonly publicUrl?: () => string | undefined;
  /** The longest interval at which a suspended parent checks its children. Default: one hour. */
  readonly childCheckMsMax?: number;
}

/** What the node decides about the runs that start on it. */
export interface StartRules {
  /** The data format that every node of the cluster can read. */
  readonly format: () => number;
  /** New runs see the keys of objects sorted, as in the releases up to 60d2dff7. */
  readonly sortsKeys: boolean;
  /** Returns the `seed` for a run with this ID, if an earlier one has been erased. */
  readonly seedFor: (runId: RunId) => Promise<Result<RunId | undefined>>;
}

/** The node services that a run depends on. */
export interface RunParts {
  /** Default: the current format and behaviour, and no erasures. */
  readonly startRules?: StartRules | undefined;
  readonly pool: ActorRef;
  readonly verifier: ActorRef;
  readonly workflows: WorkflowParts;
  /** The approval actor. Without it, a call that needs approval fails. */
  readonly approvals?: ActorRef | undefined;
  /** Returns the operator's current failure rules. */
  readonly failureRules?: (() => readonly FailureRule[]) | undefined;
  /**
   * Returns the federation feature, if it is loaded. Without it, a call for a peer cluster fails.
   */
  readonly peers?: (() => RemoteSteps | undefined) | undefined;
  /** Returns a tenant's current resource limits. */
  readonly ceilingOf?: ((tenant: TenantId) => ResourceLimits) | undefined;
  readonly offersOf?: ((tenant: TenantId) => ContractTerms['offers']) | undefined;
}

/**
 * Returns the grants and limits for the next call: those that the run started with, capped by its
 * tenant's current limits.
 */
export function termsNow(args: RunArgs): ContractTerms {
  const { terms, tenant, ceilingOf, offersOf } = args;
  const own = ceilingOf ? [ceilingOf(tenant)] : [];
  const offers = offersOf?.(tenant);
  if (offers?.tools && !isOwnOrOffered(args, offers.tools))
    own.push({ name: `\`offers.tools\` of tenant ${tenant}`, skills: offers.tools });
  const ceilings = [...terms.ceilings, ...own];
  return { ...terms, ceilings, guards: guardsOf(args), ...(offers && { offers }) };
}

/** `refuseUnoffered` checks the calls of a tenant's own code, and an offered workflow calls what it needs. */
function isOwnOrOffered({ workflow, skills }: RunArgs, offered: readonly string[]): boolean {
  const [code] = skills.values();
  if (workflow === undefined || !code) return false;
  return (
    Boolean(code.deployment ?? code.manifest.workflow?.sealed) ||
    offered.includes(code.manifest.name)
  );
}

/** The arguments of a run actor. */
export interface RunArgs extends RunDefinition, RunParts {
  readonly log: RunLog;
  readonly lease: RunLease;
  readonly longTools: LongTools;
  /** How long a run that resumes has been queued, if it had to wait. */
  readonly queuedMs?: number | undefined;
  /** The run is paused, and only records the output of the calls that its replicas still execute. */
  readonly staysPaused?: boolean | undefined;
  readonly related: RunRelations;
  readonly keys: KeyHandover;
  /** Where a workflow finds the skills that it calls by name. */
  readonly lookup: {
    readonly registry: Pick<SkillRegistry, 'find'>;
    readonly deployments?: DeploymentLookup | undefined;
    readonly findElsewhere?: ((wanted: string) => Promise<Result<SkillPackage>>) | undefined;
    /** Resolves the current version of a workflow's own code, and of the paths that it calls. */
    readonly findCode: (run: RelatedDefinition) => Promise<Result<RunDefinition['skills']>>;
  };
  readonly countAttempt?: WorkCounter['attempt'] | undefined;
  /** Sends a transient event to the run's listeners. */
  readonly publish: (event: TransientEvent) => void;
  /** The stored definition, for the `run.started` event. */
  readonly stored?: Pick<RunStarted, 'definition' | 'packages'> | undefined;
  /** The trace context of the run's span. */
  readonly context?: TraceContext | undefined;
  /** Set when the run resumes. `length` is the number of events in its history. */
  readonly past?:
    | { readonly record: RunRecord; readonly values: PastValues; readonly length: number }
    | undefined;
}

/** The outputs of completed calls, by step and call index. */
export type PastValues = ReadonlyMap<string, ReadonlyMap<number, Json>>;

/** Returns the first event of a new run. */
export function runStarted(
  args: RunDefinition & Pick<RunArgs, 'stored' | 'context' | 'startRules'>,
  { node, clock }: Pick<ActorSystem, 'node' | 'clock'>,
): RunStarted {
  const { runId, correlationId, tenant, plan, skills, stored, context, startRules } = args;
  const isWorkflow = args.workflow !== undefined;
  const isNewFormat = (startRules?.format() ?? DATA_FORMAT) >= OWN_KEYS_FORMAT;
  const seed = isNewFormat ? args.seed : undefined;
  const isNodeBound =
    plan.steps.some(readsFiles) ||
    [...skills.values()].some(
      ({ manifest }) => manifest.capabilities?.fs || manifest.sandbox === false,
    );
  const { runtime = 1, reuseContext } =
    skills.get(plan.steps[0]?.skill ?? '')?.manifest.workflow ?? {};
  // A release of format 5 sorts keys only for the first version of the engine.
  const sorting = isNewFormat ? { sortsKeys: true as const } : { engine: 1 };
  const behaviour = {
    ...CURRENT_BEHAVIOUR,
    runtime,
    ...(reuseContext && { reusesContext: reuseContext }),
    ...(startRules?.sortsKeys && sorting),
  };
  return {
    type: 'run.started',
    runId,
    correlationId,
    node,
    tenant,
    plan: plan.plan,
    steps: plan.steps.length,
    budget: plan.budget ?? {},
    labels: withDeploymentLabel(
      handlesFailure(args.callerTrace)
        ? { ...plan.labels, [HANDLES_FAILURE_LABEL]: 'true' }
        : (plan.labels ?? {}),
      skills,
    ),
    skills: [...new Set([...skills.values()].map(({ manifest }) => manifest.name))],
    ...(stored ?? { definition: { value: null }, packages: [] }),
    ...(context ? { context } : {}),
    ...(isWorkflow && { isWorkflow }),
    behaviour,
    ...(isWorkflow && isNewFormat && { nonce: nonceOf(correlationId, clock.wallMs()) }),
    ...(args.senderNonce && { senderNonce: args.senderNonce }),
    ...(args.requestedAtMs === undefined ? {} : { requestedAtMs: args.requestedAtMs }),
    ...(seed && { seed }),
    ...(seed && isWorkflow && { inherited: { seed, runId } }),
    ...(args.acceptedAtMs === undefined ? {} : { acceptedAtMs: args.acceptedAtMs }),
    ...(args.startByMs === undefined ? {} : { startByMs: args.startByMs }),
    ...(isNodeBound ? { isNodeBound } : {}),
    ...(args.terms.origin?.spanId ? { parentSpanId: args.terms.origin.spanId } : {}),
    ...(args.callerTrace ? { traceparent: args.callerTrace.traceparent } : {}),
    ...(args.traceLink && { traceLink: args.traceLink }),
  };
}
