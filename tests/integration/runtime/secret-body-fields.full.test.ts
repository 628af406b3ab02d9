import { afterAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { dataDir, skein } from '../../support/skein-command.ts';

const folder = dataDir();
afterAll(folder.remove);

it('`skein secrets set --body-fields` stores the fields apart from the hosts', async () => {
  const node = valueIn(
    await startNode({ dataDir: folder.path, threads: 1, warmHosts: 0, control: true }),
  );
  onTestFinished(() => node.close());
  const set = ['secrets', 'set', 'crm', '--hosts', 'login.example', '--body-fields', 'a,b.c'];
  expect((await skein(set, folder.path, 'the value of it')).code).toBe(0);
  const { stdout } = await skein(['secrets', '--json'], folder.path);
  expect(JSON.parse(stdout)).toMatchObject([
    { hosts: ['login.example'], bodyFields: ['a', 'b.c'] },
  ]);
});
