/** The `ctx` that `workflow` infers: `WorkflowContext`, narrowed to the workflow's input and declarations. */
import type { StartOptions } from '../skill.ts';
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
  ValueOf,
  WithStartSignal,
} from './declarations.ts';
import type { Plausible } from './plausible.ts';
import type { AddressOf, NeedsInput, SignalNameFor, SignalValueFor } from './senders.ts';
import type { ChildOptions, Untyped, UntypedCalls } from './workflow-calls.ts';
import type {
  HandlerOptions,
  WaitOptions,
  WorkflowContext,
  WorkflowRuns,
} from './workflow-context.ts';
import type { Workflow } from './workflow-definition.ts';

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
export type AfterTimeout<Options> = 'timeout' extends keyof Options
  ? Options['timeout'] extends undefined
    ? never
    : undefined
  : never;

/** The promise of a child's result. As the address of that child, it has the child's declarations. */
export type ChildRun<Result, Declared> =
  DeclaresMessages<Declared> extends true
    ? Promise<Result> & { readonly '~declared'?: Declared }
    : Promise<Result>;

/** `ctx.runs`, which checks the input and the signals of a workflow that is given by its definition. */
export interface TypedRuns extends Omit<WorkflowRuns, 'start' | 'signal'> {
  /** Starts an independent run, as {@link WorkflowRuns} does. */
  readonly start: <Input, Declared = unknown>(
    workflow: Workflow<Input, unknown, Declared> | string,
    ...start: NeedsInput<Declared> extends true
      ? [input: Input | undefined, options?: WithStartSignal<StartOptions, Declared>]
      : [input?: Input, options?: WithStartSignal<StartOptions, Declared>]
  ) => Promise<{ readonly runId: string; readonly isNew: boolean }>;
  /** Sends a signal, as {@link WorkflowRuns} does. */
  readonly signal: <Name extends string, Declared = unknown>(
    run: AddressOf<Declared> | (Promise<unknown> & { readonly '~declared'?: Declared }),
    name: SignalNameFor<Declared, Name>,
    ...value: SignalValueFor<Declared, Name>
  ) => Promise<void>;
}

/**
 * The `ctx` that `workflow` gives its function. It is a {@link WorkflowContext} that checks names and values against
 * `Declared`, the type of the workflow's {@link Declarations}. Name it to give `Calls` a type, or in a helper function.
 * @example
 * const messages = { signals: { approval: typed<boolean>() } };
 * type Context = TypedContext<typeof messages, typeof tools>;
 * export default workflow('order', async (ctx: Context) => ctx.signal('approval'), messages);
 */
export interface TypedContext<Declared = unknown, Calls = UntypedCalls, Input = unknown>
  extends Omit<
    WorkflowContext<Calls>,
    'on' | 'signal' | 'query' | 'runs' | 'child' | 'continueAsNew'
  > {
  /** Lets a helper function ask for some of the workflow's declarations. It has no value. */
  readonly '~declared'?: Pick<Declared, keyof Declared & keyof Declarations>;
  // The signatures below are written in place. The compiler would compare named ones by their type
  // arguments, and so refuse this `ctx` to a helper that names fewer declarations.
  /** Handles every signal and update of this name, including those that arrived earlier. Returns a function that removes the handler. */
  readonly on: DeclaresMessages<Declared> extends true
    ? <Name extends string>(
        name: NameIn<Name, SignalNames<Declared> | UpdateNames<Declared>>,
        handler: (
          value: Received<Declared, Name>,
        ) => Reply<Declared, Name> | Promise<Reply<Declared, Name>>,
        options?: HandlerOptions<Received<Declared, Name>>,
      ) => () => void
    : WorkflowContext['on'];
  /** Resolves to the next signal of this name, or to `undefined` after `timeout`. */
  readonly signal: DeclaresMessages<Declared> extends true
    ? <Name extends string, Options extends WaitOptions = Pick<WaitOptions, 'signal'>>(
        name: NameIn<Name, SignalNames<Declared>>,
        options?: Options & WaitOptions,
      ) => Promise<ValueOf<Section<Declared, 'signals'>, Name, 'output'> | AfterTimeout<Options>>
    : WorkflowContext['signal'];
  /** Registers a function that reads the workflow's variables. It cannot change the run. */
  readonly query: Declares<Declared, 'queries'> extends true
    ? <Name extends string>(
        name: NameIn<Name, NamesIn<Section<Declared, 'queries'>>>,
        handler: (
          input: RequestOf<Section<Declared, 'queries'>, Name, 'output'>,
        ) => OrVoid<ResultOf<Section<Declared, 'queries'>, Name, 'input'>>,
      ) => void
    : WorkflowContext['query'];
  /** Starts, signals and cancels other runs. */
  readonly runs: TypedRuns;
  /** Starts a child workflow, and resolves to its result, or to its run ID if it is `detached`. */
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
  /** Ends this run and starts the workflow again with this input, or with what this function returns. The promise never resolves. */
  readonly continueAsNew: <Given = unknown>(
    input?: Plausible<Given, Input | (() => Input)>,
    options?: { readonly upgrade?: boolean },
  ) => Promise<never>;
}
