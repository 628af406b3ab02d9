/** The functions of an application that workflows call. */
import type { StandardSchema } from '../standard-schema.ts';
import type { Duration, Effects, Untyped } from './calls.ts';

/**
 * The second argument of a tool's function. Skein always sets `emit` and `heartbeat`. They are untyped,
 * so that a tool can call them directly while a test's own context can leave them out.
 */
export interface ToolContext {
  /** The same for all attempts of this call, and for no other call. Pass it to external services. */
  readonly idempotencyKey: string;
  /** Counts from 1. */
  readonly attempt: number;
  readonly runId: string;
  readonly tenant: string;
  /** The run's correlation ID, for logs. Skein always sets it. */
  readonly correlationId?: string;
  /** The `context` of the start, event or actor call that has led to this call. No workflow or actor can change it. */
  readonly callerContext?: Readonly<Record<string, string>>;
  /** Aborts when the call times out or is cancelled, or a long call is handed over. For an embedded tool, also when its run stops on this node. */
  readonly signal: AbortSignal;
  /**
   * `emit(value: unknown): Promise<void>` adds an item to the run's stream, and throws if it is not data or is over 1 MiB.
   * The promise never rejects. Await it to slow down to the rate at which the run records items.
   */
  readonly emit?: Untyped;
  /** `heartbeat(progress?: unknown): void` reports that the tool is alive, and throws if the progress is not data or is over 16 KiB. */
  readonly heartbeat?: Untyped;
  /** The last progress that an earlier attempt of this call gave to `heartbeat`, if any did. */
  readonly progress?: Untyped;
}

/** A function of your application, with facts about it. */
export interface Tool<Input = never, Output = unknown> {
  /** Executes one attempt, in the program's own process. */
  readonly run: (input: Input, ctx: ToolContext) => Output | Promise<Output>;
  /**
   * A call that a crash cuts off is repeated only if this is `none`, `read` or `idempotent`, and
   * otherwise fails with EFFECT_UNKNOWN. With `once`, an attempt that threw is not retried either.
   */
  readonly effects?: Effects;
  /** Tells people and models what the tool does. */
  readonly description?: string;
  /** Validates the input before `run` is called. */
  readonly input?: StandardSchema<unknown, unknown>;
  /** Gives the result its type in the declarations for submitted code. The result is not validated. */
  readonly output?: StandardSchema<unknown, unknown>;
  /**
   * Lets the code of other tenants call this tool, whether they deploy it or submit it as text. It creates no HTTP endpoint. Set
   * `showError` too. Default: false.
   */
  readonly isPublic?: boolean;
  /**
   * What runs get of an error that the tool throws. `false` hides it. A function returns the message or the error
   * to show instead, or nothing to hide it. `onError` always gets the whole error. Default: true, which shows all of it.
   */
  readonly showError?: boolean | ((error: unknown) => string | Error | false | undefined);
  /**
   * At most `limit` calls execute at once, across all runs and replicas. Further calls wait. With `key`,
   * the path of a field of the input such as `customer.id`, each value has a limit of its own.
   */
  readonly concurrency?: { readonly limit: number; readonly key?: string };
  /** At most `limit` calls start in any period of `per`, retries included. `key` is as for `concurrency`. */
  readonly rateLimit?: {
    readonly limit: number;
    readonly per: Duration | (string & {});
    readonly key?: string;
  };
}

/** Tools by name. A function stands for `{ run }`. */
export type Tools = Readonly<Record<string, Tool | Tool['run']>>;
