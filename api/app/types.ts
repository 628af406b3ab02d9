/** The types of a connected application. */

import type { StreamEvent } from '../../contracts/runs/run-stream.ts';
import type { AnyDurableActor, RemoteActorClient } from '../../entry/actor.ts';
import type { DeclaredBy } from '../../entry/types/declarations.ts';
import type { Workflow } from '../../entry/workflow.ts';
import type { RunStreamOptions, StreamToken } from '../client/run-stream.ts';
import type { RunView } from '../http/run-views.ts';
import type { TenantUsage } from '../http/usage.ts';
import type { HandleOf, PublishOf, StartOptionsOf } from './declared-types.ts';
import type { ListedTenant, TenantAdmin } from './tenant-admin.ts';
import type { TenantApi } from './tenant-api.ts';
import type { UsagePeriod } from './usage.ts';

/** Lists the workflows among definitions and modules, each with its name. */
type EntriesOf<Source> = Source extends Workflow
  ? { name: Source['name']; definition: Source }
  : { [Key in keyof Source]: EntryOf<Source[Key]> }[keyof Source];
type EntryOf<Export> = Export extends Workflow
  ? { name: Export['name']; definition: Export }
  : never;
type NameOf<Source> = EntriesOf<Source> extends { name: infer Name extends string } ? Name : never;
type DefinitionOf<Source, Name> =
  Extract<EntriesOf<Source>, { name: Name }> extends infer Exact
    ? [Exact] extends [never]
      ? Workflow
      : Exact extends { definition: infer Definition }
        ? Definition
        : never
    : never;
type RunInput<Definition> = Definition extends { run: (ctx: never, input: infer Input) => unknown }
  ? Input
  : never;
type RunOutput<Definition> = Definition extends { run: (...all: never[]) => infer Output }
  ? Awaited<Output>
  : never;
type StartArguments<Input, Options> = undefined extends Input
  ? [input?: Input, options?: Options]
  : [input: Input, options?: Options];
type DeclaredIn<Workflows> = DeclaredBy<
  EntriesOf<Workflows> extends infer Entry
    ? Entry extends { definition: infer Definition }
      ? Definition
      : never
    : never
>;

/** The options of {@link App.start}. */
export interface StartOptions {
  /**
   * Your own ID for the run, of up to 255 characters. A repeat with the same workflow and input returns
   * the first run for as long as that is retained. Any other rejects with IDEMPOTENCY_KEY_REUSED.
   */
  readonly id?: string;
  /** Texts by which the run can be found. */
  readonly labels?: Readonly<Record<string, string>>;
  /** Texts about the caller, such as a user ID, which tools receive as `callerContext`. The workflow can neither read nor change them. */
  readonly context?: Readonly<Record<string, string>>;
  /** A business key, instead of `id`. While the workflow has an unfinished run with this key, that run is returned. */
  readonly key?: string;
  /** A signal for the run that has `key`. A new run is recorded together with it. */
  readonly signal?: { readonly name: string; readonly value?: unknown };
  /** A run that is still queued at this time fails with RUN_EXPIRED, without having executed anything. */
  readonly startBy?: Date;
}

/** The options of a signal or an update. */
export interface MessageOptions {
  /** Makes your own repeats count once, such as those of a webhook. The client's retries need none. */
  readonly idempotencyKey?: string;
}

