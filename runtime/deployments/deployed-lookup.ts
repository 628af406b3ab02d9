/** Finds deployed workflows and actors. A node loads a tenant's catalog and code only when they are used. */
import {
  type DeploymentVersion,
  failure,
  formatDeployment,
  keepNewest,
  LIMITS,
  nearest,
  type Ports,
  RequestCoalescer,
  type Result,
  resultOf,
  type SkillManifest,
  type SkillPackage,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { DeploymentLookup, IntendedRun, StartRouting } from '../../runs/index.ts';
import {
  type DefinedNames,
  type DeployedCode,
  type DeployedPackages,
  decompress,
  packagesOf,
} from '../../skills/index.ts';
import type { ActorSource, StoredActorCode } from './actor-source.ts';
import {
  allNames,
  type Catalog,
  deploymentIn,
  isAbandoned,
  isLocked,
  notDeployed,
  ownerOf,
  refused,
  shadowsLockedCode,
  type Upload,
  versionIn,
} from './catalog.ts';
import type { DeployedKinds, DeploymentStore } from './deployment-store.ts';
import { versionsForStart } from './start-routing.ts';

/** A node relies on its copy of a catalog for this long, unless the copy lacks what it looks for. */
export const CATALOG_VALID_MS = 500;
const CATALOGS_MAX = 1_000;
const UPLOADS_MAX = 10_000;
const CACHED_LENGTH_MAX = 2 * LIMITS.deploymentSourceBytes;
const NO_NAMES: DefinedNames = { workflows: [], actors: [] };

interface Cached {
  readonly packages: Promise<DeployedPackages>;
  length: number;
}

export interface LookupParts {
  readonly store: DeploymentStore;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  /** Returns the `NAME@VERSION` that each of a tenant's replicas runs. */
  readonly running: (tenant: string) => readonly string[];
  /** Asks a workflow's schema. Without it, every input counts as accepted. */
  readonly refusesInput?: ((run: IntendedRun) => Promise<Result<boolean>>) | undefined;
}

export class DeployedLookup implements DeploymentLookup {
  readonly #parts: LookupParts;
  readonly #reads: RequestCoalescer;
  readonly #catalogs = new Map<string, { readonly catalog: Catalog; readonly atMs: number }>();
  /** The least recently used comes first. */
  readonly #versions = new Map<string, Cached>();
  readonly #names = new Map<string, DefinedNames>();
  readonly #earlierFields = new Map<string, readonly string[] | undefined>();

  constructor(parts: LookupParts) {
    this.#parts = parts;
    this.#reads = new RequestCoalescer(parts.ports.timers);
  }

  readonly toStart: DeploymentLookup['toStart'] = (tenant, name, named, routing = {}) =>
    resultOf(async () => {
      // A caller that names a version must not thereby choose the code of a locked workflow.
      const id =
        named && !choosesLockedCode(await this.known(tenant), named, name, routing)
          ? named
          : undefined;
      const isOffered = (catalog: Catalog): boolean => {
        if (!id) return ownerOf(catalog, name) !== undefined;
        const record = versionIn(catalog, id);
        return record !== undefined && record.retiredAtMs === undefined;
      };
      const catalog = await this.#catalogWith(tenant, isOffered);
      if (id && !isOffered(catalog)) valueIn(notDeployed(id));
      const owner = id ? deploymentIn(catalog, id.name) : ownerOf(catalog, name);
      const candidates = (owner ? [owner] : catalog.deployments).flatMap((deployment) =>
        versionsForStart(deployment, id?.version, routing).map((version) => ({
          name: deployment.name,
          version,
        })),
      );
      // An actor is found only if no version has such a workflow, so that the caller can say what the name is.
      for (const sort of ['workflows', 'actors'] as const)
        for (const each of candidates) {
          if (!(await this.#namesIn(tenant, catalog, each))[sort].includes(name)) continue;
          const code = packageIn(await this.load(tenant, catalog, each), name);
          const { input } = routing;
          const mayStay =
            id &&
            input !== undefined &&
            each.version !== id.version &&
            (await this.#namesIn(tenant, catalog, id)).workflows.includes(name);
          if (!mayStay || !valueIn(await this.refusesInput({ tenant, code, input }))) return code;
          return packageIn(await this.load(tenant, catalog, id), name);
        }
      if (!id) return missing(name, currentNamesIn(catalog));
      packageIn(await this.load(tenant, catalog, id), name);
      const reason = `it has been withdrawn, and the current version has no workflow ${name}`;
      return valueIn<never>(refused(id, reason));
    });

  readonly inVersion: DeploymentLookup['inVersion'] = (tenant, name, id) =>
    resultOf(async () => {
      const catalog = await this.#catalogWith(tenant, (each) => versionIn(each, id));
      if (shadowsLockedCode(catalog, id, name)) return valueIn(await this.toStart(tenant, name));
      return packageIn(await this.load(tenant, catalog, id), name);
    });

  readonly defines: DeploymentLookup['defines'] = (tenant, name) =>
    resultOf(async () => ownerOf(await this.#catalogWith(tenant, () => true), name) !== undefined);

  /** Returns whether a workflow or an actor belongs to a locked deployment. Fails as the store does. */
  isLockedName(tenant: string, name: string): Promise<Result<boolean>> {
    return resultOf(async () => isLocked(ownerOf(await this.refresh(tenant), name)));
  }

  /** Returns the current version of the deployment that has a name. Fails with SKILL_NOT_FOUND, or as the store does. */
  async current(tenant: string, name: string): Promise<Result<DeployedPackages>> {
    const { preferred } = await this.actorSource(tenant, name, undefined);
    return preferred.ok ? success(preferred.value.packages) : preferred;
  }

  /** Returns the code for the turns of one actor. Its failure is SKILL_NOT_FOUND, or that of the store. */
  async actorSource(tenant: string, kind: string, key: string | undefined): Promise<ActorSource> {
    let catalog: Catalog | undefined;
    const preferred = await resultOf(async () => {
      catalog = await this.#catalogWith(tenant, (each) => ownerOf(each, kind));
      const owner = ownerOf(catalog, kind) ?? missing(kind, currentNamesIn(catalog));
      for (const version of versionsForStart(owner, undefined, { key })) {
        const id = { name: owner.name, version };
        const packages = await this.load(tenant, catalog, id);
        if (!packages.has(kind)) continue;
        // A workflow of this name must not hide a stored actor. Without one, the turn says that it is no actor.
        if (
          packages.get(kind)?.manifest.actor ||
          (await this.actorCode(tenant, catalog, kind)).length === 0
        )
          return { codeId: versionIn(catalog, id)?.id ?? '', packages };
      }
      return missing(kind, []);
    });
    return {
      preferred,
      stored: async () => (catalog ? this.actorCode(tenant, catalog, kind) : []),
    };
  }

  /** Lists the versions that have an actor, newest first. Another deployment may have had the kind before. */
  async actorCode(tenant: string, catalog: Catalog, kind: string): Promise<StoredActorCode[]> {
    const running = this.#parts.running(tenant);
    const found: StoredActorCode[] = [];
    for (const { name, current, ramp, versions } of catalog.deployments)
      for (const record of versions) {
        if (!(await this.namesOf(tenant, record)).actors.includes(kind)) continue;
        const id = { name, version: record.version };
        if (shadowsLockedCode(catalog, id, kind)) continue;
        found.push({
          id: formatDeployment(id),
          codeId: record.id,
          isWithdrawn: record.isWithdrawn === true,
          isAbandoned: isAbandoned(record),
          hasClients:
            [current, ramp?.version].includes(id.version) || running.includes(formatDeployment(id)),
          load: () => this.load(tenant, catalog, id),
        });
      }
    return found;
  }

  /** Returns the fields that the kind had when records did not list them yet. A deploy stores them before its code serves. */
  earlierFields(
    tenant: string,
    kind: string,
    codeId: string,
  ): Promise<Result<readonly string[] | undefined>> {
    return resultOf(async () => {
      const key = `${codeId} ${kind}`;
      if (this.#earlierFields.has(key)) return this.#earlierFields.get(key);
      const fields = await this.#parts.store.earlierFields(tenant, kind);
      keepNewest(this.#earlierFields, key, fields, UPLOADS_MAX);
      return fields;
    });
  }

  /** Returns the manifests of a tenant's current workflows. */
  workflows(tenant: string): Promise<Result<readonly SkillManifest[]>> {
    return resultOf(async () => {
      const catalog = await this.refresh(tenant);
      const all: SkillManifest[] = [];
      for (const { name, current: version } of catalog.deployments)
        all.push(...workflowsIn(await this.load(tenant, catalog, { name, version })));
      return all;
    });
  }

  /** Returns whether a workflow's schema refuses an input. Fails if the sandbox is unavailable. */
  async refusesInput(run: IntendedRun): Promise<Result<boolean>> {
    return this.#parts.refusesInput?.(run) ?? success(false);
  }

  /** Returns a tenant's catalog, which may be `CATALOG_VALID_MS` old. Rejects as the store does. */
  known(tenant: string): Promise<Catalog> {
    return this.#catalogWith(tenant, () => true);
  }

  /** Returns the actor kinds that only other tenants have deployed. */
  foreignKinds(tenant: string): Promise<Result<readonly string[]>> {
    return resultOf(async () => {
      const [kinds, catalog] = await Promise.all([this.#parts.store.kinds(), this.refresh(tenant)]);
      return Object.keys(kinds).filter((kind) => !ownerOf(catalog, kind));
    });
  }

  kinds(): Promise<Result<DeployedKinds>> {
    return resultOf(() => this.#parts.store.kinds());
  }

  /** Reads a catalog again. Concurrent callers share a read that starts after all their calls. */
  refresh(tenant: string): Promise<Catalog> {
    return this.#reads.ask(tenant, async () => {
      const atMs = this.#parts.ports.clock.monotonicMs();
      const catalog = await this.#parts.store.catalog(tenant);
      keepNewest(this.#catalogs, tenant, { catalog, atMs }, CATALOGS_MAX);
      return catalog;
    });
  }

  /** Returns no names once the code has been deleted. Rejects as the store does. */
  async namesOf(tenant: string, upload: Upload): Promise<DefinedNames> {
    const names = this.#names.get(upload.id) ?? (await this.#parts.store.names(tenant, upload));
    if (names) keepNewest(this.#names, upload.id, names, UPLOADS_MAX);
    return names ?? NO_NAMES;
  }

  /** Rejects with DEPLOYMENT_NOT_FOUND, or as the store does. */
  load(tenant: string, catalog: Catalog, id: DeploymentVersion): Promise<DeployedPackages> {
    const upload = versionIn(catalog, id) ?? valueIn<never>(notDeployed(id));
    const read = async (): Promise<DeployedPackages> => {
      try {
        const text =
          (await this.#parts.store.code(tenant, upload)) ?? valueIn<never>(notDeployed(id));
        const code = (await decompress(text)) as DeployedCode;
        cached.length = code.sources.reduce((sum, source) => sum + source.length, 0);
        this.#trim();
        const lock = upload.isLocked && { isLocked: upload.isLocked };
        return packagesOf(
          { name: id.name, version: id.version, access: upload.access, ...lock },
          code,
        );
      } catch (thrown) {
        this.#versions.delete(upload.id);
        throw thrown;
      }
    };
    const cached: Cached = this.#versions.get(upload.id) ?? { packages: read(), length: 0 };
    this.#versions.delete(upload.id);
    this.#versions.set(upload.id, cached);
    return cached.packages;
  }

  async #namesIn(tenant: string, catalog: Catalog, id: DeploymentVersion): Promise<DefinedNames> {
    const [deployment, upload] = [deploymentIn(catalog, id.name), versionIn(catalog, id)];
    if (deployment?.current === id.version) return deployment.defines;
    return upload ? this.namesOf(tenant, upload) : NO_NAMES;
  }

  async #catalogWith(tenant: string, has: (catalog: Catalog) => unknown): Promise<Catalog> {
    const known = this.#catalogs.get(tenant);
    if (!known || !has(known.catalog)) return this.refresh(tenant);
    if (this.#parts.ports.clock.monotonicMs() - known.atMs < CATALOG_VALID_MS) return known.catalog;
    // While the store elects a leader, work continues with the last known version.
    return this.refresh(tenant).catch(() => known.catalog);
  }

  #trim(): void {
    let total = [...this.#versions.values()].reduce((sum, { length }) => sum + length, 0);
    for (const [key, { length }] of this.#versions) {
      if (total <= CACHED_LENGTH_MAX) return;
      total -= length;
      this.#versions.delete(key);
    }
  }
}

export const workflowsIn = (packages: DeployedPackages): readonly SkillManifest[] =>
  [...packages.values()].flatMap(({ manifest }) => (manifest.workflow ? manifest : []));

/** Returns the sorted names of the workflows that an event starts. */
export const subscribersOf = (workflows: readonly SkillManifest[], event: string): string[] =>
  workflows.flatMap(({ name, workflow }) => (workflow?.on?.includes(event) ? name : [])).sort();

/** Only a run that has been promised to a locked version may name one, because the platform decides which serves. */
function choosesLockedCode(
  catalog: Catalog,
  id: DeploymentVersion,
  name: string,
  { isAccepted, isRouted }: StartRouting,
): boolean {
  return isAccepted || isRouted
    ? shadowsLockedCode(catalog, id, name)
    : isLocked(ownerOf(catalog, name));
}

const currentNamesIn = ({ deployments }: Catalog): readonly string[] =>
  deployments.flatMap(({ defines }) => allNames(defines));

const packageIn = (packages: DeployedPackages, name: string): SkillPackage =>
  packages.get(name) ?? missing(name, [...packages.keys()]);

const missing = (skill: string, known: readonly string[]): never =>
  valueIn<never>(failure('SKILL_NOT_FOUND', { skill, nearest: nearest(skill, known) }));
