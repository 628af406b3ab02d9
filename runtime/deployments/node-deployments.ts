/** Deploys, lists, rolls out and removes the deployments of tenants. */
import {
  type DeploymentImpact,
  type DeploymentResult,
  type DeploymentVersion,
  errorOf,
  failure,
  formatDeployment,
  hasGuards,
  KeyedMutex,
  type Log,
  type RemovalResult,
  type Result,
  resultOf,
  type SourceFiles,
  sleep,
  type TenantId,
  type ToolAccess,
  type VersionOutcomes,
  valueIn,
  within,
} from '../../contracts/index.ts';
import { refuseBeforeUpgrade } from '../../runs/index.ts';
import {
  type DefinedNames,
  type DeployedCode,
  decompress,
  reusesContext,
} from '../../skills/index.ts';
import type { AuditEvent } from '../policy/audit-operator.ts';
import {
  type Catalog,
  deploymentIn,
  existingDeployment,
  isLocked,
  isStoredFor,
  mayLock,
  notDeployed,
  type Rights,
  refuse,
  refused,
  refuseLocked,
  refuseRollout,
  refuseWeakerKey,
  storedVersion,
  versionIn,
  wantedVersion,
} from './catalog.ts';
import { ChangeReports, REPORT_MS } from './change-reports.ts';
import { type ReuseRules, refuseOtherSetting, refuseReuse } from './context-reuse.ts';
import { CATALOG_VALID_MS, DeployedLookup, type LookupParts } from './deployed-lookup.ts';
import { EventRoutes } from './event-routes.ts';
import { refuseSubscriptions } from './failure-subscriptions.ts';
import { impactOfLeftOut } from './impact.ts';
import { LiveWork, type LiveWorkParts } from './live-work.ts';
import {
  compareVersions,
  type OutcomeSources,
  outcomesOf,
  type VersionComparison,
} from './outcomes.ts';
import {
  makeCurrent,
  mayStartRamp,
  type NamedVersion,
  promote,
  ramp,
  refuseWithdrawn,
  successorOf,
  whyOverruled,
  withdraw,
} from './rollout.ts';
import { type DeployRequest, type RequestedVersion, type UploadParts, Uploads } from './uploads.ts';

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
  readonly isLocked?: boolean;
  readonly ramp?: { readonly version: string; readonly share: number };
  readonly versions: readonly (DefinedNames & {
    readonly version: string;
    readonly deployedAt: string;
    readonly replicas: number;
    readonly isWithdrawn?: boolean;
    readonly reuseContext?: boolean;
    readonly outcomes?: VersionOutcomes;
  })[];
}

export interface NodeDeploymentsParts
  extends UploadParts,
    ReuseRules,
    Omit<LiveWorkParts, 'lookup'>,
    Pick<LookupParts, 'refusesInput'> {
  readonly log: Pick<Log, 'info' | 'warn'>;
  readonly isInCluster: boolean;
  /** Prepares the failure events for the subscribers of a new version. Rejects if that is not durable. */
  readonly subscribe?: ((tenant: string, code: DeployedCode) => Promise<void>) | undefined;
  /** Lists the replicas of the cluster. */
  readonly replicas: () => readonly RunningVersion[];
  readonly outcomes: OutcomeSources;
  readonly audit: (event: AuditEvent) => Promise<void>;
}

/** Nodes of an earlier data format ignore ramps and withdrawals. */
const ROLLOUT_FORMAT = 6;
const ADMIN: Rights = { access: 'all' };

export class NodeDeployments {
  readonly lookup: DeployedLookup;
  readonly events: EventRoutes;
  readonly work: LiveWork;
  /** The tenants whose catalogs this node has changed, until they have nothing left to delete. */
  readonly changedTenants = new Set<string>();
  readonly #parts: NodeDeploymentsParts;
  readonly #uploads: Uploads;
  readonly #reports: ChangeReports;
  /** Of the replicas that upload one version to this node at once, only the first has it evaluated. */
  readonly #oneAtATime = new KeyedMutex();

