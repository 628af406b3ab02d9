/**
 * Work that is forwarded to a peer cluster runs once, has the same outcome as it would locally, and
 * survives a restart of either side.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type AgentCard, verifyAgentCardSignature } from '@a2a-js/sdk';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { startGateway } from '../../../api/http/index.ts';
import { verifyReceipt } from '../../../bin/verify-receipt.mjs';
import { makeAuthority } from '../../../cli/gateway/certificates.ts';
import { type Json, type TenantId, valueIn } from '../../../contracts/index.ts';
import { type RunEventView, SkeinClient } from '../../../entry/client.ts';
import { peerKeyOf } from '../../../features/federation/envelope.ts';
import { loadHttpExtensions } from '../../../features/index.ts';
import { NO_FAULTS, setActiveFaults } from '../../../host/index.ts';
import type { RunEvent } from '../../../runs/history/events.ts';
import { summarizeTrace } from '../../../telemetry/trace-summary.ts';
import { startTestNats } from '../../support/nats.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { type PeerCluster, peerEventsIn, startPeerCluster } from '../../support/peer-clusters.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

/** A service that records idempotency keys, and can be made to fail or to hold its responses. */
const service = { keys: [] as string[], failures: 0, held: Promise.resolve(), host: '' };
const server = createServer(async (request, response) => {
  service.keys.push(`${request.url} ${request.headers['idempotency-key']}`);
  await service.held;
  response.writeHead(service.failures-- > 0 ? 503 : 200).end('{}');
});
function hold(): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  service.held = promise;
  return resolve;
}
const post = (path: string) => ({
  url: `http://${service.host}${path}`,
  method: 'POST',
  timeoutMs: 60_000,
});

const REFUSING_URL = `http://${await refusingHost()}`;
const folders = skillFolders();
const skill = (name: string, body: string, more: object = {}) =>
  folders.make(
    { name, input: true, output: true, resources: { cpuMs: 10_000, wallMs: 60_000 }, ...more },
    { 'index.js': handlerOf(body) },
  );
const skillFoldersOfAll = [
  skill('double', 'if (input.n < 0) throw new Error("below zero"); return 2 * input.n;'),
  skill('note', 'await ctx.kv.set(input.key, 1); return input.key;', {
    capabilities: { kv: true },
  }),
];
const offers = ['double', 'note', 'hello', 'sleep', 'http_call', 'json_transform'];

let home: PeerCluster;
let mill: PeerCluster;
const atHome = (peer: object = {}, more: object = {}) =>
  home.says({ peers: { mill: { key: mill.key.text, url: mill.url, ...peer } }, ...more });
const atMill = (peer: object = {}, more: object = {}) =>
  mill.says({ offers, peers: { home: { key: home.key.text, ...peer } }, ...more });

beforeAll(async () => {
  await new Promise<void>((listens) => server.listen(0, '127.0.0.1', listens));
  service.host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const policy = `permit (principal, action == Action::"http.request", resource == Host::"${service.host}");
    @risk("medium") permit (principal, action == Action::"kv.set", resource);
    forbid (principal == Skill::"json_transform", action == Action::"peer.forward", resource);`;
  const http = { hosts: [service.host], methods: ['POST'], privateAddresses: true };
  const tenants = JSON.stringify({ tenants: { '*': { grants: { http, kv: true } } } });
  const ada = { name: 'ada', publicKey: peerKeyOf(new Uint8Array(32)).text };
  const approvers = JSON.stringify({ approvers: [ada] });
  const files = { 'policy.cedar': policy, 'tenants.yaml': tenants, 'approvers.yaml': approvers };
  const options = { skillFolders: skillFoldersOfAll, files };
  [home, mill] = await Promise.all([
    startPeerCluster('home', options),
    startPeerCluster('mill', options),
  ]);
});
beforeEach(() => {
  Object.assign(service, { keys: [], failures: 0, held: Promise.resolve() });
  atHome();
  atMill();
});
afterAll(async () => {
  await Promise.all([home.close(), mill.close()]);
  server.close();
  folders.remove();
});

