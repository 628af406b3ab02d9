/**
 * Shows the cluster's actors as one tenant may see them, for the CLI, the HTTP API and the console.
 * An operator sees every type. Other viewers see the types that are exposed to their tenant.
 */
import {
  inspectionOfDurableActor,
  moduleKey,
  namesOfStored,
  SHARED_TYPE,
} from '../../actors/index.ts';
import {
  formOf,
  type MemberReport,
  OTHER_CAUSES,
  parseVirtualAddress,
  refuseUnexposed,
  TURN_FAILED,
  type VirtualActors,
} from '../../cluster/index.ts';
import {
  type ActorInspection,
  type FailedTurns,
  failure,
  type NodeId,
  type Result,
  resultOf,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { readLogs } from '../../telemetry/index.ts';
import type { VersionTurns } from '../deployments/outcomes.ts';
import type { LiveActor } from '../services/durable-actors.ts';
import { type ActorPage, type ActorPageOptions, actorPageOf } from './actor-pages.ts';
import {
  type ActiveFilter,
  type ReportCollector,
  shareTypeReports,
  type TypeReport,
} from './actor-type-reports.ts';
import {
  type FailedTurnFilter,
  type FailedTurnList,
  failedTurnLines,
  failedTurnsIn,
  mergeFailedTurns,
} from './failed-turns.ts';

/** Who looks at actors. */
export interface ActorViewer {
  readonly tenant: string;
  /** An operator also sees the types that are not exposed, and the load of all tenants together. */
  readonly isOperator: boolean;
}

/** An actor type and its activity on all nodes. */
export interface ActorTypeSummary {
  readonly kind: string;
  /** False for internal types and those registered with `node.virtual.register`. */
  readonly hasTenants: boolean;
  readonly hosts: readonly string[];
  /** The viewer's active actors. */
  readonly active: number;
  /** The key of one of the viewer's actors that refused a message within the last minute. */
  readonly overloaded: string | null;
  /** The totals of all tenants since each node started. Null unless the viewer is an operator. */
  readonly load: Omit<TypeReport, 'kind' | 'activeOfTenant' | 'activeByKind' | 'overloaded'> | null;
}

/** The actor types that a viewer sees. */
export interface ActorTypes {
  readonly types: readonly ActorTypeSummary[];
  /** The nodes that did not answer, and are missing from the counts. */
  readonly unavailable: readonly NodeId[];
}

/** @internal The active actors of all nodes, ordered by key. */
export interface ActiveActors {
  readonly actors: readonly LiveActor[];
  readonly isTruncated: boolean;
  /** The nodes that did not answer. */
  readonly unavailable: readonly NodeId[];
}

/** @internal The failed turns of all nodes. */
export interface ClusterFailures extends FailedTurnList {
  /** The nodes that did not answer. */
  readonly unavailable: readonly NodeId[];
}

/** @internal */
export interface FailureSearch extends Omit<FailedTurnFilter, 'tenant'> {
  /** Includes every tenant, and the types without tenants. The caller must have checked the role. */
  readonly isAllTenants?: boolean | undefined;
}

export interface ActorBrowserParts {
  /** @internal */
  readonly live?: () => readonly LiveActor[];
  /** @internal A node without log files keeps no records of failed turns. */
  readonly logFolder?: string | undefined;
  readonly system: ActorSystem;
  readonly members: () => readonly MemberReport[];
  /** Returns the dead members, whose logs hold failures that no other node has. */
  readonly dead?: () => readonly NodeId[];
  readonly virtual: VirtualActors;
  readonly sharedKindsOf?: (tenant: string) => readonly string[];
  /** @internal */
  readonly turnsOf?: (tenant: string) => readonly VersionTurns[];
  readonly hiddenKinds?: (tenant: string) => Promise<Result<readonly string[]>>;
}

/** The type that stores a kind, and the start of every key there that a viewer may see. */
export interface Place {
  readonly type: string;
  readonly prefix: string;
}

const ACTIVE_MAX = 10_000;

const firstByKey = (actors: readonly LiveActor[], limit: number): readonly LiveActor[] =>
  actors.toSorted((a, b) => Number(a.key > b.key) - Number(a.key < b.key)).slice(0, limit);

/** Lists and inspects actors without activating them. Each method can fail as `ActorQueries` does. */
export class ActorBrowser {
  readonly #parts: ActorBrowserParts;
  readonly #collect: ReportCollector;

  constructor(parts: ActorBrowserParts) {
    this.#parts = parts;
    this.#collect = shareTypeReports(parts.system, parts.members, {
      report: (tenant) => this.#report(tenant),
      turns: (tenant) => parts.turnsOf?.(tenant) ?? [],
      active: (filter) => this.#activeHere(filter),
      failures: (filter) => this.#failuresHere(filter),
    });
  }

  /**
   * Lists the actors that are active on any node, up to 10,000.
   * @internal
   */
  async active({ limit = ACTIVE_MAX, ...filter }: Partial<ActiveFilter>): Promise<ActiveActors> {
    const { answers, unavailable } = await this.#collect.active({ ...filter, limit: limit + 1 });
    const all = answers.flat();
    return { actors: firstByKey(all, limit), isTruncated: all.length > limit, unavailable };
  }

  /**
   * Groups the failed turns of all nodes by cause.
   * @internal
   */
  async failures(viewer: ActorViewer, search: FailureSearch): Promise<ClusterFailures> {
    const { sinceMs, kind, key, isAllTenants } = search;
    const isPlain = kind !== undefined && this.#isPlainType(viewer, kind);
    const own = isPlain ? null : viewer.tenant;
    const filter = { sinceMs, kind, key, tenant: isAllTenants ? undefined : own };
    const { answers, unavailable } = await this.#collect.failures(filter);
    const { causes, isTruncated } = mergeFailedTurns(answers);
    // Only code of the embedding program has no version, and its types may not be exposed.
    const isShown = (cause: FailedTurns): boolean =>
      viewer.isOperator ||
      cause.version !== null ||
      cause.kind === OTHER_CAUSES ||
      this.#placeOf(viewer, cause.kind).type === SHARED_TYPE ||
      this.#isVisible(viewer, cause.kind);
    const missing = new Set([...unavailable, ...(this.#parts.dead?.() ?? [])]);
    return { causes: causes.filter(isShown), isTruncated, unavailable: [...missing] };
  }

  #isPlainType(viewer: ActorViewer, kind: string): boolean {
    return this.#isVisible(viewer, kind) && this.#placeOf(viewer, kind).prefix === '';
  }

  #activeHere({ tenant, prefix = '', after = '', limit }: ActiveFilter): readonly LiveActor[] {
    const selected = (this.#parts.live?.() ?? [])
      .filter((actor) => tenant === undefined || actor.tenant === tenant)
      .filter(({ key }) => key.startsWith(prefix) && key > after);
    return firstByKey(selected, Math.min(limit, ACTIVE_MAX + 1));
  }

  async #failuresHere(filter: FailedTurnFilter): Promise<FailedTurnList> {
    const { system, virtual, logFolder } = this.#parts;
    const lines = logFolder ? await readLogs(logFolder, failedTurnLines(filter)) : [];
    const time = new Date(system.clock.wallMs()).toISOString();
    const pending = virtual.failureLog
      .pending()
      .map((count) => ({ ...count, time, message: TURN_FAILED }));
    return failedTurnsIn([...lines, ...pending], filter);
  }

  /**
   * Returns the recent turns of a tenant's deployed versions on all nodes.
   * @internal
   */
  turnsOf(tenant: string): Promise<readonly VersionTurns[]> {
    return this.#collect.turns(tenant);
  }

  /** Lists the types that the viewer may see, by name. */
  async types(viewer: ActorViewer): Promise<Result<ActorTypes>> {
    const [kinds, { reports, unavailable }] = await Promise.all([
      this.#kindsFor(viewer),
      this.#collect.types(viewer.tenant),
    ]);
    if (!kinds.ok) return kinds;
    const types = kinds.value
      .map(({ kind, hosts }): ActorTypeSummary => {
        const { type, prefix } = this.#placeOf(viewer, kind);
        const own = reports.filter((report) => report.kind === type);
        const hasTenants = prefix !== '';
        const isShared = type !== kind;
        const activeIn = ({ activeOfTenant, activeByKind }: TypeReport): number =>
          isShared ? (new Map(activeByKind).get(kind) ?? 0) : activeOfTenant;
        const load = loadOf(own);
        const overloaded = own.find((each) => each.overloaded?.startsWith(prefix))?.overloaded;
        return {
          kind,
          hasTenants,
          hosts,
          active: hasTenants ? own.reduce((sum, each) => sum + activeIn(each), 0) : load.active,
          overloaded: overloaded?.slice(prefix.length) ?? null,
          load: viewer.isOperator && !isShared ? load : null,
        };
      })
      .sort((a, b) => (a.kind < b.kind ? -1 : 1));
    return success({ types, unavailable });
  }

  /** Lists a page of stored actors by key. Fails with ACTOR_TYPE_NOT_FOUND. */
  async list(
    viewer: ActorViewer,
    kind: string,
    options: ActorPageOptions = {},
  ): Promise<Result<ActorPage>> {
    const place = await this.#visiblePlaceOf(viewer, kind);
    return place.ok ? resultOf(() => actorPageOf(this.#parts, place.value, options)) : place;
  }

  /** Returns what one actor has stored. Fails with ACTOR_TYPE_NOT_FOUND. */
  async inspect(viewer: ActorViewer, kind: string, key: string): Promise<Result<ActorInspection>> {
    const scope = await this.#visiblePlaceOf(viewer, kind);
    if (!scope.ok) return scope;
    const found = await this.#parts.virtual.queries.inspect(
      scope.value.type,
      scope.value.prefix + key,
    );
    if (!found.ok || scope.value.prefix === '') return found;
    return success({ ...inspectionOfDurableActor(found.value), kind, key });
  }

  /** Reads from every partition of every hosted type, and returns the number of types. */
  async probe(): Promise<Result<number>> {
    const { queries } = this.#parts.virtual;
    // A query would open the actors' storage, which a cluster without actor types never needs.
    if ((await this.#collect.types(null)).reports.length === 0) return success(0);
    const kinds = await queries.kinds();
    if (!kinds.ok) return kinds;
    for (const { kind } of kinds.value) {
      const listed = await queries.list(kind, { limit: 1 });
      if (!listed.ok) return listed;
    }
    return success(kinds.value.length);
  }

  /**
   * Returns where the viewer's actors of each kind are stored, or of one kind. Fails with ACTOR_TYPE_NOT_FOUND.
   * @internal
   */
  async placesOf(viewer: ActorViewer, only?: string): Promise<Result<ReadonlyMap<string, Place>>> {
    if (only !== undefined) {
      const place = await this.#visiblePlaceOf(viewer, only);
      return place.ok ? success(new Map([[only, place.value]])) : place;
    }
    const kinds = await this.#kindsFor(viewer);
    if (!kinds.ok) return kinds;
    return success(new Map(kinds.value.map(({ kind }) => [kind, this.#placeOf(viewer, kind)])));
  }

  async #visiblePlaceOf(viewer: ActorViewer, kind: string): Promise<Result<Place>> {
    const kinds = await this.#kindsFor(viewer);
    if (!kinds.ok) return kinds;
    return kinds.value.some((each) => each.kind === kind)
      ? success(this.#placeOf(viewer, kind))
      : failure('ACTOR_TYPE_NOT_FOUND', { kind: kind.slice(0, 100) });
  }

  #placeOf(viewer: ActorViewer, kind: string): Place {
    if (this.#parts.sharedKindsOf?.(viewer.tenant).includes(kind))
      return { type: SHARED_TYPE, prefix: `${prefixOf(viewer)}${kind}/` };
    return { type: kind, prefix: this.#hasTenants(kind) ? prefixOf(viewer) : '' };
  }

  async #kindsFor(viewer: ActorViewer): ReturnType<VirtualActors['queries']['kinds']> {
    const { virtual, hiddenKinds, sharedKindsOf } = this.#parts;
    const types = await virtual.queries.kinds();
    if (!types.ok) return types;
    const hidden = (!viewer.isOperator && (await hiddenKinds?.(viewer.tenant))) || success([]);
    if (!hidden.ok) return hidden;
    const shared = sharedKindsOf?.(viewer.tenant) ?? [];
    const leftOut = new Set([...hidden.value, ...shared]);
    const host = types.value.find(({ kind }) => kind === SHARED_TYPE);
    return success([
      ...types.value.filter(({ kind }) => !leftOut.has(kind) && this.#isVisible(viewer, kind)),
      ...(host ? shared.map((kind) => ({ ...host, kind })) : []),
    ]);
  }

  #isVisible({ tenant, isOperator }: ActorViewer, kind: string): boolean {
    const hosts = this.#parts.virtual.accessOf(kind);
    return formOf(hosts) !== undefined && (isOperator || !refuseUnexposed(hosts, { kind, tenant }));
  }

  /** The key `acme/7` of a type of `node.virtual` does not belong to the tenant `acme`. */
  #hasTenants(kind: string): boolean {
    return formOf(this.#parts.virtual.accessOf(kind)) === 'durable';
  }

  #report(tenant: string | null): readonly TypeReport[] {
    const { virtual } = this.#parts;
    const live = tenant === null ? undefined : virtual.live();
    const prefix = `${tenant}/`;
    return virtual.statistics().map((counts) => {
      const { kind, active, turns, failedTurns, queued, longestQueue, refused } = counts;
      const overloaded = parseVirtualAddress(counts.overloaded ?? '');
      const keys = live?.get(kind)?.filter((key) => key.startsWith(prefix)) ?? [];
      return {
        kind,
        active,
        activeOfTenant: keys.length,
        ...(kind === SHARED_TYPE && { activeByKind: countByKind(keys) }),
        turns,
        failedTurns,
        queued,
        longestQueue,
        refused,
        overloaded: overloaded.ok ? overloaded.value.key : null,
      };
    });
  }
}

const countByKind = (keys: readonly string[]): [string, number][] =>
  Array.from(
    Map.groupBy(keys, (key) => namesOfStored(SHARED_TYPE, key).skill),
    ([kind, all]) => [kind, all.length],
  );

const prefixOf = ({ tenant }: ActorViewer): string => moduleKey(tenant as TenantId, '');

type Counter = Exclude<keyof TypeReport, 'kind' | 'activeByKind' | 'overloaded'>;
const sumOf = (reports: readonly TypeReport[], counter: Counter): number =>
  reports.reduce((sum, report) => sum + report[counter], 0);

const loadOf = (reports: readonly TypeReport[]): NonNullable<ActorTypeSummary['load']> => ({
  active: sumOf(reports, 'active'),
  turns: sumOf(reports, 'turns'),
  failedTurns: sumOf(reports, 'failedTurns'),
  queued: sumOf(reports, 'queued'),
  longestQueue: Math.max(0, ...reports.map(({ longestQueue }) => longestQueue)),
  refused: sumOf(reports, 'refused'),
});