  constructor(parts: NodeDeploymentsParts) {
    const { store, ports, refusesInput } = parts;
    this.#parts = parts;
    this.lookup = new DeployedLookup({
      store,
      ports,
      refusesInput,
      running: (tenant) => this.#running(tenant),
    });
    this.events = new EventRoutes(this.lookup);
    this.work = new LiveWork({ ...parts, lookup: this.lookup });
    this.#reports = new ChangeReports(this.work, this.lookup, ports.timers);
    this.#uploads = new Uploads(parts, (tenant, change) => this.#change(tenant, change));
  }

  /**
   * Stores a version unless it exists, and lets it serve as the request says. Fails with DEPLOYMENT_NOT_FOUND if that needs
   * `code`, with ARGUMENT_INVALID or DEPLOYMENT_REFUSED, or as `build`, `admit` and the store do.
   */
  deploy(tenant: string, given: DeployRequest): Promise<Result<DeploymentResult>> {
    const guard = this.#parts.tenants?.guardAgainstDeletion(tenant);
    return resultOf(async () => {
      this.#checkRollout(given);
      const request = await this.#withLock(tenant, given);
      const receive = async () => {
        const requested = await this.#uploads.read(tenant, request, guard);
        const { code, ...id } = requested;
        const before = await this.#parts.store.catalog(tenant);
        this.#checkReuse(request, requested, before);
        const unfit = code && refuseSubscriptions(tenant, code, this.#parts.format());
        if (unfit) valueIn(unfit);
        if (code?.definitions.some(({ manifest }) => hasGuards(manifest)))
          refuse(refuseBeforeUpgrade('guards', this.#parts.format()));
        if (request.dryRun) return { requested, before };
        if (code) await this.#parts.subscribe?.(tenant, code);
        await this.#keepEarlierFields(tenant, before, id);
        if (code) await this.#uploads.add(tenant, { ...request, ...id }, code);
        return { requested, before };
      };
      // A rollback does not wait for the builds of other requests.
      const { requested, before } = await (hasContent(request)
        ? this.#oneAtATime.take(tenant, receive)
        : receive());
      if (request.dryRun && requested.code)
        return this.#reports.ofNewCode(tenant, before, request, requested, requested.code);
      const apply = (catalog: Catalog) => this.#apply(tenant, catalog, request, requested);
      const draft = request.dryRun ? structuredClone(before) : undefined;
      if (draft) await apply(draft);
      const after = draft ?? (await this.#change(tenant, apply));
      const { defines, ...id } = await this.#named(tenant, after, requested);
      if (!draft) await this.#auditChange(tenant, id, request, before, after);
      const { current } = existingDeployment(after, id.name);
      const impact = await this.#reports.ofChange(tenant, before, after, id.name, request.dryRun);
      const overruled = request.keepsCurrent === false ? whyOverruled(after, id) : [];
      return {
        ...id,
        ...defines,
        current,
        impact: [...overruled, ...impactOfLeftOut(requested.code), ...impact],
      };
    });
  }

  list(tenant: string): Promise<Result<readonly DeploymentReport[]>> {
    return resultOf(async () => {
      const [catalog, running] = [await this.#parts.store.catalog(tenant), this.#running(tenant)];
      const reports = catalog.deployments.map(
        async ({ name, current, isPinned, ramp, versions }) => {
          const described = versions.map(
            async ({ version, deployedAtMs, isWithdrawn, reuseContext, ...upload }) => ({
              version,
              deployedAt: new Date(deployedAtMs).toISOString(),
              replicas: running.filter((each) => each === formatDeployment({ name, version }))
                .length,
              ...(isWithdrawn && { isWithdrawn }),
              ...(reuseContext && { reuseContext }),
              ...(await this.lookup.namesOf(tenant, upload)),
            }),
          );
          return {
            name,
            current,
            isPinned,
            ...(isLocked(deploymentIn(catalog, name)) && { isLocked: true }),
            ...(ramp && { ramp: { version: ramp.version, share: ramp.share } }),
            versions: await Promise.all(described),
          };
        },
      );
      return Promise.all(reports);
    });
  }

  /** Returns the outcomes of the last hour by `NAME@VERSION`. Fails as a count of runs does. */
  outcomes(tenant: string): Promise<Result<Readonly<Record<string, VersionOutcomes>>>> {
    const { store, outcomes, ports } = this.#parts;
    return resultOf(async () =>
      outcomesOf(outcomes, ports.clock, tenant, await store.catalog(tenant), this.#running(tenant)),
    );
  }

  /** Compares the recent outcomes of versions, given as `NAME@VERSION`, with those of the versions that they replace. */
  compare(tenant: string, ids: readonly string[]): Promise<Result<readonly VersionComparison[]>> {
    const { store, outcomes, ports } = this.#parts;
    return resultOf(async () =>
      compareVersions(outcomes, ports.clock, tenant, await store.catalog(tenant), ids),
    );
  }

  /** Returns the uploaded files of a version, by default the current one. Fails with DEPLOYMENT_NOT_FOUND or DEPLOYMENT_REFUSED. */
  files(
    tenant: string,
    name: string,
    version?: string,
    rights: Rights = ADMIN,
  ): Promise<Result<SourceFiles | null>> {
    return resultOf(async () => {
      const { store } = this.#parts;
      const catalog = await store.catalog(tenant);
      const id = { name, version: version ?? existingDeployment(catalog, name).current };
      refuse(refuseLocked(catalog, id, rights));
      const text =
        (await store.code(tenant, storedVersion(catalog, id))) ?? valueIn<never>(notDeployed(id));
      return ((await decompress(text)) as DeployedCode).files ?? null;
    });
  }

  /** Makes a version current until a new one is uploaded. With null, the replicas decide again. */
  pin(
    tenant: string,
    name: string,
    version: string | null,
    by: string,
    rights: Rights = ADMIN,
  ): Promise<Result<{ readonly name: string; readonly impact: readonly DeploymentImpact[] }>> {
    return resultOf(async () => {
      const running = this.#running(tenant);
      const before = await this.#parts.store.catalog(tenant);
      if (version !== null) await this.#keepEarlierFields(tenant, before, { name, version });
      const after = await this.#change(tenant, async (catalog) => {
        refuse(refuseRollout(catalog, { name, version: version ?? '' }, rights));
        existingDeployment(catalog, name).isPinned = version !== null;
        if (version === null) await this.#follow(tenant, catalog, name, running);
        else makeCurrent(catalog, await this.#named(tenant, catalog, { name, version }));
      });
      await this.#parts.audit({ type: 'deployment.pinned', body: { tenant, name, version, by } });
      return { name, impact: await this.#reports.ofChange(tenant, before, after, name) };
    });
  }

  /** Deletes a deployment and frees its names. The state of its actors stays, and the result says what is left without code. */
  remove(
    tenant: string,
    name: string,
    by: string,
    access: ToolAccess = 'all',
    isPlatform = false,
  ): Promise<Result<RemovalResult & { readonly name: string }>> {
    return resultOf(async () => {
      const impact = await this.#reports.ofRemoval(
        tenant,
        await this.#parts.store.catalog(tenant),
        name,
      );
      const inUse = await this.#openRunOf(tenant, name);
      await this.#change(tenant, (catalog) => {
        const removed = existingDeployment(catalog, name);
        refuse(
          refuseWeakerKey(catalog, { name, version: removed.current }, { access, isPlatform }),
        );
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
      return { name, impact };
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

  /** An upload of the platform to a locked deployment is locked too. */
  async #withLock(tenant: string, request: DeployRequest): Promise<DeployRequest> {
    const { name, version = '', isLocked: wanted } = request;
    const id = { name, version };
    if (wanted && !mayLock(request)) refuse(refused(id, 'only an admin key can lock a deployment'));
    if (wanted) refuse(refuseBeforeUpgrade('isLocked', this.#parts.format()));
    if (wanted !== undefined && !hasContent(request))
      refuse(
        failure('ARGUMENT_INVALID', {
          argument: 'isLocked',
          found: 'no upload',
          expected: '`files` or `code` as well',
        }),
      );
    if (wanted || !hasContent(request) || !mayLock(request)) return request;
    if (!isLocked(deploymentIn(await this.#parts.store.catalog(tenant), name))) return request;
    if (wanted === false) refuse(refused(id, 'it stays locked until it is deleted'));
    return { ...request, isLocked: true };
  }

  #checkRollout(request: DeployRequest): void {
    const { name, version = '', share, withdraws, keepsCurrent } = request;
    const invalid = (argument: string, found: string, expected: string): void =>
      refuse(failure('ARGUMENT_INVALID', { argument, found, expected }));
    if (withdraws && (hasContent(request) || share !== undefined || keepsCurrent !== undefined))
      invalid('withdraws', 'code, `share` or `keepsCurrent` as well', 'only `name` and `version`');
    if (keepsCurrent && share !== undefined)
      invalid('share', '`keepsCurrent` as well', 'one of them');
    if ((withdraws || share !== undefined) && this.#parts.format() < ROLLOUT_FORMAT)
      refuse(
        refused(
          { name, version },
          'nodes of the previous release would ignore a ramp or a withdrawal. Run `skein upgrade finalize` first',
        ),
      );
  }

  /** A stored version stays usable, so that a rollback never depends on the node that gets the request. */
  #checkReuse(request: DeployRequest, { code, ...id }: RequestedVersion, catalog: Catalog): void {
    if (!code && !versionIn(catalog, id)) return;
    const isReused = code ? reusesContext(code) : storedVersion(catalog, id).reuseContext === true;
    refuse(refuseOtherSetting(request.reuseContext, isReused));
    if (code && isReused) refuse(refuseReuse(id, this.#parts));
  }

  /** Edits a draft of the catalog, which has the version by now. */
  async #apply(
    tenant: string,
    catalog: Catalog,
    request: DeployRequest,
    { name, version }: DeploymentVersion,
  ): Promise<void> {
    const { keepsCurrent, share, withdraws } = request;
    const [id, running] = [{ name, version }, this.#running(tenant)];
    // Only a replica that connects sends `keepsCurrent`. It offers its version, and overrules no operator.
    if (keepsCurrent !== undefined) {
      if (!isStoredFor(catalog, id, request)) refuse(notDeployed(id));
      delete storedVersion(catalog, id).retiredAtMs;
      if (keepsCurrent || refuseWeakerKey(catalog, id, request)) return;
      if (share === undefined)
        return this.#follow(tenant, catalog, name, [formatDeployment(id), ...running]);
      if (mayStartRamp(catalog, id)) ramp(catalog, await this.#named(tenant, catalog, id), share);
      return;
    }
    const named = await this.#named(tenant, catalog, id);
    const deployment = existingDeployment(catalog, name);
    const isCurrent = deployment.current === version;
    const weaker = (hasContent(request) ? refuseWeakerKey : refuseRollout)(catalog, id, request);
    if (weaker && isCurrent && !withdraws && share === undefined) return;
    refuse(weaker);
    if (withdraws) {
      const successor = { name, version: successorOf(deployment, version) };
      return withdraw(catalog, id, await this.#named(tenant, catalog, successor), running);
    }
    if (hasContent(request)) refuseWithdrawn(catalog, id);
    // A repeated deploy of the current code is no decision about another version's ramp.
    if (isCurrent && hasContent(request) && deployment.ramp) return;
    if (share === undefined) return promote(catalog, named, running);
    // The first version of a deployment has no other to share the work with.
    if (!(isCurrent && hasContent(request))) ramp(catalog, named, share);
  }

  /** Every replica deploys its version when it connects, which is recorded only if it changes something. */
  async #auditChange(
    tenant: string,
    { name, version }: DeploymentVersion,
    request: DeployRequest,
    before: Catalog,
    after: Catalog,
  ): Promise<void> {
    const { by = null, share, withdraws, keepsCurrent } = request;
    const isRollout = !hasContent(request) && keepsCurrent === undefined;
    const [earlier, later] = [before, after].map((catalog) => {
      const { current, ramp } = deploymentIn(catalog, name) ?? {};
      const isStored = versionIn(catalog, { name, version }) !== undefined;
      return [isStored, current === version, ramp?.version === version && ramp.share].join();
    });
    if (!isRollout && earlier === later) return;
    const rollout = withdraws ? 'withdrawn' : share === undefined ? 'promoted' : 'ramped';
    const change = isRollout ? rollout : 'deployed';
    const body = { tenant, name, version, ...(share !== undefined && { share }), by };
    await this.#parts.audit({ type: `deployment.${change}`, body });
  }

  async #keepEarlierFields(tenant: string, catalog: Catalog, id: DeploymentVersion): Promise<void> {
    const deployment = deploymentIn(catalog, id.name);
    if (!deployment || deployment.current === id.version) return;
    // A rollback must work even if the current code cannot be executed.
    const kept = this.work
      .keepEarlierFields(tenant as TenantId, catalog, deployment)
      .catch((thrown) =>
        this.#parts.log.warn('actors of data format 5 may not get the defaults of new fields', {
          tenant,
          deployment: id.name,
          error: errorOf(thrown),
        }),
      );
    await within(this.#parts.ports.timers, REPORT_MS, kept);
  }

  async #follow(
    tenant: string,
    catalog: Catalog,
    name: string,
    running: readonly string[],
  ): Promise<void> {
    const deployment = existingDeployment(catalog, name);
    const version = wantedVersion(deployment, running);
    if (version !== deployment.current)
      makeCurrent(catalog, await this.#named(tenant, catalog, { name, version }));
  }

  /** Resolves once every node routes work as the change says. */
  async #change(tenant: string, change: (catalog: Catalog) => unknown): Promise<Catalog> {
    const { store, ports, log, isInCluster } = this.#parts;
    let before = { currents: [] as readonly string[], routing: '' };
    const catalog = await store.changeCatalog(tenant, (draft) => {
      before = { currents: currentsIn(draft), routing: routingOf(draft) };
      return change(draft);
    });
    this.changedTenants.add(tenant);
    await this.lookup.refresh(tenant);
    for (const deployment of currentsIn(catalog))
      if (!before.currents.includes(deployment))
        log.info('current version changed', { tenant, deployment });
    if (isInCluster && before.routing !== routingOf(catalog))
      await sleep(ports.timers, CATALOG_VALID_MS);
    return catalog;
  }

  async #openRunOf(tenant: string, name: string): Promise<string | undefined> {
    const { store, search } = this.#parts;
    for (const { version } of existingDeployment(await store.catalog(tenant), name).versions) {
      const [run] = valueIn(
        await search(tenant, formatDeployment({ name, version }), { isOpen: true }),
      );
      if (run) return run.runId;
    }
    return undefined;
  }

  async #named(
    tenant: string,
    catalog: Catalog,
    { name, version }: DeploymentVersion,
  ): Promise<NamedVersion> {
    const id = { name, version };
    const defines = await this.#parts.store.names(tenant, storedVersion(catalog, id));
    return { ...id, defines: defines ?? valueIn<never>(notDeployed(id)) };
  }

  #running(tenant: string): readonly string[] {
    return this.#parts
      .replicas()
      .flatMap((each) => (each.tenant === tenant ? each.deployment : []));
  }
}

const hasContent = ({ code, files, part }: DeployRequest): boolean =>
  (code ?? files ?? part) !== undefined;

const currentsIn = ({ deployments }: Catalog): readonly string[] =>
  deployments.map(({ name, current }) => formatDeployment({ name, version: current }));

/** Returns a text that changes with anything that decides where new work goes. */
const routingOf = ({ deployments }: Catalog): string =>
  JSON.stringify(
    deployments.map(({ name, current, ramp, versions }) => [
      name,
      current,
      ramp,
      versions.filter(({ isWithdrawn }) => isWithdrawn).map(({ version }) => version),
    ]),
  );
