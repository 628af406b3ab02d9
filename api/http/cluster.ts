/** Cluster operations of the HTTP API: node status, draining, alerts and the kill switch. */

import Type, { type Static } from 'typebox';
import { closed, failure, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import type {
  ClusterNode,
  HaltAnswer,
  HaltReleased,
  HaltStatus,
  NodeActivity,
  NodeStatus,
} from '../../runtime/index.ts';
import type { NodeSnapshot } from '../control/group-queries.ts';
import { clusterNodesOf, memberState } from '../control/members.ts';
import { LIST_ALERTS } from './alerts.ts';
import { hasRole } from './api-keys.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import { nameOf } from './tenant-runs.ts';

const text = Type.String();
const textOrNull = Type.Union([text, Type.Null()]);
const count = Type.Integer({ minimum: 0 });
const time = Type.String({ format: 'date-time' });
const reason = Type.String({ minLength: 1, maxLength: 200, examples: ['a key has leaked'] });
const DRAIN_MS = 60_000;
const ACK_TIMEOUT_MS = 5_000;

const NodeSchema = Type.Object(
  {
    name: text,
    node: textOrNull,
    state: Type.String({
      description:
        'Such as ready, draining, drained, unresponsive, dead, or guest for the node of another operator.',
    }),
    isReady: Type.Boolean(),
    why: Type.Array(text, { description: 'Why the node is not ready, or what is wrong with it.' }),
    activeRuns: Type.Union([count, Type.Null()]),
    waitingCalls: Type.Union([count, Type.Null()], {
      description: 'Skill calls that are waiting for a free slot.',
    }),
    memoryMiB: Type.Union([count, Type.Null()]),
    restarts: Type.Integer({ description: 'The number of unplanned restarts.' }),
    restartsOf: Type.Optional(
      Type.Unsafe<'process' | 'threads'>({
        type: 'string',
        enum: ['process', 'threads'],
        description:
          'What `restarts` counts. A group counts those of the processes that it supervises. Any other node counts those of its threads since its process started. Absent if the count is unknown.',
      }),
    ),
    upMs: Type.Optional(Type.Number({ description: 'The time since its process started.' })),
    partitions: Type.Optional(
      Type.Integer({ description: 'The number of partitions that it owns, in a cluster.' }),
    ),
    cpu: Type.Optional(
      Type.Object(
        { totalMs: Type.Number(), atMs: Type.Number() },
        {
          ...closed,
          description:
            'The CPU time of its main and worker threads and their skills, at a time on its monotonic clock. Utilisation needs two samples.',
        },
      ),
    ),
    faults: Type.Array(text, { description: 'Faults that are being injected.' }),
  },
  closed,
);
/** The status of one node. */
export type NodeView = Static<typeof NodeSchema>;

function viewOf(
  known: Omit<NodeView, 'isReady' | 'activeRuns' | 'waitingCalls' | 'memoryMiB' | 'faults' | 'cpu'>,
  activity: NodeActivity | null | undefined,
): NodeView {
  const { activeRuns = null, waitingCalls = null, residentBytes, faults = [] } = activity ?? {};
  const memoryMiB = residentBytes === undefined ? null : Math.round(residentBytes / 1_048_576);
  const isReady = known.state === 'ready' && known.why.length === 0;
  const cpu = activity ? { cpu: cpuOf(activity) } : {};
  return { ...known, isReady, activeRuns, waitingCalls, memoryMiB, faults: [...faults], ...cpu };
}

function cpuOf({ threads, atMs }: NodeActivity): NonNullable<NodeView['cpu']> {
  const users = threads.flatMap((thread) => [thread, ...thread.calls]);
  return { totalMs: users.reduce((sum, { cpuMs }) => sum + cpuMs, 0), atMs };
}

function memberView(member: ClusterNode): NodeView {
  const { name, node, overview, problem } = member;
  const why = [overview?.troubles ?? [], problem ?? []].flat();
  const restarts = overview?.restarts ?? 0;
  const known = { name, node, state: memberState(member), why, restarts };
  if (!overview) return viewOf(known, null);
  return viewOf({ ...known, restartsOf: 'threads', upMs: overview.uptimeMs }, overview.activity);
}

async function nodesOf({ node }: Pick<ApiRequest, 'node'>): Promise<Result<NodeView[]>> {
  // Activity is fetched first: it waits for a frozen node, and by then the group's status is more
  // accurate.
  const [snapshots, members] = await Promise.all([
    node.get<readonly NodeSnapshot[]>('/v1/activity'),
    clusterNodesOf(node),
  ]);
  const status = await node.get<GroupStatus | NodeStatus>('/v1/status');
  if (!status.ok) return status;
  const current = status.value;
  const activityOf = (name: string) =>
    (snapshots.ok ? snapshots.value : []).find((snapshot) => snapshot.name === name)?.activity;
  if (!('nodes' in current)) {
    const { node: id, work, readiness, supervision, uptimeMs: upMs, partitions } = current;
    const name = members.find((member) => member.node === id)?.name ?? id;
    const why = [...readiness.reasons];
    const restarts = supervision?.totalRestarts ?? 0;
    const own = viewOf(
      { name, node: id, state: work, why, restarts, restartsOf: 'threads', upMs },
      activityOf(id),
    );
    const all = members.map((member) => (member.node === id ? own : memberView(member)));
    const withPartitions = (view: NodeView): NodeView =>
      partitions ? { ...view, partitions: partitions.owners[view.node ?? ''] ?? 0 } : view;
    return success((all.length > 0 ? all : [own]).map(withPartitions));
  }
  const group = current.nodes.map(
    ({ name, node: id, state, error, restarts, facts, pid, uptimeMs }) => {
      const isUnresponsive = state === 'ready' && snapshots.ok && !activityOf(name);
      const troubles = isUnresponsive
        ? ['the node is not responding']
        : state === 'ready'
          ? facts?.troubles
          : [];
      const why = error ? [error.message] : [...(troubles ?? [])];
      const running = pid !== null && {
        upMs: uptimeMs,
        ...(facts?.partitions && { partitions: facts.partitions.owned.length }),
      };
      const known = { name, node: id, state, restarts, why, ...running };
      return viewOf({ ...known, restartsOf: 'process' }, activityOf(name));
    },
  );
  return success([...group, ...members.map(memberView)]);
}

const nodeAction = (action: 'drain' | 'resume', summary: string): Operation =>
  operation(`${action}Node`, {
    method: 'POST',
    path: `/v1/nodes/{id}/${action}`,
    role: 'operator',
    status: 200,
    summary,
    body: Type.Object({}, closed),
    answer: Type.Object({ done: Type.Boolean() }, closed),
    handle: async ({ node, name, permit }) => {
      const permitted = await permit(name);
      if (!permitted.ok) return permitted;
      const order = action === 'drain' ? { timeoutMs: DRAIN_MS } : {};
      const done = await node.post(`/v1/nodes/${encodeURIComponent(name)}/${action}`, order);
      return done.ok ? success({ done: true }) : done;
    },
  });

const HaltSchema = Type.Object({ id: text, scope: text, reason: text, by: text, at: time }, closed);
const SCOPE = Type.Unsafe<'all' | 'skill' | 'tenant'>({
  type: 'string',
  enum: ['all', 'skill', 'tenant'],
});
const OrderedSchema = Type.Object(
  {
    id: text,
    confirmed: Type.Array(text, { description: 'Nodes that acknowledged the order.' }),
    failed: Type.Array(text, { description: 'Nodes that did not acknowledge the order.' }),
  },
  closed,
);
const HaltedSchema = Type.Object(
  {
    ...OrderedSchema.properties,
    isReleased: Type.Optional(
      Type.Literal(true, {
        description:
          'The order of this idempotency key has been released, so the request halted nothing.',
      }),
    ),
  },
  closed,
);
const orderedOf = ({ record, confirmations }: HaltAnswer): Static<typeof OrderedSchema> => {
  const nodesWith = (isThere: boolean) =>
    confirmations.filter(({ receipt }) => (receipt !== null) === isThere).map(({ node }) => node);
  return { id: record.id, confirmed: nodesWith(true), failed: nodesWith(false) };
};

const ANSWERING: ReadonlySet<string> = new Set(['ready', 'draining', 'drained']);

/** The halt status of each node in a group. It is null for a node that does not respond. */
interface GroupHalts {
  readonly nodes: readonly { readonly halts: HaltStatus | null }[];
}

/**
 * These operations need the operator role, except `listHalts`, because halts affect every caller.
 */
export const CLUSTER_OPERATIONS: readonly Operation[] = [
  operation('listNodes', {
    method: 'GET',
    path: '/v1/nodes',
    role: 'operator',
    status: 200,
    summary:
      'Lists all nodes of the cluster, including dead ones, with their activity and readiness.',
    answer: Type.Object({ nodes: Type.Array(NodeSchema) }, closed),
    handle: async (request) => {
      const nodes = await nodesOf(request);
      return nodes.ok ? success({ nodes: nodes.value }) : nodes;
    },
  }),
  nodeAction(
    'drain',
    'Drains a node: it accepts no new work. Responds when its current work has finished.',
  ),
  nodeAction('resume', 'Lets a drained node accept work again.'),
  LIST_ALERTS,
  operation('listHalts', {
    method: 'GET',
    path: '/v1/halts',
    role: 'reader',
    status: 200,
    summary: 'Lists the active halt orders that apply to the caller.',
    answer: Type.Object(
      {
        halts: Type.Array(HaltSchema),
        away: Type.Array(text, {
          description:
            'Nodes that are not responding. Data that only they hold is missing from all lists.',
        }),
      },
      closed,
    ),
    handle: async ({ node, caller }) => {
      const found = await node.get<HaltStatus | GroupHalts>('/v1/halts');
      if (!found.ok) return found;
      const of =
        'nodes' in found.value ? found.value.nodes.map(({ halts }) => halts) : [found.value];
      const active = of
        .flatMap((status) => status?.standing ?? [])
        // Only operators see the halts of other tenants.
        .filter(
          ({ scope }) =>
            hasRole(caller.role, 'operator') ||
            scope.kind !== 'tenant' ||
            scope.name === caller.tenant,
        );
      const halts = active.map(({ id, scope, reason: why, by, atMs }) => ({
        id,
        reason: why,
        by,
        at: new Date(atMs).toISOString(),
        scope: scope.kind === 'all' ? 'all' : `${scope.kind} ${scope.name}`,
      }));
      const status = await node.get<Partial<GroupStatus>>('/v1/status');
      const nodes = (status.ok && status.value.nodes) || [];
      const away = nodes.filter(({ state }) => !ANSWERING.has(state)).map(({ name }) => name);
      return success({ halts: [...new Map(halts.map((each) => [each.id, each])).values()], away });
    },
  }),
  operation('halt', {
    method: 'POST',
    path: '/v1/halts',
    role: 'operator',
    status: 200,
    summary: 'Halts everything, one skill or one tenant on all nodes until the order is released.',
    body: Type.Object({ scope: SCOPE, name: Type.Optional(text), reason }, closed),
    takesIdempotencyKey: true,
    answer: HaltedSchema,
    handle: async ({ node, caller, permit, idempotencyKey, body }) => {
      const { scope: kind, name, reason: why } = body;
      if ((kind === 'all') !== (name === undefined)) {
        const found = name === undefined ? 'no name' : 'a name';
        const expected = 'a name for scope skill or tenant, and no name for scope all';
        return failure('ARGUMENT_INVALID', { argument: 'name', found, expected });
      }
      const permitted = await permit(kind);
      if (!permitted.ok) return permitted;
      const halted = await node.post<HaltAnswer>('/v1/halts', {
        id: `h-${Buffer.from(realPorts.random.bytes(8)).toString('hex')}`,
        scope: name === undefined ? { kind } : { kind, name },
        reach: 'cluster',
        reason: why,
        by: nameOf(caller),
        idempotencyKey,
        timeoutMs: ACK_TIMEOUT_MS,
      });
      if (!halted.ok) return halted;
      const { release } = halted.value.record;
      return success({ ...orderedOf(halted.value), ...(release && { isReleased: true }) });
    },
  }),
  operation('release', {
    method: 'POST',
    path: '/v1/halts/{id}/release',
    role: 'operator',
    status: 200,
    summary: 'Releases one halt order, or `all`. Halted work resumes.',
    body: Type.Object({ reason }, closed),
    answer: Type.Object({ released: Type.Array(OrderedSchema) }, closed),
    handle: async ({ node, caller, name, permit, body: { reason: why } }) => {
      const permitted = await permit(name);
      if (!permitted.ok) return permitted;
      const path = `/v1/halts/${encodeURIComponent(name)}/release`;
      const details = { reason: why, by: nameOf(caller), timeoutMs: ACK_TIMEOUT_MS };
      const released = await node.post<HaltReleased>(path, details);
      return released.ok ? success({ released: released.value.released.map(orderedOf) }) : released;
    },
  }),
];
