/**
 * `skein/workflow`: defines a workflow as an async function. This module is bundled into the
 * sandbox, so it imports nothing that needs Node.js.
 */
import type { AnyDurableActor, InputOf, ReplyOf, StandardSchema } from './actor.ts';
import type { RunAddress, SkillContext, StartOptions } from './skill.ts';

export {
  decodeValue,
  encodeValue,
  UnsupportedValueError,
} from '../contracts/values/rich-values.ts';
export type { RunAddress, StartOptions };

/** A number of milliseconds, or a number with a unit, such as `'500ms'`, `'30s'` or `'3d'`. */
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;

/** The side effects of a call, which decide whether it is repeated after a crash. */
export type Effects = 'none' | 'read' | 'idempotent' | 'once';

/** The options of one call. */
export interface CallOptions {
  /** Retries a failed call with exponential backoff. It needs `attempts`, `for` or both. */
  readonly retry?: {
    /** The most attempts, including the first. */
    readonly attempts?: number;
    /** How long the retries go on, from the start of the first attempt. */
    readonly for?: Duration;
    readonly minMs?: number;
    readonly maxMs?: number;
    readonly jitterRatio?: number;
  };
  /** The timeout of one attempt. Default: 10 minutes, or a year with `heartbeatTimeout`. Only a tool can have more than 10 minutes. */
  readonly timeout?: Duration;
  /** Times out an attempt of a tool that calls neither `ctx.heartbeat` nor `ctx.emit` for this long. At least 1 s. */
  readonly heartbeatTimeout?: Duration;
  /**
   * Cancels the call, which then rejects with the signal's reason. An attempt that is executing finishes
   * first, so the call still resolves if that has taken effect.
   */
  readonly signal?: AbortSignal;
  /** Verifies the result of a sandboxed skill by re-execution, as in a plan. */
  readonly verify?: {
    readonly replicas?: number;
    readonly quorum?: number;
    readonly confidence?: number;
    /** With `place: { worker: true }`: the number of operators whose workers must agree. */
    readonly operators?: number;
  };
  /** The nodes that may execute a skill, as in a plan. */
  readonly place?: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly elsewhere?: boolean;
    /** Sends the call to a worker, an untrusted machine outside the cluster. */
    readonly worker?: boolean;
  };
}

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
  /** Lets the code that any tenant submits by HTTP or MCP call this tool. Set `showError` too. Default: false. */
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

// biome-ignore lint/suspicious/noExplicitAny: A call without a definition has no known type.
type Untyped = any;
type UntypedCalls = Readonly<Record<string, (input?: Untyped) => Untyped>>;
type FunctionOf<Callee> = Callee extends { readonly run: infer Run } ? Run : Callee;
type CallInput<Callee> =
  FunctionOf<Callee> extends (...all: infer All) => unknown
    ? All extends []
      ? undefined
      : All[0]
    : never;
type CallOutput<Callee> =
  FunctionOf<Callee> extends (...all: never[]) => infer Output ? Awaited<Output> : never;
type ChildOptions = Pick<CallOptions, 'timeout' | 'signal'> & { readonly inheritLabels?: boolean };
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
}

/**
 * The first argument of a workflow. `Calls` maps names to tools or skill functions, and types `call`.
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

/** Selects the runs that share a limit. Default: all runs of the workflow and tenant. */
type Keyed<Input> = { readonly key?: (input: Input) => string | number };

/**
 * The options of a workflow. Each workflow has its own `input`, `budget` and flow control. The other options of
 * a file's default export apply to all workflows in the file.
 */
export interface WorkflowOptions<Input = Untyped> {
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
  /** The capabilities that the workflow and its skills request, as in `skill.json`. */
  readonly capabilities?: {
    readonly [Name in Exclude<keyof SkillContext, 'emit'>]?: boolean | string | object;
  };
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

/** The definition of a workflow. */
export interface Workflow<Input = Untyped, Output = Untyped> extends WorkflowOptions<Input> {
  /** Up to 64 letters, digits, `-` and `_`, starting with a lowercase letter. */
  readonly name: string;
  /** The workflow's code. Only the engine calls it. */
  readonly run: (ctx: WorkflowContext<Untyped>, input: Input) => Promise<Output>;
}

/** What `workflow` returns. */
export interface DefinedWorkflow<Input, Output, Name extends string = string>
  extends Workflow<Input, Output> {
  /** `skein/app` finds the types of the input and the result by this name. */
  readonly name: Name;
  /** A unit test may call the code with a `ctx` that has only what it uses. */
  readonly run: (ctx: Untyped, input: Input) => Promise<Output>;
}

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

export type { ActorFailingEvent, RunFailedEvent } from '../contracts/tenants/failure-events.ts';
