/** Sweeps of many seeds on two threads, which print their progress. */
import { afterAll } from 'vitest';
import { type SeedOptions, type SweepOptions, sweep, sweepPool } from '../../chaos/index.ts';

export const SWEEP_TIMEOUT_MS = 3 * 3_600_000;
const PROGRESS_SEEDS = 50;

/** Returns a function that runs a sweep, and also reports the situations that its seeds reached. */
export function longSweeps() {
  const pool = sweepPool(2);
  afterAll(() => pool.close());
  return async (options: SweepOptions) => {
    const seen = new Set<string>();
    const run = async (seed: SeedOptions) => {
      const outcome = await pool.run(seed);
      for (const what of outcome.seen) seen.add(what);
      return outcome;
    };
    const report = await sweep({ ...options, jobs: 2, run }, ({ seeds, failed }) => {
      if (seeds % PROGRESS_SEEDS === 0)
        process.stderr.write(`${seeds} of ${options.last} seeds, ${failed.length} failed\n`);
    });
    return { ...report, seen };
  };
}
