/**
 * The entry point of a worker thread. It starts the heartbeat and runs the thread's main module.
 */
import type { MessagePort } from 'node:worker_threads';
import type { FramePort, Ports, Streams } from '../contracts/index.ts';
import { realClock } from './clock.ts';
import { listenForFaults } from './faults/active.ts';
import { framePort } from './frame-port.ts';
import { trimHeapWhenIdle } from './idle-heap.ts';
import { realRandom } from './random.ts';
import { ringPort } from './ring-port.ts';
import { realStreams } from './streams.ts';
import { realTimers } from './timers.ts';

export interface ThreadTask {
  readonly name: string;
  readonly main: string;
  readonly boot: unknown;
  readonly control: MessagePort;
  readonly beats: Int32Array;
}

/** The argument of a thread's main function. */
export interface ThreadStart {
  readonly boot: unknown;
  readonly ports: Ports;
  readonly streams: Streams;
  readonly control: FramePort;
  /** Registers the callback for each channel to another thread. */
  readonly onPeer: (receive: (peer: string, port: FramePort) => void) => void;
}

/** The default export of a thread's main module. The thread ends when the promise settles. */
export type ThreadMain = (start: ThreadStart) => Promise<void>;

const HEARTBEAT_MS = 250;

export default async function runThread(task: ThreadTask): Promise<void> {
  const heartbeat = setInterval(() => Atomics.add(task.beats, 0, 1), HEARTBEAT_MS);
  heartbeat.unref();
  const stopTrimming = trimHeapWhenIdle();
  listenForFaults(task.name);
  const control = framePort(task.control);
  const module = (await import(task.main)) as { readonly default: ThreadMain };
  try {
    await module.default({
      boot: task.boot,
      ports: { clock: realClock, timers: realTimers, random: realRandom },
      streams: realStreams,
      control: control.port,
      onPeer: (receive) => control.onPeer(({ peer, end }) => receive(peer, ringPort(end))),
    });
  } finally {
    clearInterval(heartbeat);
    stopTrimming();
  }
}
