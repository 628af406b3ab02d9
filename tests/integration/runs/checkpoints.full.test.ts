/** A sandboxed skill whose node is killed resumes after the effects that it has completed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { Replay } from '../../../runs/index.ts';
import { startSandbox } from '../../../sandbox/index.ts';
import { readUnpacked } from '../../support/marker-search.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { root } from '../../support/skein-command.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { until } from '../../support/until.ts';
import { workflowNode } from '../../support/workflows.ts';

const RUN = 'run-00000000000000c1';
const SECRET = 'hunter2-never-stored';
const skills = skillFolders();
const secretsFile = join(skills.root, 'secrets.yaml');
const http = { hosts: ['127.0.0.1'], methods: ['POST'] };
const capabilities = { http, kv: true, secret: { names: ['token'], reveal: true } };

let requests = [];
let isKilled = false;
/** Answers with the number of requests so far. `/hang` is answered only for the restarted node. */
const server = createServer((request, response) => {
  const count = requests.push(request.url);
  if (request.url !== '/hang' || isKilled) response.end(String(count));
});
beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  http.hosts[0] = `127.0.0.1:${server.address().port}`;
  writeFileSync(secretsFile, JSON.stringify({ token: { value: SECRET } }), { mode: 0o600 });
});
beforeEach(() => {
  requests = [];
  isKilled = false;
});
afterAll(() => {
  server.close();
  skills.remove();
});

/** Waits until the test has written the key `go`, which it does on the restarted node. */
const PRELUDE = () => `
  const post = async (path, body = '') =>
    (await ctx.http.request({ url: 'http://${http.hosts[0]}' + path, method: 'POST', body })).body;
  if (input.releases) return ctx.kv.set('go', true).then(() => null);
  const pause = async () => {
    while (!(await ctx.kv.get('go'))) await new Promise((go) => setTimeout(go, 200));
  };`;

/** Kills a node in the middle of a skill, once `isReady` holds for its durable events, and restarts it. */
async function crash(
  effects: string | undefined,
  body: string,
  isReady: (events) => boolean,
  requested: object = capabilities,
) {
  const dataDir = mkdtempSync(join(skills.root, 'data-'));
  const skill = skills.make(
    { effects, capabilities: requested },
    { 'index.js': handlerOf(PRELUDE() + body) },
  );
  const grants = { ...capabilities, http: { ...http, privateAddresses: true } };
  const request = { target: { kind: 'skill', skill }, grants };
  const options = { dataDir, threads: 1, control: false, effects: { secretsFile } };
  const program = join(dataDir, '..', 'victim.mjs');
  writeFileSync(
    program,
    `import { startNode } from '${root}entry/start.ts';
    import { realNode } from '${root}runtime/node-ports.ts';
    // A write of the value 101 takes effect, and is never answered.
    const openStores = async (...args) => {
      const { value: stores } = await realNode.openStores(...args);
      const put = async (...given) => {
        const written = await stores.keyValue.put(...given);
        return given.includes(101) ? new Promise(() => process.send({ type: 'written' })) : written;
      };
      return { ok: true, value: { ...stores, keyValue: { ...stores.keyValue, put } } };
    };
    const { value: node } = await startNode(${JSON.stringify(options)}, { ...realNode, openStores });
    await node.execute({ ...${JSON.stringify(request)}, runId: '${RUN}' }, (event) => process.send(event));`,
  );
  const victim = spawn(process.execPath, ['--no-warnings', program], { stdio: [0, 1, 2, 'ipc'] });
  onTestFinished(() => void victim.kill('SIGKILL'));
  const events = [];
  victim.on('message', (event) => events.push(event));
  await until('the skill has got far enough', () => isReady(events), 60_000);
  victim.kill('SIGKILL');
  await once(victim, 'exit');
  isKilled = true;
  const node = await workflowNode(options);
  onTestFinished(() => node.close());
  expect(await node.execute({ ...request, input: { releases: true } })).toMatchObject({ ok: true });
  return { node, dataDir, outcome: valueIn(await node.runs.follow(RUN)) };
}

const checkpoints = (events) => events.filter(({ type }) => type === 'attempt.checkpoint');
const hasRecorded = (path) => (events) => JSON.stringify(checkpoints(events)).includes(path);

