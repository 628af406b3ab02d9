/** The response to `GET /v1/health`. */
import { within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import { DEGRADED, isOutOfService, type NodeStatus } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';

interface Health {
  readonly ready: boolean;
  readonly degraded?: true;
  readonly reason?: string;
}

/**
 * The route needs no key, so the status is fetched at most once a second and awaited for at most a
 * second.
 */
const STATUS_MS = 1_000;
const latest = new WeakMap<ControlClient, Promise<Health>>();
/** A status is slowest during an outage, so a late one is replaced by the last that arrived. */
const lastKnown = new WeakMap<ControlClient, Health>();

export async function healthOf(node: ControlClient): Promise<Health> {
  if (!(await node.isAnswering(true))) return { ready: false };
  const { timers } = realPorts;
  const pending =
    latest.get(node) ??
    node.get<GroupStatus | NodeStatus>('/v1/status').then((status) => {
      timers.after(STATUS_MS, () => latest.delete(node));
      if (status.ok) lastKnown.set(node, judge(status.value));
      return lastKnown.get(node) ?? { ready: true };
    });
  latest.set(node, pending);
  const health = await within(timers, STATUS_MS, pending);
  return health === 'late' ? (lastKnown.get(node) ?? { ready: true }) : health;
}

/**
 * Of the reasons that make a node unready, only those that keep it from serving any request count here. A halted or drained node must stay behind its
 * load balancer, or the operator could not reach it to undo that. A group is ready while one of its nodes can work.
 */
function judge(status: GroupStatus | NodeStatus): Health {
  const nodes =
    'nodes' in status
      ? status.nodes.flatMap(({ facts }) => facts ?? [])
      : [{ troubles: status.readiness.troubles, warnings: [status.readiness.degraded ?? ''] }];
  const down = nodes.map(({ troubles }) => troubles.find(isOutOfService));
  const [reason] = down;
  if (reason !== undefined && !down.includes(undefined)) return { ready: false, reason };
  const isDegraded = nodes.some(({ warnings }) =>
    warnings.some((each) => each.startsWith(DEGRADED)),
  );
  return isDegraded ? { ready: true, degraded: true } : { ready: true };
}
