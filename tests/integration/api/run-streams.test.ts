/** A run's stream over HTTP: in an application, with tokens, in a browser and in the CLI. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { chatClient, partsOf } from '../../support/ai-chat.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { skein } from '../../support/skein-command.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { openBrowser, withChromium } from '../../support/with-chromium.ts';
import { withNats } from '../../support/with-nats.ts';
import { startWorkflow, workflowFiles } from '../../support/workflows.ts';

const files = workflowFiles();
const file = files.write(
  'workflows/talk.ts',
  `import { workflow } from 'skein/workflow';
export default workflow('talk', async (ctx, items) => {
  await ctx.call('say', items);
  const next = await ctx.signal('next');
  if (next === 'fail') throw new RangeError('a secret');
  if (next) return ctx.continueAsNew(next);
});`,
);
const tools = {
  say: async (items, ctx) => {
    for (const item of items) await ctx.emit(item);
  },
};
const dataDir = join(files.folder, 'data');
const keyOf = (tenant: string) =>
  valueIn(
    new ApiKeys(dataDir, realPorts).create({
      name: tenant,
      tenant,
      role: 'runner',
      expiresAtMs: null,
    }),
  );
const [key, otherKey] = [keyOf('default'), keyOf('acme')];
const payloads = (events) => Array.fromAsync(events, ({ payload }) => payload);
const nextOf = async (events) => (await events.next()).value.payload;
const codeOf = (promise) => promise.catch(({ code }) => code);
let app: Awaited<ReturnType<typeof connect>>;

beforeAll(async () => {
  const node = { threads: 1, http: { port: 0 }, log: { level: 'silent' } };
  app = await connect({
    dataDir,
    name: 'talk',
    workflows: join(files.folder, 'workflows'),
    tools,
    node,
  });
}, 60_000);
afterAll(async () => {
  await app.close();
  files.remove();
});

it('yields decoded values through a continuation, and then the error of the run', async () => {
  const run = await app.start('talk', [new Date(5)], { id: 'talk 1' });
  const events = run.stream();
  expect(await nextOf(events)).toEqual(new Date(5));
  await run.signal('next', [2n]);
  expect(await nextOf(events)).toBe(2n);
  await run.signal('next', 'fail');
  await expect(events.next()).rejects.toEqual(new RangeError('a secret'));
  expect(await nextOf(run.stream({ from: -1 }))).toBe(2n);
  expect(await codeOf(run.stream({ from: '1' }).next())).toBe('ARGUMENT_INVALID');
  const browser = new SkeinClient({ url: app.url, token: (await run.createToken()).token });
  await expect(payloads(browser.stream(run.id))).rejects.toThrow(
    /^WORKFLOW_THREW: the run has failed$/,
  );
});

it('stops at a signal, and when the application closes', async () => {
  const { id } = await app.start('talk', [1]);
  const other = await connect({ url: app.url, key });
  const stop = new AbortController();
  const readers = [other.run(id).stream({ signal: stop.signal }), other.run(id).stream()];
  await Promise.all(readers.map(nextOf));
  const ends = readers.map((reader) => codeOf(payloads(reader)));
  stop.abort();
  expect(await ends[0]).toEqual([]);
  await other.close();
  expect(await ends[1]).toBe('APP_CLOSED');
});

it.each(['sse', 'websocket'])(
  'renews a token, which allows nothing else, by %s',
  FULL,
  async (transport) => {
    const [run, other] = [await app.start('talk', [1]), await app.start('talk', [1])];
    const clientOf = (credential) => new SkeinClient({ url: app.url, transport, ...credential });
    let tokens = 0;
    const token = async () =>
      (await run.createToken({ expiresInMs: tokens++ ? 60_000 : 500 })).token;
    const read = payloads(clientOf({ token }).stream(run.id));
    await until('the token is renewed', () => tokens === 2);
    await run.signal('next', [2]);
    await run.signal('next');
    expect(await read).toEqual([1, 2]);

    const holder = clientOf({ token: await token() });
    const ofActor = await clientOf({ key }).createToken('run', run.id);
    const refused = [
      holder.stream(other.id).next(),
      holder.get(run.id),
      holder.cancel(run.id),
      holder.createRunToken(run.id),
      holder.actor('run', run.id).events().next(),
      clientOf({ token: ofActor.token }).stream(run.id).next(),
    ];
    expect(await Promise.all(refused.map(codeOf))).toEqual(Array(6).fill('TOKEN_OUT_OF_SCOPE'));
    const acme = clientOf({ key: otherKey });
    expect(await codeOf(acme.stream(run.id).next())).toBe('RUN_NOT_FOUND');
    expect(await codeOf(acme.createRunToken(run.id))).toBe('RUN_NOT_FOUND');
  },
);

it('finishes a run whose reader has stopped reading', { ...FULL, timeout: 60_000 }, async () => {
  const items = Array.from({ length: 10 }, (_, at) => `${at}`.padEnd(50_000));
  const run = await app.start('talk', [0]);
  const events = run.stream();
  await events.next();
  for (let round = 0; round < 20; round++) await run.signal('next', items);
  await run.signal('next');
  await run.result();
  expect(await payloads(events)).toEqual(Array(20).fill(items).flat());
});

it("is resumed by the AI SDK's chat client, and printed by `runs follow`", {
  ...FULL,
  timeout: 60_000,
}, async () => {
  const delta = (delta) => ({ type: 'text-delta', id: 't', delta });
  const chat = chatClient(() => app.run('answer').chatResponse());
  await chat.resumeStream();
  expect([chat.status, chat.messages]).toEqual(['ready', []]);
  const run = await app.start(
    'talk',
    [{ type: 'start' }, { type: 'text-start', id: 't' }, delta('Hel')],
    { id: 'answer' },
  );
  const first = chat.sendMessage({ text: 'Hi' });
  await until('the first half is shown', () => partsOf(chat)?.[0] === 'Hel');
  await chat.stop();
  await first;
  const resumed = chat.resumeStream();
  await run.signal('next', [delta('lo, '), delta('Ada')]);
  await run.signal('next');
  await resumed;
  expect([chat.messages.length, partsOf(chat)]).toEqual([2, ['Hello, Ada']]);
  const { stderr } = await skein(['runs', 'follow', 'answer'], dataDir);
  expect(stderr.match(/(?<=│ ).*/g).join('')).toContain('Hello, Ada');
});

