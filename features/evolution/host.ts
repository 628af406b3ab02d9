/** What an evolution needs from its caller. */
import type {
  Json,
  Plan,
  SkeinError,
  SkillPackage,
  StructuredOutcome,
} from '../../contracts/index.ts';
import type { Receipt } from '../../runtime/index.ts';

/** A node that executes runs. Each function throws a `SkeinException` if it cannot reach it. */
export interface EvolutionHost {
  /** If an attempt fails with an error for which `isFatal` holds, it cancels the run and fails with that. */
  readonly execute: (
    plan: Plan,
    input: Json,
    isFatal?: (error: SkeinError) => boolean,
  ) => Promise<StructuredOutcome>;
  readonly receipt: (runId: string) => Promise<Receipt>;
  /** Lists the connected workers that could get the runs' calls. */
  readonly workers: () => Promise<readonly ScoringWorker[]>;
  /** Receives one line of progress. */
  readonly note: (line: string) => void;
}

export interface ScoringWorker {
  readonly node: string;
  readonly operator: string;
  /** The skills, as `NAME@VERSION`, about which it has an open dispute. */
  readonly wrongIn?: readonly string[];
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
