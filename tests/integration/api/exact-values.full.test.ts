/**
 * One property for every entry: a value arrives exactly as it was sent, or is refused with its
 * path. Two nodes serve the entries, so values also cross threads, processes and NATS.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys, startHttpServer } from '../../../api/http/index.ts';
import { startControlServer } from '../../../api/index.ts';
import { decodeValue, encodeValue, valueIn } from '../../../contracts/index.ts';
import { defineDurableActor, typed } from '../../../entry/actor.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { loadHttpExtensions } from '../../../features/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { loadSkillPackage, packageOf } from '../../../skills/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes, startSuspended } from '../../support/nats-nodes.ts';
import { manifestOf } from '../../support/packages.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowFiles } from '../../support/workflows.ts';

/** The JSON text of a value, and whether JavaScript can hold what the text says. */
interface Leaf {
  readonly json: string;
  readonly isExact: boolean;
}
const exact = (value: unknown): Leaf => ({ json: JSON.stringify(value), isExact: true });
const integer = (id: bigint): Leaf => ({
  json: String(id),
  isExact: String(Number(id)) === String(id),
});
const INEXACT = ['1e400', '1e-400', '0.12345678901234567891', '{"id":1,"id":2}'];
const SPECIAL_KEYS = [
  ...['__proto__', 'constructor', 'toJSON', 'then', 'length', '', '0', 'a/b~c', 'a\0b'],
  ...['$actor', '$skein', '$ref', '$blob', '$file', '\ud83d', '\u2028', 'k'.repeat(300)],
];
const SPECIAL_TEXTS = [
  'hi \ud83d',
  '\udc00 hi',
  `${'x'.repeat(200)}\ud83d`,
  '\0',
  '\ufeffa',
  '\r\n',
];

const EXAMPLES: readonly Leaf[] = [
  ...[2n ** 53n - 1n, 2n ** 53n, 2n ** 53n + 1n, -(2n ** 63n), 17n * 10n ** 17n].map(integer),
  ...[1e308, 5e-324, 0.1 + 0.2, 2 ** 32, -(2 ** 31) - 1].map(exact),
  ...INEXACT.map((json) => ({ json, isExact: false })),
  ...SPECIAL_TEXTS.map(exact),
  ...SPECIAL_KEYS.map((key) => exact({ [key]: 'v' })),
  exact({ constructor: 'v', toJSON: 'v' }),
];
const codeUnits = fc
  .array(fc.oneof(fc.nat(0xffff), fc.integer({ min: 0xd800, max: 0xdfff })), { maxLength: 3 })
  .map((units) => String.fromCharCode(...units));
const leaves = fc.oneof(
  fc.bigInt(-(2n ** 64n), 2n ** 64n).map(integer),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(exact),
  codeUnits.map(exact),
  codeUnits.map((key) => exact({ [key]: null })),
  fc.jsonValue({ maxDepth: 2, stringUnit: 'binary' }).map(exact),
);

const PATH = '/outer/1';
const documentOf = ({ json }: Leaf): string => `{"outer":[true,${json}]}`;

const ECHO = 'export default (input) => input;';
const KEYS = 'export default (input) => Object.keys(input);';
const KEEPER = `export const actor = {
  initial: () => ({}),
  receive: { put: (state, value) => { state.value = value; return null; }, get: (state) => state.value },
};`;
const STORE = `export default async (input, ctx) => {
  await ctx.kv.set('value', input);
  return ctx.kv.get('value');
};`;
const SHELF = `import { defineDurableActor, typed } from 'skein/actor';
export default defineDurableActor({
  kind: 'shelf',
  state: () => ({}),
  events: { put: typed() },
  methods: {
    async put(_state, value, ctx) {
      await ctx.storage.put('value', value);
      ctx.publish('put', value);
    },
    get: (_state, _none, ctx) => ctx.storage.get('value'),
  },
});`;
const relay = defineDurableActor({
  kind: 'relay',
  state: () => ({}),
  events: { got: typed() },
  methods: {
    cut: (_state, text) => ({ text: text.slice(0, 1) }),
    send: (_state, value, ctx) => ctx.send('relay', `${ctx.key}-to`, 'wait', value),
    wait: (_state, value, ctx) => ctx.remind('due', { afterMs: 0 }, value),
  },
  reminders: { due: (_state, { payload }, ctx) => ctx.publish('got', payload) },
});
const echoPlan = (step: object) => ({
  plan: 'echoes',
  steps: [{ id: 'echo', input: '${input}', ...step }],
  output: '${steps.echo}',
});

