/** The control requests of a tenant's key reach only that tenant, although another uses the same names. */
import { afterAll, expect, it } from 'vitest';
import { RUN_STREAM_PATH } from '../../../api/control/protocol.ts';
import { ACTOR_ROUTES } from '../../../api/control/routes/actors.ts';
import { NODE_ROUTES } from '../../../api/control/routes/nodes.ts';
import { RUN_ROUTES } from '../../../api/control/routes/runs.ts';
import { TENANT_ROUTES } from '../../../api/control/routes/tenants.ts';
import { ApiKeys } from '../../../api/http/index.ts';
import { TENANT_COMMANDS } from '../../../api/http/tenant-commands/serve.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { controlOf, customerOf, failedRun } from './customers.ts';

const explode = () => {
  throw new Error('in the platform');
};
const platform = await startPlatform({
  tools: { explode: { isPublic: true, effects: 'once', run: explode } },
  node: { log: { level: 'info' } },
});
afterAll(() => platform.close());

async function create(name) {
  const body = `console.log('line of ${name}');
await ctx.call('hello', { name: '${name}' });
await ctx.call('explode').catch(() => undefined);
throw new Error('error of ${name}');`;
  const tenant = await platform.create(name, {}, { 'sync.ts': workflowSource('sync', body) });
  const run = await failedRun(tenant, 'sync', {}, { id: 'order-1' });
  const { control, skein } = await customerOf(platform, tenant);
  return { tenant, run, control, skein, query: (body) => control.post('/v1/queries', body) };
}
const [acme, globex] = [await create('acme'), await create('globex')];
const codeOf = async (answer) => (await answer).error?.code;
const textOf = async (answer) => JSON.stringify(valueIn(await answer));
const HELLO = { target: { kind: 'skill', skill: 'hello' }, input: { name: 'Ada' } };
const BY = { by: 'someone else' };
const DRY_RUN = {
  ...BY,
  action: 'retry',
  selection: { sinceMs: 0 },
  dryRun: true,
  idempotencyKey: 'key',
};
const ACTIONS = Object.entries({
  cancel: BY,
  pause: BY,
  resume: {},
  upgrade: BY,
  retry: BY,
  fork: BY,
  signal: { ...BY, name: 'go' },
  update: { ...BY, name: 'go' },
  query: { name: 'state' },
});

it('no query or action finds the run of another tenant, by any of its IDs', async () => {
  const { id, correlationId } = globex.run;
  for (const run of [id, id.slice(4), correlationId]) {
    const answers = [
      acme.query({ kind: 'run', run }),
      acme.query({ kind: 'run', run, orContinuation: true }),
      acme.query({ kind: 'budget', runId: run }),
      acme.query({ kind: 'recording', run }),
      acme.control.follow(run, () => undefined),
      acme.control.get(`/v1/runs/${run}/durability`),
      acme.control.post(RUN_STREAM_PATH, { run, waitMs: 0 }),
      ...ACTIONS.map(([action, body]) => acme.control.post(`/v1/runs/${run}/${action}`, body)),
    ];
    expect(new Set(await Promise.all(answers.map(codeOf)))).toEqual(new Set(['RUN_NOT_FOUND']));
  }
  expect(valueIn(await acme.query({ kind: 'runs', of: [id] }))).toEqual([]);
  expect(valueIn(await acme.query({ kind: 'runs' }))).toMatchObject([{ runId: acme.run.id }]);
  expect(valueIn(await acme.control.get(`/v1/traces/${correlationId}`))).toEqual([]);
  expect(valueIn(await acme.control.post('/v1/traces', { id: correlationId })).spans).toEqual([]);
  expect(await textOf(globex.control.get(`/v1/traces/${correlationId}`))).toContain('of globex');
});

it("a job and a count cover only the key's tenant, and another tenant does not find the job", async () => {
  const { id } = valueIn(await acme.control.post('/v1/jobs', DRY_RUN));
  const report = async () => valueIn(await acme.control.post('/v1/jobs/report', { id }));
  await until('the job has finished', async () => (await report()).finishedAt);
  expect((await report()).by).toContain('runner-of-acme');
  const { results } = valueIn(await acme.control.post('/v1/jobs/results', { id, page: 0 }));
  expect(results).toMatchObject([{ run: acme.run.id }]);
  expect(valueIn(await acme.query({ kind: 'run-statistics' }))).toMatchObject([
    { states: { failed: 1 } },
  ]);
  expect(valueIn(await globex.control.post('/v1/jobs/list', {}))).toEqual([]);
  for (const [what, body] of Object.entries({ report: {}, results: { page: 0 }, cancel: BY }))
    expect(await codeOf(globex.control.post(`/v1/jobs/${what}`, { id, ...body }))).toBe(
      'JOB_NOT_FOUND',
    );
});