/** A run and its continuations. Every method rejects with RUN_NOT_FOUND if the tenant has no such run. */
export interface RunHandle<Output = unknown> {
  /** The ID that you gave to the run, or else the one that Skein generated. */
  readonly id: string;
  /**
   * Waits for the result, also through outages. Rejects with the error that the workflow threw, or with a
   * `SkeinHttpError` such as RUN_CANCELLED. `signal` ends the wait, but not the run.
   */
  result(options?: { readonly signal?: AbortSignal }): Promise<Output>;
  /**
   * Yields what the run emits, each event once and in order, also through outages. It ends when the run
   * succeeds, and throws as `result` does if the run fails.
   */
  stream<Item = unknown>(
    options?: RunStreamOptions,
  ): AsyncGenerator<StreamEvent<Item>, void, undefined>;
  /**
   * Returns the response from which the AI SDK's chat client reads or resumes the UI message chunks that the
   * run emits. It has status 204 if there is no such run.
   *
   * If the run's input ends with a message of the assistant, the run continues that message, and `resume` sends its
   * beginning too. That is the default for a handle from `app.run`, and not for one from `app.start`.
   */
  chatResponse(options?: { readonly resume?: boolean }): Promise<Response>;
  /** Creates a token with which a browser can read the stream and nothing else. It lasts 15 minutes by default, and at most one hour. */
  createToken(options?: { readonly expiresInMs?: number }): Promise<StreamToken>;
  /** Sends a signal, and resolves when it is durable. */
  signal(name: string, value?: unknown, options?: MessageOptions): Promise<void>;
  /** Reads the workflow's state through a handler of `ctx.query`. */
  query<Value = unknown>(name: string, input?: unknown): Promise<Value>;
  /** Calls a handler of `ctx.on`, and settles as that does. Rejects with ASK_TIMEOUT after the app's `timeoutMs`. */
  update<Reply = unknown>(name: string, value?: unknown, options?: MessageOptions): Promise<Reply>;
  /** Asks the run to cancel, unless it has finished. It never cuts the run's clean-up short. */
  cancel(): Promise<void>;
  /**
   * Retries a failed run from the point of failure, without repeating its finished steps. With `newCode`, it continues
   * with the current code, or rejects with WORKFLOW_DIVERGED if that does not replay its history.
   */
  retry(options?: MessageOptions & { readonly newCode?: boolean }): Promise<void>;
  /** Returns the state, labels, steps and waits of the latest run. */
  status(): Promise<RunView>;
}

/** The runs, actors and other resources of one tenant. */
export interface TenantClient<Workflows = Workflow> extends Omit<TenantApi, 'publish'> {
  /**
   * Starts every deployed workflow that has the event in `on`, with the payload as its input. A repeat with the same
   * name and `id` returns the first runs. If the workflows declare `events`, the name and the payload are checked.
   * The options are those of {@link TenantTriggers}.
   * @signature (name: string, payload?: Payload, options?: { id?; labels?; context?; startBy? }): Promise<PublishedEvent>
   */
  publish: PublishOf<DeclaredIn<Workflows>>;
  /**
   * Starts a workflow, and resolves when the run is durable.
   * @signature (name: WorkflowName, input: Input, options?: StartOptions): Promise<RunHandle | TypedRunHandle>
   * @example
   * const run = await app.start('order', { sku: 'tea' }, { id: 'order-1234' });
   * console.log(await run.result());
   */
  start<Name extends NameOf<Workflows>>(
    name: Name,
    ...start: StartArguments<
      RunInput<DefinitionOf<Workflows, Name>>,
      StartOptionsOf<DefinitionOf<Workflows, Name>>
    >
  ): Promise<HandleOf<DefinitionOf<Workflows, Name>, RunOutput<DefinitionOf<Workflows, Name>>>>;
  /**
   * Returns the handle of a run, given your ID or Skein's. It sends no request.
   * @signature <WorkflowName>(id: string): RunHandle | TypedRunHandle
   * @example
   * await app.run('order-1234').signal('approval', true);
   */
  run<Name extends NameOf<Workflows> = NameOf<Workflows>>(
    id: string,
  ): HandleOf<DefinitionOf<Workflows, Name>, RunOutput<DefinitionOf<Workflows, Name>>>;
  /** Returns the typed client of a durable actor. */
  actor<Actor extends AnyDurableActor>(kind: Actor['kind'], key: string): RemoteActorClient<Actor>;
}

/** A tenant, as the platform acts for it. */
export interface TenantHandle extends TenantClient, TenantAdmin {
  /** The name of the tenant. */
  readonly name: string;
}

/** A connected application. `Workflows` is the type of a module of workflows or of one workflow, or a union of those. */
export interface App<Workflows = Workflow> extends TenantClient<Workflows>, AsyncDisposable {
  /** The base URL of the HTTP API and the console. */
  readonly url: string;
  /**
   * Returns the handle of a tenant. It sends no request. Only an admin key can act for another tenant than its own.
   * @example
   * await app.tenant('acme').configure({ runsPerSecond: 10 });
   */
  tenant(name: string): TenantHandle;
  /** Yields all tenants, by name. It needs an admin key. */
  tenants(): AsyncGenerator<ListedTenant, void>;
  /** Yields the usage of every tenant that has ever had any, by name. It needs an admin key. */
  usageByTenant(period?: UsagePeriod): AsyncGenerator<TenantUsage, void>;
  /** Finishes the tool calls and requests in flight, and disconnects. A `result` that still waits rejects with APP_CLOSED. */
  close(): Promise<void>;
}
