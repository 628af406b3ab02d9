/** Runs the stand-in of a replica in a worker thread. */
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
  const { data, addresses, headers, tickMs } = workerData;
  let turn = 0;
  const loop = (${runStandIn})(data, {
    forward: (message) => parentPort.postMessage(message),
    open: ({ onOpen, onMessage, onClose }) => {
      const socket = new WebSocket(addresses[turn++ % addresses.length], { headers });
      socket.onopen = onOpen;
      socket.onmessage = (event) => onMessage(String(event.data));
      socket.onerror = onClose;
      socket.onclose = onClose;
      return socket;
    },
  });
  parentPort.on('message', loop.relay);
  setInterval(loop.tick, tickMs);
`;

export function startStandInThread(
  { addresses, headers, tickMs, onError }: StandInTarget,
  data: StandInData,
  { onTick, onMessage }: StandInEvents,
): StandInThread | undefined {
  if (addresses.length === 0) return undefined;
  let worker: Worker;
  try {
    // A bundler that recognises `new Worker` takes its argument for a file.
    const threads = process.getBuiltinModule('node:worker_threads');
    worker = new threads.Worker(sourceOfThread(), {
      eval: true,
      workerData: { data, addresses, headers, tickMs },
      // The modules that the application preloads, such as its instrumentation, must not load again.
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '' },
    });
  } catch (thrown) {
    onError(thrown);
    return { relay: () => undefined, stop: () => undefined };
  }
  worker.on('message', onMessage).on('error', onError).unref();
  const pulse = setInterval(onTick, tickMs).unref();
  return {
    relay: (message) => worker.postMessage(message),
    stop: () => {
      clearInterval(pulse);
      void worker.terminate();
    },
  };
}
