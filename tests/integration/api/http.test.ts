/**
 * The HTTP API against a real node: tenant isolation, idempotency, quotas, limits and resumable
 * event streams.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { request as secureRequest } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ApiKeys, type HttpServer, startHttpServer } from '../../../api/http/index.ts';
import { operationsWith } from '../../../api/http/operations.ts';
import { startControlServer } from '../../../api/index.ts';
import { type Certificates, makeAuthority } from '../../../cli/gateway/certificates.ts';
import { checker, type RunId, type TenantId } from '../../../contracts/index.ts';
import { SkeinClient, SkeinHttpError, type TraceView } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import { loadHttpExtensions } from '../../../features/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { counterModule } from '../../support/counter-module.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const extensions = await loadHttpExtensions();
const OPERATIONS = operationsWith(extensions);

const dataDir = mkdtempSync(join(tmpdir(), 'skein-http-'));
const keys = new ApiKeys(dataDir, realPorts);
const keyOf = (tenant: string, role: 'reader' | 'runner' | 'operator' = 'runner'): string =>
  valueIn(keys.create({ name: `${role} of ${tenant}`, tenant, role, expiresAtMs: null }));
const [ada, eve, reader] = [keyOf('ada'), keyOf('eve'), keyOf('ada', 'reader')];

let node: SkeinNode;
let control: Awaited<ReturnType<typeof startControlServer>>;
let server: HttpServer;

beforeAll(async () => {
  node = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 0 }));
  control = await startControlServer(node, dataDir);
  const place = { dataDir, host: '127.0.0.1', port: 0 };
  server = valueIn(
    await startHttpServer({ ...place, keys, ports: realPorts, version: '1.2.3', extensions }),
  );
});
afterAll(async () => {
  await server.close();
  await valueIn(control).close();
  await node.close();
  rmSync(dataDir, { recursive: true, force: true });
});

interface RequestOptions {
  readonly key?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}
interface ResponseBody {
  readonly id: RunId;
  readonly correlationId: string;
  readonly code?: string;
  readonly state?: string;
  readonly output?: unknown;
  readonly runs: readonly { readonly id: RunId }[];
  readonly next: string | null;
  readonly spans: TraceView['spans'];
  readonly path: TraceView['path'];
}
/** Sends a request and validates a successful response against the operation's schema. */
async function ask(path: string, { key = ada, body, headers = {} }: RequestOptions = {}) {
  const response = await fetch(`${server.url}${path}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers: { authorization: `Bearer ${key}`, ...headers },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const answer = (await response.json()) as ResponseBody;
  const method = body === undefined ? 'GET' : 'POST';
  const place = path.replace(/\?.*/, '').replace(/run-[0-9a-f]+|[0-9a-f]{16}/, '{id}');
  const operation = OPERATIONS.find((each) => each.method === method && each.path === place);
  if (response.ok && operation?.answer)
    expect(checker(operation.answer)(answer), path).toMatchObject({ ok: true });
  return { status: response.status, answer, code: answer.code };
}
const skein = (...args: readonly string[]) => skeinInProcess(args, dataDir);
const hello = (name: string) => ({ skill: 'hello', input: { name } });
const done = async (body: object, sent: RequestOptions = {}) =>
  (await ask('/v1/runs?waitMs=60000', { ...sent, body })).answer;

it('checks a fault profile that a remote command sends, but not under a built-in name', async () => {
  const key = keyOf('ada', 'operator');
  const definition = { version: 1, title: 'mine', faults: [{ fault: 'disk-slow', forMs: 700 }] };
  const [file, keyFile] = [join(dataDir, 'mine.yaml'), join(dataDir, 'operator.key')];
  writeFileSync(file, JSON.stringify(definition));
  writeFileSync(keyFile, key);
  const checked = await skein('chaos', 'check', file, '--url', server.url, '--key-file', keyFile);
  expect(checked.stdout).toMatch(/mine.*disk-slow at 0 ms.*for 700 ms/s);
  const codeOf = async (body: object) => (await ask('/v1/experiments/check', { key, body })).code;
  expect(await codeOf({ plan: 'noop', definition })).toBe('ARGUMENT_INVALID');
  expect(await codeOf({ plan: 'custom', definition: { version: 1 } })).toBe('FAULT_PLAN_INVALID');
});

it('runs a skill and a plan, and returns their output', async () => {
  expect(await done(hello('Ada'))).toMatchObject({
    state: 'succeeded',
    output: { greeting: 'Hello, Ada!' },
    error: null,
  });
  const plan = {
    plan: 'two',
    steps: [{ id: 'a', skill: 'hello', input: { name: '${input.who}' } }],
  };
  const made = await done({ plan, input: { who: 'Bob' }, labels: { team: 'x' } });
  expect(made).toMatchObject({ output: { greeting: 'Hello, Bob!' }, labels: { team: 'x' } });
  expect((await ask(`/v1/runs/${made.id}`, { key: reader })).answer).toEqual(made);
  const { spans, path } = (await ask(`/v1/runs/${made.id}/trace`)).answer;
  const whole = spans.find(({ name }) => name === 'run');
  expect(whole).toMatchObject({ parentId: null, atMs: 0, isOpen: false, why: null });
  const sum = path.reduce((all, { elapsedMs }) => all + elapsedMs, 0);
  expect(sum).toBeCloseTo(whole?.elapsedMs ?? 0, 0);
  const failed = {
    plan: 'p',
    steps: [{ id: 'a', skill: 'http_call', input: { url: `http://${await refusingHost()}/` } }],
  };
  expect(await done({ plan: failed })).toMatchObject({
    state: 'failed',
    error: { code: 'CAPABILITY_DENIED' },
  });
});

