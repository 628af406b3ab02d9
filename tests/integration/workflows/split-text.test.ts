/** Text that is cut inside a character arrives whole from each source, on a real node. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { type App, connect } from '../../../entry/app.ts';
import { outline } from '../../support/run-stream.ts';
import { dataDir } from '../../support/skein-command.ts';
import { startWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const TEXT = 'Hi 😀😀 there';
const files = {
  'flows.ts': `import { workflow } from 'skein/workflow';
    export const own = workflow('own', async (ctx, { text, length }) => {
      for (const delta of text.slice(0, length).split('')) ctx.emit({ delta });
    });
    export const relay = workflow('relay', (ctx, { text, length }) => ctx.call('speak', text.split('').slice(0, length).map((each) => each.charCodeAt(0))));`,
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
const speak = (codes, ctx) => {
  for (const code of codes) void ctx.emit({ delta: String.fromCharCode(code) });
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

it("a tool's half that nothing completes arrives as U+FFFD, in the same item", async () => {
  const run = await app.start('relay', { text: TEXT, length: 4 });
  const events = await Array.fromAsync(run.stream());
  expect(events.map(({ payload }) => payload.delta)).toEqual([...'Hi \ufffd']);
});

it.each([true, false])(
  "a skill's half that nothing completes arrives as U+FFFD (sandbox: %s)",
  async (sandbox) => {
    const skill = workflowFiles();
    onTestFinished(skill.remove);
    const manifest = { name: 'cut', version: '1.0.0', description: 'd', input: true, output: true };
    skill.write('skill.json', JSON.stringify(sandbox ? manifest : { ...manifest, sandbox }));
    skill.write(
      'index.ts',
      `export default (_, ctx) => { for (const text of ['a😀', 'b😀']) ctx.emit(text.slice(0, 2)); return 1; };`,
    );
    const signersFile = skill.write('signers.yaml', 'signers: []\nwithoutSandbox: [.]\n');
    const node = await workflowNode(sandbox ? {} : { signersFile });
    onTestFinished(() => node.close());
    const plan = { plan: 'p', steps: [{ id: 'a', skill: skill.folder, input: null }] };
    const { runId } = await startWorkflow(node, 'cut', { target: { kind: 'plan', plan } });
    expect(outline(await Array.fromAsync(node.runs.stream(runId)))).toEqual([...'a\ufffdb\ufffd']);
  },
);

it("a workflow's half that nothing completes arrives as U+FFFD, with a warning", async () => {
  const run = await app.start('own', { text: TEXT, length: 4 });
  expect(textOf(await Array.fromAsync(run.stream()))).toBe('Hi \ufffd');
  expect(JSON.stringify(await run.status())).toContain('replaced half of a character');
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
