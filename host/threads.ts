/**
 * Real worker threads. Each actor thread is one long Piscina task, so the pool starts, monitors and
 * ends it, and the task's outcome becomes a typed exit. Heartbeats are counted in shared memory,
 * which can be read while a thread hangs.
 */

import { MessageChannel } from 'node:worker_threads';
import { type FramePort, reasonOf, type ThreadExit, type Threads } from '../contracts/index.ts';
import { framePort } from './frame-port.ts';
import { moduleBeside } from './module-beside.ts';
import { type RingEnd, ringEnds, ringPort } from './ring-port.ts';
import { piscina } from './task-pool.ts';
import type { ThreadTask } from './thread-entry.ts';

/** The options that all threads of a pool share. */
export interface RealThreadsOptions {
  /** URL of the module whose default export runs on each thread; see `ThreadMain`. */
  readonly main: string;
  readonly heapMiB: number;
  readonly maxThreads: number;
}

const sibling = (name: string): string => {
  return moduleBeside(import.meta.url, name);
};

/** Creates a pool of real worker threads. */
export function realThreads({ main, heapMiB, maxThreads }: RealThreadsOptions): Threads {
  const pool = new (piscina().Piscina)({
    filename: sibling('thread-entry'),
    minThreads: 0,
    maxThreads,
    concurrentTasksPerWorker: 1,
    atomics: 'disabled',
    recordTiming: false,
    resourceLimits: { maxOldGenerationSizeMb: heapMiB },
  });
  // A worker that fails before it takes its task is reported here, and the task would wait forever.
  const onWorkerError = new Set<(thrown: unknown) => void>();
  pool.on('error', (thrown) => {
    for (const handle of onWorkerError) handle(thrown);
  });

  return {
    start: ({ name, boot }) => {
      const control = new MessageChannel();
      const beats = new Int32Array(new SharedArrayBuffer(4));
      const abort = new AbortController();
      let ordered: ThreadExit | undefined;
      const task: ThreadTask = { name, main, boot, control: control.port2, beats };
      // The library infers its list type from an overload of postMessage that takes no list.
      const transferList = [control.port2] as never;
      const run = pool.run(task, { transferList, signal: abort.signal });
      const exited = run.then(
        (): ThreadExit => ordered ?? { kind: 'stopped' },
        (thrown: unknown): ThreadExit => ordered ?? exitOf(thrown),
      );
      const { port, send } = framePort(control.port1);
      const terminate = (reason: ThreadExit): void => {
        ordered ??= reason;
        abort.abort();
      };
      const failUnlessRunning = (thrown: unknown): void => {
        if (Atomics.load(beats, 0) === 0) terminate(exitOf(thrown));
      };
      onWorkerError.add(failUnlessRunning);
      void exited.then(() => {
        onWorkerError.delete(failUnlessRunning);
        port.close();
      });
      return {
        control: port,
        exited,
        heartbeats: () => Atomics.load(beats, 0),
        terminate,
        connect: (peer, end) => send({ peer, end }, [(end as RingEnd).port]),
      };
    },
    channel: () => {
      const { port1, port2 } = new MessageChannel();
      return ringEnds(port1, port2);
    },
    open: (end): FramePort => ringPort(end as RingEnd),
    close: () => pool.destroy(),
  };
}

function exitOf(thrown: unknown): ThreadExit {
  const { code, stack } = (thrown ?? {}) as { readonly code?: string; readonly stack?: string };
  const message = reasonOf(thrown);
  if (code === 'ERR_WORKER_OUT_OF_MEMORY') return { kind: 'heap-exhausted', message };
  const exit = /exited with code:? (\d+)/.exec(message);
  if (exit) return { kind: 'exited', exitCode: Number(exit[1]) };
  return { kind: 'threw', message, stack };
}
