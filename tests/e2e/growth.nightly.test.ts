import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
afterAll(data.remove);

const NAP = `plan: nap
grants: { kv: true }
steps:
  - { id: nap, skill: signal, input: { name: go } }
  - { id: count, skill: keep_count, needs: [nap], input: tea }
`;
const ok = async (args: readonly string[]): Promise<string> => {
  const { code, stdout, stderr } = await skein(args, data.path);
  expect(code, stderr).toBe(0);
  return stdout.trim();
};
const count = () => ok(['run', 'keep_count', '--yes', '--input', '"tea"']);
const FACT = 'The harbour closes on Monday.';
const remember = (text: string, at: string) =>
  skein(['run', 'remember', '--yes', '--input', JSON.stringify({ agent: 'clerk', text })], at);
async function addDocument(id: string, text: string, at: string): Promise<void> {
  const input = JSON.stringify({ index: 'notes', documents: [{ id, text }] });
  const { code, stderr } = await skein(['run', 'index_add', '--yes', '--input', input], at);
  expect(code, stderr).toBe(0);
}
const take = () => ok(['actors', 'ask', 'limiter', 'k', 'take', '{"perMinute":1}']);

withNats.describe('the data directory of a single node', { timeout: 240_000 }, () => {
  it('grows into a group, keeping its runs, skill data and actor state', async () => {
    const one = await startSkeinUp(data.path, []);
    for (const skill of ['keep_count', 'limiter.ts'])
      await ok(['skills', 'add', `examples/recipes/${skill}`]);
    expect(await count()).toBe('1');
    expect(await take()).toBe('true');
    expect((await remember(FACT, data.path)).code).toBe(0);
    await addDocument('port', FACT, data.path);
    const plan = join(data.path, 'nap.yaml');
    writeFileSync(plan, NAP);
    const run = /^run-\w+/.exec(await ok(['run', plan, '--detach', '--yes']))?.[0] ?? '';
    one.up.kill('SIGINT');
    await one.ended;

    const group = await startSkeinUp(data.path, ['--nodes', '2', '--threads', '1']);
    expect(await take()).toBe('false');
    await ok(['runs', 'signal', run, 'go']);
    await ok(['runs', 'follow', run]);
    // Every node sees the same values.
    for (const [at, node] of ['n2', 'n1', 'n2'].entries()) {
      const there = join(data.path, 'nodes', node);
      const counted = await skein(['run', 'keep_count', '--yes', '--input', '"tea"'], there);
      expect(counted.stdout.trim(), counted.stderr).toBe(String(at + 3));
    }
    const [n1, n2] = ['n1', 'n2'].map((node) => join(data.path, 'nodes', node)) as [string, string];
    expect((await skein(['memory', 'clerk'], n2)).stdout).toContain(FACT);
    expect((await remember('Gulls are no pets.', n1)).code).toBe(0);
    await until('n2 has the fact that was stored on n1', async () =>
      /Gulls/.test((await skein(['memory', 'clerk'], n2)).stdout),
    );
    await addDocument('birds', 'Gulls are no pets.', n1);
    await until('n2 finds the document that was added on n1', async () =>
      /^birds /.test((await skein(['memory', '--index', 'notes', 'gulls'], n2)).stdout),
    );
    expect(await ok(['memory', '--index'])).toMatch(/^notes +2 passages$/);
    expect(await ok(['memory', '--index', 'notes'])).toMatch(
      /^birds +1 passage.*\nport +1 passage/,
    );
    expect(await ok(['memory', '--index', 'notes', '--forget-all'])).toContain('2 documents');
    expect(await ok(['memory', '--index'])).toBe('There are no indexes.');
    group.up.kill('SIGINT');
    await group.ended;
  });
});