it('starts one run for concurrent requests with the same idempotency key', async () => {
  const headers = { 'idempotency-key': 'order-17' };
  const pending = Array.from({ length: 20 }, () =>
    ask('/v1/runs', { headers, body: hello('Ada') }),
  );
  const ids = new Set((await Promise.all(pending)).map(({ answer }) => answer.id));
  expect(ids.size).toBe(1);
  expect(await ask('/v1/runs', { headers, body: hello('Bob') })).toMatchObject({
    status: 400,
    code: 'IDEMPOTENCY_KEY_REUSED',
  });
  const other = await ask('/v1/runs', { key: eve, headers, body: hello('Bob') });
  expect(ids.has(other.answer.id)).toBe(false);
});

it('delivers every event of a run across dropped connections', async () => {
  const steps = Array.from({ length: 3 }, (_, at) => ({
    id: `s${at}`,
    skill: 'hello',
    input: { name: `${at}` },
    needs: at > 0 ? [`s${at - 1}`] : [],
  }));
  const waits = { id: 'go', skill: 'signal', input: { name: 'go' }, needs: ['s2'] };
  const { answer } = await ask('/v1/runs', {
    body: { plan: { plan: 'p', steps: [...steps, waits] } },
  });
  const received: (readonly [number, string])[] = [];
  /** Reads at most this many events, then disconnects. */
  const listen = (most: number) =>
    new Promise<number>((resolve) => {
      const headers = {
        authorization: `Bearer ${ada}`,
        'last-event-id': `${received.at(-1)?.[0] ?? 0}`,
      };
      const pending = request(
        `${server.url}/v1/runs/${answer.id}/events`,
        { headers },
        (response) => {
          let text = '';
          response.setEncoding('utf8');
          response.on('data', (chunk) => {
            text += chunk;
            const events = [...text.matchAll(/^id: (\d+)\nevent: (.*)\ndata: .*\n\n/gm)];
            text = text.slice(
              events.reduce((sum, event) => Math.max(sum, event.index + event[0].length), 0),
            );
            for (const [, id, type = ''] of events.slice(0, most))
              received.push([Number(id), type]);
            if (events.length > 0) pending.destroy();
          });
          response.on('close', () => resolve(response.statusCode ?? 0));
          response.on('error', () => undefined);
        },
      );
      pending.on('error', () => undefined);
      pending.end();
    });
  for (let times = 0; !received.some(([, type]) => type === 'step.paused'); times++)
    await listen(1 + (times % 3));
  await ask(`/v1/runs/${answer.id}/signal`, { body: { name: 'go', value: 'well' } });
  for (;;) if ((await listen(2)) === 204) break;
  expect(received.map(([id]) => id)).toEqual(received.map((_, at) => at + 1));
  expect(received.at(-1)?.[1]).toBe('run.completed');
  expect((await ask(`/v1/runs/${answer.id}`)).answer.output).toBe('well');
});

it('hides a run from other tenants and does not let them change it', async () => {
  const steps = [{ id: 'go', skill: 'signal', input: { name: 'canary' } }];
  const { answer } = await ask('/v1/runs', { body: { plan: { plan: 'canary', steps } } });
  const summary = async () => valueIn(await node.query({ kind: 'run', run: answer.id })).run;
  await until('the run is waiting', async () => (await summary()).state === 'waiting');
  const before = await summary();
  for (const { method, path } of OPERATIONS) {
    const body = /\/(signal|query|update)$/.test(path)
      ? { name: 'canary' }
      : path === '/v1/runs'
        ? hello('Eve')
        : {};
    for (const id of [answer.id, answer.correlationId]) {
      const sent = { key: eve, ...(method === 'POST' ? { body } : {}) };
      const reply = await ask(path.replace('{id}', id), sent);
      expect(JSON.stringify(reply.answer).replaceAll(id, ''), path).not.toMatch(/canary/);
      if (path.startsWith('/v1/runs/'))
        expect(reply, path).toMatchObject({ code: 'RUN_NOT_FOUND' });
    }
  }
  expect(await summary()).toEqual(before);
  await ask(`/v1/runs/${answer.id}/cancel`, { body: {} });
});

