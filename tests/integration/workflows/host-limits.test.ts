/** The limits of a host and the operator's commands, on a real node. */
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts } from '../../../host/index.ts';
import { readEffects } from '../../../runtime/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { skein } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { startWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const requests = [];
const open = { now: 0, most: 0 };
const server = createServer((request, response) => {
  requests.push(request.url);
  open.most = Math.max(open.most, ++open.now);
  if (request.url === '/busy') response.writeHead(429, { 'retry-after': '300' });
  setTimeout(() => {
    open.now--;
    response.end();
  }, 20);
});
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const host = `127.0.0.1:${server.address().port}`;

const files = workflowFiles();
const capabilities = { http: { hosts: [host], methods: ['GET', 'POST'] } };
const grants = { http: { ...capabilities.http, privateAddresses: true } };
files.write(
  'post.ts',
  `export const post = (paths) =>
  Promise.all(paths.map(async (path) => (await fetch('http://${host}' + path, { method: 'POST' })).status));`,
);
const before = "import { post } from './post.ts';";
const options = JSON.stringify({ capabilities });
const manifest = { name: 'skill', version: '1.0.0', description: 'd', input: true, output: true };
files.write('skill.json', JSON.stringify({ ...manifest, capabilities }));
files.write(
  'index.ts',
  `${before} export default async (paths) => [...(await post(paths.slice(0, 1))), ...(await post(paths.slice(1)))];`,
);
const paths = [
  files.make('return post(input);', { name: 'workflow', before, options }),
  files.folder,
  files.write(
    'actor.ts',
    `${before} import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'actor', ...${options}, methods: {
  post: (_, input) => post(input),
  catching: (_, input) => post(input).catch(() => 'caught'),
  twice: async (_, input) => [...(await post(input.slice(0, 1))), ...(await post(input.slice(1)))],
  ping: () => 'pong',
} });`,
  ),
];
const dataDir = join(files.folder, 'data');
const node = await workflowNode({
  dataDir,
  control: true,
  http: { port: 0 },
  actorGrants: grants,
  effects: { hosts: { [host]: { concurrency: { limit: 1 } } } },
});
for (const path of paths) valueIn(await node.register(valueIn(await loadSkillPackage(path))));
afterAll(async () => {
  await node.close();
  server.close().closeAllConnections();
  files.remove();
});
beforeEach(() => {
  requests.length = 0;
});

const start = (kind, input) => startWorkflow(node, kind, { input, grants });
const run = async (kind, input) =>
  kind === 'actor'
    ? node.actors.ask({ skill: kind, key: 'a', type: 'post', payload: input })
    : (await start(kind, input)).outcome;
const { control } = node.callLimits;
const untilWaiting = (run, reason) =>
  until(`the run waits for ${reason}`, async () =>
    valueIn(await node.query({ kind: 'run', run })).waits.some((each) => each.reason === reason),
  );

describe.each(['workflow', 'skill', 'actor'])('the requests of a %s', (kind) => {
  it('stay within the limit of their host, and each is sent once', async () => {
    const input = ['/1', '/2', '/3', '/4'];
    expect(valueIn(await run(kind, input))).toEqual([200, 200, 200, 200]);
    expect([requests.toSorted(), open.most]).toEqual([input, 1]);
  });

  it('wait while their host is paused', async () => {
    valueIn(await control.setPaused('default', host, 'ada'));
    const started = kind === 'actor' ? undefined : await start(kind, ['/1', '/2']);
    const outcome = started?.outcome ?? run(kind, ['/1', '/2']);
    if (started) await untilWaiting(started.runId, 'paused');
    await until(
      'a request waits',
      async () => valueIn(await control.list('default'))[0].waiting > 0,
    );
    expect(requests).toEqual([]);
    valueIn(await control.setPaused('default', host, undefined));
    expect(valueIn(await outcome)).toEqual([200, 200]);
    expect(requests).toHaveLength(2);
  });
});

