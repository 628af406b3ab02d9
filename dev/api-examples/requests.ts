/**
 * The requests that become the examples of the OpenAPI document. For a new route, add a call of
 * `api.record` to the scenario that has the data it needs, and run `npm run contracts`.
 */

import { createHmac } from 'node:crypto';
import { invariant, TOOL_PROTOCOL } from '../../contracts/index.ts';
import { newEnvelope } from '../../features/federation/envelope.ts';
import { bodiesOf } from '../../features/federation/messages.ts';
import { realPorts } from '../../host/index.ts';
import { exampleDeployment } from './example-deployment.ts';
import type { ExampleNode } from './example-node.ts';
import type { Recorder } from './recorder.ts';

type Scenario = (api: Recorder, node: ExampleNode) => Promise<void>;

const waitMs = 30_000;
const GREETING = { skill: 'hello', input: { name: 'Ada' } };
const WAITING_PLAN = {
  plan: 'visit',
  steps: [
    { id: 'arrival', skill: 'signal', input: { name: 'arrived' } },
    { id: 'greet', skill: 'hello', input: { name: '${steps.arrival.name}' } },
  ],
};
const CHAT = { model: 'small', messages: [{ role: 'user', content: 'Greet Ada.' }] };

const at = (id: string, body?: unknown) => ({ parameters: { id }, body });
const bearer = (key: string) => ({ authorization: `Bearer ${key}` });
/** Shortens a long list to the entries with these names. */
const only =
  (list: string, ...names: readonly string[]) =>
  (response: Readonly<Record<string, readonly { readonly name: string }[]>>) => ({
    ...response,
    [list]: response[list]?.filter(({ name }) => names.includes(name)),
  });
const untilState = (api: Recorder, id: string, wanted: string) =>
  api.until('getRun', at(id), ({ state }) => state === wanted);

const finishedRuns: Scenario = async (api) => {
  const parameters = { waitMs, 'Idempotency-Key': 'order-17' };
  const body = { ...GREETING, labels: { team: 'billing' } };
  const { id, correlationId } = await api.record('createRun', { parameters, body }, 'skill');
  await api.record('getTrace', at(correlationId));
  for (const operation of ['getRun', 'followRun', 'traceRun', 'listCalls', 'listLogs', 'getPlan'])
    await api.record(operation, at(id));
  await api.record('getRunTenant', at(id));
  await api.record('getResult', at(id));
  await api.record('readRunStream', at(id));
  await api.record('createRunToken', at(id, { expiresInMs: 60_000 }));
  await api.record('getReceipt', at(id));
  await api.record('listRuns', { parameters: { state: 'succeeded', limit: 10 } });
  await api.record('getRunStatistics', { parameters: { skill: 'hello' } });
  const fork = await api.record('forkRun', at(id, { from: 'call', input: { name: 'Grace' } }));
  await untilState(api, fork.id, 'succeeded');
  const text = 'plan: greeting\nsteps:\n  - { id: greet, skill: hello, input: { name: Ada } }\n';
  await api.record('forecastPlan', { body: { text } });
};

const controlledRuns: Scenario = async (api) => {
  const { id } = await api.record('createRun', { body: { plan: WAITING_PLAN } }, 'plan');
  await untilState(api, id, 'waiting');
  await api.record('selectUnfinishedRuns', { body: { runs: [id] } });
  await api.record('pauseRun', at(id, {}));
  await api.record('resumeRun', at(id, {}));
  await untilState(api, id, 'waiting');
  await api.record('cancelRun', at(id, {}));
  await untilState(api, id, 'failed');
  await api.record('retryRun', at(id, {}));
  await untilState(api, id, 'waiting');
  await api.record('signalRun', at(id, { name: 'arrived', value: { name: 'Ada' } }));
  await untilState(api, id, 'succeeded');
};

const workflows: Scenario = async (api) => {
  const { id } = await api.prepare('createRun', {
    body: { skill: 'refund', input: { order: 17 } },
  });
  await untilState(api, id, 'waiting');
  await api.record('upgradeRun', at(id, {}));
  await api.record('updateRun', at(id, { name: 'note', value: 'Arrived damaged' }));
  const { value } = await api.record('queryRun', at(id, { name: 'review' }));
  const parameters = { token: value.url.split('/').at(-1) };
  await api.record('showCallback', { parameters });
  await api.record('completeCallback', { parameters, body: { verdict: 'yes' } });
  await api.record('putCallback', { parameters, body: { verdict: 'yes' } });
  await untilState(api, id, 'succeeded');
};

