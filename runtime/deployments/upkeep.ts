/** The periodic work on deployments: following the replicas, and deleting what nothing needs. */
import {
  type Clock,
  formatDeployment,
  keepNewest,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import {
  type Catalog,
  type DeploymentRecord,
  type VersionRecord,
  wantedVersion,
} from './catalog.ts';
import type { NodeDeployments, NodeDeploymentsParts } from './node-deployments.ts';
import { UPLOAD_MS_MAX } from './uploads.ts';

export interface UpkeepParts extends Pick<NodeDeploymentsParts, 'store' | 'replicas' | 'search'> {
  readonly deployments: NodeDeployments;
  readonly clock: Clock;
}

/** The replicas of the current version have this long to restart or to reconnect. */
export const ABSENCE_MS = 15_000;
/** A start that has found a version just before its retirement is recorded within this time. */
export const RETIRED_MS = 120_000;
/** An operator can always roll back to one of the newest versions. */
const VERSIONS_KEPT = 3;
/** Finding out that actors need a version reads all of them, so that finding is trusted for this long. */
export const NEEDED_MS = 3_600_000;
const NEEDED_MAX = 10_000;

/** Its methods reject if the store or a search fails. Several nodes may call them at once. */
export class DeploymentUpkeep {
  readonly #parts: UpkeepParts;
  /** Since when the replicas have called for each change of a current version. */
  #wantedSince = new Map<string, number>();
  /** When each upload was last found to be needed. */
  readonly #neededAtMs = new Map<string, number>();

  constructor(parts: UpkeepParts) {
    this.#parts = parts;
  }

  /** Makes the newest version that has a replica the current one. */
  async followReplicas(): Promise<void> {
    const { deployments, store, clock } = this.#parts;
    const before = this.#wantedSince;
    this.#wantedSince = new Map();
    await forEachTenant(this.#running(), async (tenant, running) => {
      for (const deployment of (await store.catalog(tenant)).deployments) {
        const { name, current: version } = deployment;
        const wanted = wantedVersion(deployment, running);
        if (wanted === version) continue;
        const change = [tenant, name, version, wanted].join(' ');
        const sinceMs = before.get(change) ?? clock.monotonicMs();
        this.#wantedSince.set(change, sinceMs);
        const isRollback = positionOf(deployment, wanted) > positionOf(deployment, version);
        if (isRollback && clock.monotonicMs() - sinceMs < ABSENCE_MS) continue;
        await deployments.followReplicas(tenant, { name, version }, running);
      }
    });
  }

  /**
   * Retires unused versions, and deletes those that have stayed unused. A node looks at the tenants that have
   * deployed through it, and the leader also at those with replicas, so an idle tenant costs nothing.
   */
  async deleteUnused(isLeader: boolean): Promise<void> {
    const { deployments, store } = this.#parts;
    const { changedTenants } = deployments;
    const all = this.#running();
    const tenants = new Map(isLeader ? all : []);
    for (const tenant of changedTenants) tenants.set(tenant, all.get(tenant) ?? []);
    await forEachTenant(tenants, async (tenant, running) => {
      const retired = await store.changeCatalog(tenant, (draft) =>
        this.#retire(tenant, draft, running),
      );
      const catalog = await this.#deleteGarbage(tenant, retired);
      const isDone =
        (await this.#releaseKinds(tenant, catalog)) &&
        catalog.garbage.length === 0 &&
        catalog.deployments.every(({ versions }) => versions.length <= VERSIONS_KEPT);
      if (isDone) changedTenants.delete(tenant);
    });
  }

  async #retire(tenant: string, catalog: Catalog, running: readonly string[]): Promise<void> {
    const nowMs = Math.floor(this.#parts.clock.wallMs());
    for (const deployment of catalog.deployments) {
      const { name, current, previous, ramp, versions } = deployment;
      const deleted: VersionRecord[] = [];
      const isNeeded = this.#neededIn(tenant, catalog, deployment);
      for (const record of versions.slice(VERSIONS_KEPT)) {
        const id = formatDeployment({ name, version: record.version });
        const isUsed =
          [current, previous, ramp?.version].includes(record.version) ||
          running.includes(id) ||
          (await this.#hasRuns(tenant, id)) ||
          (await isNeeded(record));
        if (isUsed) delete record.retiredAtMs;
        else if (record.retiredAtMs === undefined) record.retiredAtMs = nowMs;
        else if (nowMs - record.retiredAtMs >= RETIRED_MS) deleted.push(record);
      }
      deployment.versions = versions.filter((each) => !deleted.includes(each));
      catalog.garbage.push(...deleted.map(({ id, chunks }) => ({ id, chunks, dueAtMs: 0 })));
    }
  }

  /** Returns a function that tells whether actors, reminders, messages or events need a version. */
  #neededIn(
    tenant: string,
    catalog: Catalog,
    deployment: DeploymentRecord,
  ): (record: VersionRecord) => Promise<boolean> {
    const { deployments, clock } = this.#parts;
    let needed: ReadonlySet<string> | undefined;
    return async ({ id, version }) => {
      const nowMs = clock.monotonicMs();
      if (nowMs - (this.#neededAtMs.get(id) ?? -Infinity) < NEEDED_MS) return true;
      needed ??= await deployments.work.neededVersions(tenant as TenantId, catalog, deployment);
      const isNeeded = needed.has(formatDeployment({ name: deployment.name, version }));
      if (isNeeded) keepNewest(this.#neededAtMs, id, nowMs, NEEDED_MAX);
      return isNeeded;
    };
  }

  /** A failed run counts for as long as it is retained, because it can be retried. */
  async #hasRuns(tenant: string, id: string): Promise<boolean> {
    for (const which of [{ isOpen: true }, { state: 'failed' }] as const)
      if (valueIn(await this.#parts.search(tenant, id, which)).length > 0) return true;
    return false;
  }

  async #deleteGarbage(tenant: string, { garbage }: Catalog): Promise<Catalog> {
    const { store, clock } = this.#parts;
    const due = garbage.filter(({ dueAtMs }) => dueAtMs <= clock.wallMs());
    for (const upload of due) await store.deleteCode(tenant, upload);
    return store.changeCatalog(tenant, (catalog) => {
      catalog.garbage = catalog.garbage.filter(({ id }) => !due.some((each) => each.id === id));
    });
  }

  /** Frees the actor kinds that no version has. Returns false if one must stay for an upload in progress. */
  async #releaseKinds(tenant: string, { deployments }: Catalog): Promise<boolean> {
    const { store, clock } = this.#parts;
    const used = new Set<string>();
    for (const version of deployments.flatMap(({ versions }) => versions))
      for (const kind of (await store.names(tenant, version))?.actors ?? []) used.add(kind);
    let isDone = true;
    await store.changeKinds((kinds) => {
      for (const [kind, { onlyTenant, deployedAtMs }] of Object.entries(kinds)) {
        if (onlyTenant !== tenant || used.has(kind)) continue;
        if (clock.wallMs() - deployedAtMs > UPLOAD_MS_MAX) delete kinds[kind];
        else isDone = false;
      }
    });
    return isDone;
  }

  #running(): ReadonlyMap<string, readonly string[]> {
    const byTenant = Map.groupBy(this.#parts.replicas(), ({ tenant }) => tenant);
    return new Map(
      [...byTenant].map(([tenant, all]) => [tenant, all.map((each) => each.deployment)]),
    );
  }
}

const positionOf = ({ versions }: DeploymentRecord, version: string): number =>
  versions.findIndex((each) => each.version === version);

/** The failure of one tenant does not keep the others waiting. */
async function forEachTenant(
  tenants: ReadonlyMap<string, readonly string[]>,
  act: (tenant: string, running: readonly string[]) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  for (const [tenant, running] of tenants)
    await act(tenant, running).catch((thrown) => failures.push(thrown));
  if (failures.length > 0) throw failures[0];
}
