/** Guards follow the work that a workflow hands to another workflow of its file. */
import { afterAll, expect, it } from 'vitest';
import { guardedNode } from '../../support/guards.ts';
import { until } from '../../support/until.ts';

const { files, script, start, capabilities, close } = await guardedNode();
afterAll(close);

it.each([
  ['a child that continues as new', 'return ctx.child(child, 0);'],
  ['a detached child', 'await ctx.child(child, 1, { detached: true }); return 1;'],
  ['an independent run', 'await ctx.runs.start(child, 1); return 1;'],
])('%s is guarded', async (_, body) => {
  const before = `\nexport const child = workflow('child', (ctx, n) => n ? ctx.call('ask_model', { model: 'small', prompt: 'kid@shop.com' }) : ctx.continueAsNew(1));`;
  const parent = files.make(body, {
    before,
    options: JSON.stringify({ capabilities, guards: ['screen'] }),
  });
  const asked = script(() => 'Done.');
  const outcome = await (await start(parent)).outcome;
  expect(outcome.error?.message).toBe(undefined);
  await until('the model is asked', () => asked().length > 0);
  expect(asked().map(({ text }) => text.trim())).toEqual(['[email]']);
});
