/**
 * Shows the cluster's actors as one tenant may see them, for the CLI, the HTTP API and the console.
 * An operator sees every type. Other viewers see the types that are exposed to their tenant.
 */
import { inspectionOfModule, moduleKey } from '../../actors/index.ts';
import {
  type ActorListOptions,
  formOf,
  type MemberReport,
  parseVirtualAddress,
  refuseUnexposed,
  type VirtualActors,
} from '../../cluster/index.ts';
import {
  type ActorInspection,
  type ActorListing,
  failure,
  type NodeId,
  type Result,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { type ClusterReports, shareTypeReports, type TypeReport } from './actor-type-reports.ts';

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
  readonly load: Omit<TypeReport, 'kind' | 'activeOfTenant' | 'overloaded'> | null;
}

/** The actor types that a viewer sees. */
export interface ActorTypes {
  readonly types: readonly ActorTypeSummary[];
  /** The nodes that did not answer, and are missing from the counts. */
  readonly unavailable: readonly NodeId[];
}

/** A page of the stored actors of one type. */
export interface ActorPage {
  readonly actors: readonly ActorListing[];
  /** The `after` of the next page, or null on the last page. */
  readonly next: string | null;
}

export interface ActorBrowserParts {
  readonly system: ActorSystem;
  readonly members: () => readonly MemberReport[];
  readonly virtual: VirtualActors;
  readonly hiddenKinds?: (tenant: string) => Promise<Result<readonly string[]>>;
}

const PAGE_DEFAULT = 100;

/** Lists and inspects actors without activating them. Each method can fail as `ActorQueries` does. */
export class ActorBrowser {
  readonly #parts: ActorBrowserParts;
  readonly #collect: (tenant: string | null) => Promise<ClusterReports>;

  constructor(parts: ActorBrowserParts) {
    this.#parts = parts;
    this.#collect = shareTypeReports(parts.system, parts.members, (tenant) => this.#report(tenant));
  }

  /** Lists the types that the viewer may see, by name. */
  async types(viewer: ActorViewer): Promise<Result<ActorTypes>> {
    const [kinds, { reports, unavailable }] = await Promise.all([
      this.#kindsFor(viewer),
      this.#collect(viewer.tenant),
    ]);
    if (!kinds.ok) return kinds;
    const types = kinds.value
      .filter(({ kind }) => this.#isVisible(viewer, kind))
      .map(({ kind, hosts }): ActorTypeSummary => {
        const own = reports.filter((report) => report.kind === kind);
        const hasTenants = this.#hasTenants(kind);
        const prefix = hasTenants ? prefixOf(viewer) : '';
        const load = loadOf(own);
        const overloaded = own.find((each) => each.overloaded?.startsWith(prefix))?.overloaded;
        return {
          kind,
          hasTenants,
          hosts,
          active: hasTenants ? sumOf(own, 'activeOfTenant') : load.active,
          overloaded: overloaded?.slice(prefix.length) ?? null,
          load: viewer.isOperator ? load : null,
        };
      })
      .sort((a, b) => (a.kind < b.kind ? -1 : 1));
    return success({ types, unavailable });
  }

  /** Lists a page of stored actors by key. Fails with ACTOR_TYPE_NOT_FOUND. */
  async list(
    viewer: ActorViewer,
    kind: string,
    { prefix = '', after, limit = PAGE_DEFAULT }: ActorListOptions = {},
  ): Promise<Result<ActorPage>> {
    const scope = await this.#keyPrefix(viewer, kind);
    if (!scope.ok) return scope;
    const found = await this.#parts.virtual.queries.list(kind, {
      prefix: scope.value + prefix,
      after: after === undefined ? undefined : scope.value + after,
      limit: limit + 1,
    });
    if (!found.ok) return found;
    const actors = found.value
      .slice(0, limit)
      .map(({ key, node, isActive }) => ({ key: key.slice(scope.value.length), node, isActive }));
    const last = found.value.length > limit ? actors.at(-1) : undefined;
    return success({ actors, next: last?.key ?? null });
  }

  /** Returns what one actor has stored. Fails with ACTOR_TYPE_NOT_FOUND. */
  async inspect(viewer: ActorViewer, kind: string, key: string): Promise<Result<ActorInspection>> {
    const scope = await this.#keyPrefix(viewer, kind);
    if (!scope.ok) return scope;
    const found = await this.#parts.virtual.queries.inspect(kind, scope.value + key);
    if (!found.ok || scope.value === '') return found;
    return success({ ...inspectionOfModule(found.value), key });
  }

  /** Reads from every partition of every hosted type, and returns the number of types. */
  async probe(): Promise<Result<number>> {
    const { queries } = this.#parts.virtual;
    // A query would open the actors' storage, which a cluster without actor types never needs.
    if ((await this.#collect(null)).reports.length === 0) return success(0);
    const kinds = await queries.kinds();
    if (!kinds.ok) return kinds;
    for (const { kind } of kinds.value) {
      const listed = await queries.list(kind, { limit: 1 });
      if (!listed.ok) return listed;
    }
    return success(kinds.value.length);
  }

  /** Returns the start of every stored key that the viewer may see. */
  async #keyPrefix(viewer: ActorViewer, kind: string): Promise<Result<string>> {
    const kinds = await this.#kindsFor(viewer);
    if (!kinds.ok) return kinds;
    if (!kinds.value.some((each) => each.kind === kind) || !this.#isVisible(viewer, kind))
      return failure('ACTOR_TYPE_NOT_FOUND', { kind: kind.slice(0, 100) });
    return success(this.#hasTenants(kind) ? prefixOf(viewer) : '');
  }

  async #kindsFor({ tenant, isOperator }: ActorViewer) {
    const kinds = await this.#parts.virtual.queries.kinds();
    const hidden = kinds.ok && !isOperator && (await this.#parts.hiddenKinds?.(tenant));
    if (!kinds.ok || !hidden) return kinds;
    return hidden.ok
      ? success(kinds.value.filter(({ kind }) => !hidden.value.includes(kind)))
      : hidden;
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
      return {
        kind,
        active,
        activeOfTenant: live?.get(kind)?.filter((key) => key.startsWith(prefix)).length ?? 0,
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

const prefixOf = ({ tenant }: ActorViewer): string => moduleKey(tenant as TenantId, '');

type Counter = Exclude<keyof TypeReport, 'kind' | 'overloaded'>;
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