it('paginates runs without duplicates', async () => {
  const plan = { plan: 'paged', steps: [{ id: 'a', skill: 'hello', input: { name: 'x' } }] };
  const made = await Promise.all(Array.from({ length: 9 }, () => done({ plan })));
  const seen: string[] = [];
  for (let next: string | null = ''; next !== null;) {
    const page = await ask(`/v1/runs?plan=paged&limit=2${next && `&cursor=${next}`}`);
    seen.push(...page.answer.runs.map(({ id }) => id));
    next = page.answer.next;
  }
  expect(seen).toHaveLength(9);
  expect(new Set(seen)).toEqual(new Set(made.map(({ id }) => id)));
  const [first] = valueIn(await node.query({ kind: 'runs', plan: 'paged', limit: 1 }));
  const earlier = await ask(`/v1/runs?plan=paged&limit=2&cursor=${first?.startedAtMs}-1`);
  expect(earlier.answer.runs.map(({ id }) => id)).toEqual(seen.slice(1, 3));
  const { stderr } = await skein('runs', '--plan', 'paged', '--limit', '4');
  const [, cursor = ''] = /--cursor (\S+)/.exec(stderr) ?? [];
  const { stdout } = await skein('runs', '--plan', 'paged', '--cursor', cursor, '--json');
  expect(JSON.parse(stdout)).toMatchObject(seen.slice(4).map((runId) => ({ runId })));
  expect((await skein('runs', '--cursor', 'nonsense')).code).toBe(2);
});

it('shares the idempotency key of a run with the library and the command line', async () => {
  const made = await done(hello('Kim'), { headers: { 'idempotency-key': 'shared' } });
  const target = { kind: 'skill', skill: 'hello' } as const;
  const request = {
    target,
    input: { name: 'Kim' },
    tenant: 'ada' as TenantId,
    idempotencyKey: 'shared',
  };
  expect(await node.execute(request)).toMatchObject({ ok: true, runId: made.id });
  const run = ['run', 'hello', '--tenant', 'ada', '--idempotency-key', 'shared', '--input'];
  expect((await skein(...run, '{"name":"Kim"}', '--detach')).stdout.trim()).toBe(made.id);
  expect((await skein(...run, '{"name":"Lee"}')).stderr).toContain('IDEMPOTENCY_KEY_REUSED');
  expect((await skein(...run, '{}', '--each', 'lines')).stderr).toContain('--each as well');
});

it('delivers a signal once per idempotency key', async () => {
  const client = new SkeinClient({ url: server.url, key: ada });
  const steps = ['a', 'b'].map((id) => ({ id, skill: 'signal', input: { name: 'paid' } }));
  const { id } = await client.run({
    plan: { plan: 'twice', steps, output: ['${steps.a}', '${steps.b}'] },
  });
  const pay = (value: number, idempotencyKey: string) =>
    client.signal(id, 'paid', value, { idempotencyKey });
  await Promise.all([pay(1, 'p1'), pay(1, 'p1')]);
  expect((await skein('runs', 'signal', id, 'paid', '1', '--idempotency-key', 'p1')).code).toBe(0);
  await expect(pay(2, 'p1')).rejects.toMatchObject({ code: 'IDEMPOTENCY_KEY_REUSED' });
  await pay(2, 'p2');
  expect(await client.output(id)).toEqual([1, 2]);
  expect(await pay(2, 'p2')).toMatchObject({ state: 'succeeded' });
});

it('delivers an actor message once per idempotency key', async () => {
  valueIn(await node.register(counterModule({ capabilities: {} })));
  const client = new SkeinClient({ url: server.url, key: keyOf('ivy') });
  const add = (idempotencyKey: string) => client.ask('counter', 'k', 'add', 2, { idempotencyKey });
  expect([await add('m1'), await add('m1'), await add('m2')]).toEqual([2, 2, 4]);
  const repeat = ['actors', 'ask', 'counter', 'k', 'add', '2', '--idempotency-key', 'm1'];
  expect((await skein(...repeat, '--tenant', 'ivy')).stdout.trim()).toBe('2');
});

it.each([
  ['an invalid key', { key: 'skein_00000000_ff' }, 401, 'API_KEY_REFUSED'],
  ['a foreign origin', { headers: { origin: 'https://evil.example' } }, 403, 'STRANGER_REFUSED'],
  ['a run started by a reader', { key: reader, body: hello('x') }, 403, 'ROLE_MISSING'],
  ['neither plan nor skill', { body: {} }, 400, 'ARGUMENT_INVALID'],
  ['a path as the skill name', { body: { skill: '/etc' } }, 400, 'PLAN_INVALID'],
  ['an unknown field', { body: { ...hello('x'), tenant: 'eve' } }, 400, 'ARGUMENT_INVALID'],
  ['an unknown skill', { body: { skill: 'helo' } }, 404, 'SKILL_NOT_FOUND'],
])('rejects %s', async (_, sent, status, code) => {
  const { answer } = await ask('/v1/runs', sent);
  expect(answer).toMatchObject({ status, code, detail: expect.any(String) });
  expect(JSON.stringify(answer)).not.toContain(dataDir);
});

