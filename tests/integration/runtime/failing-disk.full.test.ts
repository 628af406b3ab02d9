/** The health of a node whose databases cannot be written. */
import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { writerOf } from '../../../store/index.ts';
import { until } from '../../support/until.ts';
import { startWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const SLOW = { timeout: 120_000 };
const STOCK = join(import.meta.dirname, '../../fixtures/workflows/stock.ts');
const WRITES =
  "await ctx.kv.set('a', 1); await ctx.actor('stock', 'tea').receive('green'); return 'done';";
const grants = { kv: true, actor: { kinds: ['stock'] } };

async function setUp() {
  const files = workflowFiles();
  onTestFinished(files.remove);
  const dataDir = join(files.folder, 'data');
  const start = async () => {
    const started = await workflowNode({ dataDir, skillFolders: [STOCK], metrics: { port: 0 } });
    onTestFinished(() => started.close());
    return started;
  };
  const node = await start();
  const statusOf = async (path: string) => (await fetch(new URL(path, node.metricsUrl))).status;
  const health = async () => ({ ready: await statusOf('/readyz'), live: await statusOf('/livez') });
  const write = () =>
    startWorkflow(node, files.make(WRITES, { options: JSON.stringify({ capabilities: grants }) }), {
      grants,
    });
  expect(await health()).toEqual({ ready: 200, live: 200 });
  return { dataDir, node, start, health, write };
}

it.for(['kv.db', 'actors.db'])(
  'a write error in %s fails both probes, and the run waits for the restart',
  SLOW,
  async (name) => {
    const { dataDir, node, start, health, write } = await setUp();
    writerOf(join(dataDir, name)).exec('PRAGMA query_only = ON');
    const { runId: run, events } = await write();
    await until('the call is delayed', () => events.some(({ type }) => type === 'attempt.delayed'));
    expect(await health()).toEqual({ ready: 503, live: 503 });
    await node.close();
    const next = await start();
    const report = async () => valueIn(await next.query({ kind: 'run', run }));
    await until('the run ends', async () => (await report()).run.elapsedMs !== null);
    expect(await report()).toMatchObject({ run: { state: 'succeeded' } });
  },
);

it.for(['kv.db', 'actors.db'])('the removal of %s fails readiness', SLOW, async (name) => {
  const { dataDir, health } = await setUp();
  rmSync(join(dataDir, name));
  expect(await health()).toEqual({ ready: 503, live: 200 });
});

it('a node is unready while its directory is mounted read-only', SLOW, async ({ skip }) => {
  const { dataDir, health, write } = await setUp();
  const mounted = spawnSync('mount', ['--bind', '-o', 'ro', dataDir, dataDir]);
  skip(mounted.status !== 0, 'this user cannot mount');
  try {
    expect(await health()).toEqual({ ready: 503, live: 200 });
  } finally {
    execFileSync('umount', ['--lazy', dataDir]);
  }
  await until('the node is ready', async () => (await health()).ready === 200);
  expect(await (await write()).outcome).toMatchObject({ value: 'done' });
});
