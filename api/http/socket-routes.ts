/** Serves the routes that take over a connection. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import {
  errorOf,
  type Result,
  type SkeinError,
  type SocketChannel,
} from '../../contracts/index.ts';
import { replicaRoute } from './app-replicas.ts';
import {
  type AuthSettings,
  checkHostAndOrigin,
  holderOfKey,
  loadKey,
  type WatchCredential,
} from './auth.ts';
import type { MountedExtension, SocketRoute } from './extension.ts';
import { handOverThrough } from './replica-handover.ts';
import { type RequestSocketParts, requestSocketRoute } from './request-socket.ts';
import { problemOf } from './responses.ts';
import { pathOf } from './route-table.ts';

/** Returns the built-in routes, followed by those of the extensions. */
export const socketRoutesOf = (
  parts: RequestSocketParts,
  mounted: readonly MountedExtension[],
  toNode: SocketChannel | undefined,
): readonly SocketRoute[] => [
  replicaRoute(parts.node, parts.ports, toNode && handOverThrough(toNode)),
  requestSocketRoute(parts),
  ...mounted.flatMap((each) => each.socketRoutes ?? []),
];

const errorIn = (result: Result<unknown>): SkeinError | undefined =>
  result.ok ? undefined : result.error;

export class SocketRoutes {
  readonly #routes: ReadonlyMap<string, SocketRoute>;
  readonly #auth: AuthSettings;
  readonly #watch: WatchCredential;
  readonly #onCount: (open: number) => void;
  /** The HTTP server no longer manages an upgraded socket, but would wait for it to close. */
  readonly #sockets = new Set<Duplex>();

  constructor(
    routes: readonly SocketRoute[],
    auth: AuthSettings,
    watch: WatchCredential,
    onCount: (open: number) => void,
  ) {
    this.#routes = new Map(routes.map((route) => [route.path, route]));
    this.#auth = auth;
    this.#watch = watch;
    this.#onCount = onCount;
  }

  routeOf(request: IncomingMessage): SocketRoute | undefined {
    const isWebSocket = request.headers.upgrade?.toLowerCase() === 'websocket';
    return isWebSocket ? this.#routes.get(pathOf(request)) : undefined;
  }

  async upgrade(
    route: SocketRoute,
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
  ): Promise<void> {
    this.#onCount(this.#sockets.add(socket).size);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#onCount(this.#sockets.size);
    });
    const authenticate = () => holderOfKey(request.headers, this.#auth);
    const error =
      checkHostAndOrigin(request.headers, this.#auth) ??
      (await loadKey(request.headers, this.#auth))?.error ??
      errorIn(await this.#watch(request, authenticate()));
    const handled: Result<void> = error
      ? { ok: false, error }
      : await route
          .handle({ request, socket, head, authenticate })
          .catch((thrown) => ({ ok: false, error: errorOf(thrown) }));
    if (handled.ok) return;
    const problem = problemOf(handled.error);
    const body = JSON.stringify(problem);
    const lines = [
      `HTTP/1.1 ${problem.status} ${problem.title}`,
      'connection: close',
      'content-type: application/problem+json',
      `content-length: ${Buffer.byteLength(body)}`,
    ];
    socket.end(`${lines.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy());
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