it.each([
  [{ steps: [{ id: 'a', skill: './x' }] }, 'steps/0/skill'],
  [{ guards: ['./x'], steps: [{ id: 'a', skill: 'hello' }] }, 'guards/0'],
  [{ guards: ['hello', { name: '/x' }], steps: [{ id: 'a', skill: 'hello' }] }, 'guards/1'],
  [{ steps: [{ id: 'a', skill: 'inner.yaml' }] }, 'steps/0/skill'],
  [{ steps: [{ id: 'a', skill: 'hello', undo: { skill: '/x' } }] }, 'steps/0/undo/skill'],
  [{ steps: [{ id: 'a', skill: 'hello', tools: ['hello', './x'] }] }, 'steps/0/tools/1'],
  [{ steps: [{ id: 'a', skill: 'hello', tools: [{ skill: '/x' }] }] }, 'steps/0/tools/0'],
  [
    { steps: [{ id: 'a', skill: 'hello', forEach: { items: ['/x'], encoding: 'base64' } }] },
    'encoding',
  ],
  [
    { steps: [{ id: 'a', skill: 'hello', forEach: { items: ['/etc/passwd'], chunkBytes: 2048 } }] },
    'chunkBytes',
  ],
  [{ grants: { secret: { names: ['x'] } }, steps: [] }, 'grants/secret'],
  [{ grants: { http: { hosts: ['x'], privateAddresses: true } }, steps: [] }, 'privateAddresses'],
])(
  "rejects a plan that reads the node's files or makes a reserved grant: %o",
  async (plan, pointer) => {
    const { answer } = await ask('/v1/runs', { body: { plan: { plan: 'p', ...plan } } });
    expect(answer).toMatchObject({
      code: 'PLAN_INVALID',
      detail: expect.stringContaining(pointer),
    });
  },
);

it('rejects a foreign Host header, and a non-loopback address without TLS', async () => {
  const { port } = new URL(server.url);
  const status = await new Promise((resolve) => {
    const headers = { host: 'evil.example', authorization: `Bearer ${ada}` };
    request({ port, host: '127.0.0.1', path: '/v1/runs', headers }, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).end();
  });
  expect(status).toBe(403);
  const open = { dataDir, keys, host: '0.0.0.0', port: 0, ports: realPorts, version: '1' };
  expect(await startHttpServer(open)).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
});

it('shows a tenant only its own balance', async () => {
  const deposit = { id: 'first', from: 'outside', to: 'tenant:ada', amount: '70' };
  valueIn(await node.accounts.order({ kind: 'transfer', ...deposit }));
  expect((await ask('/v1/account', { key: reader })).answer).toEqual({ balance: '70' });
  expect((await ask('/v1/account', { key: eve })).answer).toEqual({ balance: '0' });
});

it('rejects an expired or revoked key', async () => {
  const forMs = { expiresAtMs: realPorts.clock.wallMs() - 1 };
  const old = valueIn(keys.create({ name: 'old', tenant: 'ada', role: 'reader', ...forMs }));
  expect(await ask('/v1/runs', { key: old })).toMatchObject({ status: 401 });
  const gone = keyOf('gone');
  expect(await ask('/v1/runs', { key: gone })).toMatchObject({ status: 200 });
  expect(keys.revoke('runner of gone')).toMatchObject({ ok: true });
  expect(await ask('/v1/runs', { key: gone })).toMatchObject({ status: 401 });
});

