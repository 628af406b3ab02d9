/** The built-in skills return what their examples show, on a node with default options. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { loadBuiltIns } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

let node: SkeinNode;
beforeAll(async () => {
  node = valueIn(await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0 }));
});
afterAll(() => node.close());

const skills = (await loadBuiltIns()).map((loaded) => valueIn(loaded).manifest);
const examples = skills.flatMap(({ name, examples: given = [] }) =>
  given.map((example, at) => ({ name, at: at + 1, ...example })),
);

it.each(examples)(
  '$name returns the output of its example $at',
  async ({ name, input, output }) => {
    const outcome = await node.execute({
      target: { kind: 'skill', skill: name },
      input: input as never,
    });
    expect(outcome).toMatchObject({ ok: true, value: output });
  },
);

it('search and summarize handle non-Latin text and a million characters', async () => {
  const run = (skill: string, input: never) =>
    node.execute({ target: { kind: 'skill', skill }, input });
  const texts = [
    { id: 'a', text: '港口在星期一关闭。' },
    { id: 'b', text: 'Café an der Mole' },
  ];
  expect(await run('text_search', { texts, query: '港口' } as never)).toMatchObject({
    value: [{ id: 'a' }],
  });
  expect(await run('text_search', { texts, query: 'CAFE' } as never)).toMatchObject({
    value: [{ id: 'b' }],
  });
  const long = 'The harbour wall is mended. Gulls cry. '.repeat(25_000);
  expect(await run('summarize', { text: long, sentences: 1 } as never)).toMatchObject({
    value: { summary: 'The harbour wall is mended.' },
  });
  expect(await run('summarize', { text: '' } as never)).toMatchObject({ value: { summary: '' } });
});
