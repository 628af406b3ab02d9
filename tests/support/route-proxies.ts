/** Loopback proxies for the routes between nats-servers, so that a test can partition a server from the others. */
import { connect, createServer, type Server, type Socket } from 'node:net';
import { freePort } from './ports.ts';

export interface RouteProxies {
  /** The ports through which a server reaches each of the others. */
  readonly portsFrom: (at: number) => readonly number[];
  /** A port that accepts no route. Servers advertise it, so that they never bypass the proxies. */
  readonly deadEnd: number;
  /** Silently drops a server's traffic. Returns a function that heals the partition and discards what was in transit. */
  readonly isolate: (at: number) => () => void;
  readonly close: () => void;
}

interface Route {
  readonly ends: readonly number[];
  readonly sockets: readonly Socket[];
}

export async function startRouteProxies(routePorts: readonly number[]): Promise<RouteProxies> {
  const listeners: Server[] = [];
  const routes = new Set<Route>();
  const isolated = new Set<number>();
  const listen = async (accept: (socket: Socket) => void): Promise<number> => {
    const port = await freePort();
    const listener = createServer({ noDelay: true }, accept);
    listeners.push(listener);
    await new Promise<void>((ready) => listener.listen(port, '127.0.0.1', ready));
    return port;
  };
  const end = (route: Route): void => {
    routes.delete(route);
    for (const socket of route.sockets) socket.destroy();
  };
  const forward = (from: number, to: number, near: Socket): void => {
    const far = connect({ port: routePorts[to] as number, host: '127.0.0.1', noDelay: true });
    const route = { ends: [from, to], sockets: [near, far] };
    routes.add(route);
    for (const [source, target] of [route.sockets, route.sockets.toReversed()] as Socket[][]) {
      source?.on('data', (bytes) => {
        if (!isolated.has(from) && !isolated.has(to)) target?.write(bytes);
      });
      source?.on('error', () => undefined).on('close', () => end(route));
    }
  };

  const ports: number[][] = [];
  for (const from of routePorts.keys()) {
    const others = [...routePorts.keys()].filter((to) => to !== from);
    ports.push(await Promise.all(others.map((to) => listen((near) => forward(from, to, near)))));
  }
  return {
    portsFrom: (at) => ports[at] ?? [],
    deadEnd: await listen((socket) => socket.destroy()),
    isolate: (at) => {
      isolated.add(at);
      return () => {
        isolated.delete(at);
        for (const route of routes) if (route.ends.includes(at)) end(route);
      };
    },
    close: () => {
      for (const route of routes) end(route);
      for (const listener of listeners) listener.close();
    },
  };
}