const triggers: Scenario = async (api) => {
  for (const operation of ['pauseSchedule', 'resumeSchedule', 'runSchedule'])
    await api.record(operation, at('greeting', {}));
  await api.until('listSchedules', {}, ({ schedules }) => schedules[0].last?.state === 'succeeded');
  await api.record('listSchedules');
  const monthly = {
    workflow: 'hello',
    cron: '0 9 1 * *',
    timeZone: 'Europe/Vienna',
    input: { name: 'Ada' },
  };
  await api.record('setSchedule', at('monthly', monthly));
  await api.record('getSchedule', { parameters: { id: 'monthly' } });
  await api.record('deleteSchedule', at('monthly', {}));

  const order = { total: 12 };
  await api.record('publishEvent', {
    body: { name: 'order.paid', id: 'order-1234', payload: order },
  });
  await api.record('listWaitingEvents');
  const secret = 'an example secret';
  const { url } = await api.record(
    'setWebhook',
    at('payments', { event: 'order.paid', scheme: 'hmac', secret }),
  );
  await api.record('receiveWebhook', {
    parameters: { token: url.split('/').at(-1) },
    headers: {
      'x-signature': createHmac('sha256', secret).update(JSON.stringify(order)).digest('hex'),
    },
    body: order,
  });
  await api.record('listWebhooks', { parameters: { deliveries: 10 } });
  await api.record('deleteWebhook', at('payments', {}));
};

const code: Scenario = async (api) => {
  await api.record('searchTools', { parameters: { query: 'hello', limit: 1 } });
  const source = "return await tools.hello({ name: 'Ada' });";
  const { id } = await api.record('runCode', {
    parameters: { waitMs },
    body: { source, tools: ['hello'] },
  });
  await api.record('getCodeRun', at(id));
};

const governance: Scenario = async (api, { approve }) => {
  const notice = { channel: 'ops', subject: 'Refund', text: 'Order 17 was refunded.' };
  const run = await api.prepare('createRun', { body: { skill: 'notify', input: notice } });
  await untilState(api, run.id, 'waiting');
  const { approvals } = await api.record('listApprovals');
  const approval = await api.record('getApproval', at(approvals[0].id));
  await api.record('vote', at(approval.id, approve(approval)));
  await untilState(api, run.id, 'succeeded');
  await api.record('evaluatePolicy', {
    body: { skill: 'notify', call: 'notify.send', args: [notice] },
  });
  const { records } = await api.record('listAudit', { parameters: { skill: 'notify', limit: 3 } });
  await api.record('explainDecision', at(records.find(({ decision }: never) => decision).decision));
};

const actors: Scenario = async (api) => {
  const [payload, identity] = [{ text: 'Hello.' }, { name: 'Ada' }];
  await api.record('askActor', at('room', { key: 'lobby', type: 'say', payload, identity }));
  await api.record('createActorToken', at('room', { key: 'lobby', methods: ['say'], identity }));
  const lobby = { id: 'room', key: 'lobby' };
  await api.record('subscribeToActor', { parameters: { ...lobby, after: 0 }, events: 2 });
  await api.record('inspectActor', { parameters: lobby });
  await api.record('listStoredActors', at('room'));
  await api.record('listActorTypes');
  await api.record('listFailedRuns');
  await api.record('listFailedTurns');
  await api.record('listActors');
};

const repairs: Scenario = async (api) => {
  const till = (fields: object = {}) => at('till', { key: 'front', ...fields });
  const failing = { parameters: { kind: 'till', key: 'front' } };
  await api.prepare('askActor', till({ type: 'open' }));
  await api.until('listFailingActorWork', failing, (body) => body.failing.length > 0);
  await api.record('retryActorWork', till({ reminder: 'close' }));
  await api.record('pauseActor', till());
  await api.record('listFailingActorWork', failing);
  await api.record('discardActorWork', till({ reminder: 'close' }));
  await api.record('replaceActorState', till({ state: { isOpen: false } }));
  await api.record('resumeActor', till());
};

