/** The options and the results of `testWorkflow`, given the type of the workflow under test. */
import type {
  DeclaredBy,
  Declares,
  DeclaresMessages,
  Section,
  SignalNames,
  ValueOf,
} from '../../../contracts/authoring/declarations.ts';
import type {
  SendEvent,
  SendQuery,
  SendSignal,
  SendUpdate,
} from '../../../contracts/authoring/senders.ts';
import type { RunningWorkflow, WorkflowRun, WorkflowTest } from './test-workflow-types.ts';

/**
 * A {@link RunningWorkflow} that checks the messages that its workflow declares.
 * @ownMembers
 */
export interface TypedRunningWorkflow<Declared>
  extends Omit<RunningWorkflow, 'signal' | 'update' | 'query' | 'publish'> {
  /**
   * Publishes an event of the tenant.
   * @signature (name: EventName, payload: Payload, options?: { id?: string }): Promise<void>
   */
  readonly publish: Declares<Declared, 'events'> extends true
    ? SendEvent<Section<Declared, 'events'>, [options?: { readonly id?: string }]>
    : RunningWorkflow['publish'];
  /**
   * Sends a signal.
   * @signature (name: SignalName, value: Value): Promise<void>
   */
  readonly signal: DeclaresMessages<Declared> extends true
    ? SendSignal<Declared, []>
    : RunningWorkflow['signal'];
  /**
   * Resolves to the reply of a handler, and rejects with its refusal or its error.
   * @signature (name: UpdateName, input: Input, options?: { idempotencyKey?: string }): Promise<Result>
   */
  readonly update: DeclaresMessages<Declared> extends true
    ? SendUpdate<Declared, [options?: { readonly idempotencyKey?: string }]>
    : RunningWorkflow['update'];
  /**
   * Returns the answer to a query.
   * @signature (name: QueryName, input: Input): Promise<Result>
   */
  readonly query: Declares<Declared, 'queries'> extends true
    ? SendQuery<Section<Declared, 'queries'>>
    : RunningWorkflow['query'];
}

/** A signal without a value is written as null. */
type FirstSignals<Declared> = {
  readonly [Name in SignalNames<Declared>]?: OrNull<
    ValueOf<Section<Declared, 'signals'>, Name, 'input'>
  >;
};
type OrNull<Value> = undefined extends Value ? Value | null : Value;

/**
 * A {@link WorkflowTest} with the input and the messages of one workflow.
 * @ownMembers
 */
export interface TypedWorkflowTest<Input, Declared>
  extends Omit<WorkflowTest, 'input' | 'signals' | 'during'> {
  /** The workflow's input. */
  readonly input?: Declared extends { readonly accepts: infer Accepted } ? Accepted : Input;
  /** One signal for each name, with its value. They are sent as soon as the run has started. */
  readonly signals?: DeclaresMessages<Declared> extends true
    ? FirstSignals<Declared>
    : WorkflowTest['signals'];
  /** Acts on the run while it executes. It is called when the run first waits. */
  readonly during?: (run: TypedRunningWorkflow<Declared>) => unknown;
}

/**
 * A {@link WorkflowRun} with the result of one workflow.
 * @ownMembers
 */
export interface TypedWorkflowRun<Output> extends Omit<WorkflowRun, 'value' | 'crashes'> {
  /** What the workflow returned, or null if that was nothing. Undefined if it failed. */
  readonly value: (Output extends void ? null : Output) | undefined;
  /** With `crash: 'everywhere'`, the result of a crash at each of `calls`. Otherwise empty. */
  readonly crashes: readonly TypedWorkflowRun<Output>[];
}

export type WorkflowTestOf<Definition> = Definition extends {
  readonly run: (ctx: never, input: infer Input) => unknown;
}
  ? TypedWorkflowTest<Input, DeclaredBy<Definition>>
  : WorkflowTest;

export type WorkflowRunOf<Definition> = Definition extends {
  readonly run: (...all: never[]) => Promise<infer Output>;
}
  ? TypedWorkflowRun<Output>
  : WorkflowRun;
