/** Lets an operator see, pause and resume the tools and hosts of a tenant, on all nodes of the cluster. */
import Type, { type Static } from 'typebox';
import {
  type CallLimits,
  checker,
  failure,
  type NodeId,
  nearest,
  periodMsOf,
  type Result,
  success,
} from '../../contracts/index.ts';
import { isUnknownMethod } from '../cluster/peer-calls.ts';
import type { CallNode } from '../tools/peer-messages.ts';
import type { CallLimiter } from './call-limiter.ts';
import { type Dependency, HOST_PREFIX, NODE_PREFIX, WORKFLOW_PREFIX } from './dependency.ts';

export interface DependencyControlParts {
  readonly limiter: CallLimiter;
  /** Returns the tools and hosts of an owner that this node knows of. Fails as the store does. */
  readonly known: (owner: string) => Promise<Result<readonly Dependency[]>>;
  /** Returns how many of a tenant's calls on this node wait for a replica, by tool. */
  readonly awaitingReplicas: (tenant: string) => ReadonlyMap<string, number>;
  readonly others: () => readonly NodeId[];
  readonly callOther: CallNode;
}

/** The state of a tool or a host. */
export interface DependencyStatus {
  readonly name: string;
  readonly kind: 'tool' | 'host';
  readonly state: 'active' | 'paused' | 'retryAfter' | 'failing';
  readonly concurrency: { readonly limit: number; readonly key: string | null } | null;
  readonly rateLimit: {
    readonly limit: number;
    readonly perMs: number;
    readonly key: string | null;
  } | null;
  /** The calls that wait for it, on all nodes. */
  readonly waiting: number;
  readonly pausedBy: string | null;
  readonly pausedAt: string | null;
  readonly retryAt: string | null;
}

const QueuesSchema = Type.Array(
  Type.Object({ name: Type.String(), waiting: Type.Integer(), isFailing: Type.Boolean() }),
);
type Queues = Static<typeof QueuesSchema>;
const checkQueues = checker(QueuesSchema);

const ASK_MS = 3_000;

const shownName = (name: string): string =>
  name.startsWith(HOST_PREFIX) ? name.slice(HOST_PREFIX.length) : name;

const timeOf = (atMs: number | undefined): string | null =>
  atMs === undefined ? null : new Date(atMs).toISOString();

const limitsOf = ({
  concurrency,
  rateLimit,
}: CallLimits = {}): Pick<DependencyStatus, 'concurrency' | 'rateLimit'> => ({
  concurrency: concurrency ? { limit: concurrency.limit, key: concurrency.key ?? null } : null,
  rateLimit: rateLimit
    ? { limit: rateLimit.limit, perMs: periodMsOf(rateLimit.per), key: rateLimit.key ?? null }
    : null,
});

/** Serves the operator's requests about tools and hosts. */
export class DependencyControl {
  readonly #parts: DependencyControlParts;

  constructor(parts: DependencyControlParts) {
    this.#parts = parts;
  }

  /** Reads the holds of an owner again, and describes this node's queues. Other nodes request it. */
  readonly serve = async ({ owner }: { readonly owner: string }): Promise<Result<Queues>> => {
    const { limiter, awaitingReplicas } = this.#parts;
    const loaded = await limiter.holds.load(owner);
    if (!loaded.ok) return loaded;
    return success([
      ...limiter.queuesOf(owner).map(({ dependency, calls, isFailing }) => ({
        name: dependency.name,
        waiting: calls.size,
        isFailing,
      })),
      ...[...awaitingReplicas(owner)].map(([name, waiting]) => ({
        name,
        waiting,
        isFailing: false,
      })),
    ]);
  };

  /** Has the other nodes read the holds of an owner again, and returns their answers. */
  announce(owner: string): Promise<readonly Result<unknown>[]> {
    const { others, callOther } = this.#parts;
    return Promise.all(others().map((node) => callOther(node, 'dependencies', { owner }, ASK_MS)));
  }

  /** Fails as the store does. */
  async list(owner: string): Promise<Result<readonly DependencyStatus[]>> {
    const [own, theirs] = await Promise.all([this.serve({ owner }), this.announce(owner)]);
    if (!own.ok) return own;
    const all = await this.#all(owner);
    if (!all.ok) return all;
    const queues = [own, ...theirs].flatMap((answer) => {
      const checked = answer.ok ? checkQueues(answer.value) : undefined;
      return checked?.ok ? checked.value : [];
    });
    const byName = Map.groupBy(queues, ({ name }) => name);
    const statuses = all.value.map((each) => this.#statusOf(each, byName.get(each.name) ?? []));
    return success(statuses.sort((a, b) => (a.name < b.name ? -1 : 1)));
  }

  /** Pauses a tool or a host, or resumes it if `by` is undefined. Fails with ARGUMENT_INVALID, or as the store does. */
  async setPaused(
    owner: string,
    name: string,
    by: string | undefined,
  ): Promise<Result<readonly DependencyStatus[]>> {
    const { holds } = this.#parts.limiter;
    const loaded = await holds.load(owner);
    const all = loaded.ok ? await this.#all(owner) : loaded;
    if (!all.ok) return all;
    const named = all.value.filter((each) => shownName(each.name) === name);
    if (named.length === 0) return refuseUnknown(name, all.value);
    if (by !== undefined && (await this.announce(owner)).some(isUnknownMethod))
      return failure('ARGUMENT_INVALID', {
        argument: `pause of ${name}`,
        found: 'a node of an earlier release, which would ignore it',
        expected: 'a cluster whose upgrade has reached every node',
      });
    for (const dependency of named) {
      const stored = await holds.setPaused(dependency, by);
      if (!stored.ok) return stored;
    }
    const listed = await this.list(owner);
    return listed.ok ? success(listed.value.filter((each) => each.name === name)) : listed;
  }

  async #all(owner: string): Promise<Result<readonly Dependency[]>> {
    const { known, limiter } = this.#parts;
    const declared = await known(owner);
    if (!declared.ok) return declared;
    const all = [
      ...limiter.holds.names(owner).map((name) => ({ owner, name })),
      ...limiter.queuesOf(owner).map(({ dependency }) => dependency),
      ...declared.value,
    ].filter(({ name }) => !name.startsWith(WORKFLOW_PREFIX) && !name.startsWith(NODE_PREFIX));
    return success([...new Map(all.map((each) => [each.name, each])).values()]);
  }

  #statusOf(dependency: Dependency, queues: Queues): DependencyStatus {
    const { name, limits } = dependency;
    const { paused, retryAtMs } = this.#parts.limiter.holds.of(dependency) ?? {};
    const unheld = queues.some(({ isFailing }) => isFailing) ? 'failing' : 'active';
    return {
      name: shownName(name),
      kind: name.startsWith(HOST_PREFIX) ? 'host' : 'tool',
      state: paused ? 'paused' : retryAtMs ? 'retryAfter' : unheld,
      ...limitsOf(limits),
      waiting: queues.reduce((sum, { waiting }) => sum + waiting, 0),
      pausedBy: paused?.by ?? null,
      pausedAt: timeOf(paused?.atMs),
      retryAt: timeOf(retryAtMs),
    };
  }
}

function refuseUnknown(name: string, all: readonly Dependency[]): Result<never> {
  const near = nearest(
    name,
    all.map((each) => shownName(each.name)),
  );
  return failure('ARGUMENT_INVALID', {
    argument: 'name',
    found: `${name}, which is neither a tool of this tenant nor a host in the effects file`,
    expected: near ?? 'a name that `skein workflows tools` lists',
  });
}