const models: Scenario = async (api) => {
  await api.record('listModels');
  await api.record('getModel', at('small'));
  await api.record('completeChat', { body: CHAT });
  await api.record('completeChat', { body: { ...CHAT, stream: true } }, 'streamed');
  const prompt = { model: 'small', input: 'Greet Ada.' };
  await api.record('createResponse', { body: prompt });
  await api.record('createResponse', { body: { ...prompt, stream: true } }, 'streamed');
  await api.record('embedTexts', { body: { model: 'vectors', input: 'a blue kettle' } });
  const params = { name: 'hello', arguments: GREETING.input };
  await api.record('sendMcpMessage', {
    headers: { accept: 'application/json, text/event-stream' },
    body: { jsonrpc: '2.0', id: 1, method: 'tools/call', params },
  });
};

const federation: Scenario = async (api, { federation: { peerKey, ownKey } }) => {
  await api.record('getAgentCard');
  const { random, clock } = realPorts;
  const envelope = newEnvelope(peerKey, ownKey, { random, atMs: clock.wallMs() });
  invariant(envelope, 'the key of the example node is valid');
  await api.record('askPeer', {
    headers: { authorization: `Skein-Peer ${envelope.head}` },
    body: bodiesOf(envelope, random).seal('question', { wish: 'card' }),
  });
};

const administration: Scenario = async (api) => {
  // The code of a real upload is too long for an example, and changes with each release.
  await api.record('createDeployment', { body: await exampleDeployment() });
  await api.record('listDeployments');
  const source =
    "import { workflow } from 'skein/workflow';\nexport default workflow('sync', async () => 'done');";
  await api.prepare('createDeployment', { body: { name: 'main', files: { 'sync.ts': source } } });
  await api.record('getDeployedFiles', at('main'));
  await api.record('deleteDeployment', at('main', {}));
  for (const operation of ['getHealth', 'getCaller', 'getAccount']) await api.record(operation);
  await api.record('listSkills', { excerpt: only('skills', 'basket', 'hello') });
  await api.record('getClientModule', { excerpt: (script) => `${script.slice(0, 100)}…` });
  await api.record('getOpenApi', { excerpt: ({ openapi, info }) => ({ openapi, info }) });
  await api.record('getConfig');
  for (const operation of ['getUsage', 'listUsage']) await api.record(operation);
  const items = { tenants: 'tenants:\n  acme: { runsAtOnce: 5 }\n' };
  await api.record('applyConfig', { body: { items, dryRun: true } });
  await api.record('createKey', { body: { name: 'shop', tenant: 'acme', role: 'runner' } });
  const { keys } = await api.record('listKeys');
  await api.record('revokeKey', at(keys.find(({ name }: never) => name === 'shop').id, {}));
  await api.record('setTenant', { body: { settings: { runsPerSecond: 500 } } });
  const { id } = await api.record('createTenantKey', { body: { name: 'editor' } });
  for (const operation of ['getTenant', 'listTenants']) await api.record(operation);
  await api.record('revokeTenantKey', at(id, {}));
  await api.record(
    'setSecret',
    at('crm', { value: 'an-example-token', hosts: ['crm.example.com'] }),
  );
  await api.record('listSecrets');
  await api.record('deleteSecret', at('crm', {}));
  const retry = { action: 'retry', filter: { states: ['failed'] }, dryRun: true };
  const job = (await api.record('createJob', { body: retry })).id;
  await api.until('getJob', at(job), ({ state }) => state === 'done');
  for (const operation of ['getJob', 'listJobRuns']) await api.record(operation, at(job));
  await api.record('listJobs');
  await api.record('cancelJob', at(job, {}));
  const erasure = at((await api.record('createErasure', { body: { label: 'customer=ada' } })).id);
  await api.until('getErasure', erasure, ({ state }) => state === 'done');
  await api.record('getErasure', erasure);
  await api.record('deleteTenant', {
    body: { name: 'initech' },
    headers: { 'skein-tenant': 'initech' },
  });
  await api.record('sendCommand', { body: { method: 'GET', path: '/v1/schedules' } });
};

const logins: Scenario = async (api, { url, identityProvider }) => {
  await api.record('getLogin');
  const redirect = `${url}/`;
  const started = await api.record('startLogin', { body: { redirect } });
  const response = (await identityProvider.logIn(started.url, 'ada')).search.slice(1);
  const { token } = await api.record('finishLogin', {
    body: { redirect, secret: started.secret, response },
  });
  await api.record('listSessions');
  await api.record('logOut', { body: {}, headers: { authorization: `Bearer ${token}` } });
  const customer = { body: { name: 'grace@example.com' }, headers: { 'skein-tenant': 'trial' } };
  const { link } = await api.record('createConsoleLink', customer);
  await api.record('redeemLink', { body: { link } });
  await api.record('revokeSessions', at('grace@example.com', {}));
};

