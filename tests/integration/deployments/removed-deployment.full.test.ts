/** The removal of a deployment says what it leaves without code, and that work continues once code is back. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { until } from '../../support/until.ts';
import { ACTOR, folderWith, removeFolders, WORKFLOW } from './shop.ts';

const source = `${WORKFLOW}${ACTOR}
export const report = workflow('report', async () => 1);
export const mail = workflow('mail', async () => 1, { on: ['joined'] });
export const member = defineDurableActor({
  kind: 'member', version: 2, migrations: { 2: (s) => s }, state: () => ({ bills: 0 }),
  methods: {
    arm: (s, afterMs, ctx) => void ctx.remind('bill', { afterMs }),
    send: (s, _, ctx) => void ctx.send('member', 'b', 'refuse'),
    refuse: () => { throw new Error('not yet'); },
    bills: (s) => s.bills,
  },
  reminders: { bill: (s) => { s.bills++; } },
  capabilities: { actor: { kinds: ['member'] } },
});`;
const code = { name: 'library', files: { 'library.ts': source } };

let dataDir: string;
let app: Awaited<ReturnType<typeof connect>>;

async function tenantWithCode(name: string) {
  const tenant = app.tenant(name);
  await tenant.configure({});
  await tenant.deploy(code);
  return tenant;
}

vi.setConfig({ testTimeout: 90_000 });
beforeAll(async () => {
  dataDir = folderWith();
  app = await connect({
    dataDir,
    node: { threads: 1, log: { level: 'silent' }, http: { port: 0 } },
  });
}, 60_000);
afterAll(async () => {
  await app.close();
  removeFolders();
});

test('the command lists actors, reminders, messages and schedules, and succeeds', async () => {
  const tenant = await tenantWithCode('one');
  const skein = (...args: string[]) => skeinInProcess([...args, '--tenant', 'one'], dataDir);
  await tenant.actor('member', 'a').call.arm(3_600_000);
  await tenant.actor('member', 'b').call.arm(3_600_000);
  await tenant.actor('member', 'a').call.send();
  await until('the message has failed', async () =>
    (await skein('actors', 'show', 'member', 'b')).stdout.includes('not yet'),
  );
  await tenant.schedules.set('yearly', { workflow: 'report', cron: '0 0 1 1 *' });
  const removed = await skein('workflows', 'deployments', 'library', '--remove');
  expect(removed.code).toBe(0);
  for (const left of [
    '2 stored member actors. The state is kept, and calls fail until new code has the actor at state version 2 or later.',
    '2 pending reminders of member.bill',
    '1 waiting message of member.refuse',
    '1 schedule of the workflow report',
  ])
    expect(removed.stdout.replace(/\s+/g, ' ')).toContain(`No code is left for ${left}`);
  expect(await tenant.deployments.list()).toEqual([]);
});

test('a call names the missing actor kind, and a reminder fires once the code is back', async () => {
  const tenant = await tenantWithCode('two');
  const member = tenant.actor('member', 'a').call;
  await member.arm(3_000);
  expect((await tenant.deployments.delete('library')).impact[0]).toMatchObject({
    kind: 'actor',
    name: 'member',
    count: 1,
  });
  expect(await tenant.deployments.delete('library')).toEqual({ impact: [] });
  for (const kind of ['member', 'neverDeployed'])
    await expect(tenant.actor(kind, 'a').call.bills()).rejects.toMatchObject({
      code: 'SKILL_NOT_FOUND',
      message: expect.stringContaining(`currently defines the actor kind ${kind}`),
    });
  await tenant.deploy(code);
  await until('the reminder has fired', async () => (await member.bills()) === 1);
});

test('the result counts the events that wait for a workflow', async () => {
  const tenant = await tenantWithCode('three');
  const hold = `${WORKFLOW}export const hold = workflow('hold', (ctx) => ctx.signal('go'));`;
  await tenant.deploy({ name: 'other', files: { 'hold.ts': hold } });
  await tenant.configure({ runsAtOnce: 1 });
  await tenant.start('hold', {});
  await tenant.publish('joined', {});
  expect((await tenant.deployments.delete('library')).impact).toMatchObject([
    { kind: 'workflow', name: 'mail', severity: 'error', count: 1 },
  ]);
});