const stack = new AsyncDisposableStack();
let node: SkeinNode;
let dataDir: string;
let client: SkeinClient;
let overWebSocket: SkeinClient;
let workflow: string;
let waiter: string;
let get: (path: string, headers?: object) => Promise<{ status: number; text: string }>;
let post: (path: string, body: string) => Promise<{ ok: boolean; text: string }>;

async function start(): Promise<void> {
  const nodes = stack.use(await NatsNodes.open());
  node = await nodes.start('first');
  const second = await nodes.start('second');
  const messages = { put: { input: true }, get: { input: true } };
  const packages = [
    packageOf({ ...manifestOf('echo', '1.0.0'), input: { type: 'object' } }, ECHO),
    packageOf({ ...manifestOf('keys', '1.0.0'), input: { type: 'object' } }, KEYS),
    packageOf({ ...manifestOf('store', '1.0.0'), capabilities: { kv: true } }, STORE),
    packageOf({ ...manifestOf('keeper', '1.0.0'), actor: { messages } }, KEEPER),
  ];
  for (const each of [node, second])
    for (const skill of packages) valueIn(await each.register(skill));
  const files = workflowFiles();
  stack.defer(files.remove);
  workflow = files.make('return input;');
  waiter = files.make("return ctx.signal('go');");
  const shelf = valueIn(await loadSkillPackage(files.write('shelf.ts', SHELF)));
  for (const each of [node, second]) {
    valueIn(await each.register(shelf));
    await each.actors.register(relay, { expose: true });
  }

  dataDir = nodes.dataDir('first');
  stack.defer(valueIn(await startControlServer(node, dataDir)).close);
  const keys = new ApiKeys(dataDir, realPorts);
  const key = valueIn(
    keys.create({ name: 'test', tenant: 'default', role: 'operator', expiresAtMs: null }),
  );
  const place = { dataDir, host: '127.0.0.1', port: 0, extensions: await loadHttpExtensions() };
  const server = valueIn(await startHttpServer({ ...place, keys, ports: realPorts, version: '1' }));
  stack.defer(() => server.close());
  client = new SkeinClient({ url: server.url, key });
  overWebSocket = new SkeinClient({ url: server.url, key, transport: 'websocket' });
  const headers = {
    authorization: `Bearer ${key}`,
    'content-type': 'application/json',
    accept: 'application/json, text/event-stream',
  };
  get = async (path, more) => {
    const response = await fetch(`${server.url}${path}`, { headers: { ...headers, ...more } });
    return { status: response.status, text: await response.text() };
  };
  post = async (path, body) => {
    const response = await fetch(`${server.url}${path}`, { method: 'POST', headers, body });
    return { ok: response.ok, text: await response.text() };
  };
}

type Arrival = { readonly value: unknown } | { readonly refusal: string };
const arrivalOf = (result): Arrival =>
  result.ok ? { value: result.value } : { refusal: result.error.message };
const arrivalIn = (run): Arrival =>
  run.state === 'succeeded' ? { value: run.output } : { refusal: JSON.stringify(run) };

async function command(...args: string[]): Promise<Arrival> {
  const { code, stdout, stderr } = await skeinInProcess([...args, '--json'], dataDir);
  return code === 0 ? { value: JSON.parse(stdout) } : { refusal: stdout + stderr };
}
async function runCommand(...args: string[]): Promise<Arrival> {
  const ended = await command('run', ...args);
  return 'value' in ended ? arrivalOf(ended.value) : ended;
}
const runPlan = async (plan: object, input: unknown): Promise<Arrival> =>
  arrivalOf(await node.execute({ target: { kind: 'plan', plan }, input }));

/** Sends a signal to a run that waits for it, and returns what the run received. */
async function signalled(send: (runId: string) => Promise<Arrival>): Promise<Arrival> {
  const plan = echoPlan({ skill: 'signal', input: { name: 'go' } });
  const runId = await startSuspended(node, { target: { kind: 'plan', plan } });
  const sent = await send(runId);
  return 'refusal' in sent ? sent : arrivalOf(valueIn(await node.runs.follow(runId)));
}