it('enforces tenant quotas under concurrent requests', FULL, async () => {
  const [busy, fast] = [keyOf('busy'), keyOf('fast')];
  const file = join(dataDir, 'tenants.yaml');
  const rules =
    'busy: { runsAtOnce: 5 }, fast: { runsPerSecond: 0.001 }, calm: { skills: [signal] }';
  writeFileSync(file, `tenants: { ${rules} }`);
  const plan = { plan: 'waits', steps: [{ id: 'go', skill: 'signal', input: { name: 'go' } }] };
  const askAll = (key: string, count: number) =>
    Promise.all(Array.from({ length: count }, () => ask('/v1/runs', { key, body: { plan } })));
  const answers = await askAll(busy, 200);
  const refused = answers.filter(({ code }) => code === 'QUOTA_EXCEEDED');
  expect(refused).toHaveLength(195);
  expect(new Set(refused.map(({ answer }) => JSON.stringify(answer))).size).toBe(1);
  expect(refused[0]).toMatchObject({ status: 429 });
  const [first] = answers.filter(({ status }) => status === 201);
  await ask(`/v1/runs/${first?.answer.id}/signal`, { key: busy, body: { name: 'go' } });
  await until(
    'the quota has capacity again',
    async () => (await askAll(busy, 1))[0]?.status === 201,
  );

  expect((await askAll(fast, 20)).filter(({ status }) => status === 201)).toHaveLength(1);
  const calm = keyOf('calm');
  expect((await askAll(calm, 1))[0]).toMatchObject({ status: 201 });
  const denied = await ask('/v1/runs?waitMs=60000', { key: calm, body: hello('x') });
  expect(JSON.stringify(denied.answer)).toContain('tenant calm');

  // A retry is subject to the same quotas as a new run.
  writeFileSync(file, 'tenants: { calm: { runsAtOnce: 0 } }');
  const [cancelled] = (await ask('/v1/runs?state=waiting', { key: calm })).answer.runs;
  expect(await ask(`/v1/runs/${cancelled?.id}/cancel`, { key: calm, body: {} })).toMatchObject({
    status: 200,
  });
  await until(
    'the run has failed',
    async () => (await ask(`/v1/runs/${cancelled?.id}`, { key: calm })).answer.state === 'failed',
  );
  const retry = () => ask(`/v1/runs/${cancelled?.id}/retry`, { key: calm, body: {} });
  expect(await retry()).toMatchObject({ status: 429 });
  writeFileSync(file, 'tenants: { calm: { skills: [hello] } }');
  expect(await retry()).toMatchObject({ code: 'CAPABILITY_DENIED' });
  writeFileSync(file, `tenants: { ${rules} }`);
  expect((await askAll(busy, 1))[0]).toMatchObject({ status: 429 });

  // The last valid file stays in effect.
  writeFileSync(file, 'tenants: { busy: { runsAtOnce: many } }');
  expect((await askAll(busy, 3)).map(({ status }) => status)).toEqual([429, 429, 429]);
  writeFileSync(file, 'tenants: {}');
  expect((await askAll(busy, 1))[0]).toMatchObject({ status: 201 });
});

it('names the exceeded quota in the RateLimit headers', async () => {
  const file = join(dataDir, 'tenants.yaml');
  writeFileSync(file, 'tenants: { idle: { runsAtOnce: 0 } }');
  onTestFinished(() => writeFileSync(file, 'tenants: {}'));
  const { status, headers } = await fetch(`${server.url}/v1/runs`, {
    method: 'POST',
    headers: { authorization: `Bearer ${keyOf('idle')}` },
    body: JSON.stringify(hello('Ada')),
  });
  expect(status).toBe(429);
  expect(Object.fromEntries(headers)).toMatchObject({
    'retry-after': '1',
    ratelimit: '"runsAtOnce";r=0;t=1',
    'ratelimit-policy': '"runsAtOnce";q=0;qu="concurrent-requests"',
  });
});

it('refuses a run that needs a skill which its tenant may not call, before any step', async () => {
  const key = keyOf('listed');
  const repeatable = { key, body: hello('Ada'), headers: { 'idempotency-key': 'before' } };
  const earlier = await done(hello('Ada'), repeatable);
  const file = join(dataDir, 'tenants.yaml');
  writeFileSync(file, 'tenants: { listed: { skills: [sleep] } }');
  onTestFinished(() => writeFileSync(file, 'tenants: {}'));
  const planWith = (more: object) => ({
    plan: {
      plan: 'greets',
      input: { greets: false, names: [] },
      steps: [
        { id: 'first', skill: 'sleep', input: { for: '1ms' } },
        { id: 'greet', ...hello('Ada'), needs: ['first'], ...more },
      ],
    },
  });
  for (const body of [hello('Ada'), { ...hello('Ada'), skill: 'hello@*' }, planWith({})])
    expect(await ask('/v1/runs', { key, body })).toMatchObject({
      status: 403,
      code: 'CAPABILITY_DENIED',
      answer: { detail: expect.stringMatching(/skill hello.*tenant listed/) },
    });
  expect((await ask('/v1/runs', { key })).answer.runs).toMatchObject([{ id: earlier.id }]);
  expect(await ask('/v1/runs', repeatable)).toMatchObject({ answer: { id: earlier.id } });

  // These runs can succeed without the skill, so only a call of it is denied.
  const optional = [
    { when: 'input.greets' },
    { mayFail: true },
    { forEach: { items: '${input.names}' } },
  ];
  for (const more of optional)
    expect(await done(planWith(more), { key })).toMatchObject({ state: 'succeeded' });
  const needed = { ...planWith({ when: 'input.greets' }), input: { greets: true } };
  expect(await done(needed, { key })).toMatchObject({
    state: 'failed',
    error: { code: 'CAPABILITY_DENIED' },
  });
});

