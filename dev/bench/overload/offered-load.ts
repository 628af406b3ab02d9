/**
 * Offers a multiple of a system's capacity without waiting for answers, and measures how fast it completes the runs.
 *
 *     node dev/bench/overload/offered-load.ts
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { contest, type Results } from '../harness/contest.ts';
import { childrenWith, processTreePssKiB } from '../harness/process-tree.ts';
import type { Measured } from '../harness/statistics.ts';
import { progress, repeat, scaled } from '../scheduling/parts/load.ts';
import type { Offer } from './parts/sender.ts';
import { senderFor } from './parts/senders.ts';
import { type StartSystem, startRestate, startSkein } from './parts/systems.ts';

const LOADS = [0.5, 1, 2, 4, 10];
const CALLERS = 32;
/** In a shorter period, a cold system may finish nothing. */
const PERIOD_MS = Math.max(3_000, scaled(10_000));
const QUIET_EVERY_MS = 500;
const CAPACITY = `capacity with ${CALLERS} callers`;
const SERIES = {
  'completed runs': 'share of the capacity',
  'slowest run of a quiet tenant': 'ms',
  'memory of the server': 'MB',
} as const;

const metricOf = (series: string, load: number): string => `${series}, at ${load}`;

async function measure(startSystem: StartSystem): Promise<Results> {
  await using cleanup = new AsyncDisposableStack();
  const waiting = new Map<string, () => void>();
  let finished = 0;
  const system = await startSystem(cleanup, (id) => {
    if (!id.startsWith('quiet')) finished++;
    waiting.get(id)?.();
    waiting.delete(id);
  });
  const senders = { busy: await senderFor(system.busy), quiet: await senderFor(system.quiet) };
  const run = async (tenant: keyof typeof senders): Promise<number> => {
    const [id, sinceMs] = [`${tenant}-${crypto.randomUUID()}`, performance.now()];
    const ended = new Promise<void>((resolve) => waiting.set(id, resolve));
    await Promise.all([senders[tenant](id), ended]);
    return performance.now() - sinceMs;
  };
  const closedLoop = async (forMs: number): Promise<number> => {
    const [before, sinceMs] = [finished, performance.now()];
    await repeat(
      CALLERS,
      () => performance.now() < sinceMs + forMs,
      () => run('busy'),
    );
    return ((finished - before) * 1_000) / (performance.now() - sinceMs);
  };
  await run('quiet');
  await closedLoop(2 * PERIOD_MS);
  const capacity = await closedLoop(PERIOD_MS);
  const results: Record<string, Measured> = { [CAPACITY]: { value: capacity, n: finished } };

  // The backlog of the client has a process of its own, so that it delays neither the tool nor the quiet tenant.
  const sender = fork(join(import.meta.dirname, 'parts/sender.ts'), [JSON.stringify(system.busy)]);
  cleanup.defer(() => void sender.kill('SIGKILL'));
  await once(sender, 'message');
  const [server = 0] = childrenWith(system.command);
  for (const load of LOADS) {
    const [before, sinceMs] = [finished, performance.now()];
    const count = Math.round((load * capacity * PERIOD_MS) / 1_000);
    const quiet: Promise<number>[] = [];
    sender.send({ count, forMs: PERIOD_MS } satisfies Offer);
    for (; performance.now() < sinceMs + PERIOD_MS; await delay(QUIET_EVERY_MS))
      quiet.push(run('quiet'));
    const memoryMB = (processTreePssKiB(server) * 1_024) / 1e6;
    // A system that advances all its runs together finishes them in waves, which a fixed period could miss.
    while (finished < before + count) {
      if (sender.exitCode !== null) throw new Error('a start has failed');
      await delay(20);
    }
    const share = (count * 1_000) / (performance.now() - sinceMs) / capacity;
    const values: Record<keyof typeof SERIES, number> = {
      'completed runs': share,
      'memory of the server': memoryMB,
      'slowest run of a quiet tenant': Math.max(...(await Promise.all(quiet))),
    };
    for (const [series, value] of Object.entries(values))
      results[metricOf(series, load)] = { value, n: count };
    progress(`offered ${load} times the capacity, completed ${share.toFixed(2)}`);
  }
  return results;
}

await contest(import.meta.filename, [
  {
    suite: 'overload',
    rounds: 1,
    limitMs: 900_000,
    showsProgress: true,
    units: {
      [CAPACITY]: 'runs/s',
      ...Object.fromEntries(
        Object.entries(SERIES).flatMap(([series, unit]) =>
          LOADS.map((load) => [metricOf(series, load), unit]),
        ),
      ),
    },
    contestants: { Skein: () => measure(startSkein), Restate: () => measure(startRestate) },
  },
]);
