/** Responses that sandboxed code reads while they arrive, and what it emits, on a real node. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { outline } from '../../support/run-stream.ts';
import { root, skein } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { webService } from '../../support/web-service.ts';
import { startWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const KEY = 'sk-live-0123456789abcdef';
const [service, files] = [await webService(), workflowFiles()];
const http = { hosts: [service.host], methods: ['GET', 'POST'] };
const capabilities = { http, secret: { names: ['key'] } };
const grants = { ...capabilities, log: true, http: { ...http, privateAddresses: true } };

fs.cpSync(join(root, 'node_modules/openai'), join(files.folder, 'node_modules/openai'), {
  recursive: true,
});
files.write('package.json', '{ "type": "module", "dependencies": { "openai": "*" } }');
files.write(
  'uses.ts',
  `import OpenAI from 'openai';
const uses = {
  async read(url, ctx) {
    const stop = new AbortController();
    const response = await fetch(url, { method: 'POST', signal: stop.signal });
    const seen = [];
    for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
      ctx.emit(text);
      seen.push([Date.now(), text]);
      if (text === 'break\\n') break;
      if (text === 'abort\\n') stop.abort();
    }
    return seen;
  },
  async whole(url, ctx) {
    const response = await fetch(url);
    ctx.emit(response.status);
    return [await response.clone().text(), await response.json()];
  },
  async sdk(baseURL, ctx) {
    const chunks = await new OpenAI({ apiKey: 'k', baseURL }).chat.completions.create({ model: 'm', messages: [], stream: true });
    for await (const { choices } of chunks) ctx.emit(choices[0].delta.content);
  },
  many(_, ctx) {
    for (let at = 0; at < 5000; at++) ctx.emit({ at });
    try { ctx.emit('x'.repeat(2 ** 20)); } catch ({ name }) { ctx.emit(name); }
    throw new Error('the end');
  },
};
export const use = ({ name, url }, ctx) => uses[name](url, ctx);`,
);
const before = "import { use } from './uses.ts';";
const flow = files.make('return use(input, ctx);', {
  name: 'workflow',
  before,
  options: JSON.stringify({ capabilities }),
});
const manifest = { name: 'skill', version: '1.0.0', description: 'd', input: true, output: true };
files.write(
  'skill.json',
  JSON.stringify({ ...manifest, capabilities, effects: 'idempotent', resources: { cpuMs: 5_000 } }),
);
files.write('index.ts', `${before} export default use;`);
const secretsFile = files.write(
  'secrets.json',
  JSON.stringify({ key: { value: KEY, hosts: [service.host], plain: true } }),
);
fs.chmodSync(secretsFile, 0o600);
const dataDir = join(files.folder, 'data');
const node = await workflowNode({ dataDir, threads: 2, control: true, effects: { secretsFile } });
for (const path of [flow, files.folder])
  valueIn(await node.register(valueIn(await loadSkillPackage(path))));
afterAll(async () => {
  await node.close();
  service.close();
  files.remove();
});

let count = 0;
async function start(kind, name, stepOptions?) {
  const path = `/hold/${++count}/`;
  const input = { name, url: `http://${service.host}${path}` };
  const plan = { plan: 'p', steps: [{ id: 'a', skill: kind, input, ...stepOptions }] };
  const run = await startWorkflow(node, kind, {
    grants,
    ...(stepOptions ? { target: { kind: 'plan', plan } } : { input }),
  });
  const events = [];
  const ended = (async () => {
    for await (const event of node.runs.stream(run.runId)) events.push(event);
  })().catch(() => undefined);
  const respond = async (type = 'text/event-stream', nth = 0) => {
    await until('the request has arrived', () => service.at(path).length > nth);
    const { response, socket } = service.at(path)[nth];
    response.writeHead(200, { 'content-type': type });
    /** Settles once the code has emitted in reply. */
    const say = (text) => {
      const { length } = events;
      response.write(text);
      return until(`${text} is read`, () =>
        events.slice(length).some(({ type }) => type === 'item'),
      );
    };
    return { response, socket, say };
  };
  return { ...run, respond, stream: () => ended.then(() => outline(events)) };
}

