/** Cases that every supported version of TypeScript must judge alike. */
import { expect } from 'vitest';
import { z } from 'zod';
import { declarationsOf, describeFunction } from '../../runs/code/declarations.ts';
import { checkTypes } from '../../runs/code/type-check.ts';

const declarations = declarationsOf([
  describeFunction('search', {
    input: z.object({ q: z.string(), mode: z.enum(['import', 'export']).optional() }),
    output: z.array(z.object({ title: z.string(), extra: z.unknown() })),
  }),
  describeFunction('crm.note', {}),
]);

const VALID = `const found = await tools.search({ q: input.q, mode: 'import' });
const counts = {}, titles = [];
for (const { title, extra } of found) { counts[title] = extra.count; titles.push(title); }
const url = new URL('/' + new URLSearchParams({ a: 'b' }), input.base);
for (const [name] of url.searchParams) console.log(name);
try { await fetch(url); } catch (error) { await tools['crm.note'](error.message); }
await new Promise((resolve) => setTimeout(resolve, 1));
const name: string = titles.at(-1);
return { counts, name };`;

const INVALID = `const found = await tools.search({ query: 'tea' });
  found[0].titel;
await tools.remove();`;

export async function expectTypeChecks(compiler: string): Promise<void> {
  const check = (source: string) => checkTypes({ source, declarations, tenant: 'ada', compiler });
  expect(await check(VALID)).toEqual({ ok: true, value: undefined });
  const problems = [
    { line: 1, message: expect.stringContaining('query') },
    { line: 2, column: 12, message: expect.stringContaining("Did you mean 'title'?") },
    { line: 3, column: 13, message: expect.stringContaining('remove') },
  ];
  expect(await check(INVALID)).toMatchObject({
    error: { code: 'CODE_INVALID', details: { problems } },
  });
}
