/** Workflows and actors reach a run by the ID that its caller gave it. */
import { afterAll, expect, it } from 'vitest';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

const files = {
  'wait.ts': workflowSource('wait', `return ctx.signal('go');`),
  'send.ts': workflowSource(
    'send',
    `const sent = input.action === 'cancel' ? ctx.runs.cancel(input.id) : ctx.runs.signal(input.id, 'go', 'workflow');
    return sent.then(() => 'sent', (error) => error.message);`,
  ),
  'relay.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'relay',
  state: () => ({}),
  methods: { go: (_state, id, ctx) => ctx.runs.signal(id, 'go', 'actor') },
});`,
};
const platform = await startPlatform({ node: { log: { level: 'warn' } } });
afterAll(() => platform.close());
const [acme, globex] = [
  await platform.create('acme', {}, files),
  await platform.create('globex', {}, files),
];
const send = async (tenant, id, action?) => (await tenant.start('send', { id, action })).result();

it.for(['order-1', 'x'.repeat(255)])('a workflow signals a run by an ID (%#)', async (id) => {
  const run = await acme.start('wait', null, { id });
  expect([await send(acme, run.id), await run.result()]).toEqual(['sent', 'workflow']);
});

it('an actor signals a run by its ID', async () => {
  const run = await acme.start('wait', null, { id: 'order-2' });
  await acme.actor('relay', 'a').call.go(run.id);
  expect(await run.result()).toBe('actor');
});

it("an actor's signal to a run that does not exist is among its failures", async () => {
  await acme.actor('relay', 'early').call.go('order-9');
  const failures = async () => (await skeinInProcess(['failures'], platform.dataDir)).stdout;
  await until('the refusal is listed', async () => (await failures()).includes('key early'));
  expect((await failures()).replaceAll(/\s+/g, ' ')).toContain(
    'relay.ctx.runs.signal, tenant acme the signal go was refused, and is not retried: run order-9 was not found',
  );
});

it("a workflow cancels a run by its ID, and does not find another tenant's", async () => {
  const run = await acme.start('wait', null, { id: 'order-3' });
  expect(await send(globex, run.id, 'cancel')).toMatch(/order-3 was not found/);
  expect(await send(acme, run.id, 'cancel')).toBe('sent');
  await expect(run.result()).rejects.toMatchObject({ code: 'RUN_CANCELLED' });
});
