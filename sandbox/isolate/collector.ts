/**
 * Collects a host's garbage earlier than V8 would. V8 sizes the main heap for the whole machine, so the frames that
 * have passed through it would pile up to hundreds of megabytes. An idle process collects nothing at all, and a node
 * keeps many of those. Collections happen only between runs, so no run is charged for one.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type ivm from 'isolated-vm';
import type { Timers } from '../../contracts/index.ts';
import type { Compartments } from './compartments.ts';
import { HOST_IDLE_MS } from './run-limits.ts';

export interface CollectorOptions {
  readonly timers: Timers;
  /** The host saves memory at the cost of CPU time. */
  readonly isCompact: boolean;
  readonly residentBytes: () => number;
  readonly compartments: Pick<Compartments, 'isolates' | 'collect'>;
}

const MIB = 1024 * 1024;
const FRAME_BYTES_MAX = 4 * MIB;
/** A thorough collection costs as much as several runs, so an idle host repeats it only after it has grown this much. */
const GROWTH_BYTES_MIN = 3 * MIB;
/** This is generous, because a new context takes less than 1 MiB. */
const CONTEXT_BYTES_MAX = 8 * MIB;
const FULL = { type: 'major', execution: 'sync' } as const;
/** This kind of collection also compacts the heap, and returns its free pages to the system. */
const THOROUGH = { ...FULL, flavor: 'last-resort' } as const;

export class Collector {
  readonly #options: CollectorOptions;
  #gc: ((options: typeof FULL) => void) | undefined;
  #frameBytes = 0;
  /** The size of the process after the last thorough collection. */
  #leanBytes = 0;
  #isRunning = false;
  #hasRun = false;
  #isWatching = false;

  constructor(options: CollectorOptions) {
    this.#options = options;
    this.#awaitIdleness();
  }

  /** Counts a frame that the host has read or written. */
  count(bytes: number): void {
    this.#frameBytes += bytes;
  }

  /** Executes a run, and collects afterwards if that is due. */
  async around(execute: () => Promise<void>): Promise<void> {
    this.#isRunning = true;
    await execute();
    this.#isRunning = false;
    if (this.#options.isCompact && this.#frameBytes >= FRAME_BYTES_MAX)
      this.#options.compartments.collect(() => this.#collectOwnHeap(FULL));
    if (this.#isWatching) this.#hasRun = true;
    else this.#awaitIdleness();
  }

  #awaitIdleness(): void {
    [this.#isWatching, this.#hasRun] = [true, false];
    this.#options.timers.after(HOST_IDLE_MS, async () => {
      const isolates = await this.#options.compartments.isolates();
      if (this.#isRunning || this.#hasRun) return this.#awaitIdleness();
      this.#isWatching = false;
      this.#collectAll(isolates);
    });
  }

  #collectAll(isolates: readonly ivm.Isolate[]): void {
    const { residentBytes, compartments } = this.#options;
    if (residentBytes() < this.#leanBytes + GROWTH_BYTES_MIN) return;
    compartments.collect(() => {
      // Handles in the main heap keep objects of the isolates alive.
      this.#collectOwnHeap(THOROUGH);
      for (const isolate of isolates) collectIn(isolate);
    });
    this.#leanBytes = residentBytes();
  }

  #collectOwnHeap(options: typeof FULL): void {
    this.#frameBytes = 0;
    this.#gc ??= withGc(() => runInNewContext('gc'));
    this.#gc?.(options);
  }
}

/** The context exists only for this call, and no guest code can reach it. */
function collectIn(isolate: ivm.Isolate): void {
  if (isolate.isDisposed) return;
  const heap = isolate.getHeapStatisticsSync();
  // In a full isolate the context could exceed the memory limit, and the next run would fail for it.
  if (
    heap.used_heap_size + heap.externally_allocated_size >
    heap.heap_size_limit - CONTEXT_BYTES_MAX
  )
    return;
  const context = withGc(() => isolate.createContextSync());
  context.evalSync(`gc(${JSON.stringify(THOROUGH)})`);
  context.release();
}

/** Only the contexts that `create` makes have the function `gc`. No guest may get it, because it has no deterministic cost. */
function withGc<T>(create: () => T): T {
  setFlagsFromString('--expose-gc');
  try {
    return create();
  } finally {
    setFlagsFromString('--no-expose-gc');
  }
}
