/**
 * Limits the memory that runs hold for step outputs. A value on the heap can take twenty times the
 * size of its JSON.
 */
import { getHeapStatistics } from 'node:v8';
import { type Json, type SkeinError, skeinError } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';

/** The shares of the thread's heap allowed for all runs together, and for one run. */
const ALL_RATIO = 1 / 4;
const ONE_RATIO = 1 / 8;

/** Tracks the memory held for step outputs across all runs. */
export class HeldOutputs {
  readonly allBytes: number;
  readonly oneBytes: number;
  #bytes = 0;

  constructor(heapBytes = getHeapStatistics().heap_size_limit) {
    this.allBytes = Math.floor(heapBytes * ALL_RATIO);
    this.oneBytes = Math.floor(heapBytes * ONE_RATIO);
  }

  /** Reserves memory, and returns whether enough was available. */
  take(bytes: number): boolean {
    if (this.#bytes + bytes > this.allBytes) return false;
    this.#bytes += bytes;
    return true;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
  }
}

/** Tracks the memory held for the outputs of one run. */
export class OutputsOfRun {
  readonly #all: HeldOutputs;
  #bytes = 0;

  constructor(all: HeldOutputs) {
    this.#all = all;
  }

  /** Accounts for an output until the run's actor ends. Returns an error if a limit is exceeded. */
  hold(output: Json): SkeinError | undefined {
    const { oneBytes, allBytes } = this.#all;
    const bytes = heapBytesOf(output);
    if (this.#bytes + bytes > oneBytes) {
      const budget = 'of memory for its outputs';
      return skeinError('BUDGET_EXCEEDED', { budget, limit: oneBytes, unit: 'bytes' });
    }
    if (!this.#all.take(bytes)) {
      const reason = `the outputs of the active runs exceed their memory limit of ${allBytes} bytes`;
      return skeinError('OVERLOADED', { reason });
    }
    this.#bytes += bytes;
    return undefined;
  }

  release(): void {
    this.#all.release(this.#bytes);
    this.#bytes = 0;
  }
}

export const heldOutputsOf = (system: ActorSystem): HeldOutputs =>
  system.extension('held outputs', () => ({
    value: new HeldOutputs(),
    close: async () => undefined,
  }));

/** Estimates the heap size of a value in V8. */
function heapBytesOf(value: Json): number {
  let bytes = 0;
  const rest: Json[] = [value];
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    if (typeof next === 'string') bytes += 24 + 2 * next.length;
    else if (typeof next !== 'object' || next === null) bytes += 16;
    else {
      const parts = Object.values(next);
      bytes += 56 + 24 * parts.length;
      for (const part of parts) rest.push(part);
    }
  }
  return bytes;
}
