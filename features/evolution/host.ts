/** What an evolution needs from its caller. */
import type { Json, Plan, SkillPackage, StructuredOutcome } from '../../contracts/index.ts';
import type { Receipt } from '../../runtime/index.ts';

/** A node that executes runs. Each function throws a `SkeinException` if it cannot reach it. */
export interface EvolutionHost {
  readonly execute: (plan: Plan, input: Json) => Promise<StructuredOutcome>;
  readonly receipt: (runId: string) => Promise<Receipt>;
  /** Receives one line of progress. */
  readonly note: (line: string) => void;
}

/** A package, and how a plan step names exactly that package. */
export interface Version {
  readonly skill: SkillPackage;
  /** `NAME@VERSION`, or the absolute path of a folder. */
  readonly target: string;
}

/** A version with the capabilities that the user has granted it. */
export interface GrantedVersion extends Version {
  readonly grants: NonNullable<Plan['grants']>;
}
