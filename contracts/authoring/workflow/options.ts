/** The options of a workflow. */
import type { Guard } from '../../skills/guard-types.ts';
import type { Declarations } from '../declarations.ts';
import type { SkillContext } from '../skill/index.ts';
import type { StandardSchema } from '../standard-schema.ts';
import type { Duration, Untyped } from './calls.ts';

/** Selects the runs that share a limit. Default: all runs of the workflow and tenant. */
type Keyed<Input> = { readonly key?: (input: Input) => string | number };

/**
 * The options of a workflow. Each workflow has its own `input`, declarations, `budget` and flow control. The other options of
 * a file's default export apply to all workflows in the file.
 */
export interface WorkflowOptions<Input = Untyped> extends Declarations {
  /** The events that start this workflow while it is deployed. An event's payload is the input. */
  readonly on?: readonly string[];
  /** At most `limit` runs with the same key are unfinished at once. Further runs wait. */
  readonly concurrency?: Keyed<Input> & { readonly limit: number };
  /** At most `limit` runs with the same key start in any period of `per`. Further runs wait. */
  readonly rateLimit?: Keyed<Input> & { readonly limit: number; readonly per: Duration };
  /**
   * A run starts once no other with the same key has been accepted `for` this long, or at the latest
   * `maxWait` after the first of them. Earlier ones are cancelled.
   */
  readonly debounce?: Keyed<Input> & { readonly for: Duration; readonly maxWait?: Duration };
  /** Waiting runs with a higher integer start first. Default 0. */
  readonly priority?: number | ((input: Input) => number);
  /** Shown by `skein skills ls`. */
  readonly description?: string;
  /** The semantic version of the file as a package. Default 1.0.0. */
  readonly version?: string;
  /** Validates the run's input. */
  readonly input?: StandardSchema<unknown, unknown>;
  /** The capabilities that the workflow and its skills request. `workflow` checks them against {@link Capabilities}. */
  readonly capabilities?: {
    readonly [Name in Exclude<keyof SkillContext, 'emit'>]?: boolean | string | object;
  };
  /** The skills or tools that inspect what reaches or leaves a model, in this order. They also apply to the run's skills and children. */
  readonly guards?: readonly Guard[];
  /** Whether a request other than GET or HEAD may be repeated after a crash. Default `once`: it may not. */
  readonly effects?: 'idempotent' | 'once';
  /** Limits on what the run's calls may spend, as in a plan. */
  readonly budget?: {
    readonly [Name in 'wallMs' | 'cpuMs' | 'attempts' | 'egressBytes' | 'tokens' | 'cost']?: number;
  } & { readonly whenSpent?: 'fail' | 'pause' };
  /**
   * The CPU time between two waits (default 1,000), the memory of the code (default 128), and the
   * size of the run's input, of one result or of one signal (default 2 MiB, at most 64 MiB).
   */
  readonly limits?: {
    readonly cpuMs?: number;
    readonly memoryMiB?: number;
    readonly inputBytes?: number;
  };
}