withChromium('in a browser', { ...FULL, timeout: 120_000 }, () => {
  it('is shown in the console, and read to its end by an EventSource of another origin', async () => {
    await using browser = await openBrowser();
    const run = await app.start('talk', ['Hel', 'lo']);
    const page = await browser.newPage();
    await page.goto(`${app.url}/#/runs/${run.id}`);
    await page.locator('input[type=password]').fill(key);
    await page.keyboard.press('Enter');
    await page.getByLabel('stream').getByText('Hello').waitFor();
    await run.signal('next', [{ html: '<b>' }]);
    await page.getByLabel('stream').getByText('{"html":"<b>"}').waitFor();
    await run.signal('next');

    await page.goto(`${app.url.replace('127.0.0.1', 'localhost')}/v1/health`);
    const read = (url) =>
      new Promise((resolve) => {
        const seen = [];
        const source = new EventSource(url);
        source.onmessage = ({ data }) => seen.push(JSON.parse(data).sequence);
        source.addEventListener('end', ({ data }) => seen.push(data));
        source.onerror = () => source.readyState === source.CLOSED && resolve(seen);
      });
    const url = `${app.url}/v1/runs/${run.id}/stream?token=${(await run.createToken()).token}`;
    expect(await page.evaluate(read, url)).toEqual([1, 2, 3, '{"end":{"ok":true}}']);
  });
});

withNats.it(
  'is read on another node while its owner stops',
  { ...FULL, timeout: 120_000 },
  async () => {
    await using cluster = await NatsNodes.open();
    const [other, owner] = [
      await cluster.start('other', { tools }),
      await cluster.start('owner', { tools }),
    ];
    const { runId } = await startWorkflow(owner, file, { input: [1] });
    const [far, near] = [other.runs.stream(runId), owner.runs.stream(runId)];
    expect([await nextOf(far), await nextOf(near)]).toEqual([1, 1]);
    const rests = [payloads(far), payloads(near).catch(({ error }) => error.code)];
    await cluster.stop('owner');
    for (const value of [[2], null])
      valueIn(await other.runs.signal(runId, 'next', { by: 'ada', value }));
    expect(await Promise.all(rests)).toEqual([[2], 'SYSTEM_STOPPING']);
  },
);
