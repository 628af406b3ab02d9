/** The options of the `skein chaos` commands. */
import type { GlobalOptions } from '../shared/output.ts';

export interface ChaosOptions extends GlobalOptions {
  readonly seed?: number;
  /** How long faults are injected, in milliseconds. */
  readonly for: number;
  /** The target of a single fault: `n2`, `n2/t1`, `n1>n2`, or a scope such as `tool=charge`. */
  readonly target?: string;
  /** The parameters of a single fault, such as `status=429`. */
  readonly with?: readonly string[];
  /** The workload, in any form that `skein run` accepts. */
  readonly run: string;
  readonly input?: string;
  readonly rate: number;
  /** The expected result as JSON. A run with any other result counts as failed. */
  readonly expect?: string;
  readonly yes?: boolean;
  /** The file of a scenario, which replaces the workload. */
  readonly scenario?: string;
}

export interface ChaosStopOptions extends GlobalOptions {
  readonly unblock?: boolean;
}
