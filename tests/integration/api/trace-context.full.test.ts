/** W3C Trace Context, from the HTTP API to outbound requests and exported spans. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it, vi } from 'vitest';
import { defineDurableActor } from '../../../entry/actor.ts';
import { startNode } from '../../../entry/start.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startOtlpReceiver } from '../../support/otlp-receiver.ts';
import { until } from '../../support/until.ts';

const received = new Map<string | undefined, IncomingHttpHeaders>();
const service = createServer((request, response) => {
  received.set(request.url, request.headers);
  const choices = [
    { index: 0, message: { role: 'assistant', content: 'a' }, finish_reason: 'stop' },
  ];
  response.setHeader('content-type', 'application/json').end(JSON.stringify({ choices }));
});
await once(service.listen(0, '127.0.0.1'), 'listening');
const host = `127.0.0.1:${(service.address() as AddressInfo).port}`;
const collector = await startOtlpReceiver();
vi.stubEnv('OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', `${collector.url}/v1/traces`);
const dataDir = mkdtempSync(join(tmpdir(), 'skein-trace-'));
const privateAddresses = true;
const grants = {
  http: { hosts: [host], methods: ['GET' as const], privateAddresses },
  notify: { channels: ['hook'] },
  llm: { models: ['small'] },
  actor: { kinds: ['reader'] },
};
writeFileSync(join(dataDir, 'tenants.yaml'), JSON.stringify({ tenants: { default: { grants } } }));
const node = valueIn(
  await startNode({
    dataDir,
    threads: 1,
    http: { port: 0 },
    actorGrants: grants,
    effects: {
      notify: { hook: { url: `http://${host}/hook`, privateAddresses } },
      llm: { small: { url: `http://${host}/model`, model: 'small', privateAddresses } },
    },
  }),
);
const reader = defineDurableActor({
  kind: 'reader',
  capabilities: { http: { hosts: [host], methods: ['GET'] } },
  state: () => ({}),
  methods: { read: async (_state, url: string, ctx) => (await ctx.http.request({ url })).status },
});
await node.actors.register(reader, { expose: true });
const key = (await skeinInProcess(['keys', 'create', 'test'], dataDir)).stdout.trim();
afterAll(async () => {
  await node.close();
  vi.unstubAllEnvs();
  collector.close();
  service.close();
  rmSync(dataDir, { recursive: true, force: true });
});

const SPAN = 'cd'.repeat(8);
const traceIdOf = (digit: string): string => digit.repeat(32);
const parentIn = (digit: string): string => `00-${traceIdOf(digit)}-${SPAN}-01`;

const post = (path: string, body: object, headers: Record<string, string>) =>
  fetch(`${node.httpUrl}${path}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });

const STEPS = [
  { id: 'get', skill: 'http_call', input: { url: `http://${host}/get` } },
  { id: 'tell', skill: 'notify', input: { channel: 'hook', subject: 's', text: 't' } },
  { id: 'ask', skill: 'ask_model', input: { model: 'small', prompt: 'p' } },
];

async function run(headers: Record<string, string>) {
  const plan = { plan: 'traced', grants: { http: grants.http }, steps: STEPS.slice(0, 1) };
  const view = await (await post('/v1/runs?waitMs=100000', { plan }, headers)).json();
  expect(view, JSON.stringify(view)).toMatchObject({ state: 'succeeded' });
  return view as { id: string; correlationId: string };
}

/** Waits for the export of a trace, and returns the spans of its runs. */
async function exported(traceId: string, runs = 1) {
  const spans = () => collector.spans.filter((span) => span.traceId === traceId);
  const roots = () => spans().filter(({ name }) => name.startsWith('run '));
  await until('the runs are exported', () => roots().length === runs);
  return roots();
}

/** Returns the name of the exported span that the request to `path` named as its parent. */
function parentOf(path: string): string | undefined {
  const { traceparent } = received.get(path) ?? {};
  return collector.spans.find(({ traceId, spanId }) => traceparent === `00-${traceId}-${spanId}-01`)
    ?.name;
}

it('a run that skein/app starts joins the active trace of the application', async () => {
  const program = `
    import { context, propagation } from '@opentelemetry/api';
    import { NodeSDK } from '@opentelemetry/sdk-node';
    import { connect } from './entry/app.ts';
    new NodeSDK({ autoDetectResources: false }).start();
    await using app = await connect({ url: '${node.httpUrl}', key: '${key}' });
    const active = propagation.extract(context.active(), { traceparent: '${parentIn('e')}' });
    await context.with(active, () => app.start('hello', { name: 'Ada' }));`;
  const env = {
    OTEL_TRACES_EXPORTER: 'console',
    OTEL_METRICS_EXPORTER: 'none',
    OTEL_LOGS_EXPORTER: 'none',
  };
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { env });
  expect(await exported(traceIdOf('e'))).toMatchObject([{ parentSpanId: SPAN }]);
});

