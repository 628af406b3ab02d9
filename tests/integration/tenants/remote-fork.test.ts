/** `skein fork` from another machine. */
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { startPlatform, workflowSource } from '../../support/tenants.ts';
import { controlOf, customerOf, failedRun } from './customers.ts';

const platform = await startPlatform();
afterAll(() => platform.close());
afterEach(() => vi.unstubAllEnvs());
const source = `const { greeting } = await ctx.call('hello', { name: input.name });
if (input.name === 'nobody') throw new Error('no name');
return greeting;`;
const acme = await platform.create('acme', {}, { 'greet.ts': workflowSource('greet', source) });
const run = await failedRun(acme, 'greet', { name: 'nobody' }, { id: 'order-1' });

it("forks a run with a tenant's key, once for a key, and follows the fork", async () => {
  const { skein } = await customerOf(platform, acme);
  const args = ['order-1', '--from', 'hello-1', '--input', '{"name":"Ada"}'];
  for (let repeat = 0; repeat < 2; repeat++) {
    const { code, stdout, stderr } = await skein('fork', ...args, '--idempotency-key', 'once');
    expect({ code, stdout }, stderr).toEqual({ code: 0, stdout: expect.stringContaining('Ada') });
  }
  expect((await acme.runs.list({ state: 'succeeded' })).runs).toHaveLength(1);
});

it("an admin forks the run of any tenant, but cannot name the node's files", async () => {
  const admin = { name: 'root', tenant: 'default', role: 'admin', expiresAtMs: null };
  const key = valueIn(new ApiKeys(platform.dataDir, realPorts).create(admin));
  const fork = (more) =>
    controlOf(platform, key).post(`/v1/runs/${run.id}/fork`, { by: 'x', from: 'hello-1', ...more });
  expect(await fork({ target: { kind: 'skill', skill: './other.ts' } })).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', message: expect.stringContaining('--plan') },
  });
  expect(await fork({})).toMatchObject({ ok: true });
});
