import type { ContractTerms } from '../../../actors/index.ts';
import type {
  CorrelationId,
  Json,
  Plan,
  RunId,
  SkillPackage,
  TenantId,
  TraceHeaders,
} from '../../../contracts/index.ts';

/**
 * What a run executes. It is fixed at the start, whatever later happens to the files or the
 * registry.
 */
export interface RunDefinition {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
  readonly tenant: TenantId;
  readonly plan: Plan;
  readonly input: Json;
  readonly skills: ReadonlyMap<string, SkillPackage>;
  readonly terms: ContractTerms;
  /** The directory against which the plan's relative skill paths are resolved. */
  readonly folder: string;
  /** The working directory of the node that prepared the run, if the plan has paths. Default: `folder`. */
  readonly workDir?: string | undefined;
  /** Set if the run executes workflow code: its name in the package of the plan's only step. */
  readonly workflow?: string | undefined;
  /** The W3C Trace Context of the client that started the run or its first ancestor. */
  readonly callerTrace?: TraceHeaders | undefined;
  /** See `RunStarted`. Only the definition of a new run has it. */
  readonly acceptedAtMs?: number | undefined;
  /** See `RunStarted`. Only the definition of a new run has it. */
  readonly startByMs?: number | undefined;
  /** See `RunStarted`. Only the definition of a new run has it. */
  readonly seed?: RunId | undefined;
  /** See `RunStarted`. Only the definition of a new run has it. */
  readonly senderNonce?: string | undefined;
  /** See `RunStarted`. Only the definition of a new run has it. */
  readonly requestedAtMs?: number | undefined;
  /** See `RunStarted`. Only the definition of a new run has it. */
  readonly traceLink?: string | undefined;
  /** The ancestors with flow control that cannot finish before this run. */
  readonly awaitedBy?: readonly { readonly runId: RunId; readonly workflow: string }[] | undefined;
}

/** Returns whether a schedule has started the run. */
export const isScheduled = ({ plan }: Pick<RunDefinition, 'plan'>): boolean =>
  plan.labels?.schedule !== undefined;

/** A definition that still lacks the trace of its run. */
export type RelatedDefinition = Omit<RunDefinition, 'correlationId'>;
