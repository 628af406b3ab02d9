/** What a search for runs takes and returns. */

import type { CorrelationId, NodeId, RunId, TenantId } from '../../contracts/index.ts';

/** One line about a run. */
export interface RunSummary {
  readonly runId: RunId;
  readonly plan: string;
  readonly correlationId: CorrelationId;
  readonly tenant: TenantId;
  readonly node: NodeId;
  readonly startedAtMs: number;
  /** `waiting`: for people, a moment or a signal; `paused`: an operator holds it. */
  readonly state: RunState;
  readonly code: string | null;
  readonly elapsedMs: number | null;
  /** Of what stands here. */
  readonly changedAtMs: number;
}
/** How a run stands. */
export type RunState =
  | 'running'
  /** Its node does not run. */
  | 'interrupted'
  | 'waiting'
  | 'paused'
  | 'succeeded'
  | 'failed';

/** Which runs are meant; all that is said has to hold. */
export interface RunFilter {
  readonly state?: RunState;
  /** Without those that `skein chaos` begins. */
  readonly withoutExperiments?: boolean;
  /** Of what it failed. */
  readonly code?: string;
  /** Its name; `*part*`: whatever has that in its name. */
  readonly plan?: string;
  readonly skill?: string;
  /** `team=a`. */
  readonly label?: string;
  readonly sinceMs?: number;
  /** Began before. */
  readonly untilMs?: number;
  /** Took longer; `atMs`: when that is asked, for those that are not over. */
  readonly longer?: { readonly thanMs: number; readonly atMs: number };
  readonly isOver?: boolean;
  readonly isOpen?: boolean;
  /** Rather nothing than what some nodes know: somebody counts them. */
  readonly isWhole?: boolean;
  readonly tenant?: string;
  /** These alone. */
  readonly of?: readonly string[];
  /** Of the newest. */
  readonly limit: number;
}