const workers: Scenario = async (api, { url, apiKeys, startWorker }) => {
  await using _worker = await startWorker();
  await api.until('listWorkers', {}, ({ workers }) => workers.length > 0);
  await api.record('listWorkers');
  await api.recordUpgrade('connectWorker', apiKeys.worker);
  const body = { name: 'billing', tenant: 'default', role: 'runner', serves: { tools: ['*'] } };
  const { key } = await api.prepare('createKey', { body });
  const socket = new WebSocket(`${url.replace('http', 'ws')}${TOOL_PROTOCOL.path}`, {
    headers: { authorization: `Bearer ${key}` },
  });
  const identity = {
    instance: 'billing-1',
    name: 'billing',
    concurrency: 100,
    tools: { charge: { rateLimit: { limit: 5, per: '1s' } } },
  };
  socket.onopen = () =>
    socket.send(
      JSON.stringify({ type: 'hello', protocol: 1, connection: 1, calls: [], ...identity }),
    );
  await api.until('listReplicas', {}, ({ replicas }) => replicas.length > 0);
  await api.record('listReplicas');
  await api.record('pauseDependency', at('charge', {}));
  await api.record('listDependencies');
  await api.record('resumeDependency', at('charge', {}));
  socket.close();
  await api.recordUpgrade('connectReplica', key);
  await api.recordUpgrade('openRequestSocket', key);
};

const nodes: Scenario = async (api) => {
  const {
    nodes: [{ name }],
  } = await api.record('listNodes');
  await api.record('getNode', at(name));
  await api.record('resendDeadLetter', at(name, { letter: 1 }));
  await api.record('listClusterLogs', { parameters: { limit: 3 } });
  await api.record('drainNode', at(name, {}));
  await api.record('resumeNode', at(name, {}));
  await api.record('halt', { body: { scope: 'tenant', name: 'acme', reason: 'A key leaked.' } });
  await api.record('listHalts');
  await api.record('listAlerts');
  await api.record('getTenantHealth');
  await api.record('release', at('all', { reason: 'The key was revoked.' }));
};

const experiments: Scenario = async (api) => {
  await api.record('listFaultPlans', { excerpt: only('plans', 'slow-disks', 'partitions') });
  const body = { plan: 'slow-disks', seed: 7, forMs: 30_000 };
  await api.record('checkExperiment', { body });
  const { id } = await api.record('beginExperiment', { body: { ...body, rate: 1 } });
  await api.record('endExperiment', at(id, {}));
  await api.until('getExperiment', at(id), ({ isOwn }) => !isOwn);
  await api.record('getExperiment', at(id));
  await api.record('listExperiments');
  await api.record('stopFaults', { body: {} });
  await api.record('allowFaults', { body: {} });
};

const problems: Scenario = async (api, { apiKeys }) => {
  const headers = bearer(apiKeys.trial);
  await api.recordProblem('invalidBody', 400, 'createRun', { body: { skil: 'hello' } });
  await api.recordProblem('unknownKey', 401, 'listRuns', { headers: bearer('unknown') });
  await api.recordProblem('missingRole', 403, 'listNodes', { headers });
  await api.recordProblem('unknownRun', 404, 'getRun', at('run-0123456789abcdef'));
  await api.recordProblem('tokensPerDay', 429, 'completeChat', { headers, body: CHAT });
  await api.prepare('createRun', { headers, body: { plan: WAITING_PLAN } });
  await api.recordProblem('runsAtOnce', 429, 'createRun', { headers, body: GREETING });
  const free = bearer(apiKeys.free);
  await api.recordProblem('costPerDay', 429, 'completeChat', { headers: free, body: CHAT });
  await api.recordProblem('runsPerSecond', 429, 'createRun', { headers: free, body: GREETING });
};

/** They run in this order on one node. */
export const SCENARIOS: readonly Scenario[] = [
  finishedRuns,
  controlledRuns,
  workflows,
  triggers,
  code,
  governance,
  actors,
  repairs,
  models,
  federation,
  administration,
  logins,
  workers,
  nodes,
  problems,
  experiments,
];
