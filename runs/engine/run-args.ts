/** What the actor of a run is given, and how it ends. */

import type { ContractTerms } from '../../actors/index.ts';
import type {
  Ceiling,
  CorrelationId,
  Json,
  NodeId,
  Plan,
  RunId,
  SkeinError,
  SkillPackage,
  StructuredOutcome,
  TenantId,
  TraceContext,
} from '../../contracts/index.ts';
import type { ActorRef } from '../../kernel/index.ts';
import type { RunStarted } from '../history/events.ts';
import type { RunLog } from '../history/run-log.ts';
import type { RunRecord } from '../history/run-record.ts';
import type { FailureRule } from './failure-rules.ts';
import type { RemoteSteps } from './remote-protocol.ts';

/** What a run carries out, as it was at its start: whatever becomes of the files and the registry since. */
export interface RunDefinition {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
  readonly tenant: TenantId;
  readonly plan: Plan;
  readonly input: Json;
  readonly skills: ReadonlyMap<string, SkillPackage>;
  readonly terms: ContractTerms;
  /** Where folders of skills that the plan names begin. */
  readonly folder: string;
}

/** What a run needs of its node. */
export interface RunParts {
  readonly pool: ActorRef;
  readonly verifier: ActorRef;
  /** Where what waits for people is decided; without it such a call fails. */
  readonly approvals?: ActorRef | undefined;
  /** What the operator says about failures, as it is now. */
  readonly failureRules?: (() => readonly FailureRule[]) | undefined;
  /** Other clusters; without them a call that is to go to one fails. */
  readonly peers?: (() => RemoteSteps | undefined) | undefined;
  /** What a tenant may have at most, as it is now. */
  readonly ceilingOf?: ((tenant: TenantId) => Ceiling) | undefined;
}

/** What its next call may have: what it was begun with, under what its tenant may have by now. */
export function termsNow({ terms, tenant, ceilingOf }: RunArgs): ContractTerms {
  const own = ceilingOf ? [ceilingOf(tenant)] : [];
  return { ...terms, ceilings: [...terms.ceilings, ...own] };
}

/** All that the actor of a run is given. */
export interface RunArgs extends RunDefinition, RunParts {
  readonly log: RunLog;
  /** For the first event. */
  readonly stored?: Pick<RunStarted, 'definition' | 'packages'> | undefined;
  /** Of the span of the run. */
  readonly context?: TraceContext | undefined;
  /** Of a run that goes on. `length`: events that there are. */
  readonly past?:
    | { readonly record: RunRecord; readonly values: PastValues; readonly length: number }
    | undefined;
}

/** What its calls gave, by step and call. */
export type PastValues = ReadonlyMap<string, ReadonlyMap<number, Json>>;

/** How the actor of a run ends: the run may go on without it. */
export type RunEnd =
  | { readonly kind: 'over'; readonly outcome: StructuredOutcome }
  /** It has failed, and is to take back what it did. */
  | { readonly kind: 'undo' }
  /** The journal takes nothing any more: what the record lacks counts as not done, or as unknown. */
  | { readonly kind: 'cut'; readonly error: SkeinError }
  /** It does nothing but wait. */
  | {
      readonly kind: 'parked';
      readonly wakeAtMs: number | null;
      /** An operator holds it. */
      readonly isPaused: boolean;
      /** It was asked to begin nothing more. */
      readonly isRested: boolean;
    };

/** The first event of a run that a node takes on. */
export function startOf(args: RunArgs, node: NodeId): RunStarted {
  const { runId, correlationId, tenant, plan, skills, stored, context } = args;
  return {
    type: 'run.started',
    runId,
    correlationId,
    node,
    tenant,
    plan: plan.plan,
    steps: plan.steps.length,
    budget: plan.budget ?? {},
    labels: plan.labels ?? {},
    skills: [...new Set([...skills.values()].map(({ manifest }) => manifest.name))],
    ...(stored ?? { definition: { value: null }, packages: [] }),
    ...(context ? { context } : {}),
    ...(args.terms.origin?.spanId ? { parentSpanId: args.terms.origin.spanId } : {}),
  };
}
