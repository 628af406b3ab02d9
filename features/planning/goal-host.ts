/** What planning needs from a node. The library calls the node directly, and the CLI over its socket. */
import type {
  Clock,
  Result,
  SkillManifest,
  StructuredOutcome,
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
  /** Fails only if the node cannot be asked. */
  readonly execute: (request: GoalRun) => Promise<Result<StructuredOutcome>>;
}
