/**
 * Connects and lists the replicas of applications. The gateway checks a replica's API key, and then
 * hands the connection over to its node, or relays the messages to a node as lines.
 */
import type { Duplex } from 'node:stream';
import Type, { type Static } from 'typebox';
import type { WebSocket } from 'ws';
import {
  closed,
  failure,
  type Ports,
  type Result,
  type SkeinError,
  success,
  TOOL_PROTOCOL,
} from '../../contracts/index.ts';
import { type ConnectedReplica, refusalOfReplica } from '../../runs/index.ts';
import type { ControlClient } from '../control/client.ts';
import { REPLICA_STREAM_PATH } from '../control/protocol.ts';
import { runOwnersOf } from '../control/run-owners.ts';
import { type Caller, hasRole } from './api-keys.ts';
import { permit } from './auth.ts';
import type { SocketExchange, SocketRoute } from './extension.ts';
import { KeyedSockets } from './keyed-sockets.ts';
import { type Operation, operation } from './operation.ts';
import type { HandOver } from './replica-handover.ts';
import { acceptWebSocket, relayReplica } from './replica-relay.ts';
import { withNodeNames } from './tenant-runs.ts';

const ReplicaSchema = Type.Object(
  {
    id: Type.String(),
    name: Type.String({ description: 'The name of the application.' }),
    node: Type.String({ description: 'The node that it is connected to, or one of them.' }),
    deployment: Type.Union([Type.String(), Type.Null()]),
    tools: Type.Array(Type.String()),
    concurrency: Type.Integer(),
    active: Type.Integer({ description: 'The calls that it is executing.' }),
    connectedAt: Type.String({ format: 'date-time' }),
    isDraining: Type.Boolean(),
  },
  closed,
);

/** A connected process of an application. */
export type ReplicaView = Static<typeof ReplicaSchema>;

export const LIST_REPLICAS: Operation = operation('listReplicas', {
  method: 'GET',
  path: '/v1/replicas',
  role: 'reader',
  status: 200,
  summary:
    "Lists the connected replicas of the tenant's applications, with the tools that they serve.",
  answer: Type.Object({ replicas: Type.Array(ReplicaSchema) }, closed),
  handle: async ({ node, caller: { tenant } }) => {
    const found = await node.post<readonly ConnectedReplica[]>('/v1/replicas', { tenant });
    return found.ok ? success({ replicas: await withNodeNames(node, found.value) }) : found;
  },
});

/** The most replicas that one API key may have connected to one gateway. */
const REPLICAS_PER_KEY = 1_000;

/** Returns the route through which replicas connect to a server. */
export function replicaRoute(
  node: ControlClient,
  ports: Pick<Ports, 'clock' | 'timers'>,
  handOver: HandOver | undefined,
): SocketRoute {
  const sockets = new KeyedSockets(ports, REPLICAS_PER_KEY, 'replicas');
  const shards = new KeyedSockets(ports, REPLICAS_PER_KEY, 'extra shards of replicas');
  const { parameters } = TOOL_PROTOCOL;
  const handle = async (exchange: SocketExchange): Promise<Result<void>> => {
    const { request, socket, authenticate } = exchange;
    const caller = authenticate();
    if (!caller.ok) return caller;
    const { role, serves } = caller.value;
    // Replicas decide which version of a deployment is current, which a mere reader must not.
    if (!serves && !hasRole(role, 'runner'))
      return failure('ROLE_MISSING', { role: 'runner', has: role });
    const query = new URLSearchParams(request.url?.split('?')[1]);
    const counted = (query.has(parameters.shard) ? shards : sockets).admit(
      caller.value.id,
      exchange,
    );
    if (!counted.ok) return counted;
    const acceptsLines = query.has(parameters.lines);
    const grant = await grantOf(node, caller.value);
    if (grant.ok && handOver?.(exchange, { grant: String(grant.value), acceptsLines }))
      return success(undefined);
    const hub = grant.ok ? await openHub(node, grant.value, query.get(parameters.node)) : grant;
    const endHub = (): void => void (hub.ok && hub.value.end());
    if (socket.destroyed) return success(endHub());
    socket.once('close', endHub);
    await acceptWebSocket(exchange, (replica) => {
      if (hub.ok) relayReplica({ replica, socket, hub: hub.value, acceptsLines });
      else refuse(replica, hub.error);
    });
    return success(undefined);
  };
  return { path: TOOL_PROTOCOL.path, handle };
}

const noNode = (): Result<never> =>
  failure('NODE_AWAY', { reason: 'no node accepts replicas now' });

/** Returns what the caller's replicas may serve. Fails with POLICY_DENIED or NODE_AWAY. */
async function grantOf(node: ControlClient, caller: Caller): Promise<Result<URLSearchParams>> {
  const { id: key, tenant } = caller;
  const { tools = [], tenants = [tenant] } = caller.serves ?? {};
  const permitted = await permit({ node, caller }, 'connectReplica', tenant);
  if (!permitted.ok) return permitted.error.code === 'POLICY_DENIED' ? permitted : noNode();
  return success(
    new URLSearchParams({ key, tenant, tools: tools.join(' '), tenants: tenants.join(' ') }),
  );
}

/** Fails with NODE_AWAY. */
async function openHub(
  node: ControlClient,
  grant: URLSearchParams,
  preferred: string | null,
): Promise<Result<Duplex>> {
  const serving = preferred === null ? [] : await runOwnersOf(node).current();
  const name = serving.find((each) => each.node === preferred)?.name;
  const hub = await node.openWorkerStream(grant, REPLICA_STREAM_PATH, name);
  return hub ? success(hub.on('error', () => hub.destroy())) : noNode();
}

/** A standard WebSocket client cannot read an HTTP error, so the reason is a message. */
function refuse(replica: WebSocket, error: SkeinError): void {
  replica.send(JSON.stringify(refusalOfReplica(error)));
  replica.close();
}
