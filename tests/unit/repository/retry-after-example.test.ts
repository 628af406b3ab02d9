/** Runs the Retry-After example of the flow control guide. */
import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { expect, it } from 'vitest';

const guide = readFileSync(
  new URL('../../../docs/guides/flow-control.md', import.meta.url),
  'utf8',
);
const [, source = ''] = /```ts\nexport (async function search.*?)```/s.exec(guide) ?? [];
const searchWith = new Function('fetch', 'Date', `${stripTypeScriptTypes(source)} return search;`);
const clock = { parse: Date.parse, now: () => Date.parse('2030-01-01T00:00:00Z') };

it.each([
  ['120', 120_000],
  ['Tue, 01 Jan 2030 00:00:30 GMT', 30_000],
  ['Mon, 31 Dec 2029 00:00:00 GMT', 1_000],
  ['soon', 1_000],
  [undefined, 1_000],
])('the example turns the header %s into %i ms', async (header, retryAfterMs) => {
  const headers = header === undefined ? {} : { 'retry-after': header };
  const search = searchWith(async () => new Response('', { status: 429, headers }), clock);
  await expect(search('query')).rejects.toMatchObject({ retryAfterMs });
});
