import type { SkeinError, StructuredOutcome, TenantId } from '../../../contracts/index.ts';

/** What a run executes. */
export interface RunNames {
  readonly tenant: TenantId;
  /** The name of the workflow, plan or skill. */
  readonly workflow: string;
  /** The `NAME@VERSION` of its deployment. */
  readonly version: string | undefined;
}

/** Receives the ends of runs and of their calls' attempts, with their tenants. */
export interface WorkCounter {
  readonly run: (names: RunNames, outcome: StructuredOutcome) => void;
  /** It also receives the attempts that the event history leaves out. */
  readonly attempt: (tenant: TenantId, tool: string, elapsedMs: number, error?: SkeinError) => void;
}
