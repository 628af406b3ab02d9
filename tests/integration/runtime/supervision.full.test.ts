/**
 * Every system actor of a real node fails, with and without work in flight, and the node's
 * guarantees hold. The tests share one node.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { startHttpServer } from '../../../api/http/index.ts';
import { startControlServer } from '../../../api/index.ts';
import { treeLines } from '../../../cli/cluster/supervision-tree.ts';
import { voteCommand } from '../../../cli/policy/approvals.ts';
import { type Json, type Plan, type ThreadName, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { NO_FAULTS, realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { realNode } from '../../../runtime/node-ports.ts';
import { makeSignerKey } from '../../../skills/index.ts';
import { treeOf } from '../../../supervisor/index.ts';
import { keyText } from '../../../transport/index.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { until } from '../../support/until.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-supervision-'));
const dataDir = join(folder, 'data');
const keyFile = join(folder, 'ada.key');
const log = { level: 'silent', format: 'json' } as const;
const POLICY = `permit (principal, action, resource);
@risk("medium") permit (principal, action == Action::"kv.set", resource == Key::"guarded");
forbid (principal, action == Action::"kv.set", resource == Key::"forbidden");`;

/** A service that holds each request until the test releases it. */
const held: ServerResponse[] = [];
let requests = 0;
let isHolding = true;
const service = createServer((_request, response) => {
  requests++;
  if (isHolding) held.push(response);
  else response.end('done');
});
function release(): void {
  isHolding = false;
  for (const response of held.splice(0)) response.end('done');
}

let node: SkeinNode;
let host = '';
let healthUrl = '';
const closers: (() => unknown)[] = [];

function writeSkill(name: string, more: object, body: string): string {
  const path = join(folder, name);
  const resources = { cpuMs: 10_000, wallMs: 60_000 };
  const manifest = { name, version: '1.0.0', description: 'A skill.', input: true, output: true };
  mkdirSync(path);
  writeFileSync(join(path, 'skill.json'), JSON.stringify({ ...manifest, resources, ...more }));
  writeFileSync(join(path, 'index.js'), handlerOf(body));
  return path;
}

beforeAll(async () => {
  await new Promise<void>((listening) => service.listen(0, '127.0.0.1', listening));
  host = `127.0.0.1:${(service.address() as AddressInfo).port}`;
  mkdirSync(dataDir);
  writeFileSync(join(dataDir, 'policy.cedar'), POLICY);
  const { publicKey } = valueIn(await makeSignerKey(keyFile, realPorts.random));
  const approvers = `approvers:\n  - name: ada\n    publicKey: ${keyText(publicKey)}\n`;
  writeFileSync(join(dataDir, 'approvers.yaml'), approvers);
  const caller = (name: string, method: string, effects: string) =>
    writeSkill(
      name,
      {
        effects,
        capabilities: { http: { hosts: [host], methods: [method] } },
      },
      `return (await ctx.http.request({ url: 'http://${host}/', method: '${method}' })).status;`,
    );
  const skillFolders = [
    writeSkill(
      'writer',
      { capabilities: { kv: true, log: true, fs: 'write' } },
      `ctx.log.info('writing');
      await ctx.fs.write('note.txt', 'a note');
      await ctx.kv.set(input.key, 7);
      return await ctx.kv.get(input.key);`,
    ),
    caller('reader', 'GET', 'read'),
    caller('payer', 'POST', 'once'),
  ];
  const options = { dataDir, threads: 2, warmHosts: 0, log, skillFolders, metrics: { port: 0 } };
  // The tests together cause more restarts in a minute than a node normally accepts.
  const restartLimit = { maxRestarts: 1_000, windowMs: 60_000 };
  node = valueIn(await startNode(options, { ...realNode, restartLimit }));
  const control = valueIn(await startControlServer(node, dataDir));
  const keys = { callerOf: () => undefined };
  const gateway = valueIn(
    await startHttpServer({
      dataDir,
      keys,
      host: '127.0.0.1',
      port: 0,
      ports: realNode,
      version: '1',
    }),
  );
  healthUrl = `${gateway.url}/v1/health`;
  closers.push(
    () => gateway.close(),
    () => control.close(),
    () => node.close(),
  );
});