const runIdIn = async (events: readonly RunEvent[]) =>
  (await until('the run has started', () => events.find((each) => each.type === 'run.started')))
    .runId;
const runThere = async (events: readonly RunEvent[]) =>
  (
    await until('the peer cluster has started the run', () =>
      events.find((each) => each.type === 'peer.event'),
    )
  ).run;
const stateThere = async (run: string) => valueIn(await mill.node.query({ kind: 'run', run })).run;
/** Waits for a run to finish, and returns its event history on the forwarding cluster. */
async function followed(runId: string) {
  const events: RunEvent[] = [];
  const outcome = await until('the run has finished', async () => {
    events.length = 0;
    const result = await home.node.runs.follow(runId, (event) => events.push(event));
    return result.ok && result.value;
  });
  return { events, outcome };
}
const isInOrder = (events: readonly RunEvent[]): boolean =>
  peerEventsIn(events).every((each, at) => each.startsWith(`${at + 1} `));

const TWICE = {
  input: { n: 1 },
  steps: [
    { id: 'a', skill: 'double', input: { n: '${input.n}' } },
    { id: 'b', skill: 'double', input: { n: '${steps.a}' } },
  ],
};

describe('forwarding to a peer cluster', () => {
  it('forwards a step, and relays its events in order', async () => {
    const run = home.run(
      { steps: [{ ...TWICE.steps[0], place: { peer: 'mill' } }, TWICE.steps[1]] },
      { n: 3 },
    );
    expect(await run).toMatchObject({ ok: true, value: 12, attempts: 2 });
    expect(peerEventsIn(run.events)).toEqual([
      '1 run.started',
      '2 step.started',
      '3 attempt.started',
      '4 attempt.succeeded',
      '5 step.succeeded',
      '6 run.completed',
    ]);
    expect(await stateThere(await runThere(run.events))).toMatchObject({
      tenant: 'peer.home',
      correlationId: (await run).correlationId,
    });
  });

  it('forwards a whole plan, a sub-plan, and a skill named as peer:skill', async () => {
    expect(await home.run({ ...TWICE, place: { peer: 'mill' } })).toMatchObject({
      value: 4,
      attempts: 2,
    });
    writeFileSync(join(home.dataDir, 'twice.yaml'), JSON.stringify({ plan: 'twice', ...TWICE }));
    const each = { forEach: { items: [1, 2] }, input: { n: '${item}' }, place: { peer: 'mill' } };
    const steps = [{ id: 'all', skill: './twice.yaml', ...each }];
    expect(await home.run({ steps })).toMatchObject({ value: [4, 8], attempts: 4 });
    expect(await home.run('mill:double@^1', { n: 4 })).toMatchObject({ value: 8 });
  });

  it('forwards by rule, only for the tenants that are listed for the peer', async () => {
    const peers = async (run: ReturnType<PeerCluster['run']>) => {
      expect(await run).toMatchObject({ value: 4 });
      return run.events.filter((each) => each.type === 'attempt.started' && each.peer).length;
    };
    atHome({ forward: { skills: ['double'] } });
    expect(await peers(home.run(TWICE))).toBe(2);
    expect(await peers(home.run(TWICE, {}, { tenant: 'acme' as TenantId }))).toBe(0);
    atHome({ forward: { plans: ['test'] } });
    expect(await peers(home.run(TWICE))).toBe(1);
  });

  it.each<[string, Json]>([
    ['double', { n: -1 }],
    ['hello', { nam: 'Ada' }],
    ['http_call', { url: REFUSING_URL }],
  ])('%s fails on the peer with the same code as it does locally', async (name, input) => {
    const [here, there] = [await home.run(name, input), await home.run(`mill:${name}`, input)];
    if (here.ok || there.ok) throw new Error('expected both runs to fail');
    expect(there.error.code).toBe(here.error.code);
    expect(there.error.message).toMatch(/^at peer mill\b/);
  });

  it('retries on the peer with one idempotency key, including a later manual retry', async () => {
    service.failures = 3;
    const retry = { attempts: 2, minMs: 0 };
    const run = home.run({
      steps: [{ id: 'a', skill: 'mill:http_call', input: post('/a'), retry }],
    });
    expect(await run).toMatchObject({ error: { code: 'HTTP_STATUS' }, attempts: 2 });
    expect(service.keys).toHaveLength(2);
    const { runId } = await run;
    valueIn(await home.node.runs.retry(runId, { by: 'ada' }));
    const { events, outcome } = await followed(runId);
    expect(outcome).toMatchObject({ ok: true });
    expect([service.keys.length, new Set(service.keys).size]).toEqual([4, 1]);
    expect(isInOrder(events)).toBe(true);
  });

  it('does not apply failure rules to a forwarded call', async () => {
    const rules = [
      { id: 'again', when: { code: 'HTTP_STATUS' }, retry: { attempts: 3, minMs: 0 } },
    ];
    const file = join(home.dataDir, 'failure-rules.yaml');
    writeFileSync(file, JSON.stringify({ rules }));
    service.failures = 9;
    await home.run('http_call', post('/here'));
    await home.run('mill:http_call', post('/there'));
    rmSync(file);
    expect(service.keys.map((each) => each.split(' ')[0]).join()).toBe('/here,/here,/here,/there');
  });

  it('limits the peer to the remaining attempts, and renews the budget on a manual retry', async () => {
    service.failures = 4;
    const each = { forEach: { items: [1, 2] }, retry: { attempts: 9, minMs: 0 } };
    const steps = [
      { id: 'first', skill: 'double', input: { n: 1 } },
      { id: 'a', skill: 'mill:http_call', input: post('/a'), needs: ['first'], ...each },
    ];
    const { runId, ...outcome } = await home.run({ steps, budget: { attempts: 4 } });
    expect(outcome).toMatchObject({ error: { code: 'BUDGET_EXCEEDED' }, attempts: 4 });
    expect(service.keys).toHaveLength(3);
    service.failures = 3;
    valueIn(await home.node.runs.retry(runId, { by: 'ada' }));
    await followed(runId);
    expect(service.keys).toHaveLength(3 + 4);
  });

  it('compensates a step on the peer', async () => {
    const undo = { skill: 'http_call', input: post('/cancel') };
    const run = home.run({
      steps: [
        { id: 'a', skill: 'http_call', input: post('/book'), undo, place: { peer: 'mill' } },
        { id: 'b', skill: 'double', input: { n: -1 }, needs: ['a'] },
      ],
    });
    expect(await run).toMatchObject({ error: { code: 'SKILL_THREW' } });
    expect(service.keys.map((each) => each.split(' ')[0])).toEqual(['/book', '/cancel']);
    expect(peerEventsIn(run.events).filter((each) => each.endsWith('run.started'))).toHaveLength(2);
  });

  it('limits the peer to the remaining budget, and counts its usage', async () => {
    const steps = [{ id: 'a', skill: 'mill:http_call', input: post('/a') }];
    const short = await home.run({ steps, budget: { egressBytes: 0 } });
    expect([short.ok || short.error.code, service.keys]).toEqual(['BUDGET_EXCEEDED', []]);
    const run = home.run({ steps, budget: { egressBytes: 5_000, cpuMs: 9_000 } });
    expect((await run).usage.egressBytes).toBeGreaterThan(0);
    const there = await mill.node.query({ kind: 'run', run: await runThere(run.events) });
    expect(valueIn(there).budget).toEqual({ egressBytes: 5_000, cpuMs: 9_000 });
  });

  it('asks for a separate approval of each call, although they share a correlation ID', async () => {
    const forEach = { items: ['x', 'y'] };
    const run = home.run({
      steps: [{ id: 'a', skill: 'mill:note', forEach, input: { key: '${item}' } }],
    });
    const asked = await until('both calls wait for approval', async () => {
      const all = valueIn(await mill.node.approvals.list(10));
      return all.length === 2 && all;
    });
    for (const { approval, askedBy = '' } of asked) {
      const events: RunEvent[] = [];
      const left = new AbortController();
      void mill.node.runs.follow(
        askedBy.split('/')[0] ?? '',
        (each) => events.push(each),
        left.signal,
      );
      await until('the run has recorded the approval request', () =>
        events.some((each) => each.type === 'run.approval' && each.approval === approval),
      );
      left.abort();
    }
    const runId = await runIdIn(run.events);
    await until('the run is suspended', () => run.events.some(({ type }) => type === 'run.parked'));
    valueIn(await home.node.runs.cancel(runId, 'ada'));
    for (const { askedBy = '' } of asked)
      await until(
        'the run is cancelled on the peer',
        async () => (await stateThere(askedBy.split('/')[0] ?? '')).code === 'RUN_CANCELLED',
      );
  });

  it('lets a client follow the run on the forwarding cluster', async () => {
    const options = { name: 'shop', tenant: 'default', role: 'runner', expiresAtMs: null } as const;
    const client = new SkeinClient({ url: home.url, key: valueIn(home.keys.create(options)) });
    const { id } = await client.run({ skill: 'mill:double', input: { n: 2 } });
    const events: RunEventView[] = [];
    for await (const event of client.events(id)) events.push(event);
    expect(events.findLast(({ type }) => type === 'peer.event')).toMatchObject({
      peer: 'mill',
      position: 6,
      event: { type: 'run.completed' },
    });
    expect(await client.output(id)).toBe(4);
  });
});