it('a request that names another tenant is refused', async () => {
  const { control, query, run } = acme;
  const [tenant, deployments] = ['globex', '/v1/tenants/globex/deployments'];
  const [{ name, current: version }] = await globex.tenant.deployments.list();
  const graceful = { tenant, idempotencyKey: 'key' };
  const answers = [
    query({ kind: 'runs', tenant }),
    query({ kind: 'runs', tenant: null }),
    query({ kind: 'run-statistics', tenant }),
    control.post('/v1/jobs', { ...DRY_RUN, tenant }),
    control.post('/v1/jobs/list', { tenant }),
    query({ kind: 'run', run: globex.run.id, tenant }),
    query({ kind: 'logs', limit: 10, tenant }),
    control.post('/v1/traces', { id: globex.run.correlationId, tenant }),
    control.post('/v1/actor-queries/failures', { tenant, isOperator: true, sinceMs: 0 }),
    control.post(`/v1/runs/${run.id}/cancel`, { ...BY, graceful }),
    control.post('/v1/runs', { ...HELLO, tenant }),
    control.post(RUN_STREAM_PATH, { run: globex.run.id, waitMs: 0, tenant }),
    control.get(deployments),
    control.get(`${deployments}/outcomes`),
    control.post(deployments, { name, version, access: 'public' }),
    control.post(`${deployments}/pin`, { ...BY, name, version }),
    control.post(`${deployments}/remove`, { ...BY, name }),
  ];
  expect(await Promise.all(answers.map(codeOf))).toEqual(answers.map(() => 'ROLE_MISSING'));
});

it("a key lists its tenant's schedules, and reaches no other trigger", async () => {
  await acme.tenant.schedules.set('of-acme', { workflow: 'sync', every: '100d' });
  await globex.tenant.schedules.set('of-globex', { workflow: 'sync', every: '100d' });
  const reader = await customerOf(platform, acme.tenant, 'reader');
  const list = (tenant) =>
    reader.control.post('/v1/triggers', { kind: 'listSchedules', tenant, page: {} });
  expect(valueIn(await list('acme')).schedules).toMatchObject([{ name: 'of-acme' }]);
  expect(await codeOf(list('globex'))).toBe('ROLE_MISSING');
  const removal = { kind: 'deleteSchedule', tenant: 'acme', id: 'of-acme' };
  expect(await codeOf(acme.control.post('/v1/triggers', removal))).toBe('ROLE_MISSING');
});

it('other routes, queries and fields are refused, and a reader changes nothing', async () => {
  const { control, query, run, tenant } = acme;
  const closed = [...ACTOR_ROUTES, ...NODE_ROUTES, ...RUN_ROUTES, ...TENANT_ROUTES].filter(
    ({ method, path }) => method === 'GET' && !TENANT_COMMANDS[`GET ${path}`],
  );
  const reader = (await customerOf(platform, tenant, 'reader')).control;
  const answers = [
    ...closed.map(({ path }) => control.get(path.replace(/:\w+/, 'acme'))),
    ...['audit', 'ends', 'trace', 'policy', 'memories', 'constructor'].map((kind) =>
      query({ kind }),
    ),
    ...[
      { grants: {} },
      { profile: { name: 'wide' } },
      { runId: globex.run.id },
      { origin: {} },
    ].map((field) => control.post('/v1/runs', { ...HELLO, ...field })),
    reader.post('/v1/runs', HELLO),
    control.post(`/v1/runs/${run.id}/retry`, { ...BY, output: 1 }),
    control.post(`/v1/runs/${run.id}/retry`, { ...BY, budget: { attempts: 100 } }),
    reader.post(`/v1/runs/${run.id}/retry`, BY),
    control.post(`/v1/runs/${run.id}/fork`, { ...BY, target: HELLO.target }),
    reader.post(`/v1/runs/${run.id}/fork`, BY),
    reader.post('/v1/tenants/acme/deployments/remove', { ...BY, name: 'sync' }),
  ];
  expect(await Promise.all(answers.map(codeOf))).toEqual(answers.map(() => 'ROLE_MISSING'));
  expect(await codeOf(query({ kind: 'runs', isHere: true }))).toBe('ARGUMENT_INVALID');
  expect(await textOf(reader.post('/v1/queries', { kind: 'run', run: run.id }))).toContain(
    'of acme',
  );
});

it("the logs have only the lines of the tenant's runs, and the node's lines do not fill a page", async () => {
  const lines = async (customer, filter) =>
    valueIn(await customer.query({ kind: 'logs', limit: 100, ...filter }));
  await until('the log line is written', async () => (await lines(globex)).length > 1);
  expect(await lines(acme)).toMatchObject([{ message: 'line of acme' }, { skill: 'hello' }]);
  expect(await lines(acme, { limit: 1 })).toMatchObject([{ fields: { name: 'acme' } }]);
  expect(await lines(acme, { of: [globex.run.correlationId] })).toEqual([]);
});

it("a recording has the tenant's own code and none of the platform's", async () => {
  const recording = valueIn(await acme.query({ kind: 'recording', run: acme.run.id }));
  expect(recording.skills.map(({ manifest }) => manifest.name)).toEqual(['sync']);
  expect(recording.waited).toMatchObject([{ command: { target: 'hello' }, effects: [] }]);
  expect(JSON.stringify(recording)).not.toContain(platform.dataDir);
});

