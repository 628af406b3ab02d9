/** How a host process trades memory for CPU time. V8's flags apply to every isolate of a process. */

export interface HeapSettings {
  readonly flags: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** The size of each isolate's young generation, enough for the garbage of about a dozen calls. */
const YOUNG_MIB = 8;

/** A skill's isolate is discarded before the garbage collector has to scan its contexts. */
export const FAST_HEAP: HeapSettings = {
  flags: [`--max-semi-space-size=${YOUNG_MIB}`, `--min-semi-space-size=${YOUNG_MIB}`],
  env: {},
};

/**
 * A workflow's isolate lasts as long as its host, and most of its garbage is the contexts of finished
 * runs, which only a full collection frees. These settings make the heap follow the number of live runs.
 */
export const COMPACT_HEAP: HeapSettings = {
  flags: [
    // The young generation has 1 MiB, and a small old generation is collected early.
    '--optimize-for-size',
    // A heap may triple between collections, so that a busy host collects seldom.
    '--heap-growing-percent=200',
    // For a heap of a few MiB, one pause costs less CPU time than coordinating threads.
    '--no-incremental-marking',
    '--single-threaded-gc',
    '--v8-pool-size=1',
  ],
  // glibc would otherwise keep free memory for each thread.
  env: { MALLOC_ARENA_MAX: '1' },
};
