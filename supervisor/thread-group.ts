/**
 * The worker threads of a node and the mesh of links between them. It starts and stops threads and
 * notifies the others when one is lost. A supervisor decides whether to restart it (see
 * `thread-monitor.ts`).
 */

import {
  describeThreadExit,
  MAIN_THREAD,
  type NodeId,
  type Ports,
  type StartCounts,
  type ThreadExit,
  type ThreadHandle,
  type ThreadName,
  type Threads,
  within,
} from '../contracts/index.ts';
import type { ActorSystem } from '../kernel/index.ts';
import type { Logging, SpanRecord } from '../telemetry/index.ts';
import type { ClusterOptions } from './join-cluster.ts';
import {
  type FromThread,
  onControl,
  postControl,
  type ThreadBoot,
  type ThreadReport,
} from './thread-control.ts';

export interface ThreadGroupOptions {
  readonly node: NodeId;
  readonly threads: Threads;
  readonly ports: Ports;
  readonly log: Logging;
  /** The base of the threads' epochs. Defaults to 0. */
  readonly firstEpoch?: number;
  /** The cluster that the threads join, each with its own connection. */
  readonly cluster?: ClusterOptions;
  readonly onSpans: (spans: readonly SpanRecord[]) => void;
}

interface Running {
  isStopping?: true;
  readonly handle: ThreadHandle;
  /** The pending requests to the thread, by ID. */
  readonly requests: Map<number, (report?: ThreadReport) => void>;
}

/** How long to wait for a thread's spans or counters before continuing without them. */
const ANSWER_MS = 500;

/** Manages a node's worker threads and the links between them. */
export class ThreadGroup {
  readonly #options: ThreadGroupOptions;
  readonly #running = new Map<ThreadName, Running>();
  readonly #epochs = new Map<ThreadName, number>();
  readonly #excused = new Set<ThreadName>();
  readonly #starts = { started: 0, failed: 0, crashed: 0 };
  #system: ActorSystem | undefined;
  #lastRequestId = 0;

  constructor(options: ThreadGroupOptions) {
    this.#options = options;
  }

  /**
   * Sets the main thread's actor system, to which every worker is linked. Call it once, before the
   * first `start`.
   */
  attach(system: ActorSystem): void {
    this.#system = system;
  }