it('gives each tenant its own skill actors, under its own limits', async () => {
  valueIn(await node.register(valueIn(await loadSkillPackage('examples/skills/basket'))));
  const [own, other] = [ada, eve].map((key) => new SkeinClient({ url: server.url, key }));
  const egg = { item: 'egg', count: 2 };
  expect(await own?.ask('basket', 'b/1', 'add', egg)).toBe(2);
  expect(await other?.ask('basket', 'b/1', 'list')).toEqual({});
  expect((await ask('/v1/actors')).answer).toEqual({ actors: [{ skill: 'basket', key: 'b/1' }] });
  const file = join(dataDir, 'tenants.yaml');
  writeFileSync(file, 'tenants: { ada: { skills: [hello] } }');
  await expect(own?.ask('basket', 'b/1', 'list')).rejects.toThrow(
    'the skill is not among the `skills` that tenant ada allows',
  );
  writeFileSync(file, 'tenants: { ada: { runsPerSecond: 0.001 } }');
  expect(await own?.ask('basket', 'b/1', 'list')).toEqual({ egg: 2 });
  await expect(own?.ask('basket', 'b/1', 'list')).rejects.toThrow('QUOTA_EXCEEDED');
  writeFileSync(file, 'tenants: {}');
  expect(await ask('/v1/actors/nobody', { body: { key: 'k', type: 't' } })).toMatchObject({
    status: 404,
  });
});

it('records changes in the audit log and explains policy decisions', async () => {
  const { answer: run } = await ask('/v1/runs', { body: hello('Ada') });
  await ask(`/v1/runs/${run.id}/cancel`, { body: {} });
  const listed = async (key: string) => JSON.stringify((await ask('/v1/audit', { key })).answer);
  await until('the audit record is written', async () => (await listed(ada)).includes('cancelRun'));
  const { records } = (await ask('/v1/audit')).answer as unknown as {
    readonly records: readonly { readonly decision: string; readonly on: string }[];
  };
  const record = records.findLast(({ on }) => on === 'Operation cancelRun');
  expect(record).toMatchObject({ action: 'api.call', by: 'runner of ada', code: null });
  expect(await listed(eve)).not.toContain('runner of ada');

  const url = `https://${await refusingHost()}/`;
  const call = { skill: 'http_call', call: 'http.request', args: [{ url }] };
  const { answer } = await ask('/v1/policy/evaluate', { key: reader, body: call });
  expect(answer).toMatchObject({ allowed: false });
  expect(JSON.stringify(answer)).toContain('a grant of http');
  const { decision = '' } = record ?? {};
  expect((await ask(`/v1/policy/decisions/${decision}`)).answer).toMatchObject({ allowed: true });
  expect(await ask(`/v1/policy/decisions/${decision}`, { key: eve })).toMatchObject({
    status: 404,
  });
});

it("applies a tenant's current limits to resumed and forked runs", async () => {
  const file = join(dataDir, 'tenants.yaml');
  const go = { id: 'go', skill: 'signal', input: { name: 'go' } };
  const plan = { plan: 'later', steps: [go, { ...hello('x'), id: 'next', needs: ['go'] }] };
  const { answer: run } = await ask('/v1/runs', { body: { plan } });
  const { answer: before } = await ask('/v1/runs?waitMs=60000', { body: hello('Ada') });
  writeFileSync(file, 'tenants: { ada: { skills: [signal] } }');
  await ask(`/v1/runs/${run.id}/signal`, { body: { name: 'go' } });
  const ended = await ask(`/v1/runs/${run.id}?waitMs=60000`);
  expect(ended.answer).toMatchObject({ state: 'failed', error: { code: 'CAPABILITY_DENIED' } });
  const fork = await ask(`/v1/runs/${before.id}/fork`, { body: { from: 'call' } });
  expect(fork).toMatchObject({ status: 403 });
  writeFileSync(file, 'tenants: {}');
});

it('is not blocked by stalled uploads, and rejects deeply nested or malformed bodies', async () => {
  const { port } = new URL(server.url);
  const sockets = Array.from({ length: 12 }, () => {
    const socket = connect(Number(port), '127.0.0.1');
    socket.on('error', () => undefined);
    const head = `Host: localhost\r\nAuthorization: Bearer ${eve}\r\nContent-Length: 16777216`;
    socket.write(`POST /v1/runs HTTP/1.1\r\n${head}\r\n\r\n{`);
    return socket;
  });
  expect(await done(hello('Ada'))).toMatchObject({ state: 'succeeded' });
  for (const socket of sockets) socket.destroy();
  const post = (body: string | Buffer) =>
    fetch(`${server.url}/v1/runs`, {
      method: 'POST',
      body,
      headers: { authorization: `Bearer ${ada}` },
    });
  const deep = `${'['.repeat(20_000)}${']'.repeat(20_000)}`;
  for (const body of [`{"skill":"hello","input":${deep}}`, Buffer.from([0x22, 0xff, 0x22]), ''])
    expect((await post(body)).status).toBe(400);
  const { answer } = await ask('/v1/policy/evaluate', { body: { skill: '/etc', call: 'run' } });
  expect(answer).toMatchObject({ code: 'PLAN_INVALID' });
});

