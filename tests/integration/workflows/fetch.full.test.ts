/** `fetch` on a real node: deadlines, sizes, failures and secrets, in a workflow, a skill and an actor. */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { readUnpacked } from '../../support/marker-search.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { finished, root, skein, startSkein } from '../../support/skein-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { webService } from '../../support/web-service.ts';
import { startWorkflow, untilState, workflowFiles, workflowNode } from '../../support/workflows.ts';

const MIB = 1024 * 1024;
const KEY = 'sk-live-0123456789abcdef';
const [service, refusing, files] = [await webService(), await refusingHost(), workflowFiles()];
const http = { hosts: [service.host, refusing], methods: ['GET', 'POST'] };
const capabilities = { http, secret: { names: ['openai'] } };
const grantsWith = (limits = {}) => ({
  ...capabilities,
  log: true,
  http: { ...http, privateAddresses: true, ...limits },
});

fs.cpSync(join(root, 'node_modules/openai'), join(files.folder, 'node_modules/openai'), {
  recursive: true,
});
files.write('package.json', '{ "type": "module", "dependencies": { "openai": "*" } }');
files.write(
  'uses.ts',
  `import OpenAI from 'openai';
const post = (url, more) => fetch(url, { method: 'POST', body: 'order 1', ...more });
const status = (asked) => asked.then((response) => response.status, (error) => error.code);
const client = (baseURL) => new OpenAI({ apiKey: '{{secret.openai}}', baseURL });
const uses = {
  get: async (url) => (await fetch(url)).status,
  post: async (url) => (await post(url, { signal: AbortSignal.timeout(900_000) })).status,
  failure: (url) => post(url).catch((e) => [e instanceof TypeError, e.message, e.code, e.cause.code]),
  head: async (url) => {
    const response = await post(url, { headers: { 'content-length': '7', host: 'other.test' } });
    const { headers, size } = await response.json();
    return [response.statusText, headers.host, headers.accept, size];
  },
  abort: async (url) => {
    const controller = new AbortController();
    const asked = post(url, { signal: controller.signal }).catch((error) => error.name);
    await fetch(url + '/go');
    controller.abort();
    return asked;
  },
  copy: async (url) => {
    const body = await (await fetch(url)).arrayBuffer();
    return (await (await post(new URL('/echo', url), { body })).json()).sha256;
  },
  race: (url) => Promise.race([fetch(url), new Promise((resolve) => setTimeout(resolve, 100, 'late'))]),
  hasty: async (url) => (await post(url, { signal: AbortSignal.timeout(5_000) })).status,
  twice: async (url) => [await status(post(url)), await status(post(url))],
  sdk: async (url, options) => (await client(url).post('/chat', { body: { n: 1 }, ...options })).headers.authorization,
  keyed: (url) => uses.sdk(url, { headers: { 'idempotency-key': 'order-1' } }),
  upload: (url) => client(url).files.create({ purpose: 'batch', file: new File([new Uint8Array([255])], 'a.bin') }),
};
export const use = ({ name, url }) => uses[name](url);`,
);
const before = "import { use } from './uses.ts';";
const flow = (name: string, more = {}) =>
  files.make('return use(input);', {
    name,
    before,
    options: JSON.stringify({ capabilities, ...more }),
  });
const manifest = { name: 'skill', version: '1.0.0', description: 'd', input: true, output: true };
files.write('skill.json', JSON.stringify({ ...manifest, capabilities }));
files.write('index.ts', `${before} export default use;`);
const actor = files.write(
  'actor.ts',
  `${before} import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'actor', capabilities: ${JSON.stringify(capabilities)}, methods: { use: (_, input) => use(input) } });`,
);
const secretsFile = files.write(
  'secrets.json',
  JSON.stringify({ openai: { value: KEY, hosts: [service.host], plain: true } }),
);
fs.chmodSync(secretsFile, 0o600);
const dataDir = join(files.folder, 'data');
const node = await workflowNode({
  dataDir,
  effects: { secretsFile },
  actorGrants: grantsWith({ maxBytes: 32 * MIB }),
});
for (const path of [
  flow('workflow'),
  flow('repeatable', { effects: 'idempotent' }),
  files.folder,
  actor,
])
  valueIn(await node.register(valueIn(await loadSkillPackage(path))));
afterAll(async () => {
  await node.close();
  service.close();
  files.remove();
});

const inputOf = (name: string, path: string) => ({
  name,
  url: new URL(path, `http://${service.host}`).href,
});
const start = (kind: string, name: string, path: string, limits = {}, more = {}) =>
  startWorkflow(node, kind, { input: inputOf(name, path), grants: grantsWith(limits), ...more });
const run = async (kind: string, name: string, path: string, ...rest: object[]) =>
  kind === 'actor'
    ? node.actors.ask({
        skill: kind,
        key: path,
        type: 'use',
        payload: inputOf(name, path),
        timeoutMs: 120_000,
      })
    : (await start(kind, name, path, ...rest)).outcome;
