/** A sandboxed skill that is held for approval resumes without performing a host call again. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { peerKeyOf } from '../../../features/federation/envelope.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { Replay } from '../../../runs/index.ts';
import { startSandbox, voteBytes } from '../../../sandbox/index.ts';
import { readUnpacked } from '../../support/marker-search.ts';
import { NatsNodes, startSuspended } from '../../support/nats-nodes.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { runWorkflow, untilState, workflowFiles, workflowNode } from '../../support/workflows.ts';

const ada = peerKeyOf(realPorts.random.bytes(32));
const SECRET = 'hunter2-never-stored';
const SETTINGS = {
  'policy.cedar': `permit (principal, action, resource);
    @risk("medium") permit (principal, action == Action::"kv.set", resource);`,
  'approvers.yaml': JSON.stringify({ approvers: [{ name: 'ada', publicKey: ada.text }] }),
};
const dataDir = mkdtempSync(join(tmpdir(), 'skein-held-'));
const [skills, files] = [skillFolders(), workflowFiles()];
const http = { hosts: ['127.0.0.1'], methods: ['POST'] };
const secret = { names: ['token'], reveal: true };
const grants = { kv: true, log: true, secret, http: { ...http, privateAddresses: true } };

let requests = [];
let slow = Promise.withResolvers();
const server = createServer(async (request, response) => {
  const count = requests.push(request.url);
  if (request.url === '/slow') await slow.promise;
  response.end(String(count));
});
let node: Awaited<ReturnType<typeof workflowNode>>;
const start = async () => {
  node = await workflowNode({
    dataDir,
    effects: { secretsFile: join(files.folder, 'secrets.yaml') },
  });
};
beforeAll(async () => {
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  http.hosts[0] = `127.0.0.1:${server.address().port}`;
  for (const [name, text] of Object.entries(SETTINGS)) writeFileSync(join(dataDir, name), text);
  const secrets = JSON.stringify({ token: { value: SECRET } });
  writeFileSync(join(files.folder, 'secrets.yaml'), secrets, { mode: 0o600 });
  await start();
});
beforeEach(() => {
  requests = [];
  slow = Promise.withResolvers();
});
afterAll(async () => {
  await node.close();
  server.close();
  skills.remove();
  files.remove();
  rmSync(dataDir, { recursive: true, force: true });
});

const sourceOf = (body: string) =>
  handlerOf(`const post = async (path, body = '') =>
    (await ctx.http.request({ url: 'http://${http.hosts[0]}' + path, method: 'POST', body })).body;
    ${body}`);
const manifestOf = (more = {}) => ({
  name: 'held',
  version: '1.0.0',
  description: 'A skill.',
  input: true,
  output: true,
  capabilities: { kv: true, http, secret },
  resources: { cpuMs: 10_000, wallMs: 60_000 },
  ...more,
});
function planOf(body: string, more = {}, step = {}) {
  const skill = skills.make(manifestOf(more), { 'index.js': sourceOf(body) });
  const steps = [{ id: 'held', skill, ...step }];
  return { target: { kind: 'plan', plan: { plan: 'held', steps, grants } } } as const;
}
const waiting = (key: string, at = node) =>
  until(`writing ${key} awaits approval`, async () =>
    valueIn(await at.approvals.list()).find(
      ({ state, args }) => state === 'waiting' && args[0] === key,
    ),
  );
async function approve(key: string, at = node) {
  const approval = await waiting(key, at);
  const vote = { approval: approval.approval, by: 'ada', verdict: 'approve' } as const;
  const signature = Buffer.from(ada.sign(voteBytes(approval, vote))).toString('base64');
  valueIn(await at.approvals.vote({ ...vote, signature }));
}

it('an at-most-once skill passes several approvals, and its effects, log lines and clean-up happen once', async () => {
  const body = `const seen = [await post('/lock'), Math.random(), Date.now()];
    ctx.log.info('locked');
    try {
      await ctx.kv.set('a1', seen);
      seen.push(await post('/between'));
      await Promise.all([ctx.kv.set('a2', seen), ctx.kv.set('a3', seen)]);
    } finally { await post('/unlock'); }
    return [seen[0], seen[3], JSON.stringify(await ctx.kv.get('a3')) === JSON.stringify(seen)];`;
  const lines = [];
  const request = planOf(body, { effects: 'once' }, { verify: { replicas: 2, quorum: 2 } });
  const ended = node.execute(request, (event) => {
    if (event.type === 'skill.logged') lines.push(event.message);
  });
  for (const key of ['a1', 'a2', 'a3']) await approve(key);
  const outcome = await ended;
  expect(outcome).toMatchObject({ ok: true, attempts: 1, value: ['1', '2', true] });
  expect(requests).toEqual(['/lock', '/between', '/unlock']);
  expect(lines).toEqual(['locked']);
});

it('a skill that is held emits each item once', async () => {
  const ended = node.execute(
    planOf(`ctx.emit(await post('/one')); await ctx.kv.set('e', 1); ctx.emit('two');`),
  );
  await approve('e');
  const events = await Array.fromAsync(node.runs.stream((await ended).runId));
  expect(events.map(({ payload }) => payload)).toEqual(['1', 'two']);
});

it('a call that is in flight finishes before the skill is held', async () => {
  const ended = node.execute(
    planOf(`const first = post('/slow');
      await post('/poll');
      await ctx.kv.set('b', 1);
      return first;`),
  );
  await waiting('b');
  slow.resolve();
  await approve('b');
  expect(await ended).toMatchObject({ ok: true });
  expect(requests.toSorted()).toEqual(['/poll', '/slow']);
});

it('a skill that a workflow calls resumes after a restart', async () => {
  files.write('held/skill.json', JSON.stringify(manifestOf()));
  files.write(
    'held/index.js',
    sourceOf(`const n = await post('/first'); await ctx.kv.set('c', n); return n;`),
  );
  const ended = runWorkflow(node, files.make(`return ctx.call('./held');`), { grants });
  await waiting('c');
  const [{ runId }] = valueIn(await node.query({ kind: 'runs' }));
  await untilState(node, runId, 'waiting');
  await node.close();
  await ended;
  await start();
  await approve('c');
  expect(valueIn(await node.runs.follow(runId))).toMatchObject({ ok: true, value: '1' });
  expect(requests).toEqual(['/first']);
});

const WITH_SECRET = `await post('/before');
  const token = await ctx.secret.get('token');
  await post('/after', token);
  await ctx.kv.set(KEY, 1);
  return null;`;

it('a secret is not stored, so only the calls after it are repeated', async () => {
  const ended = node.execute(planOf(WITH_SECRET.replace('KEY', '"d"')));
  await approve('d');
  expect(await ended).toMatchObject({ ok: true });
  expect(requests).toEqual(['/before', '/after', '/after']);
  const journals = readdirSync(dataDir).filter((name) => /\.(db|sqlite)/.test(name));
  const stored = journals.map((name) => readUnpacked(join(dataDir, name))).join();
  expect([stored.includes('/before'), stored.includes(SECRET)]).toEqual([true, false]);
});

it('an at-most-once skill fails if it would have to repeat a call', async () => {
  const outcome = await node.execute(
    planOf(WITH_SECRET.replace('KEY', '"e"'), { effects: 'once' }),
  );
  expect(outcome).toMatchObject({ error: { code: 'APPROVAL_REQUIRED' } });
  expect(requests).toHaveLength(2);
});

it('the effect log of a resumed call replays', async () => {
  const ended = node.execute(
    planOf(`const n = await post('/one'); await ctx.kv.set('f', n); return [n, Date.now()];`),
  );
  await approve('f');
  const recording = valueIn(await node.query({ kind: 'recording', run: (await ended).runId }));
  const sandbox = valueIn(await startSandbox({ ports: realPorts, processes: realProcesses }));
  const replay = new Replay(recording, sandbox);
  const { verdict } = await replay.repeat(recording.calls[0]);
  replay.close();
  await sandbox.close();
  expect([verdict, requests]).toEqual(['same', ['/one']]);
});

withNats.it('a held skill resumes on another node after its own is wiped', async () => {
  await using cluster = await NatsNodes.open();
  for (const name of ['a', 'b']) cluster.dataDir(name, SETTINGS);
  const [a, b] = [await cluster.start('a'), await cluster.start('b')];
  // The long path makes the effect log a value that is stored apart from its event.
  const body = `const n = await post('/' + 'x'.repeat(6000)); await ctx.kv.set('g', n); return n;`;
  const run = await startSuspended(b, planOf(body));
  await until('the history has the request', async () => {
    const [types, left] = [new Set<string>(), new AbortController()];
    await b.runs.follow(run, ({ type }) => types.add(type) && left.abort(), left.signal);
    return types.has('run.approval');
  });
  await cluster.wipe('b');
  await approve('g', a);
  expect(valueIn(await a.runs.follow(run))).toMatchObject({ ok: true, value: '1' });
  expect(requests).toHaveLength(1);
});
