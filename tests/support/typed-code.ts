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
  describeFunction('list', {
    input: z.object({ limit: z.number().default(10) }),
    output: z.array(z.object({ id: z.string(), amount: z.number(), at: z.date() })),
  }),
  describeFunction('setState', { input: z.object({ state: z.enum(['open', 'closed']) }) }),
  describeFunction('move', { input: z.object({ to: z.tuple([z.number(), z.number()]) }) }),
  describeFunction('send', {
    input: z.object({ to: z.string(), mail: z.object({ subject: z.string(), body: z.string() }) }),
    output: z.union([z.object({ receipt: z.string() }), z.object({ refusal: z.string() })]),
  }),
  describeFunction('pay', {
    input: z.discriminatedUnion('by', [
      z.object({ by: z.literal('card'), card: z.string() }),
      z.object({ by: z.literal('bank'), iban: z.string() }),
    ]),
    output: z.object({ total: z.number() }),
  }),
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

/** TypeScript objects to each of these lines, although it is correct JavaScript. */
const CORRECT = [
  'const o = {}; o.a = 1; console.log(o.a);',
  'new Date(input.a) - new Date(input.b);',
  "let x = 0; x = 'a'; await tools.search({ q: x });",
  'function f(a, b) {} f(1);',
  '[1].reduce((a, n) => { a.t = 1; return a; }, {});',
  '(await tools.list()).reduce((a, n) => { a.t = 1; return a; }, {}).other;',
  'const o = {}; Object.entries(o).sort((a, b) => b[1] - a[1]);',
  'const o = (await tools.list()).reduce((a) => a, {}); Object.values(o).map((v) => v.n + tools.search({ q: v }));',
  'await new Promise((r) => setTimeout(() => r(), 1));',
  "const e = new Error('x'); e.code = 1; console.log(e.status);",
  "for (const state of ['open', 'closed']) await tools.setState({ state });",
  "const change = { state: 'open' }; await tools.setState(change);",
  'const to = [1, 2]; await tools.move({ to });',
  "const payment = { by: 'bank', iban: 'a' }; await tools.pay(payment);",
  "const query = {}; query.q = 'tea'; await tools.search(query); await tools.search({ ...query });",
  "const mail = { subject: 'a' }; mail.body = 'b'; await tools.send({ to: 'ada', mail });",
  "await tools.send(Object.fromEntries([['to', input]]));",
  "for (const [q, limit] of [['tea', 1]]) await tools.search({ q });",
  "const all = [{ q: 'tea' }]; await tools.search(...all);",
  '(await tools.list()).toSorted((a, b) => a.at - b.at).map((row) => parseInt(row.amount));',
  'for (const row of await tools.list()) { row.tax = 1; console.log(row.tax); }',
  'const sent = await tools.send(input); if (sent.refusal) return sent.receipt;',
  'let last = await tools.list(); last = await tools.pay(input); console.log(last.total);',
  '(await Promise.allSettled([tools.list()])).map((each) => each.value ?? each.reason);',
  "if (typeof window !== 'undefined') window.close();",
  'const twice = { a: 1, a: 2 };',
];

/** Each line has one mistake, whose message contains the text next to it. */
const MISTAKES = [
  ['await tools.search({});', "'q' is missing"],
  ['await tools.search();', 'Expected 1 arguments'],
  ['await tools.search({ q: 1 });', "'number' is not assignable"],
  ["const query = { text: 'tea' }; await tools.search(query);", "'q' is missing"],
  ["await tools.send({ to: 'ada', mail: { subject: 'a' } });", "'body' is missing"],
  ['await tools.list({ limt: 1 });', 'limt'],
  ["for (const state of ['open']) await tools.setState({ state, more: 1 });", 'more'],
  ["await tools.setState({ state: 'opne' });", 'opne'],
  ['await tools.move({ to: [1, 2, 3] });', '[number, number, number]'],
  ["await tools.pay({ by: 'cash', card: 'a' });", 'cash'],
  ["await tools.pay({ by: 'card', iban: 'a' });", 'iban'],
  ['(await tools.list()).map((row) => row.amuont);', 'amuont'],
  ['const { totl } = await tools.pay(input);', 'totl'],
  ['(await tools.send(input)).reciept;', 'reciept'],
  ['tools.list().length;', '`await` missing'],
  ['for (const row of tools.list());', '`await` missing'],
  ['const load = async () => tools.list(); load().length;', '`await` missing'],
  ['await tools.search({ q: tools.list() });', '`await` missing'],
  ['const o = {}; o.erase = 1; await tools.erase();', 'erase'],
  ['console.log(nowhere);', "Cannot find name 'nowhere'"],
  ['console.log({ nothing });', 'nothing'],
  ["require('fs');", "There is no global 'require'. The code has no imports"],
  ['process.env.HOME;', "There is no global 'process'. The code has no imports"],
  ["await import('fs');", 'The code has no imports'],
] as const;
/** A check reports ten problems at most. */
const MISTAKES_PER_CHECK = 8;

const inBlocks = (lines: readonly string[]): string =>
  lines.map((line) => `{ ${line} }`).join('\n');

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
  expect(await check(inBlocks(CORRECT))).toEqual({ ok: true, value: undefined });
  const filled = "const query = {}; for (const key of ['q']) query[key] = 1; tools.search(query);";
  expect(await check(filled)).toEqual({ ok: true, value: undefined });
  for (let at = 0; at < MISTAKES.length; at += MISTAKES_PER_CHECK) {
    const some = MISTAKES.slice(at, at + MISTAKES_PER_CHECK);
    const checked = await check(inBlocks(some.map(([line]) => line)));
    expect(Object(checked).error?.details.problems).toMatchObject(
      some.map(([, text], place) => ({ line: place + 1, message: expect.stringContaining(text) })),
    );
  }
}
