/** Runs the stand-ins of a replica's shards in one worker thread. */
import type { Worker } from 'node:worker_threads';
import type { StandInEvents, StandInThread } from './stand-in.ts';
import { runStandIn, type StandInData } from './stand-in-loop.ts';

export interface StandInTarget {
  /** The WebSocket URLs of the nodes. */
  readonly addresses: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly tickMs: number;
  /** Called if the thread cannot start or has failed. The replica then works without it. */
  readonly onError: (cause: unknown) => void;
}

/** Compilers that preserve the names of functions, such as that of tsx, add calls of `__name`. */
const sourceOfThread = (): string => `
  const __name = (named) => named;
  const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
  const { addresses, headers, tickMs } = workerData;
  parentPort.on('message', ({ data, port }) => {
    let turn = 0;
    const loop = (${runStandIn})(data, {
      forward: (message) => port.postMessage(message),
      open: ({ onOpen, onMessage, onClose }) => {
        const socket = new WebSocket(addresses[turn++ % addresses.length], { headers });
        socket.onopen = onOpen;
        socket.onmessage = (event) => onMessage(String(event.data));
        socket.onerror = onClose;
        socket.onclose = onClose;
        return socket;
      },
    });
    const ticks = setInterval(loop.tick, tickMs);
    port.on('message', loop.relay).on('close', () => clearInterval(ticks));
  });
`;

/** A bundler that recognises `new Worker` takes its argument for a file. */
const threads = () => process.getBuiltinModule('node:worker_threads');

/** The thread of each target, which is undefined if it could not start, and the number of its stand-ins. */
const running = new WeakMap<
  StandInTarget,
  { readonly worker: Worker | undefined; users: number }
>();

function startWorker({ addresses, headers, tickMs, onError }: StandInTarget): Worker | undefined {
  try {
    const worker = new (threads().Worker)(sourceOfThread(), {
      eval: true,
      workerData: { addresses, headers, tickMs },
      // The modules that the application preloads, such as its instrumentation, must not load again.
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '' },
    });
    worker.on('error', onError).unref();
    return worker;
  } catch (thrown) {
    onError(thrown);
    return undefined;
  }
}

/** The stand-ins that are started with the same `target` object share a thread. */
export function startStandInThread(
  target: StandInTarget,
  data: StandInData,
  { onTick, onMessage }: StandInEvents,
): StandInThread | undefined {
  if (target.addresses.length === 0) return undefined;
  const shared = running.get(target) ?? { worker: startWorker(target), users: 0 };
  running.set(target, shared);
  const { worker } = shared;
  if (!worker) return { relay: () => undefined, stop: () => undefined };
  const { port1: port, port2 } = new (threads().MessageChannel)();
  worker.postMessage({ data, port: port2 }, [port2]);
  shared.users++;
  port.on('message', onMessage).unref();
  const pulse = setInterval(onTick, target.tickMs).unref();
  let isStopped = false;
  return {
    relay: (message) => port.postMessage(message),
    stop: () => {
      if (isStopped) return;
      isStopped = true;
      clearInterval(pulse);
      port.close();
      if (--shared.users > 0) return;
      running.delete(target);
      void worker.terminate();
    },
  };
}