it('checks the policy for every MCP tool call, also in a batch', async () => {
  const call = { jsonrpc: '2.0', id: 1, method: 'tools/call' };
  const params = { name: 'hello', arguments: { name: 'Ada' } };
  const headers = { accept: 'application/json, text/event-stream' };
  await fetch(`${server.url}/mcp`, {
    method: 'POST',
    body: JSON.stringify([{ ...call, params }]),
    headers: {
      ...headers,
      authorization: `Bearer ${keyOf('agent')}`,
      'content-type': 'application/json',
    },
  });
  const runs = valueIn(await node.query({ kind: 'runs', tenant: 'agent' }));
  const judged = valueIn(await node.query({ kind: 'audit', tenant: 'agent' }));
  const calls = judged.filter(({ body }) => JSON.stringify(body).includes('callTool'));
  expect(calls).toHaveLength(runs.length);
});

it('answers invalid JSON at /mcp with the JSON-RPC parse error', async () => {
  const post = async (body: string | Uint8Array) => {
    const headers = { authorization: `Bearer ${ada}`, 'content-type': 'application/json' };
    const response = await fetch(`${server.url}/mcp`, { method: 'POST', body, headers });
    return [response.status, await response.json()];
  };
  const error = { code: -32_700, message: expect.stringContaining('JSON') };
  for (const body of ['{"jsonrpc":', Uint8Array.of(0x22, 0xff, 0x22)])
    expect(await post(body)).toEqual([400, { jsonrpc: '2.0', id: null, error }]);
  expect(await post('{"id":1e400}')).toMatchObject([400, { code: 'ARGUMENT_INVALID' }]);
});

it('offers skills as MCP tools', async () => {
  const connect = async (key: string) => {
    const client = new Client({ name: 'agent', version: '1' });
    const headers = { authorization: `Bearer ${key}` };
    const place = new URL(`${server.url}/mcp`);
    await client.connect(new StreamableHTTPClientTransport(place, { requestInit: { headers } }));
    return client;
  };
  const client = await connect(ada);
  const { tools } = await client.listTools();
  expect(tools).toContainEqual(
    expect.objectContaining({ name: 'hello', inputSchema: expect.anything() }),
  );
  const greeted = await client.callTool({ name: 'hello', arguments: { name: 'Ada' } });
  expect(greeted).toMatchObject({ structuredContent: { greeting: 'Hello, Ada!' } });
  const wrong = await client.callTool({ name: 'hello', arguments: { nam: 'Ada' } });
  expect(wrong).toMatchObject({ isError: true });
  expect(JSON.stringify(wrong.content)).toContain('unknown field nam');
  const ran = await ask('/v1/runs?plan=hello&limit=1');
  expect(ran.answer.runs).toMatchObject([{ state: 'succeeded' }]);
  await expect(client.callTool({ name: 'helo' })).rejects.toMatchObject({ code: -32_602 });
  await client.close();
  await expect(connect(reader)).rejects.toThrow();
});

it('reports an unavailable node as an MCP error, not as an empty list of tools', async () => {
  const place = { dataDir: join(dataDir, 'no-node'), host: '127.0.0.1', port: 0 };
  const alone = valueIn(
    await startHttpServer({ ...place, keys, ports: realPorts, version: '1', extensions }),
  );
  const client = new Client({ name: 'agent', version: '1' });
  const requestInit = { headers: { authorization: `Bearer ${ada}` } };
  await client.connect(
    new StreamableHTTPClientTransport(new URL(`${alone.url}/mcp`), { requestInit }),
  );
  const fault = { code: -32_603, data: { retryable: true } };
  await expect(client.listTools()).rejects.toMatchObject(fault);
  await expect(client.callTool({ name: 'hello' })).rejects.toMatchObject(fault);
  await client.close();
  await alone.close();
});

