/**
 * Generates load on a node or group: keeps a fixed number of runs in flight and records each
 * outcome.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ControlClient } from '../../api/index.ts';
import { followAcrossRestarts } from '../../cli/runs/run.ts';
import type { SkeinError } from '../../contracts/index.ts';

/**
 * The step is retried if a busy machine exceeds its time limit. A refused or lost run is not
 * retried.
 */
const PLAN = {
  plan: 'greet',
  input: { name: 'nobody' },
  steps: [
    {
      id: 'greet',
      skill: 'hello',
      input: { name: '${input.name}' },
      retry: { attempts: 10, minMs: 50, maxMs: 2_000 },
    },
  ],
};

export interface LoadReport {
  readonly runs: number;
  /** The number of step retries. */
  readonly repeats: number;
  readonly failed: readonly SkeinError[];
  /** Run latencies in ascending order. */
  readonly elapsedMs: readonly number[];
}

export interface RunLoad {
  readonly count: () => number;
  /** Stops the load after the runs in flight have finished. */
  readonly stop: () => Promise<LoadReport>;
}

export function startLoad(dataDir: string, inFlight: number): RunLoad {
  const client = new ControlClient(dataDir);
  const failed: SkeinError[] = [];
  const elapsedMs: number[] = [];
  let repeats = 0;
  let isOver = false;
  const worker = async (name: string): Promise<void> => {
    while (!isOver) {
      const startMs = performance.now();
      const request = { target: { kind: 'plan', plan: PLAN }, input: { name } } as const;
      let answer = await followAcrossRestarts(
        client,
        (onEvent) => client.run(request, onEvent),
        () => undefined,
      );
      // No node was reached, so the run has not started and is safe to resend.
      while (!answer.ok && answer.error.code === 'NODE_UNREACHABLE') {
        await delay(200);
        answer = await followAcrossRestarts(
          client,
          (onEvent) => client.run(request, onEvent),
          () => undefined,
        );
      }
      elapsedMs.push(performance.now() - startMs);
      if (!answer.ok) failed.push(answer.error);
      else if (!answer.value.outcome.ok) failed.push(answer.value.outcome.error);
      else repeats += answer.value.outcome.attempts - 1;
    }
  };
  const workers = Array.from({ length: inFlight }, (_, at) => worker(`caller ${at}`));
  return {
    count: () => elapsedMs.length,
    stop: async () => {
      isOver = true;
      await Promise.all(workers);
      const sorted = elapsedMs.toSorted((a, b) => a - b);
      return { runs: sorted.length, repeats, failed, elapsedMs: sorted };
    },
  };
}