const arrived = async (path: string, count = 1) => {
  await until(`${path} has arrived`, () => service.at(path).length >= count);
  return service.at(path);
};
const closed = ({ socket }) => until('the connection is closed', () => socket.destroyed);
const KINDS = ['workflow', 'skill', 'actor'];

describe.each(KINDS)('%s', (kind) => {
  it('drops the headers of the connection, and follows 20 redirects', async () => {
    expect(valueIn(await run(kind, 'head', '/hops/20'))).toEqual(['OK', service.host, '*/*', 7]);
  });

  it('reports a refused connection as Node.js does, with its code', async () => {
    const facts = [true, 'fetch failed', 'EGRESS_FAILED', 'ECONNREFUSED'];
    expect(valueIn(await run(kind, 'failure', `//${refusing}/`))).toEqual(facts);
    expect((await run(kind, 'post', `//${refusing}/`)).error.code).toBe('EGRESS_FAILED');
  });

  it('closes the connection of an aborted request', NIGHTLY, async () => {
    const outcome = run(kind, 'abort', `/hold/abort-${kind}`);
    const both = await arrived(`/hold/abort-${kind}`, 2);
    both.find(({ method }) => method === 'GET').response.end();
    expect(valueIn(await outcome)).toBe('AbortError');
    await closed(both.find(({ method }) => method === 'POST'));
  });

  for (const [size, byte, tier] of [
    [8, 255, {}],
    [8, 0, {}],
    [32, 255, NIGHTLY],
    [32, 120, NIGHTLY],
  ])
    it(`downloads and uploads ${size} MiB of the byte ${byte}`, tier, async () => {
      const limits = size > 8 ? { maxBytes: size * MIB } : {};
      const outcome = await run(kind, 'copy', `/bytes/${size * MIB}/${byte}`, limits);
      expect(valueIn(outcome)).toBe(hash('sha256', Buffer.alloc(size * MIB, byte)));
    });

  it('gives an SDK a secret as its key, which neither the code nor the history gets', async () => {
    expect(valueIn(await run(kind, 'sdk', `/key-${kind}`))).toBe('Bearer [secret]');
    expect(service.at(`/key-${kind}`)[0].headers.authorization).toBe(`Bearer ${KEY}`);
    const stored = fs.globSync(`${dataDir}/**/*.db*`).map(readUnpacked);
    expect(stored.some((bytes) => bytes.includes('{{secret.openai}}'))).toBe(true);
    expect(stored.some((bytes) => bytes.includes(KEY))).toBe(false);
  });

  it.each([
    ['sdk', 1],
    ['upload', 1],
    ['keyed', 2],
    ['twice', 2],
  ])('after a reset, the use "%s" has sent its request %i times', async (name, count) => {
    const path = `/reset-once/${name}-${kind}`;
    expect((await run(kind, name, path)).ok).toBe(count === 2);
    expect(service.at(path)).toHaveLength(count);
  });
});

it(
  'waits for slow answers, but gives a request that is cancelled or has lost a race only 30 s',
  NIGHTLY,
  async () => {
    const slow = KINDS.map((kind) => run(kind, 'sdk', `/hold/slow-${kind}`));
    const held = await arrived('/hold/slow', 3);
    const races = KINDS.map((kind) => run(kind, 'race', '/hold/race'));
    const cancelled = [
      await start('workflow', 'post', '/hold/late-1'),
      await start('repeatable', 'post', '/hold/late-2'),
    ];
    await arrived('/hold/late', 2);
    for (const { runId } of cancelled) void node.runs.cancel(runId, { by: 'ada' });
    const ended = await Promise.all(cancelled.map(({ outcome }) => outcome));
    expect(ended.map(({ error }) => error.code)).toEqual(['EFFECT_UNKNOWN', 'RUN_CANCELLED']);
    for (const { response } of held)
      response.setHeader('content-type', 'application/json').end('{"headers":{"authorization":1}}');
    expect((await Promise.all(slow)).map(valueIn)).toEqual([1, 1, 1]);
    expect(service.at('/hold/slow')).toHaveLength(3);
    expect((await Promise.all(races)).map(valueIn)).toEqual(['late', 'late', 'late']);
  },
);

