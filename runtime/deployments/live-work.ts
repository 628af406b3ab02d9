/** Gathers the facts about a tenant's existing work for `impact.ts`. Its methods reject if a part of the cluster does not answer. */
import {
  type DeploymentImpact,
  formatDeployment,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import type { DeployedPackages } from '../../skills/index.ts';
import type { StoredActorCode } from './actor-source.ts';
import { type Catalog, type DeploymentRecord, ownerOf } from './catalog.ts';
import { workflowsIn } from './deployed-lookup.ts';
import type { DeploymentStore } from './deployment-store.ts';
import { EventRoutes } from './event-routes.ts';
import {
  impactOfRamp,
  impactOnActors,
  type KindFacts,
  needsCensus,
  versionsNeededBy,
} from './impact.ts';
import {
  impactOfRemovedKind,
  impactOfRemovedWorkflow,
  impactOfUnreadKind,
} from './removal-impact.ts';
import { tryMigrations } from './sampled-migrations.ts';
import { routeEvent } from './start-routing.ts';
import type { DescribedVersion } from './state-conversions.ts';
import type { StoredActors } from './stored-actors.ts';
import { type Change, impactOnTriggers, type WorkflowWorkParts } from './workflow-work.ts';

export interface LiveWorkParts extends WorkflowWorkParts {
  readonly store: DeploymentStore;
  readonly actors: () => StoredActors;
}

/** A report counts the unfinished runs of a version up to this number. */
const RUNS_COUNTED = 1_000;

const kindsIn = (packages: DeployedPackages): readonly string[] =>
  [...packages.values()].flatMap(({ manifest }) => (manifest.actor ? manifest.name : []));

export class LiveWork {
  readonly #parts: LiveWorkParts;

  constructor(parts: LiveWorkParts) {
    this.#parts = parts;
  }

  async impactOf(tenant: TenantId, change: Change): Promise<readonly DeploymentImpact[]> {
    const { lookup } = this.#parts;
    const { catalog, from, packages } = change;
    const replaced: DeployedPackages = from ? await lookup.load(tenant, catalog, from) : new Map();
    const found = [...(await impactOnTriggers(tenant, change, replaced, this.#parts))];
    for (const kind of new Set([...kindsIn(replaced), ...kindsIn(packages)]))
      found.push(
        ...(await this.#impactOnKind(tenant, kind, change, !kindsIn(replaced).includes(kind))),
      );
    return found;
  }

  /** Reports the work that has no code once a deployment is deleted. */
  async impactOfRemoval(
    tenant: TenantId,
    catalog: Catalog,
    removed: DeploymentRecord,
  ): Promise<readonly DeploymentImpact[]> {
    const { lookup, actors, deliveriesOf, schedulesOf } = this.#parts;
    const names = await Promise.all(removed.versions.map((each) => lookup.namesOf(tenant, each)));
    const leftOf = (sort: 'actors' | 'workflows'): readonly string[] =>
      [...new Set(names.flatMap((each) => each[sort]))].filter(
        (name) => (ownerOf(catalog, name) ?? removed).name === removed.name,
      );
    const found: DeploymentImpact[] = [];
    for (const kind of leftOf('actors')) {
      const code = await lookup.actorCode(tenant, catalog, kind);
      const stored = await actors().versions.describe(tenant, kind, code);
      const handlers = [...new Set(stored.flatMap(({ shape }) => shape.reminders))];
      found.push(...impactOfRemovedKind(kind, await actors().census(tenant, kind, handlers)));
    }
    const [deliveries, schedules] = [await deliveriesOf(tenant), await schedulesOf(tenant)];
    return [
      ...found,
      ...leftOf('workflows').flatMap((name) =>
        impactOfRemovedWorkflow(name, deliveries, schedules),
      ),
    ];
  }

  /** Returns the `NAME@VERSION` of each version of a deployment that actors, reminders, messages or events need. */
  async neededVersions(
    tenant: TenantId,
    catalog: Catalog,
    { versions }: DeploymentRecord,
  ): Promise<ReadonlySet<string>> {
    const { lookup, deliveriesOf } = this.#parts;
    const needed = new Set<string>();
    const kinds = new Set<string>();
    for (const record of versions)
      for (const kind of (await lookup.namesOf(tenant, record)).actors) kinds.add(kind);
    for (const each of await deliveriesOf(tenant)) {
      const able = await new EventRoutes(lookup).versionsFor(tenant, catalog, {
        ...each,
        key: undefined,
      });
      const { version, fallback } = routeEvent(each.workflow, each.deployment, able) ?? {};
      for (const { id } of [version ?? [], fallback ?? []].flat()) needed.add(id);
    }
    for (const kind of kinds) {
      const owner = ownerOf(catalog, kind);
      const target = owner && formatDeployment({ name: owner.name, version: owner.current });
      const facts = await this.#factsOf(
        tenant,
        kind,
        await lookup.actorCode(tenant, catalog, kind),
        target,
      );
      const callers = facts ? [...(await this.#openRuns(tenant, facts)).keys()] : [];
      for (const id of facts ? versionsNeededBy(facts, callers) : []) needed.add(id);
    }
    return needed;
  }

  /**
   * Records of data format 5 do not list their fields. Before other code replaces theirs for the first time, this stores
   * the fields that it has, so that the new ones can be told apart.
   */
  async keepEarlierFields(
    tenant: TenantId,
    catalog: Catalog,
    deployment: DeploymentRecord,
  ): Promise<void> {
    const { store, lookup, actors } = this.#parts;
    const current = formatDeployment({ name: deployment.name, version: deployment.current });
    for (const kind of deployment.defines.actors) {
      if (await store.earlierFields(tenant, kind)) continue;
      const code = (await lookup.actorCode(tenant, catalog, kind)).filter(
        ({ id }) => id === current,
      );
      const [described] = await actors().versions.describe(tenant, kind, code);
      if (described) await store.writeEarlierFields(tenant, kind, described.shape.fields);
    }
  }

  async #impactOnKind(
    tenant: TenantId,
    kind: string,
    { catalog, from, to, packages, isRamp }: Change,
    isNewKind: boolean,
  ): Promise<readonly DeploymentImpact[]> {
    // In a dry run, no node hosts a kind that only the new code has.
    const presence = isNewKind ? await this.#parts.actors().presenceOf(tenant, kind) : 'hosted';
    if (presence !== 'hosted') return presence === 'stored' ? [impactOfUnreadKind(kind)] : [];
    const id = formatDeployment(to);
    const stored = await this.#parts.lookup.actorCode(tenant, catalog, kind);
    const skill = packages.get(kind);
    if (skill?.manifest.actor && !stored.some((each) => each.id === id)) {
      const load = async (): Promise<DeployedPackages> => packages;
      stored.unshift({
        id,
        codeId: skill.contentHash,
        isWithdrawn: false,
        isAbandoned: false,
        hasClients: false,
        load,
      });
    }
    const facts = await this.#factsOf(tenant, kind, stored, id, isNewKind);
    if (!facts) return [];
    const replaced = facts.stored.find((each) => from && each.id === formatDeployment(from));
    return [
      ...impactOnActors(facts, replaced, await this.#openRuns(tenant, facts)),
      ...(isRamp && replaced ? impactOfRamp(facts, replaced) : []),
      ...(await tryMigrations(this.#parts.actors(), tenant, facts)),
    ];
  }

  /** Returns undefined if all versions of the kind are alike. A new kind may have actors from code that has been removed. */
  async #factsOf(
    tenant: TenantId,
    kind: string,
    code: readonly StoredActorCode[],
    targetId: string | undefined,
    isNewKind = false,
  ): Promise<KindFacts<DescribedVersion> | undefined> {
    if (!isNewKind && code.every(({ id }) => id === targetId)) return undefined;
    const actors = this.#parts.actors();
    const stored = await actors.versions.describe(tenant, kind, code);
    const facts = { kind, stored, target: stored.find(({ id }) => id === targetId) };
    if (!isNewKind && !needsCensus(facts)) return undefined;
    const handlers = [...new Set(stored.flatMap(({ shape }) => shape.reminders))];
    return { ...facts, census: await actors.census(tenant, kind, handlers) };
  }

  /** Counts the unfinished runs of each version that has a method which the target lacks, and a workflow that may call it. */
  async #openRuns(
    tenant: TenantId,
    { kind, target, stored }: KindFacts<DescribedVersion>,
  ): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    for (const { id, shape, load } of stored) {
      if (shape.methods.every((name) => target?.shape.methods.includes(name))) continue;
      const runs = valueIn(
        await this.#parts.search(tenant, id, { isOpen: true, limit: RUNS_COUNTED }),
      );
      const mayCall = async (): Promise<boolean> =>
        workflowsIn(await load()).some(({ capabilities }) =>
          capabilities?.actor?.kinds.includes(kind),
        );
      if (runs.length > 0 && (await mayCall())) counts.set(id, runs.length);
    }
    return counts;
  }
}
