/** Sends every route's recorded example, with each ID of one tenant, as each credential of the others. */
import { afterAll, expect, it } from 'vitest';
import { ApiKeys } from '../../api/http/index.ts';
import recorded from '../../api/http/openapi/recorded.json' with { type: 'json' };
import { realPorts } from '../../host/index.ts';
import { customerOf } from '../integration/tenants/customers.ts';
import { routes } from '../support/openapi.ts';
import { startPlatform, workflowSource } from '../support/tenants.ts';
import { FULL } from '../support/tiers.ts';
import { workflowFiles } from '../support/workflows.ts';

const MARKER = 'only-for-the-victim';
const files = workflowFiles();
const schedulesFile = files.write(
  'schedules.yaml',
  'nightly: { cron: 0 2 29 2 *, skill: hello, input: { name: Ada } }',
);
const platform = await startPlatform({ node: { schedulesFile } });
afterAll(() => platform.close().then(files.remove));

const filesOf = (text) => ({
  'sync.ts': workflowSource(
    'sync',
    `ctx.query('status', () => '${text}'); ctx.emit('${text}'); ctx.log.info('${text}');
await ctx.kv.set('${text}', 1);
if (input.waits) await ctx.signal('approval');
if (input.fails) throw new Error('${text}');
return '${text}';`,
    { on: ['order.paid'], capabilities: { kv: true }, description: text },
  ),
  'main.ts': `import { defineDurableActor, typed } from 'skein/actor';
export default defineDurableActor({ kind: 'main', state: () => ({ all: [] }), events: { added: typed() },
  methods: { add(state, _, ctx) { state.all.push('${text}'); ctx.publish('added', '${text}'); return state; } } });`,
});

// One name is the start of the other, as a prefix of a stored key would be.
const victim = await platform.create('acme.victim', {}, filesOf(MARKER));
const other = await platform.create('acme', {}, filesOf('harmless'));
const labels = { customer: MARKER };
const runs = [
  await victim.start('sync', { waits: MARKER }, { id: 'main', labels }),
  await victim.start('sync', { fails: MARKER }, { labels }),
  await victim.start('sync', { note: MARKER }, { labels }),
];
await Promise.allSettled([runs[1].result(), runs[2].result()]);
await victim.actor('main', 'main').call.add();
await victim.secrets.set('main', { value: MARKER, hosts: [`${MARKER}.example.com`] });
await victim.schedules.set('main', { workflow: 'sync', every: '100d', input: MARKER });
await victim.webhooks.set('main', { event: MARKER, scheme: 'hmac', secret: MARKER });
const victimKey = await victim.createKey(MARKER, { role: 'reader' });
const views = await Promise.all(runs.map((run) => run.status()));
const ids = ['main', victimKey.id, views[0].correlationId, ...views.map(({ id }) => id)];

const fileKey = (tenant, role) =>
  new ApiKeys(platform.dataDir, realPorts).create({ name: role, tenant, role, expiresAtMs: null })
    .value;
const credentials = {
  'a reader': (await other.createKey('r', { role: 'reader' })).key,
  'a runner': (await other.createKey('w')).key,
  'a runner of the default tenant': fileKey('default', 'runner'),
  'a worker': fileKey('acme', 'worker'),
  'the token of a run': (await (await other.start('sync', {}, { id: 'main' })).createToken()).token,
  "a key with the victim's name at its end": `${(await other.createKey('x')).key}.victim`,
};

/** Replaces what an example names with the victim's. */
function aimed(fields, id) {
  const own = {
    run: id,
    runs: [id],
    key: 'main',
    type: 'add',
    skill: 'sync',
    workflow: 'sync',
    waitMs: 0,
    after: 0,
  };
  return (
    fields &&
    Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, own[name] ?? value]))
  );
}

