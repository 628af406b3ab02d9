/** Text that is cut inside a character arrives whole from each source, on a real node. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type App, connect } from '../../../entry/app.ts';
import { dataDir } from '../../support/skein-command.ts';

const TEXT = 'Hi 😀😀 there';
const files = {
  'flows.ts': `import { workflow } from 'skein/workflow';
    export const own = workflow('own', async (ctx, { text, length }) => {
      for (const delta of text.slice(0, length).split('')) ctx.emit({ delta });
    });
    export const relay = workflow('relay', (ctx, { text }) => ctx.call('speak', text));`,
  'speaker.ts': `import { defineDurableActor, typed } from 'skein/actor';
    export default defineDurableActor({
      kind: 'speaker',
      state: () => ({}),
      events: { said: typed() },
      methods: {
        say(_state, { text, length }, ctx) {
          for (const delta of text.slice(0, length).split('')) ctx.publish('said', { delta });
        },
      },
    });`,
};
const speak = (text, ctx) => {
  for (const delta of text.split('')) void ctx.emit({ delta });
};
const textOf = (events) => events.map(({ payload }) => payload.delta).join('');
const data = dataDir();
let app: App;

beforeAll(async () => {
  app = await connect({ dataDir: data.path, node: { threads: 1 }, tools: { speak } });
  await app.deploy({ files });
});
afterAll(async () => {
  await app.close();
  data.remove();
});

it.each(['own', 'relay'])('the stream of the workflow %s has whole characters', async (name) => {
  const run = await app.start(name, { text: TEXT });
  expect(textOf(await Array.fromAsync(run.stream()))).toBe(TEXT);
});

it('a workflow is warned of a half that nothing completes', async () => {
  const run = await app.start('own', { text: TEXT, length: 4 });
  expect(textOf(await Array.fromAsync(run.stream()))).toBe('Hi ');
  expect(JSON.stringify(await run.status())).toContain('left out half of a character');
});

it("an actor's events have whole characters, and a turn that leaves a half fails", async () => {
  const speaker = app.actor('speaker', 'a');
  await expect(speaker.call.say({ text: TEXT, length: 4 })).rejects.toThrow('half of a character');
  await speaker.call.say({ text: TEXT });
  const events = [];
  for await (const event of speaker.events({ after: 0 }))
    if (events.push(event) === TEXT.length) break;
  expect(textOf(events)).toBe(TEXT);
});
