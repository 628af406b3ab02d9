/** Answers control requests that arrive as values: on a channel, or from this process. */
import { Duplex, PassThrough } from 'node:stream';
import { type ByteStream, errorOf, type Result } from '../../contracts/index.ts';
import { inEmptyContext } from '../../host/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import type { Call } from './group-queries.ts';
import {
  copyAsJson,
  type DirectLink,
  REPLICA_STREAM_PATH,
  unknownRoute,
  WORKER_STREAM_PATH,
} from './protocol.ts';
import { routeOf } from './route-table.ts';
import { pathParameters, type Route } from './routes/route.ts';
import { checkBody } from './socket.ts';

/** Returns undefined for a route that the process does not serve. */
export type Answerer = (route: Route, call: Call) => ReturnType<Route['group']> | undefined;

const NEVER = new AbortController().signal;

/** Returns a function that checks a request and calls its route. A request without a body is a GET. */
export const dispatchTo =
  (answer: Answerer): DirectLink['request'] =>
  async (path, given, { write = () => undefined, signal = NEVER, isFrequent } = {}) => {
    const method = given === undefined ? 'GET' : 'POST';
    const route = routeOf(method, path);
    const body = checkBody(given, route.check);
    if (!body.ok) return body;
    const call = { ...pathParameters(route, path), body: body.value, write, signal, isFrequent };
    return (await answer(route, call)) ?? unknownRoute(method, path);
  };

const answererOf =
  (node: SkeinNode): Answerer =>
  (route, call) =>
    route.node?.(node, call);

/** Returns the receivers of the connections that a gateway relays, by path. */
export const streamReceiversOf = (
  node: SkeinNode,
): ReadonlyMap<string, (stream: ByteStream, origin: URLSearchParams) => void> =>
  new Map([
    [WORKER_STREAM_PATH, (stream, origin) => node.workers.accept(stream, origin)],
    [
      REPLICA_STREAM_PATH,
      (stream, origin) =>
        node.replicas.accept(stream, {
          key: origin.get('key') ?? '',
          tenant: origin.get('tenant') ?? '',
          tools: origin.get('tools')?.match(/\S+/g) ?? [],
          tenants: origin.get('tenants')?.match(/\S+/g) ?? [],
        }),
    ],
  ]);

/** Links a client to a node in the same process. As over the socket, no async context reaches the node. */
export function linkTo(node: SkeinNode): DirectLink {
  const dispatch = dispatchTo(answererOf(node));
  const receivers = streamReceiversOf(node);
  return {
    request: (...request) =>
      inEmptyContext(() => dispatch(...request)).catch((thrown: unknown) => ({
        ok: false,
        error: errorOf(thrown),
      })),
    openStream: (path, origin) => {
      const [client, server] = connectionInMemory();
      inEmptyContext(() => receivers.get(path)?.(server, origin));
      return client;
    },
  };
}

/**
 * As with a socket, the client still reads what the server wrote before it closed, and the writes of one callback
 * arrive as one chunk.
 */
function connectionInMemory(): readonly [Duplex, ByteStream] {
  const inbound = new PassThrough();
  const outbound: Uint8Array[] = [];
  const client: Duplex = new Duplex({
    read: () => undefined,
    writev: (chunks, done) => {
      if (inbound.destroyed) done();
      else inbound.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), () => done());
    },
    final: () => void client.destroy(),
  });
  const flush = (): void =>
    void (outbound.length > 0 && client.push(Buffer.concat(outbound.splice(0))));
  client.once('end', () => client.destroy()).once('close', () => inbound.destroy());
  inbound.once('close', () => {
    flush();
    client.push(null);
  });
  const server: ByteStream = {
    write: (bytes) => {
      if (!inbound.destroyed && outbound.push(bytes) === 1) process.nextTick(flush);
    },
    onData: (receive) => void inbound.on('data', receive),
    onClose: (closed) => void inbound.once('close', () => closed()),
    close: () => void inbound.destroy(),
  };
  return [client, server];
}

/** Calls a control route on a node in this process, with the body that the socket would deliver. */
export async function callInProcess<T>(
  node: SkeinNode,
  path: string,
  body?: object,
): Promise<Result<T>> {
  return (await dispatchTo(answererOf(node))(path, copyAsJson(body))) as Result<T>;
}
