/** Finds deployed workflows and actors. A node loads a tenant's catalog and code only when they are used. */
import {
  type DeploymentVersion,
  failure,
  keepNewest,
  LIMITS,
  nearest,
  type Ports,
  RequestCoalescer,
  type Result,
  resultOf,
  type SkillManifest,
  type SkillPackage,
  valueIn,
} from '../../contracts/index.ts';
import type { DeploymentLookup } from '../../runs/index.ts';
import {
  type DeployedCode,
  type DeployedPackages,
  decompress,
  packagesOf,
} from '../../skills/index.ts';
import { allNames, type Catalog, notDeployed, ownerOf, versionIn } from './catalog.ts';
import type { DeployedKinds, DeploymentStore } from './deployment-store.ts';

/** A node relies on its copy of a catalog for this long, unless the copy lacks what it looks for. */
export const CATALOG_VALID_MS = 500;
const CATALOGS_MAX = 1_000;
const CACHED_LENGTH_MAX = 2 * LIMITS.deploymentSourceBytes;

interface Cached {
  readonly packages: Promise<DeployedPackages>;
  length: number;
}

export class DeployedLookup implements DeploymentLookup {
  readonly #store: DeploymentStore;
  readonly #clock: Ports['clock'];
  readonly #reads: RequestCoalescer;
  readonly #catalogs = new Map<string, { readonly catalog: Catalog; readonly atMs: number }>();
  /** The least recently used comes first. */
  readonly #versions = new Map<string, Cached>();

  constructor(store: DeploymentStore, { clock, timers }: Pick<Ports, 'clock' | 'timers'>) {
    this.#store = store;
    this.#clock = clock;
    this.#reads = new RequestCoalescer(timers);
  }

  readonly toStart: DeploymentLookup['toStart'] = (tenant, name, id) =>
    resultOf(async () => {
      if (!id) return packageIn(await this.#current(tenant, name), name);
      const isOffered = (catalog: Catalog): boolean => {
        const record = versionIn(catalog, id);
        return record !== undefined && record.retiredAtMs === undefined;
      };
      const catalog = await this.#catalogWith(tenant, isOffered);
      if (!isOffered(catalog)) valueIn(notDeployed(id));
      return packageIn(await this.#load(tenant, catalog, id), name);
    });

  readonly inVersion: DeploymentLookup['inVersion'] = (tenant, name, id) =>
    resultOf(async () => {
      const catalog = await this.#catalogWith(tenant, (each) => versionIn(each, id));
      return packageIn(await this.#load(tenant, catalog, id), name);
    });

  /** Returns the current version of the deployment that has a name. Fails with SKILL_NOT_FOUND, or as the store does. */
  current(tenant: string, name: string): Promise<Result<DeployedPackages>> {
    return resultOf(() => this.#current(tenant, name));
  }

  /** Returns the manifests of a tenant's current workflows. */
  workflows(tenant: string): Promise<Result<readonly SkillManifest[]>> {
    return resultOf(async () => {
      const catalog = await this.refresh(tenant);
      const all: SkillPackage[] = [];
      for (const { name, current: version } of catalog.deployments)
        all.push(...(await this.#load(tenant, catalog, { name, version })).values());
      return all.flatMap(({ manifest }) => (manifest.workflow ? manifest : []));
    });
  }

  /** Returns the actor kinds that only other tenants have deployed. */
  foreignKinds(tenant: string): Promise<Result<readonly string[]>> {
    return resultOf(async () => {
      const [kinds, catalog] = await Promise.all([this.#store.kinds(), this.refresh(tenant)]);
      return Object.keys(kinds).filter((kind) => !ownerOf(catalog, kind));
    });
  }

  kinds(): Promise<Result<DeployedKinds>> {
    return resultOf(() => this.#store.kinds());
  }

  /** Reads a catalog again. Concurrent callers share a read that starts after all their calls. */
  refresh(tenant: string): Promise<Catalog> {
    return this.#reads.ask(tenant, async () => {
      const atMs = this.#clock.monotonicMs();
      const catalog = await this.#store.catalog(tenant);
      keepNewest(this.#catalogs, tenant, { catalog, atMs }, CATALOGS_MAX);
      return catalog;
    });
  }

  async #current(tenant: string, name: string): Promise<DeployedPackages> {
    const catalog = await this.#catalogWith(tenant, (each) => ownerOf(each, name));
    const owner = ownerOf(catalog, name);
    if (owner) return this.#load(tenant, catalog, { name: owner.name, version: owner.current });
    return missing(
      name,
      catalog.deployments.flatMap(({ defines }) => allNames(defines)),
    );
  }

  async #catalogWith(tenant: string, has: (catalog: Catalog) => unknown): Promise<Catalog> {
    const known = this.#catalogs.get(tenant);
    if (!known || !has(known.catalog)) return this.refresh(tenant);
    if (this.#clock.monotonicMs() - known.atMs < CATALOG_VALID_MS) return known.catalog;
    // While the store elects a leader, work continues with the last known version.
    return this.refresh(tenant).catch(() => known.catalog);
  }

  #load(tenant: string, catalog: Catalog, id: DeploymentVersion): Promise<DeployedPackages> {
    const upload = versionIn(catalog, id) ?? valueIn<never>(notDeployed(id));
    const read = async (): Promise<DeployedPackages> => {
      try {
        const text = (await this.#store.code(tenant, upload)) ?? valueIn<never>(notDeployed(id));
        const code = (await decompress(text)) as DeployedCode;
        cached.length = code.sources.reduce((sum, source) => sum + source.length, 0);
        this.#trim();
        return packagesOf({ name: id.name, version: id.version, access: upload.access }, code);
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

  #trim(): void {
    let total = [...this.#versions.values()].reduce((sum, { length }) => sum + length, 0);
    for (const [key, { length }] of this.#versions) {
      if (total <= CACHED_LENGTH_MAX) return;
      total -= length;
      this.#versions.delete(key);
    }
  }
}

const packageIn = (packages: DeployedPackages, name: string): SkillPackage =>
  packages.get(name) ?? missing(name, [...packages.keys()]);

const missing = (skill: string, known: readonly string[]): never =>
  valueIn<never>(failure('SKILL_NOT_FOUND', { skill, nearest: nearest(skill, known) }));