it('accepts only clients with a certificate from the configured CA', async () => {
  const nowMs = realPorts.clock.wallMs();
  const [own, other, old] = (await Promise.all(
    [nowMs, nowMs, nowMs - 90 * 86_400_000].map((at) => makeAuthority([], at)),
  )) as [Certificates, Certificates, Certificates];
  const tls = { cert: own['server.pem'], key: own['server.key'], clientCa: own['ca.pem'] };
  const place = { dataDir, host: '127.0.0.1', port: 0, keys, ports: realPorts, version: '1' };
  const guarded = valueIn(await startHttpServer({ ...place, tls }));
  const health = (client: object, ca = own['ca.pem']) =>
    new Promise((resolve) => {
      const pending = secureRequest(`${guarded.url}/v1/health`, { ca, ...client }, (response) => {
        response.resume();
        resolve(response.statusCode);
      });
      pending.once('error', () => resolve('refused'));
      pending.end();
    });
  const clientOf = (made: Certificates) => ({ cert: made['client.pem'], key: made['client.key'] });
  expect(await health({})).toBe('refused');
  expect(await health(clientOf(other))).toBe('refused');
  expect(await health(clientOf(own))).toBe(200);
  expect(await health(clientOf(own), other['ca.pem'])).toBe('refused');
  expect(await health({ ...clientOf(own), servername: 'elsewhere.test' })).toBe('refused');
  expect(guarded.renew({ cert: 'none', key: tls.key })).toMatchObject({ ok: false });
  expect(await health(clientOf(own))).toBe(200);
  // Certificates from an expired CA are rejected.
  const expired = { cert: old['server.pem'], key: old['server.key'], clientCa: old['ca.pem'] };
  expect(guarded.renew(expired)).toMatchObject({ ok: true });
  expect(await health({ ...clientOf(old), rejectUnauthorized: false })).toBe('refused');
  await guarded.close();
});

it('works through the typed client', async () => {
  const client = new SkeinClient({ url: server.url, key: ada });
  const order = { idempotencyKey: 'typed', waitMs: 60_000 };
  const { id, output } = await client.run(hello('Ada'), order);
  expect(output).toEqual({ greeting: 'Hello, Ada!' });
  expect((await client.run(hello('Ada'), order)).id).toBe(id);
  const steps = [{ id: 'go', skill: 'signal', input: { name: 'go' } }];
  const waits = await client.run({ plan: { plan: 'typed', steps }, labels: { of: 'client' } });
  const types: string[] = [];
  const received = (async () => {
    for await (const { type } of client.events(waits.id)) types.push(type);
  })();
  const given = client.output(waits.id);
  await until('the run is waiting', async () => (await client.get(waits.id)).state === 'waiting');
  await client.signal(waits.id, 'go', { well: true });
  expect(await given).toEqual({ well: true });
  await received;
  expect([types[0], types.at(-1)]).toEqual(['run.started', 'run.completed']);
  const forked = await ask(`/v1/runs/${id}/fork`, {
    body: { from: 'call', input: { name: 'Eve' } },
  });
  expect(forked).toMatchObject({ status: 201, answer: { plan: 'hello' } });
  expect(await client.output(forked.answer.id)).toEqual({ greeting: 'Hello, Eve!' });
  expect((await client.list({ label: 'of=client' })).runs).toMatchObject([{ id: waits.id }]);
  await expect(client.cancel(waits.id)).rejects.toMatchObject({
    code: 'RUN_CONFLICT',
    status: 409,
  });
  await expect(client.get('run-0000000000000000')).rejects.toBeInstanceOf(SkeinHttpError);
});

it('enforces body limits, and gives two subscribers every event of a long run', FULL, async () => {
  const deep = `{"skill":"hello","input":${'['.repeat(20_000)}${']'.repeat(20_000)}}`;
  const post = (path: string, body: string, headers = {}) =>
    fetch(`${server.url}${path}`, {
      method: 'POST',
      body,
      headers: { authorization: `Bearer ${ada}`, ...headers },
    });
  expect((await post('/v1/runs', deep, { 'idempotency-key': 'deep' })).status).toBe(400);
  const id = 'run-0123456789abcdef';
  expect((await post(`/v1/runs/${id}/cancel`, JSON.stringify({ a: 'x'.repeat(2e6) }))).status).toBe(
    400,
  );
  expect((await post('/v1/runs', 'x'.repeat(17 * 1024 * 1024))).status).toBe(400);
  const trace = await fetch(`${server.url}/mcp`, {
    method: 'PUT',
    body: '{}',
    headers: { authorization: `Bearer ${ada}` },
  });
  expect(trace.status).toBe(405);

  const items = Array.from({ length: 700 }, (_, at) => ({ name: `${at}` }));
  const steps = [
    {
      id: 'a',
      skill: 'json_transform',
      forEach: { items },
      input: { value: '${item}', ops: [] },
    },
    { id: 'go', skill: 'signal', input: { name: 'go' }, needs: ['a'] },
  ];
  const client = new SkeinClient({ url: server.url, key: ada });
  const run = await client.run({ plan: { plan: 'long', steps } });
  await until(
    'the run is waiting',
    async () => (await client.get(run.id)).state === 'waiting',
    100_000,
  );
  const listen = async () => {
    let last = 0;
    for await (const { number } of client.events(run.id)) {
      expect(number).toBe(last + 1);
      last++;
    }
    return last;
  };
  const both = [listen(), listen()];
  await client.signal(run.id, 'go');
  const [one, other] = await Promise.all(both);
  expect(one).toBeGreaterThan(2 * items.length);
  expect(other).toBe(one);
});
