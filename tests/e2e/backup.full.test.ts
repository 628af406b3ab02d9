/**
 * `skein backup` of a data directory in use. A waiting run resumes from the copy, on other ports
 * and without the original.
 */
import { globSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { processesWith } from '../support/processes.ts';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const root = dataDir();
afterAll(() => root.remove());

const PLAN = `plan: waits
steps:
  - { id: go, skill: signal, input: { name: go, within: 30d } }
  - { id: greet, skill: hello, input: { name: you }, needs: [go] }
`;
const TEST_MS = 300_000;

async function backUpAndRestore(name: string, more: readonly string[]): Promise<void> {
  const [data, copy] = [join(root.path, name), join(root.path, `${name}-copy`)];
  const plan = join(root.path, 'plan.yaml');
  writeFileSync(plan, PLAN);
  const first = await startSkeinUp(data, more);
  const started = await skein(['run', plan, '--detach', '--json'], data);
  const [run] = /run-\w+/.exec(started.stdout) ?? [];
  if (run === undefined) throw new Error(started.stderr);
  await until('the run is waiting', async () => {
    const { stdout } = await skein(['runs', '--state', 'waiting'], data);
    return stdout.includes(run) && stdout.includes('waiting for signal go until');
  });

  const finished = await skein(['run', 'hello', '--input', '{"name":"early"}', '--json'], data);
  const [early = ''] = /run-\w+/.exec(finished.stdout) ?? [];
  const busy = Array.from({ length: 3 }, () =>
    skein(['run', 'hello', '--input', '{"name":"a"}'], data),
  );
  expect(await skein(['backup', copy], data)).toMatchObject({ code: 0 });
  const inside = await skein(['backup', join(data, 'copy')], data);
  expect(inside.stderr).toContain('the target is inside the data directory');
  const again = await skein(['backup', copy], data);
  expect(again.stderr).toContain('FILE_UNWRITABLE');
  await Promise.all(busy);
  first.up.kill('SIGINT');
  await first.ended;
  expect(processesWith(data)).toEqual([]);

  const send = async () =>
    expect((await skein(['runs', 'signal', run, 'go', '1'], copy)).code).toBe(0);
  // A stopped single node stores the signal for its next start. A stopped group does not.
  const isSingleNode = more.length === 0;
  if (isSingleNode) await send();
  // Without their journals, the nodes of a group find the runs only in the copy of JetStream.
  for (const node of isSingleNode ? [] : readdirSync(join(copy, 'nodes'))) {
    expect(readdirSync(join(copy, 'nodes', node))).not.toContain('partitions.db');
    for (const file of globSync(join(copy, 'nodes', node, 'journal.db*'))) rmSync(file);
  }
  const second = await startSkeinUp(copy, []);
  if (!isSingleNode) await send();
  expect((await skein(['runs', 'follow', run], copy)).stdout).toContain('Hello, you!');
  expect((await skein(['runs', 'follow', early], copy)).stdout).toContain('Hello, early!');
  second.up.kill('SIGINT');
  await second.ended;
  // A stopped data directory can be backed up too.
  const stopped = join(root.path, `${name}-stopped`);
  expect(await skein(['backup', stopped], copy)).toMatchObject({ code: 0 });
  expect(readdirSync(stopped)).toContain('node.key');
}

it('restores a node from a backup', () => backUpAndRestore('one', []), TEST_MS);
withNats.it(
  'restores a group from a backup',
  () => backUpAndRestore('group', ['--nodes', '2', '--threads', '1']),
  TEST_MS,
);
