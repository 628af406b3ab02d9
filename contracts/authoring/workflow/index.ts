/**
 * `skein/workflow`: defines a workflow as an async function. This module is bundled into the
 * sandbox, so it imports nothing that needs Node.js.
 */
import { declarationProblem } from '../../runs/declaration-problem.ts';
import type { Requests, Schemas } from '../declarations.ts';
import type { IfInferred, NotInferred, ProbedName } from '../inference.ts';
import type { StandardSchema } from '../standard-schema.ts';
import type { Untyped, UntypedCalls } from './calls.ts';
import type { Workflow } from './context.ts';
import type {
  DefinedWorkflow,
  InferredContext,
  InferredOptions,
  InferredWorkflow,
} from './inferred.ts';
import type { WorkflowOptions } from './options.ts';
import type { TypedContext } from './typed-context.ts';

export type {
  Guard,
  GuardInput,
  GuardPoint,
  GuardSettings,
  GuardVerdict,
} from '../../skills/guard-types.ts';
export type { ActorFailingEvent, RunFailedEvent } from '../../tenants/failure-events.ts';
export {
  decodeValue,
  encodeValue,
  UnsupportedValueError,
} from '../../values/rich-values.ts';
export type { Capabilities } from '../capabilities.ts';
export type { AnySchema, Declarations, RequestSchemas } from '../declarations.ts';
export type { RunAddress, StartOptions } from '../skill/index.ts';
export type { CallOptions, Duration, Effects } from './calls.ts';
export type {
  ActorCalls,
  Callback,
  CallbackAnswer,
  HandlerOptions,
  WaitOptions,
  Workflow,
  WorkflowContext,
  WorkflowRuns,
} from './context.ts';
export type { EventMatch, EventWaitOptions, PublishOptions } from './events.ts';
export type { DefinedWorkflow } from './inferred.ts';
export type { WorkflowOptions } from './options.ts';
export type { Tool, ToolContext, Tools } from './tools.ts';
export type { TypedContext, TypedRuns } from './typed-context.ts';

/**
 * Defines a workflow. Export it from a file in the folder that `connect` of `skein/app` deploys. With the type
 * arguments `<Input, Output, Calls, Name>`, the compiler infers no declarations, and `ctx` is a {@link WorkflowContext}.
 * @signature (name: string, run: (ctx: TypedContext, input: Input) => Promise<Output>, options?: WorkflowOptions): DefinedWorkflow
 * @example
 * export default workflow('greet', async (ctx, name: string) => {
 *   await ctx.sleep('1h');
 *   return ctx.call('hello', { name });
 * });
 */
export function workflow<
  Input,
  Output,
  Calls = UntypedCalls,
  Name extends string = string,
  Length = unknown,
  Run = unknown,
  Schema extends StandardSchema | undefined = IfInferred<Length, undefined, StandardSchema>,
  Signals extends Schemas = Schemas,
  Updates extends Requests = Requests,
  Queries extends Requests = Requests,
  Events extends Schemas = Schemas,
  On extends string = IfInferred<Length, never, string>,
  Requested = WorkflowOptions['capabilities'],
>(
  name: ProbedName<Name, Length>,
  run: Run &
    ((
      ctx: InferredContext<
        Length,
        Calls,
        {
          input: Input;
          schema: Schema;
          declared: { signals: Signals; updates: Updates; queries: Queries; events: Events };
        }
      >,
      input: Input,
    ) => Promise<Output>),
  options?: InferredOptions<Input, Schema, Signals, Updates, Queries, Events, On, Requested>,
): InferredWorkflow<
  Length,
  Input,
  Output,
  Name,
  {
    run: Run;
    schema: Schema;
    on: On;
    declared: { signals: Signals; updates: Updates; queries: Queries; events: Events };
  }
>;
/**
 * Defines a workflow whose input has no annotation, but takes its type from default values, as in `(ctx, { page = 1 })`.
 * The compiler knows that type only after it has tried the signature above. Its callers do not learn its declarations.
 */
export function workflow<
  Input,
  Output,
  Calls = UntypedCalls,
  Schema extends StandardSchema | undefined = undefined,
  Signals extends Schemas = Schemas,
  Updates extends Requests = Requests,
  Queries extends Requests = Requests,
  Events extends Schemas = Schemas,
  On extends string = string,
  Requested = WorkflowOptions['capabilities'],
>(
  name: string,
  run: (
    ctx: TypedContext<
      NotInferred<{ signals: Signals; updates: Updates; queries: Queries; events: Events }>,
      Calls
    >,
    input: Input,
  ) => Promise<Output>,
  options?: InferredOptions<Input, Schema, Signals, Updates, Queries, Events, On, Requested>,
): DefinedWorkflow<Input, Output>;
export function workflow(
  name: string,
  run: DefinedWorkflow<Untyped, Untyped>['run'],
  options: object = {},
): Workflow {
  if (typeof name !== 'string' || typeof run !== 'function')
    throw new TypeError('workflow takes a name and an async function');
  const definition: Workflow = { ...options, name, run };
  const problem = declarationProblem(definition);
  if (problem !== undefined) throw new TypeError(`workflow ${name}: ${problem}`);
  return definition;
}

/**
 * Returns a schema that gives a declaration a type, and accepts every value. It is the same as `typed` of `skein/actor`.
 * @example
 * const signals = { approval: typed<boolean>(), checkout: typed() };
 */
export function typed<T = undefined>(): StandardSchema<T> {
  const standard = {
    version: 1,
    vendor: 'skein',
    validate: (value: unknown) => ({ value }),
  } as const;
  return { '~standard': standard };
}

/** Thrown by a call or a wait because the run is being cancelled or has ended. */
export class CancelledError extends Error {
  override readonly name = 'CancelledError';
  /** The code with which the run fails if the error is not caught. */
  readonly code = 'RUN_CANCELLED';
}

const callErrors = new WeakSet<object>();

/** Thrown by a call that failed with one of Skein's errors. */
export class CallError extends Error {
  override readonly name = 'CallError';
  /** A stable code, such as `EFFECT_UNKNOWN` or `APPROVAL_DENIED`. */
  readonly code: string;
  /** The facts that belong to the code. */
  readonly details: unknown;

  constructor(error: {
    readonly code: string;
    readonly message: string;
    readonly details: unknown;
  }) {
    super(error.message);
    this.code = error.code;
    this.details = error.details;
    callErrors.add(this);
  }

  /** @internal A network error of `fetch` is both a CallError and a TypeError. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: a subclass inherits this method
    const { prototype } = this;
    return (
      Object.prototype.isPrototypeOf.call(prototype, value as object) ||
      (prototype === CallError.prototype && callErrors.has(value as object))
    );
  }
}