describe('a workflow', () => {
  it('keeps to the limits of its grant and its budget', async () => {
    const late = await run('workflow', 'get', '/hold/limit', { timeoutMs: 50 });
    expect(late.error).toMatchObject({ code: 'EGRESS_TIMEOUT', details: { timeoutMs: 50 } });
    expect((await run('workflow', 'get', `/bytes/${8 * MIB + 1}/1`)).error.code).toBe(
      'EGRESS_TOO_LARGE',
    );
    const thrifty = flow('thrifty', { budget: { egressBytes: 3 * MIB } });
    expect(valueIn(await run(thrifty, 'get', `/bytes/${3 * MIB}/120`))).toBe(200);
    expect((await run(thrifty, 'get', `/bytes/${3 * MIB + 1}/120`)).error.code).toBe(
      'BUDGET_EXCEEDED',
    );
  });

  it('is in doubt if only the request after a redirect has not left', async () => {
    expect((await run('workflow', 'post', `/to/${refusing}`)).error.code).toBe('EFFECT_UNKNOWN');
  });

  it.each(['/reset-once/line', '/denied'])(
    'names its own line if an SDK fails at %s',
    async (path) => {
      const lines = fs.readFileSync(join(files.folder, 'uses.ts'), 'utf8').split('\n');
      const at = `uses.ts:${lines.findIndex((line) => line.startsWith('  sdk:')) + 1}:`;
      expect((await run('workflow', 'sdk', path)).error.message).toContain(at);
    },
  );

  it('reports the refused retry of an SDK, which an operator can then allow', async () => {
    const { runId, error } = await run('workflow', 'sdk', '/reset-once/retried');
    expect(error).toMatchObject({ code: 'EFFECT_UNKNOWN', details: { isRepeat: true } });
    valueIn(await node.runs.retry(runId, { by: 'ada' }));
    await untilState(node, runId, 'succeeded');
    expect(service.at('/reset-once/retried')).toHaveLength(2);
  });

  it('gets the response to a request that is retried after its timeout has passed', async () => {
    const { runId, error } = await run('workflow', 'hasty', '/reset-once/hasty');
    expect(error.code).toBe('EFFECT_UNKNOWN');
    const passedAtMs = Date.now() + 5_000;
    await until('the timeout has passed', () => Date.now() > passedAtMs);
    valueIn(await node.runs.retry(runId, { by: 'ada' }));
    await untilState(node, runId, 'succeeded');
  });

  it('lets an SDK retry with the same key and a warning if it is idempotent', async () => {
    const { outcome, events } = await start('repeatable', 'sdk', '/reset-once/same');
    valueIn(await outcome);
    const [first, second] = service
      .at('/reset-once/same')
      .map(({ headers }) => headers['idempotency-key']);
    expect([first, second]).toEqual([expect.stringContaining('run-'), first]);
    expect(JSON.stringify(events)).toContain('was sent again');
  });

  it('starts no second host for a request, which a cancellation or a halt closes', async () => {
    const starts = async () => (await node.status()).hosts.starts;
    const earlier = await starts();
    const cancelled = await start('workflow', 'get', '/hold/stop-1', {}, { tenant: 'acme' });
    await arrived('/hold/stop');
    expect(await starts()).toBe(earlier + 1);
    const halted = await start('repeatable', 'get', '/hold/stop-2', {}, { tenant: 'acme' });
    const [first, second] = await arrived('/hold/stop', 2);
    valueIn(await node.runs.cancel(cancelled.runId, { by: 'ada' }));
    expect((await cancelled.outcome).error.code).toBe('RUN_CANCELLED');
    await closed(first);
    const order = {
      scope: { kind: 'skill', name: 'repeatable' },
      reach: 'local',
      by: 'ada',
      reason: 'a test',
    };
    valueIn(await node.halts.order(order, 20_000));
    expect((await halted.outcome).error.code).toBe('HALTED');
    await closed(second);
  });

  it('repeats a read after kill -9, but not the request of an SDK', NIGHTLY, async () => {
    const data = join(files.folder, 'killed');
    const up = startSkein(['up', '--json', '--threads', '1', '--secrets', secretsFile], data);
    const ended = finished(up);
    let output = '';
    up.stdout.on('data', (chunk) => {
      output += chunk;
    });
    const runIds = [];
    try {
      await until('the node is ready', () => output.includes('"ready"'));
      for (const name of ['get', 'sdk']) {
        const input = JSON.stringify(inputOf(name, `/hold-once/killed-${name}`));
        const started = await skein(
          ['run', flow('workflow'), '--input', input, '--yes', '--detach'],
          data,
        );
        expect(started).toMatchObject({ code: 0 });
        runIds.push(/run-\w{16}/.exec(started.stdout)[0]);
      }
      await arrived('/hold-once/killed', 2);
    } finally {
      up.kill('SIGKILL');
      await ended;
    }
    const next = await workflowNode({ dataDir: data, effects: { secretsFile } });
    onTestFinished(() => next.close());
    await untilState(next, runIds[0], 'succeeded');
    await untilState(next, runIds[1], 'failed');
    expect(valueIn(await next.query({ kind: 'run', run: runIds[1] })).run.code).toBe(
      'EFFECT_UNKNOWN',
    );
    expect(
      service
        .at('/hold-once/killed')
        .map(({ method }) => method)
        .sort(),
    ).toEqual(['GET', 'GET', 'POST']);
  });
});
