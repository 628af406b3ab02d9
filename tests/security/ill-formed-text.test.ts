/**
 * A lone surrogate, sent by one tenant or created by truncating its text, breaks nothing that
 * tenants share.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys, type HttpServer, startHttpServer } from '../../api/http/index.ts';
import { startControlServer } from '../../api/index.ts';
import { valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import { loadHttpExtensions } from '../../features/index.ts';
import { realPorts } from '../../host/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { PolicyEngine } from '../../sandbox/policy/cedar-engine.ts';
import { grantsSource } from '../../sandbox/policy/grant-policies.ts';
import { packageOf } from '../../skills/index.ts';
import { until } from '../support/until.ts';

const HALF = 'hi \ud83d';
const dataDir = mkdtempSync(join(tmpdir(), 'skein-ill-formed-'));
const keys = new ApiKeys(dataDir, realPorts);
const keyOf = (tenant: string): string =>
  valueIn(keys.create({ name: tenant, tenant, role: 'runner', expiresAtMs: null }));
const [one, two] = [keyOf('one'), keyOf('two')];

let node: SkeinNode;
let control: Awaited<ReturnType<typeof startControlServer>>;
let server: HttpServer;

beforeAll(async () => {
  node = valueIn(await startNode({ dataDir, threads: 1 }));
  control = await startControlServer(node, dataDir);
  server = valueIn(
    await startHttpServer({
      dataDir,
      host: '127.0.0.1',
      port: 0,
      keys,
      ports: realPorts,
      extensions: await loadHttpExtensions(),
      version: '1.0.0',
    }),
  );
  const manifest = {
    name: 'note',
    version: '1.0.0',
    description: 'Answers with what it is given.',
    input: true,
    output: true,
    resources: { cpuMs: 20_000, wallMs: 60_000 },
    actor: { messages: { put: { input: true } } },
  };
  const source = 'export default (x) => x; export const actor = { receive: { put: (_, x) => x } };';
  valueIn(await node.register(packageOf(manifest, source)));
});
afterAll(async () => {
  await server.close();
  await valueIn(control).close();
  await node.close();
  rmSync(dataDir, { recursive: true, force: true });
});

async function post(key: string, path: string, body: object) {
  const headers = { authorization: `Bearer ${key}` };
  const response = await fetch(`${server.url}${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  return { status: response.status, answer: await response.json() };
}
const run = (key: string, body: object) => post(key, '/v1/runs?waitMs=60000', body);

it('refuses an ill-formed actor key, audits the attempt, and serves the next tenant', async () => {
  const refused = await post(one, '/v1/actors/note', { key: HALF, type: 'put', payload: 1 });
  expect(refused).toMatchObject({ status: 400, answer: { code: 'ARGUMENT_INVALID' } });
  const next = await run(two, { skill: 'note', input: 'hello' });
  expect(next).toMatchObject({ status: 201, answer: { state: 'succeeded' } });
  const audited = async () => valueIn(await node.query({ kind: 'audit', tenant: 'one' }));
  await until('the attempt is audited', async () => (await audited()).length > 0);
  expect((await audited())[0]?.body).toMatchObject({
    correlationId: 'note/hi \\ud83d',
    altered: ['/correlationId: lone surrogate escaped'],
  });
});

it('refuses an ill-formed actor payload instead of changing it', async () => {
  const sent = await post(one, '/v1/actors/note', { key: 'k', type: 'put', payload: [HALF] });
  expect(sent).toMatchObject({ status: 400, answer: { code: 'ARGUMENT_INVALID' } });
});

// One of the two prefixes puts the cut inside an emoji, wherever the limit is.
it.each(['', 'x'])(
  'records the failure of a run whose error quotes shortened text (prefix %j)',
  async (prefix) => {
    const steps = [
      { id: 'a', skill: 'note', input: `${prefix}${'😀'.repeat(300)}` },
      { id: 'b', skill: 'sleep', input: '${steps.a}' },
    ];
    const { answer } = await run(one, { plan: { plan: 'p', steps } });
    expect(answer).toMatchObject({ state: 'failed', error: { code: 'INPUT_INVALID' } });
  },
);

it('keeps the policy engine working after thousands of ill-formed requests', () => {
  const engine = new PolicyEngine({ decisionsMax: 0 });
  const principal = { name: 'note', version: '1.0.0', contentHash: '', tenant: 'one' };
  const decide = (id: string) =>
    engine.decide(grantsSource({}), {
      principal,
      action: 'run',
      resource: { type: 'Node', id },
      attributes: {},
    });
  for (let count = 0; count < 3_000; count++) decide(HALF);
  expect(decide(HALF)).toMatchObject({
    allowed: false,
    reasons: [expect.stringContaining('lone surrogate')],
  });
  expect(decide('self').allowed).toBe(true);
});
