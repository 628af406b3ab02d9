/** A workflow and its `ctx`, which are defined in terms of each other. `typed-context.ts` narrows the `ctx` to what a workflow declares. */

import type { AnyDurableActor } from '../actor/definition.ts';
import type { InputOf, ReplyOf } from '../actor/messages.ts';
import type { RunAddress, SkillContext, StartOptions } from '../skill/index.ts';
import type { StandardSchema } from '../standard-schema.ts';
import type { CallOptions, Duration, Untyped, UntypedCalls } from './calls.ts';
import type { WorkflowOptions } from './options.ts';

/** The options of a wait. */
export interface WaitOptions {
  /** Ends the wait after a duration or at a date. */
  readonly timeout?: Duration | Date;
  /** Rejects the wait with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The checks that a message must pass before its handler is called. A refused update fails with INPUT_INVALID. */
export interface HandlerOptions<Value = Untyped> {
  /** A schema, whose output the handler gets. */
  readonly input?: StandardSchema<unknown, Value>;
  /** Refuses the message by throwing, or by returning false. It can read the workflow's variables. */
  readonly validate?: (value: Value) => unknown;
}

// These are not exported, so that a program's own declaration files spell them out instead of naming this file.
type FunctionOf<Callee> = Callee extends { readonly run: infer Run } ? Run : Callee;
type CallInput<Callee> =
  FunctionOf<Callee> extends (...all: infer All) => unknown
    ? All extends []
      ? undefined
      : All[0]
    : never;
type CallOutput<Callee> =
  FunctionOf<Callee> extends (...all: never[]) => infer Output ? Awaited<Output> : never;
type ChildOptions = Pick<CallOptions, 'timeout' | 'signal'> & {
  readonly inheritLabels?: boolean;
};
type Arguments<Input, Options> = [Input] extends [never]
  ? [input?: undefined, options?: Options]
  : undefined extends Input
    ? [input?: Input, options?: Options]
    : [input: Input, options?: Options];

/** The methods of one actor, as a workflow calls them. */
export type ActorCalls<Actor> = Actor extends { readonly methods: infer Methods }
  ? {
      readonly [Name in keyof Methods]: (
        ...call: Arguments<InputOf<Actor, Name>, Pick<CallOptions, 'retry' | 'timeout' | 'signal'>>
      ) => Promise<ReplyOf<Actor, Name>>;
    }
  : never;

/** What the caller of a callback URL has sent. */
export interface CallbackAnswer<Body = Untyped> {
  /** Parsed JSON, the fields of a form, text or bytes, as its content type says. Null if it was empty. */
  readonly body: Body;
  /** The parameters that were added to the URL. One that occurs more than once has a list. */
  readonly query: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** With the option `raw`: the request's headers by their lowercase names, without cookies and `authorization`. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
}

/** A single-use URL that completes one wait of a run. */
export interface Callback<Body = Untyped> {
  /** POST or PUT completes it, without an API key. GET shows a page with a button that does. */
  readonly url: string;
  readonly expiresAt: Date;
  /** Resolves to the answer, even if that arrived earlier, or to `undefined` once the URL has expired. */
  readonly wait: () => Promise<CallbackAnswer<Body> | undefined>;
}

/**
 * Starts, signals and cancels runs of the same tenant. Each request takes effect once, and those for one
 * address do so in order. The promise that `ctx.child` returns is the address of that child.
 */
export interface WorkflowRuns {
  /**
   * Starts an independent run, with this run's grants. `isNew` is false if an unfinished run has the `key`.
   * @example
   * await ctx.runs.start('cart', {}, { key: 'ada', signal: { name: 'add', value: 'tea' } });
   */
  readonly start: <Input>(
    workflow: Workflow<Input, unknown> | string,
    input?: Input,
    options?: StartOptions,
  ) => Promise<{ readonly runId: string; readonly isNew: boolean }>;
  /** Resolves when the signal is recorded. Rejects with RUN_NOT_FOUND, or with RUN_CONFLICT if the run has finished. */
  readonly signal: (
    run: RunAddress | Promise<unknown>,
    name: string,
    value?: unknown,
  ) => Promise<void>;
  /** Asks a run to cancel, unless it has finished. It never cuts the run's clean-up short. */
  readonly cancel: (run: RunAddress | Promise<unknown>) => Promise<void>;
  /**
   * `publish(name, payload?, { id }?): Promise<{ id }>` publishes an event of the tenant. Skein always sets it. It is
   * untyped here, so that a test's own context can leave it out, and typed in {@link TypedRuns}.
   */
  readonly publish?: Untyped;
}

/**
 * The first argument of a workflow, with any names and values. {@link TypedContext} checks them too. `Calls` maps names to tools or skill functions, and types `call`.
 * The capabilities that it shares with a skill's `ctx` need the same grants, and are durable here.
 */
export interface WorkflowContext<Calls = UntypedCalls>
  extends Pick<SkillContext, 'http' | 'kv' | 'llm' | 'notify' | 'log'> {
  /** An agent's facts. For an index, call the skills `index_add` and `vector_search`. */
  readonly memory: Pick<SkillContext['memory'], 'remember' | 'recall' | 'forget'>;
  /** The ID of this run. */
  readonly runId: string;
  /** The ID of the run that started this one as its child, if one did. */
  readonly parentRunId: string | undefined;
  /** The event that started this run, if one did. `headers` has those that its webhook passes on, in lower case. */
  readonly event?:
    | {
        readonly name: string;
        readonly id: string;
        readonly headers?: Readonly<Record<string, string>>;
      }
    | undefined;
  /** Starts, signals and cancels other runs. */
  readonly runs: WorkflowRuns;
  /**
   * Changes the labels by which this run and its continuations are found. `null` removes a label.
   * @example
   * await ctx.setLabels({ stage: 'shipped', blocked: null });
   */
  readonly setLabels: (labels: Readonly<Record<string, string | null>>) => Promise<void>;
  /**
   * Calls a tool, a registered skill, or the skill in a folder beside the workflow's file, which must
   * be written as a literal such as `'./total'`. Rejects with what a tool threw, or with a `CallError`.
   * @example
   * const payment = await ctx.call('charge', order, { retry: { attempts: 5 } });
   */
  readonly call: <Name extends keyof Calls & string>(
    name: Name,
    ...call: Arguments<CallInput<Calls[Name]>, CallOptions>
  ) => Promise<CallOutput<Calls[Name]>>;
  /**
   * Returns the methods of a durable actor. Each call is processed exactly once. It needs the `actor`
   * capability.
   * @example
   * await ctx.actor<typeof account>('account', 'ada').deposit({ amount: 5 });
   */
  readonly actor: <Actor extends AnyDurableActor = Untyped>(
    kind: Actor['kind'],
    key: string,
  ) => 0 extends 1 & Actor ? Untyped : ActorCalls<Actor>;
  /**
   * Starts a child workflow, given its definition or its name, and resolves to its result. A detached
   * child outlives its parent, and the promise resolves as soon as it has started. Any other is cancelled
   * by `signal`, or after `timeout`, when it fails with TOOL_TIMEOUT. With `inheritLabels`, the child and
   * its descendants start with their parent's current labels.
   */
  readonly child: {
    <Input>(
      child: Workflow<Input, unknown> | string,
      input: Input,
      options: { readonly detached: true; readonly inheritLabels?: boolean },
    ): Promise<{ readonly runId: string }>;
    <Input, Output = Untyped>(
      child: Workflow<Input, Output> | string,
      ...call: undefined extends Input
        ? [input?: Input, options?: ChildOptions]
        : [input: Input, options?: ChildOptions]
    ): Promise<Output>;
  };
  /** Waits for a duration or until a date. A waiting run holds no process. */
  readonly sleep: {
    (until: Duration | Date, options: Pick<WaitOptions, 'signal'>): Promise<void>;
    (until: Duration | Date): Promise<void>;
  };
  /**
   * Handles every signal and update of this name, including those that arrived earlier. The handler's
   * result or error is the reply of an update, whereas its error on a signal fails the run. Handlers finish
   * before the run returns or continues as new. Returns a function that removes the handler.
   * @example
   * const items: string[] = [];
   * ctx.on('add', (item: string) => items.push(item), { validate: () => items.length < 50 });
   */
  readonly on: <Value = Untyped>(
    name: string,
    handler: (value: Value) => unknown,
    options?: HandlerOptions<Value>,
  ) => () => void;
  /**
   * Resolves to true once a condition on the workflow's variables holds, or to false after `timeout`.
   * @example
   * let isPaid = false;
   * ctx.on('paid', () => { isPaid = true; });
   * if (!(await ctx.until(() => isPaid, { timeout: '1d' }))) await ctx.call('remind');
   */
  readonly until: (condition: () => unknown, options?: WaitOptions) => Promise<boolean>;
  /** Whether an async handler of `on` has not finished. */
  readonly isHandling: boolean;
  /**
   * Resolves to the next signal of this name, even if that arrived earlier. With `timeout`, it resolves
   * to `undefined` if none arrives in time.
   */
  readonly signal: {
    <Value = unknown>(
      name: string,
      options?: WaitOptions & { readonly timeout?: undefined },
    ): Promise<Value>;
    <Value = unknown>(name: string, options: WaitOptions): Promise<Value | undefined>;
  };
  /**
   * `waitForEvent(name, { match, timeout, signal }?)` resolves to the payload of the tenant's next matching event. Skein always
   * sets it. It is untyped here, so that a test's own context can leave it out, and typed in {@link TypedContext}.
   */
  readonly waitForEvent?: Untyped;
  /**
   * Creates a callback URL for a webhook or for a link in a mail. It expires after `timeout`, by default
   * 7 days, or when the run ends. `title` heads the page that a browser shows. With `raw`, the
   * answer has the exact bytes and the headers of the request, as a webhook's signature needs.
   * @example
   * const review = await ctx.callback({ timeout: '3d', title: 'Refund of order 17' });
   * await ctx.call('mail', { approve: `${review.url}?verdict=yes` });
   * const isApproved = (await review.wait())?.query.verdict === 'yes';
   */
  readonly callback: <Body = Untyped>(options?: {
    readonly timeout?: Duration;
    readonly title?: string;
    readonly raw?: boolean;
  }) => Promise<Callback<Body>>;
  /** Registers a function that reads the workflow's variables. It cannot change the run. */
  readonly query: (name: string, handler: (input: Untyped) => unknown) => void;
  /**
   * A patch marker. It is false in a run that passed this point under code without the marker, and true
   * in all others. Its answer never changes within a run.
   * @example
   * if (ctx.patched('fraud-check')) await ctx.call('screen', order);
   */
  readonly patched: (name: string) => boolean;
  /**
   * Adds an item to the run's stream. It is no step, and a replay does not emit it again.
   * @example
   * ctx.emit({ stage: 'packed' });
   */
  readonly emit: (value: unknown) => void;
  /** Whether the run has been asked to cancel. */
  readonly isCancelled: boolean;
  /**
   * Runs clean-up that cancellation does not interrupt. It covers the calls and waits that `work`
   * starts, and no other branch.
   * @example
   * try { await ctx.sleep('3d'); } finally { await ctx.shield(() => ctx.call('release', seat)); }
   */
  readonly shield: <Result>(work: () => Result | Promise<Result>) => Promise<Result>;
  /**
   * Ends this run and starts the workflow again with an empty history. Signals that have not been
   * consumed are passed on. With `upgrade`, the new run takes the current version of the workflow's file
   * or package. If `input` is a function, it is called for the input once all handlers have finished.
   * The promise never resolves.
   */
  readonly continueAsNew: (
    input?: unknown,
    options?: { readonly upgrade?: boolean },
  ) => Promise<never>;
}

/** The definition of a workflow. */
export interface Workflow<Input = Untyped, Output = Untyped, Declared = Untyped>
  extends WorkflowOptions<Input> {
  /** Up to 64 letters, digits, `-` and `_`, starting with a lowercase letter. */
  readonly name: string;
  /** The workflow's code. Only the engine calls it. */
  readonly run: (ctx: WorkflowContext<Untyped>, input: Input) => Promise<Output>;
  /**
   * Carries the types of the declarations to the workflow's callers. It has no value.
   * @internal
   */
  readonly '~declared'?: Declared;
}
