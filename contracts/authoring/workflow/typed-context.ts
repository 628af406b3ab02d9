/** The `ctx` that `workflow` infers: `WorkflowContext`, narrowed to the workflow's input and declarations. */

import type {
  Declarations,
  Declares,
  DeclaresMessages,
  NameIn,
  NamesIn,
  RequestOf,
  ResultOf,
  Section,
  SignalNames,
  UpdateNames,
  ValueArguments,
  ValueOf,
  WithStartSignal,
} from '../declarations.ts';
import type { Plausible } from '../plausible.ts';
import type { AddressOf, NeedsInput, SignalNameFor, SignalValueFor } from '../senders.ts';
import type { StartOptions } from '../skill/index.ts';
import type { CallOptions, Untyped, UntypedCalls } from './calls.ts';
import type {
  HandlerOptions,
  WaitOptions,
  Workflow,
  WorkflowContext,
  WorkflowRuns,
} from './context.ts';
import type { EventWaitOptions, PublishOptions, WaitForAnyEvent } from './events.ts';

/** What the handler of a signal or an update gets. */
type Received<Declared, Name> =
  Name extends UpdateNames<Declared>
    ? RequestOf<Section<Declared, 'updates'>, Name, 'output'>
    : ValueOf<Section<Declared, 'signals'>, Name, 'output'>;
type Reply<Declared, Name> =
  Name extends UpdateNames<Declared>
    ? OrVoid<ResultOf<Section<Declared, 'updates'>, Name, 'input'>>
    : unknown;
type OrVoid<Value> = undefined extends Value ? Value | void : Value;

/** A wait resolves to `undefined` only if it may have a timeout. */
type AfterTimeout<Timeout> = Timeout extends undefined ? never : undefined;
type WithTimeout<Options, Timeout> = Omit<Options, 'timeout'> & { readonly timeout?: Timeout };

type ChildOptions = Pick<CallOptions, 'timeout' | 'signal'> & { readonly inheritLabels?: boolean };

/** The promise of a child's result. As the address of that child, it has the child's declarations. */
export type ChildRun<Result, Declared> =
  DeclaresMessages<Declared> extends true
    ? Promise<Result> & { readonly '~declared'?: Declared }
    : Promise<Result>;

/**
 * `ctx.runs`, which checks the input and the signals of a workflow that is given by its definition. `Own` are the caller's declarations.
 * @ownMembers
 */
export interface TypedRuns<Own = unknown>
  extends Omit<WorkflowRuns, 'start' | 'signal' | 'publish'> {
  /**
   * Publishes an event of the tenant exactly once, which starts its subscribers and wakes the runs that wait for it.
   * Resolves when the event is durable. Rejects with a TypeError if its declared schema refuses the payload.
   * @signature (name: EventName, payload: Payload, options?: PublishOptions): Promise<{ id: string }>
   * @example
   * await ctx.runs.publish('order.shipped', { order: 17 });
   */
  readonly publish: Declares<Own, 'events'> extends true
    ? <Name extends string>(
        name: NameIn<Name, NamesIn<Section<Own, 'events'>>>,
        ...payload: ValueArguments<
          ValueOf<Section<Own, 'events'>, Name, 'input'>,
          [options?: PublishOptions]
        >
      ) => Promise<{ readonly id: string }>
    : (
        name: string,
        payload?: unknown,
        options?: PublishOptions,
      ) => Promise<{ readonly id: string }>;
  /**
   * Starts an independent run, as {@link WorkflowRuns} does.
   * @signature (workflow: Workflow | string, input: Input, options?: StartOptions): Promise<{ runId: string; isNew: boolean }>
   */
  readonly start: <Input, Declared = unknown>(
    workflow: Workflow<Input, unknown, Declared> | string,
    ...start: NeedsInput<Declared> extends true
      ? [input: Input | undefined, options?: WithStartSignal<StartOptions, Declared>]
      : [input?: Input, options?: WithStartSignal<StartOptions, Declared>]
  ) => Promise<{ readonly runId: string; readonly isNew: boolean }>;
  /**
   * Sends a signal, as {@link WorkflowRuns} does.
   * @signature (run: RunAddress | Promise<unknown>, name: SignalName, value: Value): Promise<void>
   */
  readonly signal: <Name extends string, Declared = unknown>(
    run: AddressOf<Declared> | (Promise<unknown> & { readonly '~declared'?: Declared }),
    name: SignalNameFor<Declared, Name>,
    ...value: SignalValueFor<Declared, Name>
  ) => Promise<void>;
}

/**
 * The `ctx` that `workflow` gives its function. It is a {@link WorkflowContext} that checks names and values against
 * `Declared`, the type of the workflow's {@link Declarations}. Name it to give `Calls` a type, or in a helper function.
 * @ownMembers
 * @example
 * const messages = { signals: { approval: typed<boolean>() } };
 * const tools = { mail: (to: string) => to.length };
 * type Context = TypedContext<typeof messages, typeof tools>;
 * export default workflow('order', async (ctx: Context) => ctx.signal('approval'), messages);
 */
