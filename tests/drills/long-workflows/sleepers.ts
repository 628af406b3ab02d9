/** Starts sleeping workflows through the HTTP API, and checks what they cost their node. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinClient } from '../../../entry/client.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { command, startNodeProcess } from './node-process.ts';

type NodeProcess = Awaited<ReturnType<typeof startNodeProcess>>;

const IN_FLIGHT = 128;
const BYTES_MAX = 500e6;
const SOURCE = `import { workflow } from 'skein/workflow';
export default workflow('sleeper', (ctx) => ctx.sleep('30d'));
`;

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;

export async function checkSleepers(count: number): Promise<void> {
  using cleanup = new DisposableStack();
  const { path: data, remove } = dataDir();
  cleanup.defer(remove);
  const file = join(data, 'sleeper.ts');
  writeFileSync(file, SOURCE);
  await command(data, 'skills', 'add', file);
  const { key } = await command(data, 'keys', 'create', 'drill');

  const first = await startNodeProcess(data);
  await startRuns(first, key, count);
  const peaks = [await settle(first, count, `${count} sleeping workflows`)];
  peaks.push(await settle(await startNodeProcess(data), count, 'after a restart'));
  const peak = Math.max(...peaks);
  assert(peak < BYTES_MAX, `the node used ${megabytes(peak)}; the goal is ${megabytes(BYTES_MAX)}`);
}

async function startRuns(node: NodeProcess, key: string, count: number): Promise<void> {
  const client = new SkeinClient({ url: node.url, key });
  const start = (): Promise<unknown> =>
    client.run({ skill: 'sleeper' }).catch((thrown) => {
      if (thrown.code !== 'OVERLOADED') throw thrown;
      return delay(100).then(start);
    });
  const startMs = performance.now();
  let started = 0;
  const lane = async (): Promise<void> => {
    while (started < count) {
      if (++started % 10_000 === 0) {
        const seconds = Math.round((performance.now() - startMs) / 1_000);
        console.log(`started ${started} in ${seconds} s: ${megabytes(node.residentBytes())}`);
      }
      await start();
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, lane));
}

/** Waits until every run sleeps, prints the node's memory, stops the node and returns its peak. */
async function settle(node: NodeProcess, count: number, title: string): Promise<number> {
  // The node accepts starts faster than it executes them, so most runs may still be queued.
  for (let asleep = 0; asleep < count;) {
    const next = Math.min(count, asleep + 10_000);
    const haveSlept = async (): Promise<boolean> => {
      asleep = (await delay(1_000).then(node.waitingRuns)) ?? 0;
      return asleep >= next;
    };
    await until(`${next} runs are waiting`, haveSlept, 300_000);
    console.log(`${asleep} asleep: ${megabytes(node.residentBytes())}`);
  }
  console.log('waiting for the sandbox hosts, which stay resident for ten idle minutes');
  await until('no run is active and the idle sandbox hosts have ended', node.isIdle, 780_000);
  assert.equal(await node.waitingRuns(), count);
  const [settled, peak] = [node.residentBytes(), node.peakBytes()];
  console.log(
    `${title}: 0 sandbox processes in use; node memory ${megabytes(peak)} at its peak, ${megabytes(settled)} settled; gateway and warm hosts ${megabytes(node.childrenBytes())}`,
  );
  await node.stop();
  return peak;
}