describe("an actor's turn that waits for its host", () => {
  const ask = (key, type, payload, timeoutMs = 30_000) =>
    node.actors.ask({ skill: 'actor', key, type, payload, timeoutMs });
  const waiting = async () => valueIn(await control.list('default'))[0].waiting;
  const setPaused = async (by) => valueIn(await control.setPaused('default', host, by));

  it('holds no sandbox, and starts over although its code has caught the refusal', async () => {
    await setPaused('ada');
    const keys = Array.from({ length: 12 }, (_, at) => `/${at}`);
    const replies = Promise.all(keys.map((key) => ask(key, 'catching', [key])));
    await until('every request waits', async () => (await waiting()) === keys.length);
    await until(
      'no sandbox waits for a request',
      async () => !JSON.stringify(await node.activity()).includes('http.request'),
    );
    expect(valueIn(await ask('other', 'ping'))).toBe('pong');
    await setPaused(undefined);
    expect((await replies).map(valueIn)).toEqual(keys.map(() => [200]));
    expect(requests.toSorted()).toEqual(keys.toSorted());
  });

  it('is refused as not processed before its caller times out, and sends nothing later', async () => {
    await setPaused('ada');
    const { error } = await ask('late', 'post', ['/late'], 3_000);
    const left = await waiting();
    await setPaused(undefined);
    expect(error).toMatchObject({ code: 'OVERLOADED', retryable: true });
    expect(error.message).toContain(`resume ${host}`);
    expect([left, requests]).toEqual([0, []]);
  });

  it('does not repeat a request that it has sent', async () => {
    const keys = ['a', 'b', 'c', 'd'];
    const input = (key) => [`/${key}1`, `/${key}2`];
    const replies = await Promise.all(keys.map((key) => ask(key, 'twice', input(key))));
    expect(replies.map(valueIn)).toEqual(keys.map(() => [200, 200]));
    expect(requests.toSorted()).toEqual(keys.flatMap(input));
  });
});

it('an operator pauses a host with the CLI, sees why a run waits, and resumes it by HTTP', async () => {
  const fields = { name: 'ops', tenant: 'default', role: 'operator', expiresAtMs: null };
  const key = valueIn(new ApiKeys(dataDir, realPorts).create(fields));
  const api = async (path, method = 'GET') => {
    const headers = { authorization: `Bearer ${key}` };
    return (await fetch(`${node.httpUrl}/v1/${path}`, { method, headers })).json();
  };
  expect((await skein(['workflows', 'tools', host, '--pause'], dataDir)).stdout).toContain(
    'paused by',
  );
  const { runId, outcome } = await start('workflow', ['/1']);
  await untilWaiting(runId, 'paused');
  expect((await api(`runs/${runId}`)).waitsFor).toEqual([
    { kind: 'host', name: host, reason: 'paused', until: null },
  ]);
  expect((await api('dependencies')).dependencies).toMatchObject([
    { name: host, state: 'paused', waiting: 1 },
  ]);
  expect(
    (await api(`dependencies/${encodeURIComponent(host)}/resume`, 'POST')).dependencies,
  ).toMatchObject([{ kind: 'host', state: 'active', concurrency: { limit: 1 } }]);
  expect(await outcome).toMatchObject({ ok: true, attempts: 1 });
});

it('an operator key lists, pauses and resumes with --url, for its own tenant only', async () => {
  const tools = (tenant, ...args) => {
    const fields = {
      name: `ops-${tenant}-${args.length}`,
      tenant,
      role: 'operator',
      expiresAtMs: null,
    };
    vi.stubEnv('SKEIN_API_KEY', valueIn(new ApiKeys(dataDir, realPorts).create(fields)));
    const finished = skein(['workflows', 'tools', ...args, '--url', node.httpUrl], '');
    vi.unstubAllEnvs();
    return finished;
  };
  expect((await tools('default', host, '--pause')).stdout).toMatch(/paused by .*ops-default/);
  expect((await tools('default', host, '--resume', '--tenant', 'default')).stdout).toContain(
    'active',
  );
  expect((await tools('ada')).stdout).toContain('The tenant ada has no tools.');
  expect((await tools('ada', host, '--pause', '--tenant', 'default')).stderr).toContain(
    'ROLE_MISSING',
  );
});

it('an invalid limit of a host is refused in the file and in the option', async () => {
  const hosts = { 'api.test': { rateLimit: { limit: 5, per: 'second' } } };
  const refusals = [
    await readEffects(files.write('effects.json', JSON.stringify({ hosts }))),
    await startNode({ dataDir: 'memory', effects: { hosts } }),
  ];
  for (const { error } of refusals)
    expect(error.details.pointer).toBe('/hosts/api.test/rateLimit/per');
});

// The delay outlasts this file, so this test is the last.
it('a Retry-After of a host delays the requests of other runs', async () => {
  expect(valueIn(await run('workflow', ['/busy']))).toEqual([429]);
  const { runId } = await start('workflow', ['/1']);
  await untilWaiting(runId, 'retryAfter');
  expect(requests).toEqual(['/busy']);
});
