/** What the runs of a node hold of their steps' outputs, as memory: a few bytes of JSON can be twenty times as much. */
import { getHeapStatistics } from 'node:v8';
import { type Json, type SkeinError, skeinError } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';

/** Of the heap of the thread that runs are on: for all of them together, and for one. */
const ALL_RATIO = 1 / 4;
const ONE_RATIO = 1 / 8;

/** Counts the memory of what steps have given, for each run and for all. */
export class HeldOutputs {
  readonly allBytes: number;
  readonly oneBytes: number;
  #bytes = 0;

  constructor(heapBytes = getHeapStatistics().heap_size_limit) {
    this.allBytes = Math.floor(heapBytes * ALL_RATIO);
    this.oneBytes = Math.floor(heapBytes * ONE_RATIO);
  }

  /** @returns whether there is room */
  take(bytes: number): boolean {
    if (this.#bytes + bytes > this.allBytes) return false;
    this.#bytes += bytes;
    return true;
  }

  giveBack(bytes: number): void {
    this.#bytes -= bytes;
  }
}

/** The outputs of one run. */
export class OutputsOfRun {
  readonly #all: HeldOutputs;
  #bytes = 0;

  constructor(all: HeldOutputs) {
    this.#all = all;
  }

  /** Keeps an output until the run is over. @returns the error when there is no room for it */
  hold(output: Json): SkeinError | undefined {
    const { oneBytes, allBytes } = this.#all;
    const bytes = heapBytesOf(output);
    if (this.#bytes + bytes > oneBytes) {
      const budget = 'of memory for its outputs';
      return skeinError('BUDGET_EXCEEDED', { budget, limit: oneBytes, unit: 'bytes' });
    }
    if (!this.#all.take(bytes)) {
      const reason = `the outputs of its runs fill the ${allBytes} bytes that they may take`;
      return skeinError('OVERLOADED', { reason });
    }
    this.#bytes += bytes;
    return undefined;
  }

  giveBack(): void {
    this.#all.giveBack(this.#bytes);
    this.#bytes = 0;
  }
}

export const heldOutputsOf = (system: ActorSystem): HeldOutputs =>
  system.extension('held outputs', () => ({
    value: new HeldOutputs(),
    close: async () => undefined,
  }));

/** About what V8 takes for a value. */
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