describe('a forwarded run', () => {
  const slow = () => home.run('mill:http_call', post('/slow'));
  const isAsked = () =>
    until('the service has received the request', () => service.keys.length > 0);

  it('resumes the same attempt after its own node restarts', async () => {
    const release = hold();
    const run = slow();
    await Promise.all([runThere(run.events), isAsked()]);
    for (let restarts = 0; restarts < 3; restarts++) {
      await home.stop();
      await home.start();
    }
    release();
    const { events, outcome } = await followed(await runIdIn(run.events));
    expect(outcome).toMatchObject({ ok: true, attempts: 1 });
    expect([isInOrder(events), peerEventsIn(events).length, service.keys.length]).toEqual([
      true,
      6,
      1,
    ]);
  });

  it('outlasts a full disk on both sides, and keeps its idempotency key', async () => {
    const release = hold();
    const run = home.run('mill:http_call', post('/full'));
    await until('the request arrives', () => service.keys.length > 0);
    setActiveFaults({ ...NO_FAULTS, disk: { isFull: true, stallMs: 0 } }, 60_000);
    try {
      release();
      void home.run('hello', { name: 'Ada' });
      await until('both nodes are unhealthy', () =>
        [home, mill].every(({ node }) => node.facts().troubles.length > 0),
      );
    } finally {
      setActiveFaults(NO_FAULTS, 1);
    }
    expect(await run).toMatchObject({ ok: true });
    expect(new Set(service.keys).size).toBe(1);
  });

  it('waits for an unavailable peer, and reports the wait', async () => {
    await mill.stop();
    const run = home.run('mill:double', { n: 5 });
    const runId = await runIdIn(run.events);
    const waits = await until('the run is waiting', async () => {
      const report = await home.node.query({ kind: 'run', run: runId });
      return report.ok && report.value.waits[0];
    });
    expect(waits).toMatchObject({ kind: 'peer', peer: 'mill', isAway: true });
    await mill.start();
    expect(await run).toMatchObject({ value: 10, attempts: 1 });
  });

  it("fails after the peer's timeout, and reattaches to the same run on a retry", async () => {
    const release = hold();
    const run = slow();
    const [remote] = await Promise.all([runThere(run.events), isAsked()]);
    const runId = await runIdIn(run.events);
    atHome({ url: REFUSING_URL, patience: '1ms' });
    valueIn(await home.node.runs.pause(runId, 'ada'));
    await until('the resume is accepted', async () => (await home.node.runs.resume(runId)).ok);
    expect((await followed(runId)).outcome).toMatchObject({ error: { code: 'FORWARD_UNKNOWN' } });
    release();
    // Once the peer is reachable, the failed run cancels whatever is unfinished there.
    expect(valueIn(await mill.node.runs.follow(remote))).toMatchObject({ ok: true });
    atHome();
    valueIn(await home.node.runs.retry(runId, { by: 'ada' }));
    expect((await followed(runId)).outcome).toMatchObject({ ok: true });
    expect(service.keys).toHaveLength(1);
  });

  it('is cancelled on the peer too, and resumes there on a retry', async () => {
    const release = hold();
    const run = slow();
    const [there] = await Promise.all([runThere(run.events), isAsked()]);
    const runId = await runIdIn(run.events);
    valueIn(await home.node.runs.cancel(runId, 'ada'));
    await until(
      'the run is cancelled on the peer',
      async () => (await stateThere(there)).code === 'RUN_CANCELLED',
    );
    release();
    valueIn(await home.node.runs.retry(runId, { by: 'ada' }));
    expect((await followed(runId)).outcome).toMatchObject({ ok: true });
    expect(new Set(service.keys).size).toBe(1);
  });

  it('keeps its budget across a pause, and starts no queued call after a cancellation', async () => {
    const release = hold();
    const undo = { skill: 'mill:http_call', input: post('/cancel') };
    const step = { id: 'a', skill: 'mill:http_call', input: post('/book'), undo };
    const steps = [{ ...step, forEach: { items: [1, 2, 3] } }];
    const run = home.run({ steps, budget: { egressBytes: 50_000 } });
    await Promise.all([runThere(run.events), isAsked()]);
    const runId = await runIdIn(run.events);
    valueIn(await home.node.runs.pause(runId, 'ada'));
    await until('the resume is accepted', async () => (await home.node.runs.resume(runId)).ok);
    await until('the run has resumed', () => run.events.some(({ type }) => type === 'run.resumed'));
    valueIn(await home.node.runs.cancel(runId, 'ada'));
    await until('the run is compensating', () =>
      run.events.some(({ type }) => type === 'run.undoing'),
    );
    release();
    expect((await followed(runId)).outcome).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
    expect(service.keys.map((each) => each.split(' ')[0])).toEqual(['/book', '/cancel']);
  });

  it('is cancelled on the peer when forwarding is no longer allowed, while the local run continues', async () => {
    const steps = [{ id: 'a', skill: 'mill:sleep', input: { for: '1h' }, mayFail: true }];
    const run = home.run({ steps });
    const there = await runThere(run.events);
    atHome({ skills: ['hello'] });
    expect(await run).toMatchObject({ ok: true, value: { error: { code: 'FORWARD_BARRED' } } });
    await until(
      'the run is cancelled on the peer',
      async () => (await stateThere(there)).code === 'RUN_CANCELLED',
    );
  });

  it('is cancelled on the peer after a restart, if the cancellation could not be delivered before', async () => {
    const run = home.run('mill:sleep', { for: '1h' });
    const there = await runThere(run.events);
    atHome({ url: REFUSING_URL });
    valueIn(await home.node.runs.cancel(await runIdIn(run.events), 'ada'));
    await run;
    await home.stop();
    atHome();
    await home.start();
    await until(
      'the run is cancelled on the peer',
      async () => (await stateThere(there)).code === 'RUN_CANCELLED',
    );
  });

  it('has one trace across both clusters, and run receipts that name both', async () => {
    const run = home.run({
      steps: [
        { id: 'a', skill: 'mill:double', forEach: { items: [1, 2] }, input: { n: '${item}' } },
      ],
    });
    const { runId, correlationId } = await run;
    const [here, there] = await Promise.all([
      home.node.trace(correlationId),
      mill.node.trace(correlationId),
    ]);
    const ofRuns = [...here, ...there].filter(({ name }) => /^(run|step|attempt)\b/.test(name));
    expect(new Set(ofRuns.map(({ spanId }) => spanId)).size).toBe(4 + 2 * 3);
    const parents = there.filter(({ name }) => name === 'run').map((span) => span.parentSpanId);
    const attempts = here.filter(({ name }) => name === 'attempt 1').map((span) => span.spanId);
    expect([parents.sort(), attempts.length]).toEqual([attempts.sort(), 2]);
    expect(
      summarizeTrace(there).filter(({ label }) => label === 'call (double@1.0.0)'),
    ).toHaveLength(2);

    const { predicate } = verifyReceipt(
      valueIn(await home.node.query({ kind: 'receipt', run: runId })),
    );
    expect(predicate.calls[0]).toMatchObject({ by: mill.node.id, peer: { key: mill.key.text } });
    const its = await mill.node.query({ kind: 'receipt', run: predicate.calls[0].peer.run });
    expect(verifyReceipt(valueIn(its)).predicate.forwardedBy).toEqual([home.key.text]);
  });
});