describe.each(['workflow', 'skill'])('a %s', (kind) => {
  it('reads split characters and split secrets, and replays with the same parts', async () => {
    const run = await start(kind, 'read');
    const { response, say } = await run.respond();
    const bytes = Buffer.from('a €\n');
    await say(bytes.subarray(0, 3));
    await say(bytes.subarray(3));
    await say(`key ${KEY.slice(0, 12)}`);
    await say(`${KEY.slice(12)}\n`);
    response.end('end');
    expect(await run.stream()).toEqual(['a ', '€\n', 'key ', '[secret]\n', 'end']);
    expect(valueIn(await run.outcome)).toHaveLength(5);
    expect(await skein(['replay', run.runId], dataDir)).toMatchObject({ code: 0 });
  });

  it.each([
    ['break', { ok: true }],
    ['abort', { error: { message: expect.stringContaining('AbortError') } }],
  ])('closes an endless response by %s', async (word, outcome) => {
    const run = await start(kind, 'read');
    const { socket, say } = await run.respond();
    await say(`${word}\n`);
    expect(await run.outcome).toMatchObject(outcome);
    await until('the connection is closed', () => socket.destroyed);
  });

  it('closes it when the run is cancelled', async () => {
    const run = await start(kind, 'read');
    const { socket, say } = await run.respond();
    await say('a\n');
    expect(await skein(['runs', 'cancel', run.runId], dataDir)).toMatchObject({ code: 0 });
    expect((await run.outcome).error.code).toBe('RUN_CANCELLED');
    await until('the connection is closed', () => socket.destroyed);
  });

  it('does not take a response that the server cuts off for a whole one', async () => {
    const run = await start(
      kind,
      'read',
      kind === 'skill' ? { retry: { attempts: 1 } } : undefined,
    );
    const { socket, say } = await run.respond();
    await say('a\n');
    socket.destroy();
    expect((await run.outcome).error.message).toContain('the response was cut off');
  });

  it('reads a slow document whole', async () => {
    const run = await start(kind, 'whole');
    const { response, say } = await run.respond('application/json');
    await say('[1, ');
    response.end('2]');
    expect(valueIn(await run.outcome)).toEqual(['[1, 2]', [1, 2]]);
  });

  it("joins a character that a model's deltas have split", async () => {
    const run = await start(kind, 'sdk');
    const { response, say } = await run.respond();
    for (const content of ['Hi \ud83d', '\ude00!'])
      await say(`data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`);
    response.end('data: [DONE]\n\n');
    expect(await run.stream()).toEqual(['Hi ', '😀!']);
  });

  it('streams through an SDK, in several runs at once', async () => {
    const words = ['one', 'two', 'three'];
    const converse = async () => {
      const run = await start(kind, 'sdk');
      const { response, say } = await run.respond();
      for (const content of words)
        await say(`data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`);
      response.end('data: [DONE]\n\n');
      valueIn(await run.outcome);
      expect(await run.stream()).toEqual(words);
    };
    await Promise.all(Array.from({ length: 8 }, converse));
  });

  it('keeps all that it emitted before it threw', async () => {
    const run = await start(kind, 'many');
    expect(await run.stream()).toEqual([
      ...Array.from({ length: 5000 }, (_, at) => ({ at })),
      'RangeError',
    ]);
  });
});

it('marks the attempt of a skill as abandoned, and its verifiers emit nothing', async () => {
  const run = await start('skill', 'read', {
    retry: { attempts: 2 },
    verify: { replicas: 2, quorum: 2 },
  });
  const first = await run.respond();
  await first.say('a\n');
  first.socket.destroy();
  const second = await run.respond(undefined, 1);
  await second.say('b\n');
  second.response.end();
  valueIn(await run.outcome);
  expect(await run.stream()).toEqual(['a\n', '<1', 'b\n']);
});