let keys = 0;
/** Stores a value in a new actor, which may be on either node, and reads it back. */
async function kept(send: (key: string) => Promise<Arrival>): Promise<Arrival> {
  const key = `key-${keys++}`;
  const sent = await send(key);
  if ('refusal' in sent) return sent;
  return arrivalOf(await node.actors.ask({ skill: 'keeper', key, type: 'get', timeoutMs: 60_000 }));
}
async function posted(path: string, body: string, read = (value): Arrival => ({ value })) {
  const { ok, text } = await post(path, body);
  return ok ? read(JSON.parse(text.replace(/^event: message\ndata: /, ''))) : { refusal: text };
}
async function firstEvent(from: SkeinClient, kind: string, key: string): Promise<Arrival> {
  for await (const { payload } of from.actor(kind, key).events({ after: 0 }))
    return { value: payload };
  return { refusal: 'no event' };
}
/** Puts a value on a new shelf through the typed client, and returns the shelf's key. */
async function shelved(value: unknown): Promise<string> {
  const key = `key-${keys++}`;
  await client.actor('shelf', key).call.put(value, { timeoutMs: 60_000 });
  return key;
}
const callTool = (name: string, json: string) =>
  posted(
    '/mcp',
    `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"${name}","arguments":${json}}}`,
    ({ result, error }) =>
      error || result.isError
        ? { refusal: JSON.stringify(error ?? result) }
        : { value: JSON.parse(result.content[0].text) },
  );
function written(name: string, text: string): string {
  writeFileSync(join(dataDir, name), text);
  return join(dataDir, name);
}

/** These entries take JSON text. */
const TEXT_ENTRIES: Record<string, (json: string) => Promise<Arrival>> = {
  'skein run --input': (json) => runCommand('echo', '--input', json),
  'skein runs signal': (json) => signalled((id) => command('runs', 'signal', id, 'go', json)),
  'skein actors ask': (json) => kept((key) => command('actors', 'ask', 'keeper', key, 'put', json)),
  'a YAML plan': (json) =>
    runCommand(
      written(
        'plan.yaml',
        `plan: echoes\nsteps:\n  - id: echo\n    skill: echo\n    input: ${json}\noutput: \${steps.echo}\n`,
      ),
    ),
  'an HTTP run': (json) =>
    posted('/v1/runs?waitMs=60000', `{"skill":"echo","input":${json}}`, arrivalIn),
  'an HTTP signal': (json) =>
    signalled((id) => posted(`/v1/runs/${id}/signal`, `{"name":"go","value":${json}}`)),
  'an HTTP actor message': (json) =>
    kept((key) => posted('/v1/actors/keeper', `{"key":"${key}","type":"put","payload":${json}}`)),
  'an MCP tool call': (json) => callTool('echo', json),
  'skein run --input @FILE': (json) =>
    runCommand('echo', '--input', `@${written('input.json', json)}`),
};

/** These entries take a JavaScript value. */
const VALUE_ENTRIES: Record<string, (value: unknown) => Promise<Arrival>> = {
  'node.execute': (input) => runPlan(echoPlan({ skill: 'echo' }), input),
  'a step on another node': (input) =>
    runPlan(echoPlan({ skill: 'echo', place: { elsewhere: true } }), input),
  'ctx.kv': (input) => runPlan({ ...echoPlan({ skill: 'store' }), grants: { kv: true } }, input),
  'node.runs.signal': (value) =>
    signalled(async (id) => arrivalOf(await node.runs.signal(id, 'go', { by: 'test', value }))),
  'node.actors.ask': (payload) =>
    kept(async (key) =>
      arrivalOf(
        await node.actors.ask({ skill: 'keeper', key, type: 'put', payload, timeoutMs: 60_000 }),
      ),
    ),
  'a workflow': async (value) => {
    const input = encodeValue(value);
    const outcome = await node.execute({ target: { kind: 'skill', skill: workflow }, input });
    return outcome.ok ? { value: decodeValue(outcome.value) } : arrivalOf(outcome);
  },
  'a signal to a workflow': async (given) => {
    const value = encodeValue(given);
    const runId = await startSuspended(node, { target: { kind: 'skill', skill: waiter } });
    valueIn(await node.runs.signal(runId, 'go', { by: 'test', value }));
    return { value: decodeValue(valueIn(valueIn(await node.runs.follow(runId)))) };
  },
  'node.runCode': async (input) => arrivalOf(await node.runCode('return input;', { input })),
  'a condition and json_transform': (input) => {
    const step = { skill: 'json_transform', input: { value: '${input}', ops: [] } };
    return runPlan(echoPlan({ ...step, when: 'input.outer == input.outer' }), input);
  },
  'the typed client and ctx.storage': async (value) => ({
    value: await client.actor('shelf', await shelved(value)).call.get(),
  }),
  'a server-sent event': async (value) => firstEvent(client, 'shelf', await shelved(value)),
  'a WebSocket event': async (value) => firstEvent(overWebSocket, 'shelf', await shelved(value)),
  'the durable message and reminder of a trusted actor': async (value) => {
    const key = `key-${keys++}`;
    await node.actors.actor('relay', key).call.send(value, { timeoutMs: 60_000 });
    return firstEvent(client, 'relay', `${key}-to`);
  },
  SkeinClient: async (input) =>
    arrivalIn(await client.run({ skill: 'echo', input }, { waitMs: 60_000 })),
};