it('a run joins the caller’s trace, its request continues it, and it replays', async () => {
  const { id } = await run({ traceparent: parentIn('1'), tracestate: 'a=b' });
  expect(await exported(traceIdOf('1'))).toMatchObject([{ parentSpanId: SPAN }]);
  expect(parentOf('/get')).toContain('http.request');
  expect(received.get('/get')?.tracestate).toBe('a=b');
  received.clear();
  expect(await skeinInProcess(['replay', id], dataDir)).toMatchObject({ code: 0 });
  expect(received.size).toBe(0);
});

it('webhooks and model requests continue the trace too', async () => {
  const target = { kind: 'plan', plan: { plan: 'traced', grants, steps: STEPS } } as const;
  const callerTrace = { traceparent: parentIn('7') };
  expect(await node.execute({ target, callerTrace })).toMatchObject({ ok: true });
  await exported(traceIdOf('7'));
  expect(parentOf('/hook')).toContain('notify.send');
  expect(parentOf('/model')).toContain('llm.complete');
});

it('runs in one trace keep their own correlation IDs, and a repeat may be in another trace', async () => {
  const first = await run({ traceparent: parentIn('2'), 'idempotency-key': 'k' });
  const second = await run({ traceparent: parentIn('2') });
  expect(second.correlationId).not.toBe(first.correlationId);
  await exported(traceIdOf('2'), 2);
  const { stdout } = await skeinInProcess(['trace', first.correlationId, '--json'], dataDir);
  expect([stdout.includes(first.id), stdout.includes(second.id)]).toEqual([true, false]);
  expect(await run({ traceparent: parentIn('3'), 'idempotency-key': 'k' })).toMatchObject({
    id: first.id,
  });
});

it('the trace is no part of what a run was granted, and a fork leaves it', async () => {
  const [first, second] = [await run({ traceparent: parentIn('8') }), await run({})];
  const diff = await skeinInProcess(['diff', first.id, second.id], dataDir);
  expect(diff.stdout).toContain(second.id);
  expect(diff.stdout).not.toContain('the grants');
  received.clear();
  const fork = await skeinInProcess(['fork', first.id, '--from', 'get', '--yes'], dataDir);
  expect(fork, fork.stderr).toMatchObject({ code: 0 });
  expect(received.get('/get')?.traceparent).toMatch(/^00-(?!8{32})/);
});

it('a run with an invalid traceparent starts its own trace', async () => {
  const { correlationId } = await run({ traceparent: parentIn('0'), tracestate: 'a=b' });
  expect(received.get('/get')?.traceparent).toMatch(`00-${correlationId}-`);
  expect(received.get('/get')).not.toHaveProperty('tracestate');
});

it.each([
  ['4', { traceparent: parentIn('4') }, {}],
  ['5', {}, { traceparent: parentIn('5') }],
])(
  'an MCP call joins trace %s through the headers %j or the _meta %j',
  async (digit, headers, _meta) => {
    const params = { name: 'hello', arguments: { name: 'Ada' }, _meta };
    const accept = 'application/json, text/event-stream';
    const call = { jsonrpc: '2.0', id: 1, method: 'tools/call', params };
    expect(await (await post('/mcp', call, { accept, ...headers })).text()).toContain('Ada');
    expect(await exported(traceIdOf(digit))).toMatchObject([{ parentSpanId: SPAN }]);
  },
);

it('an actor’s requests continue the trace of its caller', async () => {
  const message = { key: 'a', type: 'read', payload: `http://${host}/actor` };
  const response = await post('/v1/actors/reader', message, { traceparent: parentIn('6') });
  expect(await response.json()).toEqual({ reply: 200 });
  expect(await until('the turn is exported', () => parentOf('/actor'))).toBe('turn reader.read');
  const turn = collector.spans.find(({ name }) => name === 'turn reader.read');
  expect(turn).toMatchObject({ traceId: traceIdOf('6'), parentSpanId: SPAN });
});

it('a child workflow, and the actor that it calls, stay in the trace', async () => {
  const skill = join(dataDir, 'parent.ts');
  writeFileSync(
    skill,
    `import { workflow } from 'skein/workflow';
    const options = { capabilities: { actor: { kinds: ['reader'] } } };
    const child = workflow('child', (ctx) => ctx.actor('reader', 'b').read('http://${host}/child'), options);
    export default workflow('parent', (ctx) => ctx.child(child), options);`,
  );
  const callerTrace = { traceparent: parentIn('9') };
  const request = { target: { kind: 'skill', skill }, callerTrace } as const;
  const outcome = await node.execute({ ...request, grants });
  expect(outcome, JSON.stringify(outcome)).toMatchObject({ ok: true, value: 200 });
  await exported(traceIdOf('9'), 2);
  expect(await until('the turn is exported', () => parentOf('/child'))).toBe('turn reader.read');
});
