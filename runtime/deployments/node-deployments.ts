/** Accepts, lists, pins and removes the deployments of tenants. */
import {
  type BuiltDeployment,
  canonicalJson,
  type DeploymentPart,
  type DeploymentSummary,
  type DeploymentVersion,
  type Failure,
  failure,
  formatDeployment,
  KeyedMutex,
  type Log,
  type Ports,
  type Result,
  resultOf,
  type SourceFiles,
  sleep,
  type ToolAccess,
  valueIn,
} from '../../contracts/index.ts';
import type { RunFilter } from '../../runs/index.ts';
import {
  compress,
  type DefinedNames,
  type DeployedCode,
  decompress,
  namesIn,
  versionOf,
} from '../../skills/index.ts';
import type { AuditEvent } from '../policy/audit-operator.ts';
import type { NodeTenants } from '../tenants/node-tenants.ts';
import {
  type Catalog,
  deploymentIn,
  isStoredFor,
  notDeployed,
  refused,
  refuseSharedNames,
  refuseWeakerKey,
  type Upload,
  versionIn,
  wantedVersion,
} from './catalog.ts';
import { CATALOG_VALID_MS, DeployedLookup } from './deployed-lookup.ts';
import { chunksIn, type DeploymentStore } from './deployment-store.ts';
import { reserveParts, storePart } from './upload-parts.ts';
import { addKinds, refuseFull } from './upload-quotas.ts';

/** A connected replica, with the `NAME@VERSION` that it runs. */
export interface RunningVersion {
  readonly tenant: string;
  readonly deployment: string;
}

/** A deployment with its versions, of which the newest comes first. */
export interface DeploymentReport {
  readonly name: string;
  readonly current: string;
  readonly isPinned: boolean;
  readonly versions: readonly (DefinedNames & {
    readonly version: string;
    readonly deployedAt: string;
    readonly replicas: number;
  })[];
}

export interface DeployRequest {
  readonly name: string;
  readonly version?: string;
  readonly files?: SourceFiles;
  readonly code?: string;
  readonly part?: DeploymentPart;
  readonly keepsCurrent?: boolean;
  readonly access: ToolAccess;
  /** The code is a customer's, so its new actor kinds go to the shared type. */
  readonly isHosted?: boolean;
}

export interface NodeDeploymentsParts {
  readonly store: DeploymentStore;
  readonly ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly log: Pick<Log, 'info'>;
  readonly isInCluster: boolean;
  readonly tenants?: Pick<NodeTenants, 'sharedKindsOf' | 'addSharedKinds' | 'guardAgainstDeletion'>;
  /** Finds a run of a `NAME@VERSION`. It fails unless all nodes answer. */
  readonly search: (
    tenant: string,
    id: string,
    which: Pick<RunFilter, 'isOpen' | 'state'>,
  ) => Promise<Result<readonly { readonly runId: string }[]>>;
  /** Bundles source files with the packages that the tenant is offered. */
  readonly build: (tenant: string, files: SourceFiles) => Promise<Result<BuiltDeployment>>;
  /** Reads an upload in the sandbox, and applies the operator's rules to it. */
  readonly admit: (tenant: string, upload: BuiltDeployment) => Promise<Result<DeployedCode>>;
  /** Lists the replicas of the cluster. */
  readonly replicas: () => readonly RunningVersion[];
  readonly audit: (event: AuditEvent) => Promise<void>;
}

/** An upload that has not finished after this time is deleted. */
export const UPLOAD_MS_MAX = 600_000;

/** The parts of an upload are deleted this long after the latest one. */
const PARTS_KEPT_MS = 180_000;

export class NodeDeployments {
  readonly lookup: DeployedLookup;
  /** The tenants whose catalogs this node has changed, until they have nothing left to delete. */
  readonly changedTenants = new Set<string>();
  readonly #parts: NodeDeploymentsParts;
  /** Of the replicas that upload one version to this node at once, only the first has it evaluated. */
  readonly #uploads = new KeyedMutex();