const refusalOf = (thrown: Error): Arrival => ({ refusal: thrown.message });

function expectExact(arrival: Arrival, sent: unknown, leaf: Leaf): void {
  if ('value' in arrival) {
    expect(leaf.isExact, 'the value was accepted').toBe(true);
    expect(sorted(arrival.value)).toEqual(sorted(sent));
    return;
  }
  expect(arrival.refusal).toContain(PATH);
  const mayBeRefused = !leaf.isExact || /\\ud[89a-f]|"__proto__":/.test(leaf.json);
  expect(mayBeRefused, `an ordinary value was refused: ${arrival.refusal}`).toBe(true);
}

/** Lists an object's entries, because `toEqual` does not compare keys such as `__proto__` as data. */
function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return [Array.isArray(value), entries.map(([key, part]) => [key, sorted(part)])];
}

const forAllLeaves = (check: (leaf: Leaf) => Promise<void>) =>
  fc.assert(fc.property(leaves, check), {
    examples: EXAMPLES.map((leaf) => [leaf]),
    numRuns: EXAMPLES.length + 20,
    endOnFailure: true,
  });

withNats.describe('a value arrives exactly as sent, or is refused with its path', () => {
  beforeAll(start);
  afterAll(() => stack.disposeAsync());

  it.each(Object.entries(TEXT_ENTRIES))('through %s', (_, send) =>
    forAllLeaves(async (leaf) => {
      const json = documentOf(leaf);
      expectExact(await send(json), JSON.parse(json), leaf);
    }),
  );

  it.each(Object.entries(VALUE_ENTRIES))('through %s', async (name, send) => {
    await forAllLeaves(async (leaf) => {
      if (!leaf.isExact) return;
      const value = JSON.parse(documentOf(leaf));
      expectExact(await send(value).catch(refusalOf), value, leaf);
    });
    // Workflows store these values too.
    if (/workflow|runCode/.test(name)) return;
    const rich = [1n, new Map([[1, 2]])];
    // An actor made with `defineDurableActor` takes them as well.
    const takesRich = /typed client| event$|trusted actor/.test(name);
    for (const value of takesRich ? rich : [])
      expect(await send({ outer: [true, value] })).toEqual({ value: { outer: [true, value] } });
    for (const value of [Number.NaN, () => 1, ...(takesRich ? [] : rich)])
      expect(await send({ outer: [true, value] }).catch(refusalOf)).toEqual({
        refusal: expect.stringContaining(PATH),
      });
  });

  it('as the name of an MCP argument', async () => {
    expect(await callTool('keys', '{"__proto__":1}')).toEqual({ value: ['__proto__'] });
  });

  it('as the reply of a trusted actor', async () => {
    const message = { skill: 'relay', key: 'cut', type: 'cut', payload: '😀', timeoutMs: 60_000 };
    expect(await node.actors.ask(message)).toMatchObject({
      error: { code: 'SKILL_OUTPUT_INVALID', details: { pointer: '/reply/text' } },
    });
  });

  it('as a query parameter', async () => {
    const path = '/v1/actor-types/shelf/actor?key=';
    expect(JSON.parse((await get(`${path}Zo%C3%AB+100%`)).text).key).toBe('Zoë 100%');
    for (const key of ['Zo%EB', '%ED%A0%BD'])
      expect(await get(path + key)).toEqual({
        status: 400,
        text: expect.stringMatching(/query\/key: found %.*expected percent-encoded UTF-8/),
      });
  });

  it('as the Last-Event-ID of a run', async () => {
    const { id } = await client.run({ skill: 'echo', input: {} }, { waitMs: 60_000 });
    for (const last of ['-1', '2x'])
      expect(await get(`/v1/runs/${id}/events`, { 'last-event-id': last })).toEqual({
        status: 400,
        text: expect.stringContaining(`Last-Event-ID: found ${last}`),
      });
  });

  it.each([Number.NaN, '1h', new Date(0)])('as the time %o in a query', async (sinceMs) => {
    expect(await node.query({ kind: 'runs', sinceMs })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID', details: { argument: 'sinceMs' } },
    });
  });
});
