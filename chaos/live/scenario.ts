/** What a scenario adds to a live experiment: its load, the faults of its clients and releases, and its invariants. */
import type { FaultScope } from '../../contracts/index.ts';
import type { ScenarioControls } from '../faults/fault.ts';

/** A scenario that takes part in a live experiment, whose `rate` is then 0. */
export interface LiveScenario {
  readonly controls: ScenarioControls;
  /** Starts the load. It is called when the fault phase begins. */
  readonly start: () => void;
  /** Waits for the load, and checks the invariants. It is called after the recovery, and never rejects. */
  readonly finish: () => Promise<ScenarioFindings>;
}

/** The results of a scenario. */
export interface ScenarioFindings {
  /** One sentence for each violated invariant. Any of them fails the experiment. */
  readonly violations: readonly string[];
  /** One entry for each effect of `controls`, with the name and the scope of its fault. */
  readonly hits: readonly { readonly fault: string; readonly scope: FaultScope }[];
}