  constructor(parts: NodeDeploymentsParts) {
    this.#parts = parts;
    this.lookup = new DeployedLookup(parts.store, parts.ports);
  }

  /**
   * Stores a version unless it exists. Fails with DEPLOYMENT_NOT_FOUND if that needs `code`, with
   * DEPLOYMENT_REFUSED, or as `build`, `admit` and the store do.
   */
  deploy(tenant: string, request: DeployRequest): Promise<Result<DeploymentSummary>> {
    const { keepsCurrent, access } = request;
    const guard = this.#parts.tenants?.guardAgainstDeletion(tenant);
    return resultOf(async () => {
      const id = await this.#uploads.take(tenant, async () =>
        this.#store(tenant, await this.#joined(tenant, request, guard), guard),
      );
      const running = [formatDeployment(id), ...this.#running(tenant)];
      const catalog = await this.#change(tenant, async (catalog) => {
        if (!isStoredFor(catalog, id, access)) refuse(notDeployed(id));
        delete stored(catalog, id).retiredAtMs;
        if (keepsCurrent || refuseWeakerKey(catalog, id, access)) return;
        await this.#follow(tenant, catalog, id.name, running);
      });
      return { ...id, ...(await this.#namesOf(tenant, catalog, id)) };
    });
  }

  list(tenant: string): Promise<Result<readonly DeploymentReport[]>> {
    return resultOf(async () => {
      const { store } = this.#parts;
      const [catalog, running] = [await store.catalog(tenant), this.#running(tenant)];
      const reports = catalog.deployments.map(async ({ name, current, isPinned, versions }) => {
        const described = versions.map(async ({ version, deployedAtMs, ...upload }) => ({
          version,
          deployedAt: new Date(deployedAtMs).toISOString(),
          replicas: running.filter((each) => each === formatDeployment({ name, version })).length,
          ...((await store.names(tenant, upload)) ?? { workflows: [], actors: [] }),
        }));
        return { name, current, isPinned, versions: await Promise.all(described) };
      });
      return Promise.all(reports);
    });
  }

  /** Returns the uploaded files of a version, by default the current one. Fails with DEPLOYMENT_NOT_FOUND. */
  files(tenant: string, name: string, version?: string): Promise<Result<SourceFiles | null>> {
    return resultOf(async () => {
      const { store } = this.#parts;
      const catalog = await store.catalog(tenant);
      const id = { name, version: version ?? existing(catalog, name).current };
      const text =
        (await store.code(tenant, stored(catalog, id))) ?? valueIn<never>(notDeployed(id));
      return ((await decompress(text)) as DeployedCode).files ?? null;
    });
  }

  /** Makes a version current until a new one is uploaded. With null, the replicas decide again. */
  pin(tenant: string, name: string, version: string | null, by: string): Promise<Result<unknown>> {
    return resultOf(async () => {
      const running = this.#running(tenant);
      await this.#change(tenant, async (catalog) => {
        existing(catalog, name).isPinned = version !== null;
        if (version === null) await this.#follow(tenant, catalog, name, running);
        else await this.#makeCurrent(tenant, catalog, { name, version });
      });
      await this.#parts.audit({ type: 'deployment.pinned', body: { tenant, name, version, by } });
      return { name };
    });
  }

  /** Deletes a deployment and frees its names. The state of its actors stays. */
  remove(
    tenant: string,
    name: string,
    by: string,
    access: ToolAccess = 'all',
  ): Promise<Result<unknown>> {
    return resultOf(async () => {
      const inUse = await this.#openRunOf(tenant, name);
      await this.#change(tenant, (catalog) => {
        const removed = existing(catalog, name);
        refuse(refuseWeakerKey(catalog, { name, version: removed.current }, access));
        if (inUse)
          refuse(
            refused(
              { name, version: removed.current },
              `it cannot be removed while the run ${inUse} is unfinished`,
            ),
          );
        catalog.deployments = catalog.deployments.filter((each) => each !== removed);
        catalog.garbage.push(
          ...removed.versions.map(({ id, chunks }) => ({ id, chunks, dueAtMs: 0 })),
        );
      });
      await this.#parts.audit({ type: 'deployment.removed', body: { tenant, name, by } });
      return { name };
    });
  }

  /** Makes the newest of the `running` versions current, unless another has replaced the version `from`. */
  async followReplicas(
    tenant: string,
    from: DeploymentVersion,
    running: readonly string[],
  ): Promise<void> {
    await this.#change(tenant, async (catalog) => {
      if (deploymentIn(catalog, from.name)?.current === from.version)
        await this.#follow(tenant, catalog, from.name, running);
    });
  }

  /** Returns the request with the content of all its parts. Fails with DEPLOYMENT_NOT_FOUND while one is missing. */
  async #joined(
    tenant: string,
    { part, ...request }: DeployRequest,
    guard?: () => void,
  ): Promise<DeployRequest> {
    if (!part) return request;
    if ((request.code ?? request.files) !== undefined) refuse(invalidUpload('`part` as well'));
    const { store, ports } = this.#parts;
    const dueAtMs = Math.floor(ports.clock.wallMs()) + PARTS_KEPT_MS;
    guard?.();
    await this.#change(tenant, (catalog) => reserveParts(catalog, part, dueAtMs));
    const content = await storePart(store, tenant, part);
    if (!content) refuse(notDeployed({ name: request.name, version: request.version ?? '' }));
    return { ...request, ...content };
  }

  /** Stores the code of a request, if it has any that is new, and returns its version. */
  async #store(
    tenant: string,
    request: DeployRequest,
    guard?: () => void,
  ): Promise<DeploymentVersion> {
    const { store, build, admit } = this.#parts;
    const { name, files, access } = request;
    if (files && (request.version ?? request.code) !== undefined) refuse(invalidUpload('both'));
    guard?.();
    const { version, code } = files ? valueIn(await build(tenant, files)) : request;
    if (version === undefined) return valueIn<never>(invalidUpload('neither'));
    // An editor reads the files back, so even a change that leaves the bundles alike is a new version.
    const id = { name, version: files ? versionOf(canonicalJson([version, files])) : version };
    if (code === undefined || isStoredFor(await store.catalog(tenant), id, access)) return id;
    const admitted = valueIn(await admit(tenant, { name, version, code }));
    guard?.();
    await this.#add(tenant, { ...request, ...id }, { ...admitted, files });
    return id;
  }

  /** The code counts as garbage until it is whole, so that a crash leaves nothing behind. */
  async #add(
    tenant: string,
    built: DeployRequest & DeploymentVersion,
    code: DeployedCode,
  ): Promise<void> {
    const { store, ports, tenants } = this.#parts;
    const { name, version, access, keepsCurrent } = built;
    const [defines, text] = [namesIn(code), await compress(code)];
    const id = Buffer.from(ports.random.bytes(12)).toString('base64url');
    const upload: Upload = { id, chunks: chunksIn(text) };
    const deployedAtMs = Math.floor(ports.clock.wallMs());
    const before = await this.#change(tenant, (catalog) => {
      refuse(refuseWeakerKey(catalog, built, access) ?? refuseSharedNames(catalog, built, defines));
      refuse(refuseFull(catalog, built, defines, upload));
      catalog.garbage.push({ ...upload, dueAtMs: deployedAtMs + UPLOAD_MS_MAX });
    });
    const known = before.deployments.flatMap((each) => each.defines.actors);
    const added = defines.actors.filter((kind) => !known.includes(kind));
    if (built.isHosted) await tenants?.addSharedKinds(tenant, added);
    const shared = tenants?.sharedKindsOf(tenant) ?? [];
    await store.changeKinds((kinds) => {
      const problem = addKinds(kinds, code, tenant, deployedAtMs, shared);
      if (problem) refuse(refused(built, problem));
    });
    await store.writeCode(tenant, upload, text, defines);
    await this.#change(tenant, async (catalog) => {
      // Another node has stored the same version meanwhile, so this copy stays garbage.
      if (isStoredFor(catalog, built, access)) return;
      if (ports.clock.wallMs() - deployedAtMs > UPLOAD_MS_MAX / 2)
        refuse(failure('OVERLOADED', { reason: 'storing the deployment took too long' }));
      refuse(refuseWeakerKey(catalog, built, access));
      catalog.garbage = catalog.garbage.filter((each) => each.id !== id);
      const weaker = versionIn(catalog, built);
      if (weaker) {
        catalog.garbage.push({
          id: weaker.id,
          chunks: weaker.chunks,
          dueAtMs: deployedAtMs + UPLOAD_MS_MAX,
        });
        return void Object.assign(weaker, upload, { access });
      }
      if (!deploymentIn(catalog, name))
        catalog.deployments.push({
          name,
          current: version,
          defines,
          isPinned: false,
          versions: [],
        });
      const deployment = existing(catalog, name);
      const record = { version, deployedAtMs, access, ...upload };
      if (keepsCurrent && deployment.current !== version)
        return void deployment.versions.push(record);
      deployment.isPinned = false;
      deployment.versions.unshift(record);
      await this.#makeCurrent(tenant, catalog, built);
    });
  }

  async #follow(
    tenant: string,
    catalog: Catalog,
    name: string,
    running: readonly string[],
  ): Promise<void> {
    const deployment = existing(catalog, name);
    const version = wantedVersion(deployment, running);
    if (version !== deployment.current) await this.#makeCurrent(tenant, catalog, { name, version });
  }

  async #makeCurrent(tenant: string, catalog: Catalog, id: DeploymentVersion): Promise<void> {
    const defines = await this.#namesOf(tenant, catalog, id);
    refuse(refuseSharedNames(catalog, id, defines));
    delete stored(catalog, id).retiredAtMs;
    Object.assign(existing(catalog, id.name), { current: id.version, defines });
  }

  /** Resolves once no node uses a version that the change has replaced as the current one. */
  async #change(tenant: string, change: (catalog: Catalog) => unknown): Promise<Catalog> {
    const { store, ports, log, isInCluster } = this.#parts;
    const currentIn = ({ deployments }: Catalog): string[] =>
      deployments.map(({ name, current }) => formatDeployment({ name, version: current }));
    let before: readonly string[] = [];
    const catalog = await store.changeCatalog(tenant, (draft) => {
      before = currentIn(draft);
      return change(draft);
    });
    this.changedTenants.add(tenant);
    await this.lookup.refresh(tenant);
    const after = currentIn(catalog);
    for (const deployment of after)
      if (!before.includes(deployment)) log.info('current version changed', { tenant, deployment });
    if (isInCluster && before.some((each) => !after.includes(each)))
      await sleep(ports.timers, CATALOG_VALID_MS);
    return catalog;
  }

  async #openRunOf(tenant: string, name: string): Promise<string | undefined> {
    const { store, search } = this.#parts;
    for (const { version } of existing(await store.catalog(tenant), name).versions) {
      const [run] = valueIn(
        await search(tenant, formatDeployment({ name, version }), { isOpen: true }),
      );
      if (run) return run.runId;
    }
    return undefined;
  }

  async #namesOf(tenant: string, catalog: Catalog, id: DeploymentVersion): Promise<DefinedNames> {
    const names = await this.#parts.store.names(tenant, stored(catalog, id));
    return names ?? valueIn<never>(notDeployed(id));
  }

  #running(tenant: string): readonly string[] {
    return this.#parts
      .replicas()
      .flatMap((each) => (each.tenant === tenant ? each.deployment : []));
  }
}

const invalidUpload = (found: string): Failure =>
  failure('ARGUMENT_INVALID', {
    argument: 'body',
    found,
    expected: 'either `files`, or `version` with its `code`',
  });

const stored = (catalog: Catalog, id: DeploymentVersion) =>
  versionIn(catalog, id) ?? valueIn<never>(notDeployed(id));

const existing = (catalog: Catalog, name: string) =>
  deploymentIn(catalog, name) ?? valueIn<never>(notDeployed({ name, version: '' }));

function refuse(refusal: Failure | undefined): void {
  if (refusal) valueIn(refusal);
}
