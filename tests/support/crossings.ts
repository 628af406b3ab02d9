/**
 * Counts the frames that cross between an application, gateways, a supervisor and nodes, which all run in this
 * process and talk over real sockets. A frame that only a timer causes, such as a heartbeat, is not counted.
 */
import { Socket } from 'node:net';
import { vi } from 'vitest';
import { WebSocket as ServerSocket } from 'ws';
import { PeerCalls } from '../../runs/cluster/peer-calls.ts';

const PERIODIC_MESSAGE = /^\{"(?:type":"(?:ping|pong|ack)"|nodes":)/;
const PERIODIC_PATH = /^\/v1\/(?:tenant-access|run-owners|alive)$/;
const PERIODIC_METHODS = new Set(['replicas', 'rules', 'lacking', 'leadJobs']);

export interface Crossings {
  /** Between the application and a gateway. */
  application: number;
  /** To and from the control socket of the supervisor. */
  supervisor: number;
  /** To and from the control sockets of the nodes. */
  nodes: number;
  /** From one node to another. */
  peers: number;
}

const linesOf = (frame): string[] => String(frame).split('\n').filter(Boolean);
const isCaused = (frame): boolean => linesOf(frame).some((line) => !PERIODIC_MESSAGE.test(line));

/** Must be called before the processes connect. `isSupervisor` recognises the path of that control socket. */
export function countCrossings(isSupervisor: (path: string) => boolean = () => false) {
  let counts: Crossings = { application: 0, supervisor: 0, nodes: 0, peers: 0 };
  const restores = new DisposableStack();
  const before = (owner, method: string, observe): void => {
    const original = owner[method];
    const spy = vi.spyOn(owner, method).mockImplementation(function (...args) {
      observe.apply(this, args);
      return original.apply(this, args);
    });
    restores.defer(() => spy.mockRestore());
  };
  const onFrame = (frame): void => void (isCaused(frame) && counts.application++);
  before(WebSocket.prototype, 'send', onFrame);
  before(ServerSocket.prototype, 'send', onFrame);
  before(globalThis, 'fetch', () => {
    counts.application += 2;
  });
  before(PeerCalls.prototype, 'serve', ({ method }) => {
    if (!PERIODIC_METHODS.has(method)) counts.peers += 2;
  });
  before(Socket.prototype, 'connect', function (options) {
    const { path } = [options].flat()[0];
    if (!path?.endsWith('.sock')) return;
    const stage = isSupervisor(path) ? 'supervisor' : 'nodes';
    watchControlSocket(this, () => counts[stage]++);
  });
  return {
    async during(action: () => Promise<unknown>): Promise<Crossings> {
      counts = { application: 0, supervisor: 0, nodes: 0, peers: 0 };
      await action();
      return { ...counts };
    },
    [Symbol.dispose]: () => restores.dispose(),
  };
}

/** Calls `count` for each frame on the client's end of a channel or of a replica's stream. */
function watchControlSocket(socket: Socket, count: () => void): void {
  const periodic = new Set<number>();
  let isPeriodicExchange = false;
  const onFrame = (frame: string): void => {
    if (/^(?:GET|POST) /.test(frame)) isPeriodicExchange = PERIODIC_PATH.test(frame.split(' ')[1]);
    if (/^(?:GET|POST|HTTP)/.test(frame)) return void (isPeriodicExchange || count());
    if (!frame.startsWith('[')) return void (isCaused(frame) && count());
    for (const items of linesOf(frame).map((line) => JSON.parse(line))) {
      for (const [id, path] of items) if (PERIODIC_PATH.test(path)) periodic.add(id);
      if (items.some(([id]) => !periodic.has(id))) count();
    }
  };
  const { _write: write, _writev: writev, push } = socket;
  socket._write = (chunk, ...rest) => {
    onFrame(String(chunk));
    write.call(socket, chunk, ...rest);
  };
  socket._writev = (chunks, done) => {
    onFrame(chunks.map(({ chunk }) => String(chunk)).join(''));
    writev.call(socket, chunks, done);
  };
  socket.push = (chunk, ...rest) => {
    if (chunk) onFrame(String(chunk));
    return push.call(socket, chunk, ...rest);
  };
}
