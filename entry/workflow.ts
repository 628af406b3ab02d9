/**
 * `skein/workflow`: defines a workflow as an async function. This module is bundled into the
 * sandbox, so it imports nothing that needs Node.js.
 */
import type { UntypedCalls } from './types/workflow-calls.ts';
import type { WorkflowContext } from './types/workflow-context.ts';
import type { DefinedWorkflow, Workflow, WorkflowOptions } from './types/workflow-definition.ts';

export type { ActorFailingEvent, RunFailedEvent } from '../contracts/tenants/failure-events.ts';
export {
  decodeValue,
  encodeValue,
  UnsupportedValueError,
} from '../contracts/values/rich-values.ts';
export type { RunAddress, StartOptions } from './skill.ts';
export type { Tool, ToolContext, Tools } from './types/tools.ts';
export type { ActorCalls, CallOptions, Duration, Effects } from './types/workflow-calls.ts';
export type {
  Callback,
  CallbackAnswer,
  HandlerOptions,
  WaitOptions,
  WorkflowContext,
  WorkflowRuns,
} from './types/workflow-context.ts';
export type { DefinedWorkflow, Workflow, WorkflowOptions } from './types/workflow-definition.ts';

/**
 * Defines a workflow. Export it from a file in the folder that `connect` of `skein/app` deploys.
 * @example
 * export default workflow('greet', async (ctx, name: string) => {
 *   await ctx.sleep('1h');
 *   return ctx.call('hello', { name });
 * });
 */
export function workflow<Input, Output, Calls = UntypedCalls, Name extends string = string>(
  name: Name,
  run: (ctx: WorkflowContext<Calls>, input: Input) => Promise<Output>,
  options?: WorkflowOptions<NoInfer<Input>>,
): DefinedWorkflow<Input, Output, Name>;
/** Defines a workflow whose name is not part of its type. */
export function workflow<Input, Output, Calls = UntypedCalls>(
  name: string,
  run: (ctx: WorkflowContext<Calls>, input: Input) => Promise<Output>,
  options?: WorkflowOptions<NoInfer<Input>>,
): DefinedWorkflow<Input, Output>;
export function workflow(
  name: string,
  run: Workflow['run'],
  options: WorkflowOptions = {},
): Workflow {
  if (typeof name !== 'string' || typeof run !== 'function')
    throw new TypeError('workflow takes a name and an async function');
  return { ...options, name, run };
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