it('an idempotent skill repeats only the request that was in flight, and can be replayed', async () => {
  const { node, outcome } = await crash(
    'idempotent',
    `const first = '/' + Math.random() + '-' + Date.now();
    return [await post(first), await post('/b'), await post('/hang'), await post('/c')];`,
    (events) => hasRecorded('/b')(events) && requests.includes('/hang'),
  );
  expect(requests.slice(1)).toEqual(['/b', '/hang', '/hang', '/c']);
  expect(outcome).toMatchObject({ ok: true, value: ['1', '2', '4', '5'], attempts: 1 });
  const recording = valueIn(await node.query({ kind: 'recording', run: RUN }));
  const sandbox = valueIn(await startSandbox({ ports: realPorts, processes: realProcesses }));
  onTestFinished(() => sandbox.close());
  const replay = new Replay(recording, sandbox);
  expect((await replay.repeat(recording.calls[0])).verdict).toBe('same');
  replay.close();
}, 120_000);

it('a conditional write whose answer was not recorded takes effect once', async () => {
  const { outcome } = await crash(
    undefined,
    `const { value, revision } = await ctx.kv.entry('count');
    await ctx.kv.set('count', (value ?? 100) + 1, { revision });
    return ctx.kv.get('count');`,
    (events) => events.some(({ type }) => type === 'written'),
    { kv: true },
  );
  expect(outcome).toMatchObject({ ok: true, value: 101, attempts: 1 });
}, 120_000);

it('an at-most-once skill that was waiting between its effects repeats none', async () => {
  const { outcome } = await crash(
    'once',
    "const both = await Promise.all([post('/a'), pause()]); return [both[0], await post('/b')];",
    hasRecorded('/a'),
  );
  expect(requests).toEqual(['/a', '/b']);
  expect(outcome).toMatchObject({ ok: true, value: ['1', '2'] });
}, 120_000);

it('an at-most-once skill fails if a later effect was in flight', async () => {
  const { outcome } = await crash(
    'once',
    "await post('/a'); await ctx.kv.get('any'); return post('/hang');",
    () => requests.includes('/hang'),
  );
  expect(requests).toEqual(['/a', '/hang']);
  expect(outcome.error.code).toBe('EFFECT_UNKNOWN');
}, 120_000);

it.each([
  ['idempotent', { ok: true }, ['/a', '/login', '/login']],
  ['once', { error: { code: 'EFFECT_UNKNOWN' } }, ['/a', '/login']],
])(
  'effects after a secret was read are not recorded by a skill that is %s',
  async (effects, expected, sent) => {
    const { outcome, dataDir } = await crash(
      effects,
      "await post('/a'); await post('/login', await ctx.secret.get('token')); await pause(); return 1;",
      (events) => hasRecorded('/a')(events) && requests.length === 2,
    );
    expect([outcome, requests]).toMatchObject([expected, sent]);
    for (const file of readdirSync(dataDir).filter((name) => /journal/.test(name)))
      expect(readUnpacked(join(dataDir, file)).includes(SECRET), file).toBe(false);
  },
  120_000,
);

/** Cancels an at-most-once step while it waits after its first effect. */
async function cancelled(step) {
  const body = "const paused = pause(); await post('/a'); await paused; return post('/b');";
  const write = (text) => ({ 'index.js': handlerOf(PRELUDE() + text) });
  const skill = skills.make({ effects: 'once', capabilities }, write(body));
  const undo = skills.make({ name: 'undo', capabilities }, write("return post('/undo');"));
  const node = await workflowNode();
  onTestFinished(() => node.close());
  const grants = { ...capabilities, http: { ...http, privateAddresses: true } };
  const steps = [{ id: 'pay', skill, input: {}, ...step(undo) }];
  const events = [];
  const request = { target: { kind: 'plan', plan: { plan: 'pay', steps, grants } }, runId: RUN };
  const ended = node.execute(request, (event) => events.push(event));
  await until('the effect is recorded', () => hasRecorded('/a')(events));
  valueIn(await node.runs.cancel(RUN, 'test'));
  await ended;
  const rewrite = (text) => writeFileSync(join(skill, 'index.js'), write(text)['index.js']);
  return { node, events, rewrite };
}

it('an at-most-once skill does not resume for its compensation, and its run ends', async () => {
  const { events } = await cancelled((skill) => ({ undo: { skill, input: {} } }));
  expect(events.map(({ type }) => type)).not.toContain('attempt.recovered');
  expect(events.find(({ type }) => type === 'attempt.failed').error.code).toBe('EFFECT_UNKNOWN');
  expect(requests).not.toContain('/b');
});

it('new code does not resume from the effects of the old code', async () => {
  const { node, rewrite } = await cancelled(() => ({}));
  rewrite("await post('/a'); return post('/b');");
  valueIn(await node.runs.retry(RUN, { by: 'test', skills: true }));
  expect(valueIn(await node.runs.follow(RUN)).error.code).toBe('EFFECT_UNKNOWN');
  expect(requests).toEqual(['/a']);
});
