/**
 * An actor from a package keeps the same state whether or not a node is running when it is called.
 */
import { afterAll, expect, it } from 'vitest';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(() => data.remove());

const ask = (...args: readonly string[]) => skein(['actors', 'ask', 'basket', ...args], data.path);

it('keeps actor state across commands, a running node and a kill of that node', async () => {
  expect((await skein(['skills', 'add', 'examples/skills/basket'], data.path)).code).toBe(0);
  const two = await ask('ada', 'add', '{"item":"tea","count":2}');
  expect(two).toMatchObject({ code: 0, stdout: '2\n' });
  const node = startSkein(['up', '--json', '--threads', '1'], data.path);
  let output = '';
  node.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  const ended = finished(node);
  try {
    await until('the node is ready', () => output.includes('"ready"'));
    expect((await ask('ada', 'add', '{"item":"cup","count":1}')).stdout).toBe('3\n');
    const listed = await skein(['actors', 'ls', '--json'], data.path);
    expect(JSON.parse(listed.stdout)).toMatchObject([{ skill: 'basket', key: 'ada' }]);
    const stored = await skein(['actors', 'ls', 'basket', '--prefix', 'a', '--json'], data.path);
    expect(JSON.parse(stored.stdout)).toMatchObject({
      actors: [{ key: 'ada', isActive: true }],
      next: null,
    });
    const foreign = await skein(['actors', 'ls', 'basket', '--tenant', 'acme'], data.path);
    expect(foreign.stdout).toContain('No stored actors');
    const unknown = await skein(['actors', 'show', 'baskets', 'ada'], data.path);
    expect(unknown.stderr).toContain('ACTOR_TYPE_NOT_FOUND');
    const wrong = await ask('ada', 'add', '{"item":"cup","count":"many"}');
    expect(wrong.code).not.toBe(0);
    expect(wrong.stderr).toContain('count');
  } finally {
    node.kill('SIGKILL');
    await ended;
  }
  expect((await ask('ada', 'list')).stdout).toBe('{"tea":2,"cup":1}\n');
  const shown = await skein(['actors', 'show', 'basket', 'ada'], data.path);
  expect(shown.stdout).toMatch(/^basket ada {2}inactive.*"tea": 2.*Reminders\n {2}forget {2}due /s);
});