export interface TypedContext<Declared = unknown, Calls = UntypedCalls, Input = unknown>
  extends Omit<
    WorkflowContext<Calls>,
    'on' | 'signal' | 'query' | 'runs' | 'child' | 'continueAsNew' | 'waitForEvent'
  > {
  /**
   * Lets a helper function ask for some of the workflow's declarations. It has no value.
   * @internal
   */
  readonly '~declared'?: Pick<Declared, keyof Declared & keyof Declarations>;
  // The signatures below are written in place. The compiler would compare named ones by their type
  // arguments, and so refuse this `ctx` to a helper that names fewer declarations.
  /**
   * Handles every signal and update of this name, including those that arrived earlier. Returns a function that removes the handler.
   * @signature (name: SignalName | UpdateName, handler: (value: Value) => Result | Promise<Result>, options?: HandlerOptions): () => void
   */
  readonly on: DeclaresMessages<Declared> extends true
    ? <Name extends string>(
        name: NameIn<Name, SignalNames<Declared> | UpdateNames<Declared>>,
        handler: (
          value: Received<Declared, Name>,
        ) => Reply<Declared, Name> | Promise<Reply<Declared, Name>>,
        options?: HandlerOptions<Received<Declared, Name>>,
      ) => () => void
    : WorkflowContext['on'];
  /**
   * Resolves to the next signal of this name, or to `undefined` after `timeout`.
   * @signature (name: SignalName, options?: WaitOptions): Promise<Value>
   */
  readonly signal: DeclaresMessages<Declared> extends true
    ? <Name extends string, Timeout extends WaitOptions['timeout'] = undefined>(
        name: NameIn<Name, SignalNames<Declared>>,
        options?: WithTimeout<WaitOptions, Timeout>,
      ) => Promise<ValueOf<Section<Declared, 'signals'>, Name, 'output'> | AfterTimeout<Timeout>>
    : WorkflowContext['signal'];
  /**
   * Registers a function that reads the workflow's variables. It cannot change the run.
   * @signature (name: QueryName, handler: (input: Input) => Result): void
   */
  readonly query: Declares<Declared, 'queries'> extends true
    ? <Name extends string>(
        name: NameIn<Name, NamesIn<Section<Declared, 'queries'>>>,
        handler: (
          input: RequestOf<Section<Declared, 'queries'>, Name, 'output'>,
        ) => OrVoid<ResultOf<Section<Declared, 'queries'>, Name, 'input'>>,
      ) => void
    : WorkflowContext['query'];
  /**
   * Resolves to the payload of the tenant's next event of this name that has the values in `match`, or to `undefined` after
   * `timeout`. An event that was published shortly before the call counts too, so a quick reply is not missed. Rejects
   * with a TypeError if the declared schema refuses the payload.
   * @signature (name: EventName, options?: EventWaitOptions): Promise<Payload>
   * @example
   * const reply = await ctx.waitForEvent('ticket.replied', { match: { 'ticket.id': 17 }, timeout: '3d' });
   */
  readonly waitForEvent: Declares<Declared, 'events'> extends true
    ? <Name extends string, Timeout extends WaitOptions['timeout'] = undefined>(
        name: NameIn<Name, NamesIn<Section<Declared, 'events'>>>,
        options?: WithTimeout<
          EventWaitOptions<ValueOf<Section<Declared, 'events'>, Name, 'input'>>,
          Timeout
        >,
      ) => Promise<ValueOf<Section<Declared, 'events'>, Name, 'output'> | AfterTimeout<Timeout>>
    : WaitForAnyEvent;
  /** Starts, signals and cancels other runs, and publishes events. */
  readonly runs: TypedRuns<Declared>;
  /**
   * Starts a child workflow, and resolves to its result, or to its run ID if it is `detached`.
   * @signature (child: Workflow | string, input: Input, options?: { detached?; timeout?; signal?; inheritLabels? }): Promise<Output>
   */
  readonly child: {
    <ChildInput, Child = unknown>(
      child: Workflow<ChildInput, unknown, Child> | string,
      input: ChildInput,
      options: { readonly detached: true; readonly inheritLabels?: boolean },
    ): ChildRun<{ readonly runId: string }, Child>;
    <ChildInput, Output = Untyped, Child = unknown>(
      child: Workflow<ChildInput, Output, Child> | string,
      ...call: undefined extends ChildInput
        ? [input?: ChildInput, options?: ChildOptions]
        : [input: ChildInput, options?: ChildOptions]
    ): ChildRun<Output, Child>;
  };
  /**
   * Ends this run and starts the workflow again with this input, or with what this function returns. The promise never resolves.
   * @signature (input?: Input | (() => Input), options?: { upgrade?: boolean }): Promise<never>
   */
  readonly continueAsNew: <Given = unknown>(
    input?: Plausible<Given, Input | (() => Input)> | null,
    options?: { readonly upgrade?: boolean },
  ) => Promise<never>;
}
