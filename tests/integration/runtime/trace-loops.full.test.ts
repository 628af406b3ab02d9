/** A loop of messages, starts or continuations leaves its trace after a while, and links back to it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { TRACE_HOPS_MAX, valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { startOtlpReceiver } from '../../support/otlp-receiver.ts';
import { traceparentOf } from '../../support/traced-shop.ts';
import { until } from '../../support/until.ts';

const SOURCE = `
import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';
export const poll = workflow('poll', async (ctx, left: number) => left > 1 ? ctx.continueAsNew(left - 1) : null);
export const relay = workflow('relay', async (ctx, left: number) => void (left > 1 && (await ctx.runs.start('relay', left - 1))));
export const pump = defineDurableActor({
  kind: 'pump',
  state: () => ({}),
  methods: { next: (_state, left: number, ctx) => void (left > 1 && ctx.send('pump', ctx.key, 'next', left - 1)) },
});
`;

const collector = await startOtlpReceiver();
vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', collector.url);
vi.stubEnv('OTEL_METRICS_EXPORTER', 'none');
const dataDir = mkdtempSync(join(tmpdir(), 'skein-trace-loops-'));
const app = await connect({
  dataDir,
  node: { threads: 1, log: { level: 'silent', format: 'json' } },
});
afterAll(async () => {
  await app.close();
  vi.unstubAllEnvs();
  collector.close();
  rmSync(dataDir, { recursive: true, force: true });
});
await app.tenant('acme').configure({});
await app.tenant('acme').deploy({ files: { 'loops.ts': SOURCE } });
const fields = { name: 'acme', tenant: 'acme', role: 'runner', expiresAtMs: null } as const;
const key = valueIn(new ApiKeys(dataDir, realPorts).create(fields));
const COUNT = TRACE_HOPS_MAX + 2;

it.each([
  ['turn pump.next', 'actors/pump', { key: 'k', type: 'next', payload: COUNT }, 'a'.repeat(32)],
  ['run poll', 'runs', { workflow: 'poll', input: COUNT }, 'b'.repeat(32)],
  ['run relay', 'runs', { workflow: 'relay', input: COUNT }, 'c'.repeat(32)],
])('a loop of the span "%s" starts a new trace', async (name, path, body, traceId) => {
  const headers = { authorization: `Bearer ${key}`, traceparent: traceparentOf(traceId) };
  await fetch(`${app.url}/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  const spans = await until('the loop is exported', () => {
    const found = collector.spans.filter((span) => span.name === name);
    return found.length === COUNT && found;
  });
  const others = spans.filter((span) => span.traceId !== traceId);
  expect(others).toMatchObject([{ parentSpanId: '' }]);
  const causes = collector.spans.filter((span) => span.traceId === traceId);
  expect(causes.map(({ spanId }) => `${traceId}-${spanId}`)).toContain(others[0]?.links[0]);
});