afterEach(async () => {
  release();
  await ready();
  isHolding = true;
  requests = 0;
});

afterAll(async () => {
  for (const close of closers) await close();
  service.closeAllConnections();
  service.close();
  rmSync(folder, { recursive: true, force: true });
});

const ready = () => until('the node is ready', () => node.facts().troubles.length === 0);
const actors = () =>
  treeOf(node.system)
    .report()
    .branches.flatMap((branch) => branch.actors);
const restartsOf = (name: string) => actors().find((actor) => actor.name === name)?.restarts ?? 0;
const refOf = (name: string) => valueIn(node.system.refAt(`skein://${node.id}/main/root/${name}`));
const inject = (actor: string) =>
  node.faults.inject({
    by: 'ada',
    faults: NO_FAULTS,
    isOver: true,
    blows: [{ kind: 'kill-actor', actor }],
  });

/** Kills an actor as a fault profile does, and waits until it runs again. */
async function kill(name: string): Promise<void> {
  const before = restartsOf(name);
  valueIn(await inject(name));
  await until(`${name} runs again`, () =>
    actors().some(
      (each) => each.name === name && each.restarts > before && each.state === 'running',
    ),
  );
}

function run(skill: string, input: Json = {}, step: object = {}) {
  const http = { hosts: [host], methods: ['GET', 'POST'], privateAddresses: true };
  const grants = { http, kv: true, log: true, fs: 'write' };
  const plan = { plan: skill, grants, steps: [{ id: 'one', skill, input, ...step }] } as Plan;
  return node.execute({ target: { kind: 'plan', plan } });
}
const VERIFY = { verify: { replicas: 2, quorum: 2 } };
/** This run needs the pool, the policy, the audit log, kv, effects, log lines and a verifier. */
const fullRun = () => run('writer', { key: 'plain' }, VERIFY);
const auditEntries = async () => valueIn(await node.query({ kind: 'audit', limit: 1_000 }));

it.each([
  ['skills', 'invoke'],
  ['verifier', 'verify'],
  ['policy', 'install'],
  ['audit', 'decisions'],
  ['approvals', 'list'],
  ['kv', 'put'],
  ['effects', 'file'],
  ['lines', 'line'],
])('runs succeed after %s has thrown', async (name, type) => {
  // The handler throws because the message has no payload.
  const answer = await node.system.ask(refOf(name), type, undefined);
  expect(answer).toMatchObject({ error: { code: 'ACTOR_RESTARTED', retryable: true } });
  expect(await fullRun()).toMatchObject({ ok: true, value: 7 });
  expect(await node.approvals.list()).toMatchObject({ ok: true });
  expect(restartsOf(name)).toBe(1);
});

it('the tree is the only top-level actor', () => {
  const topLevel = node.system.cells.find('root')?.localChildren() ?? [];
  expect(topLevel.map(({ ref }) => ref.name)).toEqual(['skein-node']);
});

it('a call in flight continues while every actor but the pool is killed', async () => {
  const outcome = run('payer');
  await until('the call has reached the service', () => held.length === 1);
  const names = treeOf(node.system).names();
  expect(names).toEqual(expect.arrayContaining(['t1', 'sandbox-t2', 'verifier-t1', 'virtual']));
  for (const name of names) if (name !== 'skills') await kill(name);
  release();
  expect(await outcome).toMatchObject({ ok: true, value: 200, attempts: 1 });
  expect(requests).toBe(1);
  expect(await fullRun()).toMatchObject({ ok: true });
});