it("a followed run shows the public events, and neither the platform's nodes nor its stored values", async () => {
  const events = [];
  const { outcome } = valueIn(await acme.control.follow('order-1', (event) => events.push(event)));
  expect(outcome).toMatchObject({ runId: acme.run.id, ok: false });
  expect(outcome.error.message).toContain('error of acme');
  const types = events.map(({ type }) => type);
  expect(types).toEqual(expect.arrayContaining(['run.started', 'step.failed', 'run.completed']));
  expect(types).not.toContain('workflow.activated');
  expect(events[0]).toMatchObject({ node: 'the cluster', isWorkflow: true });
  expect(JSON.stringify(events)).not.toMatch(/"(definition|packages|tape|nonce|thread":"[^"])/);
});

it("an operator's key has a runner's rights, in its own tenant only", async () => {
  const operator = { name: 'ops', tenant: 'default', role: 'operator', expiresAtMs: null };
  const key = valueIn(new ApiKeys(platform.dataDir, realPorts).create(operator));
  const control = controlOf(platform, key);
  const { outcome } = valueIn(await control.run(HELLO, () => undefined));
  expect(valueIn(await control.post('/v1/queries', { kind: 'runs' }))).toMatchObject([
    { runId: outcome.runId },
  ]);
  const foreign = control.post('/v1/queries', { kind: 'run', run: acme.run.id });
  expect(await codeOf(foreign)).toBe('RUN_NOT_FOUND');
  expect(await codeOf(control.post('/v1/jobs', { ...DRY_RUN, tenant: 'acme' }))).toBe(
    'ROLE_MISSING',
  );
  expect(await codeOf(control.get('/v1/config'))).toBe('ROLE_MISSING');
});

it('the key decides what uploaded code may call, and cannot pin the code of a stronger key', async () => {
  const files = { 'own.ts': workflowSource('own', 'return 1;') };
  const request = { name: 'own', files, access: 'all', isHosted: false };
  valueIn(await acme.control.post('/v1/tenants/acme/deployments', request));
  const run = await acme.tenant.start('own');
  await run.result();
  const { skills } = valueIn(await acme.query({ kind: 'recording', run: run.id }));
  expect(skills[0].deployment.access).toBe('public');

  const home = platform.app.tenant('default');
  const { version } = await home.deploy({ name: 'own', files });
  const { control } = await customerOf(platform, home);
  const pin = { ...BY, name: 'own', version, access: 'all' };
  expect(await codeOf(control.post('/v1/tenants/default/deployments/pin', pin))).toBe(
    'DEPLOYMENT_REFUSED',
  );
  const ofPlatform = await home.start('own');
  await ofPlatform.result();
  const recording = control.post('/v1/queries', { kind: 'recording', run: ofPlatform.id });
  expect((await recording).error).toMatchObject({
    code: 'ROLE_MISSING',
    message: expect.stringContaining('the platform has supplied the code of own'),
  });
});

it("the tenant's quotas and its suspension apply to a retry, a fork and a start", async () => {
  const { tenant, control, run } = globex;
  const retry = () => control.post(`/v1/runs/${run.id}/retry`, { ...BY, newCode: true });
  await tenant.configure({ skills: ['sync'] });
  expect(await codeOf(retry())).toBe('CAPABILITY_DENIED');
  expect(await codeOf(control.post(`/v1/runs/${run.id}/fork`, BY))).toBe('CAPABILITY_DENIED');
  const start = async () => {
    const answer = await control.run(HELLO, () => undefined);
    return (answer.ok ? answer.value.outcome : answer).error?.code;
  };
  expect(await start()).toBe('CAPABILITY_DENIED');
  await tenant.suspend();
  expect(await codeOf(retry())).toBe('TENANT_SUSPENDED');
  expect(await start()).toBe('TENANT_SUSPENDED');
});

it("a runner's key and the operator pause, resume and run a tenant's schedule, and no other of that name", async () => {
  const tenants = [acme.tenant, globex.tenant];
  for (const tenant of tenants)
    await tenant.schedules.set('nightly', { workflow: 'sync', every: '100d' });
  const views = () => Promise.all(tenants.map((tenant) => tenant.schedules.get('nightly')));
  const local = (...args) => skeinInProcess([...args, '--tenant', 'acme'], platform.dataDir);
  const runs = new Set();
  for (const skein of [acme.skein, local]) {
    expect(await skein('schedules', 'pause', 'nightly')).toMatchObject({ code: 0 });
    expect(await views()).toMatchObject([{ isPaused: true }, { isPaused: false }]);
    runs.add(JSON.parse((await skein('schedules', 'run', 'nightly', '--json')).stdout).last.runId);
    await skein('schedules', 'resume', 'nightly');
    expect(await views()).toMatchObject([{ isPaused: false }, { last: null }]);
  }
  expect(runs.size).toBe(2);
  const reader = await customerOf(platform, acme.tenant, 'reader');
  const refused = [
    await reader.skein('schedules', 'pause', 'nightly'),
    await acme.skein('schedules', 'pause', 'nightly', '--tenant', 'globex'),
  ];
  for (const { stderr } of refused) expect(stderr).toContain('ROLE_MISSING');
});