  get names(): readonly ThreadName[] {
    return [...this.#running.keys()];
  }

  /** @internal The starts and crashes of all threads so far. */
  get starts(): StartCounts {
    return { ...this.#starts };
  }

  /** Returns the thread's incarnation, counted from 1. */
  epochOf(name: ThreadName): number {
    return this.#epochs.get(name) ?? 0;
  }

  heartbeats(name: ThreadName): number {
    return this.#running.get(name)?.handle.heartbeats() ?? 0;
  }

  /** Returns whether hang detection is suspended for the thread. */
  isExcused(name: ThreadName): boolean {
    return this.#excused.has(name);
  }

  /** Suspends hang detection for the thread until `work` settles. */
  async excuse<T>(name: ThreadName, work: Promise<T>): Promise<T> {
    this.#excused.add(name);
    try {
      return await work;
    } finally {
      this.#excused.delete(name);
    }
  }

  /**
   * Starts a thread and links it to all others. Rejects if it exits before it is ready; a later
   * exit calls `onExit` once.
   */
  async start(name: ThreadName, onExit: (exit: ThreadExit) => void): Promise<void> {
    const { node, threads, log, firstEpoch = 0, cluster = null } = this.#options;
    const incarnation = this.epochOf(name) + 1;
    this.#epochs.set(name, incarnation);
    const epoch = firstEpoch + incarnation;
    const boot: ThreadBoot = { node, thread: name, epoch, log, cluster };
    let handle: ThreadHandle;
    try {
      handle = threads.start({ name, boot });
    } catch (thrown) {
      this.#starts.failed++;
      throw thrown;
    }
    const running: Running = { handle, requests: new Map() };
    const ready = new Promise<void>((resolve) => {
      onControl<FromThread>(handle.control, (message) => this.#receive(running, message, resolve));
    });
    this.#running.set(name, running);
    this.#linkAll(name, handle);
    let isReady = false;
    const failedStart = handle.exited.then((exit) => {
      this.#lost(name, running, exit);
      if (exit.kind !== 'stopped' && !running.isStopping)
        this.#starts[isReady ? 'crashed' : 'failed']++;
      if (isReady) return onExit(exit);
      throw new Error(`the thread ${describeThreadExit(exit)} before it was ready`);
    });
    await Promise.race([ready, failedStart]);
    isReady = true;
    this.#starts.started++;
  }

  /** Lets the thread drain for `drainMs`, and terminates it if it does not exit. */
  async stop(name: ThreadName, drainMs: number): Promise<void> {
    const running = this.#running.get(name);
    if (!running) return;
    running.isStopping = true;
    postControl(running.handle.control, { kind: 'shut-down', drainMs });
    const end = this.#options.ports.timers.after(drainMs * 2 + ANSWER_MS, () =>
      running.handle.terminate({ kind: 'stopped' }),
    );
    await running.handle.exited;
    end.cancel();
  }

  terminate(name: ThreadName, reason: ThreadExit): void {
    this.#running.get(name)?.handle.terminate(reason);
  }

  /** Resolves when every thread has delivered the spans that it had at the time of the call. */
  async flushSpans(): Promise<void> {
    await this.#askAll('flush-spans');
  }

  /** Returns each thread's counters and links. A thread that does not reply in time is omitted. */
  async reports(): Promise<ReadonlyMap<ThreadName, ThreadReport>> {
    const answers = await this.#askAll('report');
    return new Map([...answers].filter((each): each is [ThreadName, ThreadReport] => !!each[1]));
  }

  async #askAll(
    kind: 'flush-spans' | 'report',
  ): Promise<ReadonlyMap<ThreadName, ThreadReport | undefined>> {
    const id = ++this.#lastRequestId;
    const answers = new Map<ThreadName, ThreadReport | undefined>();
    const waits = [...this.#running].map(([name, { handle, requests }]) => {
      const { promise, resolve } = Promise.withResolvers<ThreadReport | undefined>();
      requests.set(id, resolve);
      postControl(handle.control, { kind, id });
      void handle.exited.then(() => resolve(undefined));
      return promise.then((report) => {
        requests.delete(id);
        answers.set(name, report);
      });
    });
    await within(this.#options.ports.timers, ANSWER_MS, Promise.all(waits));
    return answers;
  }

  async close(): Promise<void> {
    await this.#options.threads.close();
  }

  #receive(running: Running, message: FromThread, ready: () => void): void {
    switch (message.kind) {
      case 'ready':
        return ready();
      case 'spans':
        return this.#options.onSpans(message.spans);
      case 'spans-flushed':
        return running.requests.get(message.id)?.();
      case 'report':
        return running.requests.get(message.id)?.(message.report);
    }
  }

  #linkAll(name: ThreadName, handle: ThreadHandle): void {
    const { threads } = this.#options;
    const [mainEnd, workerEnd] = threads.channel();
    handle.connect(MAIN_THREAD, workerEnd);
    this.#system?.remote.connect(name, threads.open(mainEnd));
    for (const [peer, { handle: other }] of this.#running) {
      if (peer === name) continue;
      const [here, there] = threads.channel();
      handle.connect(peer, here);
      other.connect(name, there);
    }
  }

  #lost(name: ThreadName, running: Running, exit: ThreadExit): void {
    if (this.#running.get(name) !== running) return;
    this.#running.delete(name);
    const reason = { kind: 'thread', thread: name, exit } as const;
    const text = describeThreadExit(exit);
    this.#system?.threadLost(name, reason, text);
    for (const { handle } of this.#running.values()) {
      postControl(handle.control, { kind: 'thread-lost', thread: name, reason, text });
    }
  }
}