it('when the pool is killed a repeatable call is retried, a `once` call is not, and no host leaks', async () => {
  const [read, paid] = [run('reader'), run('payer')];
  await until('both calls have reached the service', () => held.length === 2);
  await kill('skills');
  expect(await paid).toMatchObject({ error: { code: 'EFFECT_UNKNOWN' }, attempts: 1 });
  release();
  expect(await read).toMatchObject({ ok: true, value: 200, attempts: 2 });
  expect(requests).toBe(3);
  await kill('skills');
  await until('every host has ended', async () =>
    (await node.status()).sandboxes.every(({ living }) => living === 0),
  );
});

it('calls that wait for a slot when the pool fails are retried', async () => {
  await kill('skills');
  const pool = node.system.cells.find('root/skills');
  const deliver = pool?.deliver.bind(pool);
  // The pool has no slot yet, so the first call is still queued when the next message throws.
  const spy = vi
    .spyOn(pool as NonNullable<typeof pool>, 'deliver')
    .mockImplementation((...args) => {
      const result = (deliver as NonNullable<typeof deliver>)(...args);
      // A message about an earlier run may arrive first.
      if (args[0].type !== 'invoke') return result;
      spy.mockRestore();
      node.system.tell(refOf('skills'), 'invoke', undefined);
      return result;
    });
  release();
  expect(await run('payer')).toMatchObject({ ok: true, attempts: 2 });
  expect(requests).toBe(1);
});

it('a pending approval survives, and is used once', async () => {
  const outcome = run('writer', { key: 'guarded' });
  const waiting = async () =>
    valueIn(await node.approvals.list()).find(({ state }) => state === 'waiting');
  const { approval } = await until('the action waits for approval', waiting);
  await kill('approvals');
  expect(await waiting()).toMatchObject({ approval });
  const print = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const vote = { data: dataDir, json: false, key: keyFile, as: 'ada' };
  expect(await voteCommand('approve', approval, vote).finally(() => print.mockRestore())).toBe(0);
  expect(await outcome).toMatchObject({ ok: true, value: 7 });
  await kill('approvals');
  expect(await node.approvals.show(approval)).toMatchObject({ value: { state: 'used' } });
});

it('the loaded policy stays in force, and a later change still reaches the threads', async () => {
  await kill('policy');
  const denied = { error: { code: 'POLICY_DENIED' } };
  expect(await run('writer', { key: 'forbidden' })).toMatchObject(denied);
  expect(await run('writer', { key: 'later' })).toMatchObject({ ok: true });
  const { hash } = (await node.status()).policy;
  const added = 'forbid (principal, action, resource == Key::"later");';
  writeFileSync(join(dataDir, 'policy.cedar'), `${POLICY}\n${added}`);
  await until('the change is loaded', async () => (await node.status()).policy.hash !== hash);
  expect(await run('writer', { key: 'later' })).toMatchObject(denied);
});

it('audit records that are queued behind a failure are written, after a mark', async () => {
  node.system.tell(refOf('audit'), 'decisions', undefined);
  const event = { type: 'test.queued', body: null };
  expect(await node.system.ask(refOf('audit'), 'event', event)).toMatchObject({ value: true });
  const types = (await auditEntries()).map(({ type }) => type);
  const at = types.indexOf('test.queued');
  expect([types[at - 1], types[at + 1]]).toContain('audit.restarted');
});

it('a halt order still holds after the actors that enforce it are killed', async () => {
  const issuer = { reason: 'a test', by: 'ada' };
  valueIn(
    await node.halts.order(
      { ...issuer, scope: { kind: 'skill', name: 'writer' }, reach: 'local' },
      30_000,
    ),
  );
  for (const name of ['skills', 'effects', 'sandbox-t1', 'sandbox-t2']) await kill(name);
  expect(await fullRun()).toMatchObject({ error: { code: 'HALTED' } });
  valueIn(await node.halts.release('all', issuer, 30_000));
  expect(await fullRun()).toMatchObject({ ok: true });
});

