/** Requests that take effect on a real node, and whose replies are lost. */
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { ControlClient } from '../../../api/control/client.ts';
import { ApiKeys } from '../../../api/http/index.ts';
import { Router } from '../../../cluster/virtual-actors/router.ts';
import { failure, success, valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { startNode } from '../../../entry/start.ts';
import { NO_FAULTS, realPorts, setActiveFaults } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { realNode } from '../../../runtime/node-ports.ts';
import { until } from '../../support/until.ts';
import { runWorkflow, untilState, workflowFiles } from '../../support/workflows.ts';

const LOST = failure('PEER_LOST', { peer: 'n-2', reason: 'it died' });
const UNREPEATABLE = { status: 424, retryable: false };
const HELLO = { skill: 'hello', input: { name: 'Ada' } };
const files = workflowFiles();
const dataDir = join(files.folder, 'data');
const counter = defineDurableActor({
  kind: 'counter',
  state: () => ({ count: 0 }),
  methods: {
    add: (state) => ++state.count,
    addOnSlowDisk(state) {
      setActiveFaults({ ...NO_FAULTS, disk: { isFull: false, stallMs: 6_000 } }, 2_000);
      return ++state.count;
    },
  },
});
let node: SkeinNode;
let losesPut = false;
let key: string;

async function start(): Promise<void> {
  const schedulesFile = files.write(
    'schedules.yaml',
    JSON.stringify({ yearly: { cron: '0 0 29 2 *', ...HELLO } }),
  );
  const openStores = async (...args) => {
    const stores = valueIn(await realNode.openStores(...args));
    const put = async (...given) => {
      const written = await stores.keyValue.put(...given);
      if (!losesPut) return written;
      losesPut = false;
      return LOST;
    };
    return success({ ...stores, keyValue: { ...stores.keyValue, put } });
  };
  const log = { level: 'silent', format: 'json' };
  node = valueIn(
    await startNode(
      {
        dataDir,
        schedulesFile,
        actorGrants: { actor: { kinds: ['counter'] } },
        threads: 1,
        log,
        http: { port: 0 },
      },
      { ...realNode, openStores },
    ),
  );
  valueIn(await node.actors.register(counter, { expose: true }));
}

beforeAll(async () => {
  await start();
  key = valueIn(
    new ApiKeys(dataDir, realPorts).create({
      name: 'k',
      tenant: 'default',
      role: 'admin',
      expiresAtMs: null,
    }),
  );
}, 60_000);
afterEach(() => void vi.restoreAllMocks());
afterAll(() => node.close().then(files.remove));

/** Performs the first matching call of a method, and replaces its result. */
function loseReply(owner: object, method: string, matches, lost: object = LOST): void {
  const real = owner[method];
  const spy = vi.spyOn(owner, method).mockImplementation(async function (...args) {
    if (!matches(...args)) return real.apply(this, args);
    spy.mockRestore();
    await real.apply(this, args);
    return lost;
  });
}
const loseActorReply = (wanted = 'message') =>
  loseReply(Router.prototype, 'ask', ({ type }) => type === wanted, {
    kind: 'unknown',
    error: LOST.error,
  });

async function post(path: string, body: object, headers = {}) {
  const response = await fetch(node.httpUrl + path, {
    method: 'POST',
    body: JSON.stringify(body),
    headers: { authorization: `Bearer ${key}`, ...headers },
  });
  return { ...(await response.json()), status: response.status };
}

function runSkill(name: string, body: string, more: object) {
  const grants = { kv: true, actor: { kinds: ['counter'] } };
  const manifest = {
    name,
    version: '1.0.0',
    description: name,
    input: true,
    output: true,
    capabilities: grants,
    ...more,
  };
  files.write(`${name}/skill.json`, JSON.stringify(manifest));
  files.write(`${name}/index.js`, `export default async (input, ctx) => { ${body} };`);
  return runWorkflow(node, join(files.folder, name), { grants });
}

describe('a skill', { timeout: 60_000 }, () => {
  it('waits for the reply to an ask, which takes effect once', async () => {
    loseActorReply();
    const body =
      "const add = () => ctx.actor.ask('counter', 'a', 'add'); return [await add(), await add()];";
    expect(await runSkill('asks', body, { effects: 'once' })).toMatchObject({
      value: [1, 2],
      attempts: 1,
    });
  });

  it('repeats its ask under the same key after a restart', async () => {
    const { ask } = Router.prototype;
    const spy = vi.spyOn(Router.prototype, 'ask').mockImplementation(async function (message) {
      const answer = await ask.call(this, message);
      return message.kind === 'counter' ? { kind: 'unknown', error: LOST.error } : answer;
    });
    void runSkill('restarts', "return ctx.actor.ask('counter', 'r', 'add');", {});
    const { runId } = await until(
      'the run waits',
      async () => valueIn(await node.query({ kind: 'runs', state: 'waiting', limit: 1 }))[0],
      40_000,
    );
    // The run must not continue before its actor is registered again.
    valueIn(await node.runs.pause(runId, 'ada'));
    await node.close();
    spy.mockRestore();
    await start();
    valueIn(await node.runs.resume(runId));
    await untilState(node, runId, 'succeeded');
    expect(await node.actors.actor('counter', 'r').call.add()).toBe(2);
  });

  it('waits for an actor whose disk stalls past the timeout', async () => {
    const body =
      "return ctx.actor.ask('counter', 'slow', 'addOnSlowDisk', null, { timeoutMs: 2000 });";
    expect(await runSkill('stalls', body, {})).toMatchObject({ value: 1, attempts: 1 });
  });

  it('that cannot resume gets an error that is not retryable', async () => {
    loseActorReply();
    const outcome = await runSkill('reuses', "return ctx.actor.ask('counter', 'b', 'add');", {
      reuseContext: true,
    });
    expect(outcome.error).toMatchObject({
      retryable: false,
      message: expect.stringContaining('check whether the request took effect'),
    });
  });

  it('does not conflict with its own conditional write', async () => {
    losesPut = true;
    const body = "await ctx.kv.set('a', 'mine', { revision: 0 }); return ctx.kv.get('a');";
    expect(await runSkill('sets', body, { effects: 'once' })).toMatchObject({
      value: 'mine',
      attempts: 1,
    });
  });
});

it('a turn repeats its own ask whose reply is lost, which is processed once', {
  timeout: 60_000,
}, async () => {
  const relay = defineDurableActor({
    kind: 'relay',
    capabilities: { actor: { kinds: ['counter'] } },
    state: () => ({}),
    methods: { pass: (_state, _input, ctx) => ctx.actor.ask('counter', 'nested', 'add') },
  });
  valueIn(await node.actors.register(relay));
  loseReply(Router.prototype, 'ask', ({ kind }) => kind === 'counter', {
    kind: 'unknown',
    error: LOST.error,
  });
  const grants = { actor: { kinds: ['relay'] } };
  const file = files.make("return ctx.actor('relay', 'a').pass();", {
    options: JSON.stringify({ capabilities: grants }),
  });
  expect(await runWorkflow(node, file, { grants })).toMatchObject({ ok: true, value: 1 });
  expect(await node.actors.actor('counter', 'nested').call.add()).toBe(2);
});

describe('the HTTP API', { timeout: 60_000 }, () => {
  it('advises the repeat of a message to an actor only if it has a key', async () => {
    const add = (headers = {}) => post('/v1/actors/counter', { key: 'c', type: 'add' }, headers);
    loseActorReply();
    expect(await add()).toMatchObject(UNREPEATABLE);
    loseActorReply();
    expect(await add({ 'idempotency-key': 'k' })).toMatchObject({ status: 504, retryable: true });
    expect(await add({ 'idempotency-key': 'k' })).toMatchObject({ reply: 2 });
  });

  it.for([
    ['chat/completions', { messages: [{ role: 'user', content: 'Hi' }] }],
    ['embeddings', { input: 'Hi' }],
  ])('names the run of %s whose result is lost', async ([route, body]) => {
    loseReply(ControlClient.prototype, 'postFrequent', (_, query) => query?.kind === 'run');
    const answer = await post(`/v1/${route}`, { model: 'any', ...body });
    const [{ runId }] = valueIn(await node.query({ kind: 'runs', limit: 1 }));
    expect(answer).toMatchObject({
      status: 424,
      error: { message: expect.stringContaining(runId) },
    });
  });

  it.for(['fork', 'trigger'])('names the run of an unconfirmed %s', async (what) => {
    const { id } = await post('/v1/runs?waitMs=30000', {
      plan: { plan: 'p', steps: [{ id: 'a', ...HELLO }] },
    });
    loseReply(ControlClient.prototype, 'post', (path) => /fork$|yearly$/.test(path));
    const problem = await (what === 'fork'
      ? post(`/v1/runs/${id}/fork`, { from: 'a' })
      : post('/v1/schedules/yearly/run', {}));
    expect(problem).toMatchObject(UNREPEATABLE);
    expect(problem.run).not.toBe(id);
    await untilState(node, problem.run, 'succeeded');
  });
});

it('the library names the run of an unconfirmed trigger', { timeout: 60_000 }, async () => {
  loseActorReply('run');
  const { error } = await node.schedules.trigger('yearly');
  expect(error.retryable).toBe(false);
  await untilState(node, error.details.affectedRun, 'succeeded');
});
