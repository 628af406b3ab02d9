/** The types of a connected application. */

import type { AnyDurableActor, RemoteActorClient } from '../../contracts/authoring/actor/index.ts';
import type { DeclaredBy } from '../../contracts/authoring/declarations.ts';
import type { Workflow } from '../../contracts/authoring/workflow/index.ts';
import type { TenantUsage } from '../http/usage.ts';
import type { HandleOf, PublishOf, StartOptionsOf } from './declared-types.ts';
import type { ListedTenant, TenantAdmin } from './tenant-admin.ts';
import type { TenantApi } from './tenant-api.ts';
import type { UsagePeriod } from './usage.ts';

export type { MessageOptions, RunHandle, StartOptions } from './run-handle.ts';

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