it('a run whose actor fails is resumed from its history', async () => {
  const outcome = run('reader');
  await until('the call has reached the service', () => held.length === 1);
  const [actor] = node.system.cells.find('root/skein-node/runs')?.localChildren() ?? [];
  if (actor) node.system.tell(actor.ref, 'reach', undefined);
  const { runId, ...ended } = await outcome;
  expect(ended).toMatchObject({ error: { code: 'RUN_INTERRUPTED' } });
  release();
  await until('the run has succeeded', async () => {
    const found = valueIn(await node.query({ kind: 'run', run: runId }));
    return found.run.state === 'succeeded';
  });
});

it('a verification survives the death of the thread that runs it', async () => {
  const verifier = node.system.cells.find('root/verifier') as NonNullable<
    ReturnType<typeof node.system.cells.find>
  >;
  const deliver = verifier.deliver.bind(verifier);
  const askers: string[] = [];
  const spy = vi.spyOn(verifier, 'deliver').mockImplementation((envelope, sender) => {
    const thread = envelope.sender?.thread as ThreadName;
    if (envelope.type === 'replay' && askers.push(thread) === 1)
      node.threads.terminate(thread, { kind: 'threw', message: 'killed by the test' });
    return deliver(envelope, sender);
  });
  expect(await fullRun().finally(() => spy.mockRestore())).toMatchObject({ ok: true, value: 7 });
  expect(new Set(askers)).toEqual(new Set(['t1', 't2']));
});

it('status, /readyz and /v1/health say that the node is not ready while the pool is down', async () => {
  expect(await fullRun()).toMatchObject({ ok: true });
  // The pool restarts only after its skill actors have stopped, which paused threads hold up.
  const hung = ['t1', 't2'].map((thread) => ({ thread, forMs: 9_000 }));
  valueIn(await node.faults.inject({ by: 'ada', faults: { ...NO_FAULTS, hung } }));
  await until('the threads are paused', async () => (await node.threads.reports()).size === 0);
  treeOf(node.system).kill('skills');
  const reason = 'system actors are down: restarting skills';
  await until('the pool is down', () => node.facts().troubles.includes(reason));
  const [status, readyz, health] = await Promise.all([
    node.status(),
    fetch(new URL('/readyz', node.metricsUrl)),
    fetch(healthUrl),
  ]);
  valueIn(await node.faults.inject({ by: 'ada', faults: NO_FAULTS, isOver: true }));
  expect(status.readiness).toMatchObject({ isReady: false, reasons: [reason] });
  expect(treeLines(status.tree).join('\n')).toMatch(/skills is restarting, \d+ restarts/);
  expect([readyz.status, await readyz.text()]).toEqual([503, expect.stringContaining(reason)]);
  expect([health.status, await health.json()]).toMatchObject([503, { ready: false, reason }]);
  expect(await fullRun()).toMatchObject({ ok: true });
  await until('/v1/health is 200 again', async () => (await fetch(healthUrl)).status === 200);
});

it('restarts are counted in a metric, and an unknown actor is refused by name', async () => {
  const metrics = await (await fetch(node.metricsUrl ?? '')).text();
  expect(metrics).toMatch(
    new RegExp(`skein_actor_restarts_total\\{actor="kv".*\\} ${restartsOf('kv')}\\n`),
  );
  expect(await inject('gossip')).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { found: 'gossip' } },
  });
});

it('a node ends with a clear error when an actor keeps failing', async () => {
  const own = valueIn(await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0, log }));
  const kv = valueIn(own.system.refAt(`skein://${own.id}/main/root/kv`));
  for (let at = 0; at <= 20; at++) own.system.tell(kv, 'put', undefined);
  const message = expect.stringMatching(
    /services gave up after more than 20 restarts.*\/kv failed/,
  );
  expect(await own.ended).toMatchObject({
    reason: { error: { code: 'RESTART_INTENSITY_EXCEEDED', message } },
  });
  expect((await own.status()).readiness.reasons).toContainEqual(
    expect.stringContaining('a restart limit was exceeded'),
  );
  await until('the node has stopped its threads', () => own.threads.names.length === 0);
  await own.close();
});
