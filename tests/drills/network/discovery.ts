/**
 * Measures how fast three new nodes behind two NATs discover each other, on a fast link and on a
 * slow, lossy one.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { CheckContext } from './check.ts';
import { findings, percentileOf } from './finding.ts';
import { allSeeAll, lastSeenMs, startMachines, startRelays } from './machines.ts';
import { until } from './now.ts';
import type { Rendezvous } from './on-network.ts';
import { MACHINES, RELAY, RENDEZVOUS } from './topology.ts';

const DELAY_MS = 75;
const LOSS_PERCENT = 5;
const TARGET_MS = 10_000;
const ROUNDS_PER_SERVER = 10;

export async function discovery(
  { network, rounds, report, progress }: CheckContext,
  rendezvous: Rendezvous,
): Promise<void> {
  const near = await measured('near', RENDEZVOUS);
  const endRelays = await startRelays(network, DELAY_MS);
  for (const machine of MACHINES) network.lose(machine, LOSS_PERCENT);
  const far = await measured('far', RELAY);
  for (const machine of MACHINES) network.lose(machine, 0);
  await endRelays();
  const rows = findings('discovery', report);
  const link = `RTT ${2 * DELAY_MS} ms, loss ${LOSS_PERCENT} %`;
  for (const [where, { start, joined }] of [
    ['', near],
    [`, ${link}`, far],
  ] as const) {
    rows.atMost(`process start to full membership, p50${where}`, percentileOf(start, 0.5), 'ms');
    rows.atMost(
      `process start to full membership, p95${where}`,
      percentileOf(start, 0.95),
      'ms',
      TARGET_MS,
    );
    rows.atMost(`last join to full membership, p95${where}`, percentileOf(joined, 0.95), 'ms');
  }
  rows.atLeast('packets that router A translated', network.translated('a'), 'packets', 1);
  rows.atLeast('packets that router B translated', network.translated('b'), 'packets', 1);

  async function measured(where: string, at: typeof RENDEZVOUS | typeof RELAY) {
    const start: number[] = [];
    const joined: number[] = [];
    for (let round = 1; round <= rounds; round++) {
      const machines = await startMachines(network, MACHINES, {
        cluster: `${where}-${round}`,
        at,
      });
      await until('all nodes see each other', () => allSeeAll(machines), 60_000);
      const seenMs = lastSeenMs(machines);
      const took = seenMs - Math.min(...machines.map(({ times }) => times.startedMs));
      start.push(took);
      joined.push(Math.max(0, seenMs - Math.max(...machines.map(({ times }) => times.joinedMs))));
      progress(`discovery ${where} ${round}/${rounds}: ${Math.round(took)} ms`);
      for (const machine of machines) await machine.end();
      // Each round is a new cluster for which the server reserves storage, so the server is reset
      // periodically.
      if (round % ROUNDS_PER_SERVER > 0) continue;
      await rendezvous.kill();
      rmSync(join(network.folder, 'jetstream'), { recursive: true, force: true });
      await rendezvous.restart();
    }
    return { start, joined };
  }
}
