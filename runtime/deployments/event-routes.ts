/** Gathers the facts with which `start-routing.ts` chooses the code for a tenant's events. */
import {
  type DeploymentVersion,
  formatDeployment,
  type Result,
  resultOf,
  type SkillPackage,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { EventDelivery, Subscriber } from '../../runs/index.ts';
import { type Catalog, ownerOf, versionIn } from './catalog.ts';
import { type DeployedLookup, subscribersOf, workflowsIn } from './deployed-lookup.ts';
import {
  acceptingVersion,
  type EventVersion,
  routeEvent,
  servingVersions,
} from './start-routing.ts';

export interface StoredEventVersion extends EventVersion {
  readonly packages: ReadonlyMap<string, SkillPackage>;
}

export class EventRoutes {
  readonly #lookup: DeployedLookup;

  constructor(lookup: DeployedLookup) {
    this.#lookup = lookup;
  }

  /** Returns the subscribers of a new event, sorted by name. Fails as the store does. */
  subscribers(tenant: string, event: string, key: string): Promise<Result<readonly Subscriber[]>> {
    return resultOf(async () => {
      const catalog = await this.#lookup.refresh(tenant);
      const found: Subscriber[] = [];
      for (const deployment of catalog.deployments) {
        const serving: EventVersion[] = [];
        for (const version of servingVersions(deployment, key))
          serving.push(await this.#read(tenant, catalog, { ...deployment, version }, event));
        const { id, subscribers = [] } = acceptingVersion(serving) ?? {};
        found.push(...subscribers.map((workflow) => ({ workflow, deployment: id })));
      }
      return found.sort((a, b) => (a.workflow < b.workflow ? -1 : 1));
    });
  }

  /** Returns the code for one run of an accepted event. It names no version if none has the subscriber. */
  route(tenant: string, delivery: EventDelivery): Promise<Result<Subscriber>> {
    return resultOf(async () => {
      const { workflow, deployment: acceptedBy, input, labels } = delivery;
      const versions = await this.versionsFor(tenant, await this.#lookup.known(tenant), delivery);
      const route = routeEvent(workflow, acceptedBy, versions);
      if (!route) return { workflow };
      const { version, fallback } = route;
      const code = version.packages.get(route.workflow) as SkillPackage;
      const isSameCode = code.contentHash === fallback?.packages.get(workflow)?.contentHash;
      const isRefused =
        fallback && !isSameCode
          ? await this.#lookup.refusesInput({ tenant, code, input, labels })
          : success(false);
      return fallback && valueIn(isRefused)
        ? { workflow, deployment: fallback.id }
        : { workflow: route.workflow, deployment: version.id };
    });
  }

  /** Lists the versions that `routeEvent` needs for a delivery, in its order. Rejects as the store does. */
  async versionsFor(
    tenant: string,
    catalog: Catalog,
    { workflow, deployment: acceptedBy, event, key }: Omit<EventDelivery, 'input' | 'labels'>,
  ): Promise<readonly StoredEventVersion[]> {
    const owner = ownerOf(catalog, workflow);
    const found: StoredEventVersion[] = [];
    for (const deployment of new Set([...(owner ? [owner] : []), ...catalog.deployments])) {
      const { name, versions } = deployment;
      const serving = servingVersions(deployment, key);
      // A retired version cannot start a run, so it comes last. Upkeep restores it if it is chosen.
      const stored = versions.toSorted(
        (a, b) => Number('retiredAtMs' in a) - Number('retiredAtMs' in b),
      );
      const isRelated = async (version: string): Promise<boolean> => {
        if (formatDeployment({ name, version }) === acceptedBy) return true;
        // Older code is loaded only until a version is found that can take the event.
        if (found.some((each) => !each.isWithdrawn && each.subscribers.includes(workflow)))
          return false;
        const record = versionIn(catalog, { name, version });
        const names = record && (await this.#lookup.namesOf(tenant, record));
        return names?.workflows.includes(workflow) === true;
      };
      const read = async (version: string): Promise<StoredEventVersion> =>
        this.#read(tenant, catalog, { ...deployment, version }, event);
      const before = found.length;
      for (const version of new Set([...serving, ...stored.map((each) => each.version)]))
        if (await isRelated(version)) found.push(await read(version));
      const own = found.slice(before);
      // The current version may have a successor of a withdrawn subscriber.
      if (own.some((each) => each.isWithdrawn) && !own.some((each) => each.isCurrent))
        found.push(await read(deployment.current));
    }
    return found;
  }

  async #read(
    tenant: string,
    catalog: Catalog,
    { name, version, current }: DeploymentVersion & { readonly current: string },
    event: string,
  ): Promise<StoredEventVersion> {
    const id = { name, version };
    const packages = await this.#lookup.load(tenant, catalog, id);
    return {
      id: formatDeployment(id),
      deployment: name,
      isCurrent: version === current,
      isWithdrawn: versionIn(catalog, id)?.isWithdrawn === true,
      subscribers: subscribersOf(workflowsIn(packages), event),
      packages,
    };
  }
}
