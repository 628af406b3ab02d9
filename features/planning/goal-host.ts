/** What planning needs from a node. The library calls the node directly, and the CLI over its socket. */
import type {
  Clock,
  Result,
  SkillManifest,
  StructuredOutcome,
  TenantId,
  Timers,
} from '../../contracts/index.ts';
import type { ExecuteRequest } from '../../runs/index.ts';
import type { JournalQuery, QueryAnswers } from '../../runtime/index.ts';

/** A request to run a plan that is given as a value, or code. */
export type GoalRun = Omit<ExecuteRequest, 'target'> & {
  readonly target: Extract<ExecuteRequest['target'], { readonly kind: 'plan' | 'code' }>;
};

export interface GoalHost {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Returns the version of each skill that its bare name resolves to. */
  readonly skills: () => Promise<Result<readonly SkillManifest[]>>;
  readonly query: <Q extends JournalQuery>(query: Q) => Promise<Result<QueryAnswers[Q['kind']]>>;
  /** Returns the skills that a tenant may call, as `name@version`, or undefined if it may call all. */
  readonly callable?: (tenant: TenantId) => Promise<Result<readonly string[] | undefined>>;
  /** Fails only if the node cannot be asked. Aborting `signal` cancels the run. */
  readonly execute: (request: GoalRun, signal?: AbortSignal) => Promise<Result<StructuredOutcome>>;
}