describe('forwarding is refused', () => {
  const refusal = async (run: ReturnType<PeerCluster['run']>) => {
    const before = (await mill.runs()).length;
    const outcome = await run;
    expect((await mill.runs()).length).toBe(before);
    return outcome.ok ? 'done' : `${outcome.error.code}: ${outcome.error.message}`;
  };
  const double = (more = {}) => refusal(home.run('mill:double', { n: 1 }, more));

  it('when the local configuration forbids it', async () => {
    expect(await double({ tenant: 'acme' })).toMatch(/^FORWARD_BARRED.*`tenants` in peers.yaml/);
    expect(await double({ profile: { name: 'mine', skills: ['hello'] } })).toMatch(
      /not among the `skills` that .*mine allows/,
    );
    const whole = home.run(
      { ...TWICE, place: { peer: 'mill' } },
      {},
      { profile: { name: 'mine', skills: ['plan'] } },
    );
    expect(await refusal(whole)).toMatch(/skill double.*not among the `skills` that .*mine allows/);
    expect(await refusal(home.run('mill:json_transform', { value: 1, ops: [] }))).toMatch(
      /^POLICY_DENIED/,
    );
    atHome({ skills: ['hello'] });
    expect(await double()).toMatch(/^FORWARD_BARRED.*`skills` in peers.yaml/);
    expect(await refusal(home.run('mil:double'))).toMatch(/^FORWARD_BARRED/);
  });

  it('when the peer does not offer the skill or does not know this cluster', async () => {
    atMill({}, { offers: ['hello'] });
    expect(await double()).toMatch(/^FORWARD_REFUSED.*does not offer double/);
    atMill({}, { peers: {} });
    expect(await double()).toMatch(/^FORWARD_UNKNOWN.*does not know the sender's key/);
  });

  it.each<[object, RegExp]>([
    [{ skill: 'mill:double', verify: { replicas: 2, quorum: 2 } }, /`verify` on a forwarded step/],
    [{ skill: 'mill:hello', place: { plan: { plan: 'p', ...TWICE } } }, /a plan for mill:hello/],
    [
      { skill: './double', place: { peer: 'mill' } },
      /name of a skill that the peer cluster offers/,
    ],
    [{ skill: 'mill:signal', input: { name: 'go' } }, /a forwarded `signal` step/],
    [
      { skill: 'double', place: { peer: 'mill', elsewhere: true } },
      /both nodes and a peer in `place`/,
    ],
  ])('for a step that cannot be forwarded: %j', async (step, why) => {
    expect(await refusal(home.run({ steps: [{ id: 'a', ...step }] }))).toMatch(why);
  });

  it('for a sub-plan that could not be compensated', async () => {
    const steps = [{ ...TWICE.steps[0], undo: { skill: 'hello' } }];
    writeFileSync(join(home.dataDir, 'book.yaml'), JSON.stringify({ ...TWICE, plan: 'p', steps }));
    const step = { id: 'a', skill: './book.yaml', place: { peer: 'mill' } };
    expect(await refusal(home.run({ steps: [step] }))).toMatch(/an `undo` on this step/);
  });

  it('when routing rules form a cycle', async () => {
    atHome({}, { offers });
    atMill({ url: home.url, tenants: ['peer.home'], forward: { skills: ['double'] } });
    const outcome = await home.run('mill:double', { n: 1 });
    expect(outcome).toMatchObject({
      error: { message: expect.stringContaining('the routing rules form a cycle') },
    });
  });
});

describe('a peer cluster is reached', () => {
  it('with the last valid settings while peers.yaml is broken', async () => {
    expect(await home.run('mill:double', { n: 1 })).toMatchObject({ value: 2 });
    for (const { dataDir } of [home, mill]) writeFileSync(join(dataDir, 'peers.yaml'), 'peers: [');
    expect(await home.run('mill:double', { n: 2 })).toMatchObject({ value: 4 });
  });

  it('over TLS with a private certificate authority', async () => {
    const made = await makeAuthority([], Date.now());
    const tls = { cert: made['server.pem'], key: made['server.key'] };
    const far = await startPeerCluster('far', { tls });
    far.says({ offers, peers: { home: { key: home.key.text } } });
    const peer = { key: far.key.text, url: far.url, patience: '1ms' };
    atHome(peer);
    const untrusted = await home.run('mill:hello', { name: 'Ada' });
    expect(untrusted).toMatchObject({ error: { message: expect.stringContaining('not trusted') } });
    writeFileSync(join(home.dataDir, 'ca.pem'), made['ca.pem']);
    atHome({ ...peer, ca: 'ca.pem', patience: '1m' });
    expect(await home.run('mill:hello', { name: 'Ada' })).toMatchObject({ ok: true });
    await far.close();
  });

  withNats.it('through NATS, within its payload limit', async () => {
    const nats = await startTestNats();
    atMill({}, { gateway: nats.url });
    atHome({ url: nats.url });
    expect(await home.run('mill:double', { n: 21 })).toMatchObject({ value: 42 });
    const large = await home.run('mill:double', { n: 1, more: 'x'.repeat(9_000_000) });
    expect(large).toMatchObject({ error: { code: 'FORWARD_REFUSED' } });
    await nats.close();
  });
});

it('names an https URL in the agent card when a proxy terminates TLS', async () => {
  const gateway = await startGateway({
    dataDir: mill.dataDir,
    host: '127.0.0.1',
    port: 0,
    behindProxy: true,
    extensions: await loadHttpExtensions(),
    warn: () => undefined,
  });
  const { url, close } = valueIn(gateway);
  const card = await (await fetch(`${url}/.well-known/agent-card.json`)).text();
  await close();
  expect(card).toContain(url.replace('http:', 'https:'));
});

it('serves an agent card that an A2A client can read and verify', async () => {
  const card = (await (await fetch(`${mill.url}/.well-known/agent-card.json`)).json()) as AgentCard;
  expect(card.skills.map(({ id }) => id).sort()).toEqual(offers.toSorted());
  const check = verifyAgentCardSignature(async () => ({
    kty: 'OKP',
    crv: 'Ed25519',
    x: mill.key.text,
  }));
  await check(card);
  const quiet = vi.spyOn(console, 'debug').mockImplementation(() => undefined);
  await expect(check({ ...card, name: 'another' })).rejects.toThrow('No valid signatures');
  quiet.mockRestore();
});