function* requestsOf({ operationId, method, path, parameters: described = [] }) {
  for (const { parameters = {}, body } of Object.values(recorded.operations[operationId]))
    for (const id of ids) {
      const inQuery = ([name]) =>
        described.some((each) => each.name === name && each.in === 'query');
      const query = new URLSearchParams(Object.entries(aimed(parameters, id)).filter(inQuery));
      for (const search of ['', `?${query}`])
        yield {
          method,
          target: path.replace(/\{\w+\}/, id) + search.replace(/\?$/, ''),
          body: JSON.stringify(aimed(body, id)),
        };
    }
}

async function send({ method, target, body }, headers) {
  const response = await fetch(platform.app.url + target, { method, body, headers });
  let text = '';
  const isEndless = response.headers.get('content-type')?.includes('event-stream');
  const sink = new WritableStream({
    write: (bytes) => {
      text += Buffer.from(bytes);
    },
  });
  await response.body
    ?.pipeTo(sink, isEndless ? { signal: AbortSignal.timeout(300) } : {})
    .catch(() => undefined);
  return { status: response.status, text };
}

async function sweep(key, headers = {}, which = routes) {
  const answers = [];
  for (const route of which)
    for (const request of new Set(requestsOf(route).map((each) => JSON.stringify(each))))
      answers.push({
        route,
        ...(await send(JSON.parse(request), { authorization: `Bearer ${key}`, ...headers })),
      });
  return answers;
}

const operationsIn = (answers) => [...new Set(answers.map(({ route }) => route.operationId))];
const showing = (answers) => operationsIn(answers.filter(({ text }) => text.includes('victim')));
const stateOfVictim = () =>
  Promise.all([
    // These requests themselves use the victim's key.
    victim.status().then((status) => ({
      ...status,
      keys: status.keys.map(({ lastUsed: _, ...key }) => key),
    })),
    victim.deployments.list(),
    victim.secrets.list(),
    victim.schedules.list(),
    victim.webhooks.list(),
    ...['runs', 'actor-types/main/actor?key=main'].map(async (path) => {
      const { text } = await send(
        { target: `/v1/${path}` },
        { authorization: `Bearer ${victimKey.key}` },
      );
      const { runs, state } = JSON.parse(text);
      return runs?.map(({ id, state }) => [id, state]) ?? state.all;
    }),
  ]);

it('shows a tenant its own data with the same requests', FULL, async () => {
  expect(showing(await sweep(victimKey.key))).toEqual(
    expect.arrayContaining([
      'getRun',
      'getResult',
      'listLogs',
      'readRunStream',
      'inspectActor',
      'subscribeToActor',
      'getDeployedFiles',
      'listSecrets',
      'getSchedule',
      'listWebhooks',
      'listAudit',
    ]),
  );
});

for (const [name, key] of Object.entries(credentials))
  it(
    `${name} neither reads nor changes another tenant`,
    name === 'a runner' ? {} : FULL,
    async () => {
      const before = await stateOfVictim();
      const answers = await sweep(key);
      expect(showing(answers)).toEqual([]);
      expect(operationsIn(answers.filter(({ status }) => status === 500))).toEqual([]);
      expect(await stateOfVictim()).toEqual(before);
    },
  );

it.each([...Object.entries(credentials), ['an operator', fileKey('acme', 'operator')]])(
  '%s cannot act for another tenant',
  FULL,
  async (_, key) => {
    const guarded = routes.filter(({ security }) => security?.length !== 0);
    const answers = await sweep(key, { 'skein-tenant': victim.name }, guarded);
    expect(operationsIn(answers.filter(({ status }) => status !== 401 && status !== 403))).toEqual(
      [],
    );
  },
);

it("shows the operator's schedules only to the default tenant", async () => {
  const namesOf = async (tenant) =>
    (await tenant.schedules.list()).schedules.map(({ name }) => name);
  expect([await namesOf(platform.app), await namesOf(other)]).toEqual([['nightly'], []]);
  for (const [tenant, names] of [
    [platform.app.tenant('default'), ['nightly']],
    [other, []],
  ]) {
    const { control } = await customerOf(platform, tenant, 'reader');
    expect((await control.get('/v1/schedules')).value.map(({ name }) => name)).toEqual(names);
  }
});
