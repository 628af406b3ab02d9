/** The options and the results of `testWorkflow`. */

import type { Duration, Tool, ToolContext } from '../../../contracts/authoring/workflow/index.ts';
import type { SkeinError, StreamEvent } from '../../../contracts/index.ts';
import type { SkillFakes } from '../fake-effects.ts';
import type { WrittenGrants } from '../test-skill.ts';

// biome-ignore lint/suspicious/noExplicitAny: A workflow that is given as a file has no known types.
type Untyped = any;

/** The second argument of a fake call. */
export interface FakeCallContext extends ToolContext {
  /** Lets virtual time pass. Otherwise a fake takes no time, whatever it awaits. */
  readonly sleep: (duration: Duration) => Promise<void>;
  /** Publishes an event of the tenant, as a service does that replies before the call has returned. */
  readonly publish: PublishInTest;
}

/** Publishes an event for `ctx.waitForEvent`. One with the name and `id` of an earlier one is dropped. */
export type PublishInTest = (
  name: string,
  payload?: unknown,
  options?: { readonly id?: string },
) => Promise<void>;

/** An event of `ctx.runs.publish`. */
export interface PublishedByWorkflow {
  readonly name: string;
  readonly id: string;
  readonly payload: Untyped;
}

/** Answers one attempt of a `ctx.call`. What it throws is thrown in the workflow. */
export type FakeCall = (input: Untyped, ctx: FakeCallContext) => unknown;

/** Options of `testWorkflow`. */
export interface WorkflowTest {
  /** The workflow's input. It may contain dates, maps and the other values that workflows support. */
  readonly input?: unknown;
  /**
   * The fakes of tools and skills, by the name or path that the workflow calls. As for a tool, the
   * long form declares `effects`, which decide whether a call is repeated after a crash.
   */
  readonly calls?: Readonly<
    Record<string, FakeCall | (Omit<Tool, 'run'> & { readonly run: FakeCall })>
  >;
  /** The event that has started the run, as `ctx.event`. Its payload is `input`. */
  readonly event?: {
    readonly name: string;
    readonly id: string;
    readonly headers?: Readonly<Record<string, string>>;
  };
  /** One signal for each name, with its value. They are sent as soon as the run has started. */
  readonly signals?: Readonly<Record<string, unknown>>;
  /** Acts on the run while it executes. It is called when the run first waits. */
  readonly during?: (run: RunningWorkflow) => unknown;
  /**
   * Crashes the node after the call with this index in `calls` has taken effect, and before its
   * result is stored. `'everywhere'` executes the workflow without a crash, and then once more for
   * each of its calls.
   */
  readonly crash?: number | 'everywhere';
  /** The capabilities that the caller grants. Default: logging only. */
  readonly grants?: WrittenGrants;
  /** The fakes behind `fetch`, `ctx.actor` and the other capabilities, as for `testSkill`. */
  readonly fakes?: SkillFakes;
  /** Freezes the built-in objects, as in a deployment with this option of `connect`. Default: false. */
  readonly reuseContext?: boolean;
  /** The virtual time in which the run must finish. Default: 1,000 days. */
  readonly within?: Duration;
  /** Determines the run's ID and `Math.random`. Default: `skein`. */
  readonly seed?: string | number;
  /** The initial value of `Date`, in Unix epoch milliseconds. Default: 2026-01-01. */
  readonly startWallMs?: number;
}

/**
 * A run under test. Virtual time passes only during `sleep` and `update`. Each method resolves when the run has
 * reacted, and rejects with a `SkeinException` if the engine refuses the request.
 */
export interface RunningWorkflow {
  /** The calls so far. */
  readonly calls: readonly WorkflowCall[];
  /** Lets virtual time pass. */
  readonly sleep: (duration: Duration) => Promise<void>;
  /** Returns the run's stream so far. */
  readonly stream: () => Promise<readonly StreamEvent<Untyped>[]>;
  /** Sends a signal. */
  readonly signal: (name: string, value?: unknown) => Promise<void>;
  /** Publishes an event of the tenant. */
  readonly publish: PublishInTest;
  /** Resolves to the reply of a handler, and rejects with its refusal or its error. */
  readonly update: (
    name: string,
    value?: unknown,
    options?: { readonly idempotencyKey?: string },
  ) => Promise<Untyped>;
  /** Completes a callback with `body` and the query of `url`. */
  readonly completeCallback: (url: string, body?: unknown) => Promise<void>;
  /** Returns the answer to a query. */
  readonly query: (name: string, input?: unknown) => Promise<Untyped>;
  /** Asks the run to cancel. A second request ends it without clean-up. */
  readonly cancel: () => Promise<void>;
}

/** One attempt of a call, by the workflow or one of its children. */
export interface WorkflowCall {
  /** The name of a tool or skill, a host call such as `http.request`, or an actor's `type.method`. */
  readonly name: string;
  /** The input. For a host call, it is the list of arguments. */
  readonly input: Untyped;
}

/** The result of a workflow under test. */
export interface WorkflowRun {
  /** What the workflow returned. Undefined if it failed. */
  readonly value: Untyped;
  /** Why the run failed. Undefined if it succeeded. */
  readonly error: SkeinError | undefined;
  /** Every attempt of a call, in the order in which they started. */
  readonly calls: readonly WorkflowCall[];
  /** The events that the workflow and its children published. They wake waits, but start no subscriber. It is not enumerable. */
  readonly published: readonly PublishedByWorkflow[];
  /** The lines that the workflow and its children logged. */
  readonly logs: readonly string[];
  /** The stream of the run and its continuations, as a reader gets it. */
  readonly stream: readonly StreamEvent<Untyped>[];
  /** The virtual time from the run's start to its end. */
  readonly elapsedMs: number;
  /** With `crash: 'everywhere'`, the result of a crash at each of `calls`. Otherwise empty. */
  readonly crashes: readonly WorkflowRun[];
}
