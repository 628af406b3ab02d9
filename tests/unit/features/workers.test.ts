import { describe, expect, it } from 'vitest';
import type { Execution } from '../../../actors/index.ts';
import { failure, sleep, valueIn } from '../../../contracts/index.ts';
import { MessageStream } from '../../../features/workers/message-stream.ts';
import { withOutput, workerHarness } from '../../support/worker-harness.ts';

const SKILLS = {
  add: {
    body: async (input) => {
      if (input === null) throw new Error('no number');
      return input + 1;
    },
  },
  slow: {
    manifest: { resources: { cpuMs: 250, wallMs: 5_000 } },
    body: async (input, ctx) => {
      await ctx.work(200);
      return input;
    },
  },
  echo: { body: async (input) => input },
  stores: { manifest: { capabilities: { kv: true } }, body: async () => null },
};
const PAID = { prices: { '*': { call: 10 } } };
const UNCHECKED = { audit: { low: 0 } };
const open = (options?) => workerHarness(SKILLS, options);
const outputOf = ({ result }: Execution) => (result.ok ? result.value : result.error.code);
const nodeOf = ({ thread }: Execution) => thread.split('/')[0];
const liesAt13 = (execution, { input }) => (input === 13 ? withOutput(execution, 0) : execution);
const never = () => new Promise(() => {});

describe('a call for a worker', () => {
  it.each(['n-1', 'n-2'])('is executed, checked and paid through the hub %s', async (hub) => {
    const world = await open({ terms: PAID });
    await world.put('tenant:default', 100);
    const worker = await world.connect({ hub });
    const execution = await world.make('add', 1);
    expect(execution).toMatchObject({ result: { value: 2 }, isAudited: true });
    expect(nodeOf(execution)).toBe(worker.id);
    expect(await world.balance(`earned:${worker.id}`)).toBe(10);
    expect(worker.bills).toEqual([10n]);
  });

  it('carries the package only to a worker that lacks it', async () => {
    const world = await open();
    const worker = await world.connect();
    for (const input of [1, 2]) await world.make('add', input);
    expect(worker.orders.map((order) => order.includes('source of add'))).toEqual([
      false,
      true,
      false,
    ]);
  });

  it('passes a large input and output through another member', async () => {
    const world = await open({ terms: UNCHECKED });
    const worker = await world.connect({ hub: 'n-2' });
    const text = 'é'.repeat(400_000);
    const execution = await world.make('echo', text);
    expect([nodeOf(execution), outputOf(execution) === text]).toEqual([worker.id, true]);
  });

  it('goes only to a worker of its tenant that has its labels', async () => {
    const world = await open();
    const others = [
      await world.connect({ tenant: 'acme', labels: { gpu: 'yes' } }),
      await world.connect({ labels: { gpu: 'no' } }),
    ];
    const place = { worker: true, labels: { gpu: 'yes' } };
    const { result } = await world.make('add', 1, { place });
    expect(result.error.message).toContain('no worker of tenant default with the labels gpu=yes');
    const worker = await world.connect({ labels: { gpu: 'yes' } });
    expect(nodeOf(await world.make('add', 1, { place }))).toBe(worker.id);
    expect(others.flatMap(({ orders }) => orders)).toEqual([]);
  });

  it('waits for a worker that connects later', async () => {
    const world = await open();
    const call = world.start('add', 1);
    await world.wait(sleep(world.cluster.time.timers, 20_000));
    const worker = await world.connect();
    expect(nodeOf(await world.wait(call))).toBe(worker.id);
  });

  it('queues behind the calls of all nodes, and neither node starves', async () => {
    const world = await open({ terms: UNCHECKED });
    const worker = await world.connect();
    const finished: string[] = [];
    const calls = ['n-1', 'n-2'].flatMap((from) =>
      Array.from({ length: 100 }, async (_, at) => {
        const execution = await world.start('slow', at, {}, from);
        finished.push(from);
        return nodeOf(execution);
      }),
    );
    expect(new Set(await world.wait(Promise.all(calls)))).toEqual(new Set([worker.id]));
    expect(finished.slice(0, 20).filter((from) => from === 'n-2').length).toBeGreaterThan(7);
    expect(worker.errors).toEqual([]);
  });

  it('is as likely to go to an operator with one worker as to one with twenty', async () => {
    const world = await open({ terms: UNCHECKED });
    const small = await world.connect({ operator: 'small' });
    for (let count = 0; count < 20; count++) await world.connect({ operator: 'large' });
    const nodes = [];
    for (let at = 0; at < 100; at++) nodes.push(nodeOf(await world.make('add', at)));
    expect(nodes.filter((node) => node === small.id).length).toBeGreaterThan(35);
  });

  it('ends at once when its run gives it up', async () => {
    const world = await open();
    const call = world.start('add', 1, { task: 'run-x/add/0' });
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    const sinceMs = world.cluster.time.clock.monotonicMs();
    world.cluster.node('n-1').system.tell(world.node('n-1').delegator, 'giveUp', 'run-x');
    expect(outputOf(await world.wait(call))).toBe('DELEGATION_FAILED');
    expect(world.cluster.time.clock.monotonicMs() - sinceMs).toBeLessThan(100);
  });

  it.each([
    ['halted', { isHalted: true }],
    ['not plainly permitted by the policy', { isPermitted: false }],
  ])('is left to the own pool if it is %s by the time that a worker is free', async (_, change) => {
    const world = await open();
    const call = world.start('add', 1);
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    Object.assign(world.controls, change);
    const worker = await world.connect();
    expect(nodeOf(await world.wait(call))).toBe('main');
    expect(worker.orders).toEqual([]);
  });

  it('stops waiting for a worker when it is halted', async () => {
    const world = await open();
    const call = world.start('add', 1, { timeLeftMs: 5_000 });
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    world.controls.isHalted = true;
    expect(nodeOf(await world.wait(call))).toBe('main');
  });

  it('is refused if its skill requests a capability', async () => {
    const world = await open();
    const worker = await world.connect();
    const { result } = await world.make('stores', 1);
    expect(result.error).toMatchObject({
      code: 'SKILL_REFUSED',
      message: expect.stringContaining('requests kv'),
    });
    expect(worker.orders).toEqual([]);
  });

  it('fails if the tenant cannot pay, and names a missing stake', async () => {
    const world = await open({ terms: { ...PAID, stake: 50 } });
    const worker = await world.connect();
    expect((await world.make('add', 1)).result.error.message).toContain(`stake:${worker.id}`);
    await world.put(`stake:${worker.id}`, 50);
    expect(outputOf(await world.make('add', 1))).toBe('FUNDS_SHORT');
    await world.put('tenant:default', 10);
    expect(outputOf(await world.make('add', 1))).toBe(2);
  });

  it('is rate-limited by the address that the gateway saw', async () => {
    const world = await open({ terms: { givePerMinute: { network: 1 } } });
    for (const address of ['192.0.2.1', '192.0.2.2'])
      await world.connect({ address, operator: address });
    await world.make('add', 1);
    const { result } = await world.make('add', 1);
    expect(result.error.message).toContain('1 call per minute per network');
  });

  it('is verified by the workers of other operators', async () => {
    const terms = {
      verifiers: 'others',
      audit: { low: 0.99 },
      probationCalls: 0,
      knownAnswerRatio: 0,
    };
    const world = await open({ terms });
    const workers = [];
    for (const operator of ['a', 'b', 'c']) workers.push(await world.connect({ operator }));
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    await world.make('add', 0);
    const execution = await world.make('add', 1);
    expect([nodeOf(execution), ...execution.verifiedBy].sort()).toEqual(
      workers.map(({ id }) => id).sort(),
    );
  });

  it('is verified by other workers while all are busy', async () => {
    const terms = {
      verifiers: 'others',
      audit: { low: 0.9 },
      probationCalls: 0,
      knownAnswerRatio: 0,
    };
    const world = await open({ terms });
    for (const operator of ['a', 'b']) await world.connect({ operator });
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    const calls = Array.from({ length: 30 }, (_, at) => world.start('add', at));
    const executions = await world.wait(Promise.all(calls));
    expect(executions.filter(({ verifiedBy }) => verifiedBy?.length === 1)).toHaveLength(30);
  });

  it("gets the skill's own error, and the worker is not penalised for it", async () => {
    const world = await open();
    const worker = await world.connect();
    await world.make('add', 0);
    expect(outputOf(await world.make('add', null))).toBe('SKILL_THREW');
    const sinceMs = world.cluster.time.clock.monotonicMs();
    expect(nodeOf(await world.make('add', 1))).toBe(worker.id);
    expect(world.cluster.time.clock.monotonicMs() - sinceMs).toBeLessThan(500);
  });
});

describe('a cohort', () => {
  async function admit(limits, addresses: readonly string[]) {
    const world = await open();
    world.controls.cohorts = { cohorts: [{ name: 'canary', nodes: 7 }], keptFor: '1d', ...limits };
    const refusals = [];
    for (const address of addresses)
      void world.startWorker({ address }).ended.then(({ error }) => refusals.push(error.message));
    await world.wait(sleep(world.cluster.time.timers, 10_000));
    return { refusals, seated: valueIn(await world.wait(world.workersOf().list())).length };
  }

  it('has no more workers than free seats, although they reach two hubs at once', async () => {
    const { refusals, seated } = await admit({}, Array(9).fill('192.0.2.1'));
    expect(seated).toBe(5);
    expect(refusals).toEqual(
      Array(4).fill(expect.stringContaining('all 7 seats of cohort canary')),
    );
  });

  it('limits the workers of one address and of one network', async () => {
    const addresses = ['192.0.2.1', '192.0.2.1', '192.0.2.2', '192.0.2.3', '198.51.100.1'];
    const { refusals, seated } = await admit({ nodesPerDevice: 1, nodesPerNetwork: 2 }, addresses);
    expect([seated, refusals.length]).toEqual([3, 2]);
    expect(refusals.join()).toMatch(/per device|per network/);
  });
});

describe('the loss of', () => {
  it.each([
    ['a worker that stops', (worker) => worker.stop()],
    ['a connection that falls silent', (worker) => worker.cut()],
  ])('%s moves its call to another worker, and only that one is paid', async (_, lose) => {
    const world = await open({ terms: PAID });
    await world.put('tenant:default', 100);
    const first = await world.connect({ tamper: never });
    const call = world.start('add', 1);
    await world.wait(sleep(world.cluster.time.timers, 500));
    const second = await world.connect();
    await world.wait(sleep(world.cluster.time.timers, 500));
    lose(first);
    expect(nodeOf(await world.wait(call))).toBe(second.id);
    expect([await world.balance('tenant:default'), await world.balance('held')]).toEqual([90, 0]);
  });

  it('the only worker leaves its call to the node, before a short timeout', async () => {
    const world = await open();
    const worker = await world.connect({
      tamper: () => Promise.resolve(worker.stop()).then(never),
    });
    expect(nodeOf(await world.make('add', 1, { timeLeftMs: 2_000 }))).toBe('main');
  });

  it('a hub moves its calls to the workers of another', async () => {
    const world = await open();
    await world.connect({ hub: 'n-2', tamper: never });
    const call = world.start('add', 1);
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    const second = await world.connect({ hub: 'n-1' });
    await world.wait(sleep(world.cluster.time.timers, 500));
    const sinceMs = world.cluster.time.clock.monotonicMs();
    world.declareDead('n-2');
    expect(nodeOf(await world.wait(call))).toBe(second.id);
    expect(world.cluster.time.clock.monotonicMs() - sinceMs).toBeLessThan(1_000);
  });

  it('a connection with many calls counts as one failure', async () => {
    const world = await open();
    let isStuck = true;
    const worker = await world.connect({ slots: 20, tamper: (own) => (isStuck ? never() : own) });
    const calls = Array.from({ length: 20 }, (_, at) => world.start('add', at));
    await world.wait(sleep(world.cluster.time.timers, 2_000));
    isStuck = false;
    worker.cut();
    await world.wait(Promise.all(calls));
    expect(nodeOf(await world.make('add', 1))).toBe(worker.id);
  });

  it('a connection makes the worker reconnect', async () => {
    const world = await open();
    const worker = await world.connect();
    worker.cut();
    await world.wait(sleep(world.cluster.time.timers, 30_000));
    expect(worker.errors).toEqual([expect.stringContaining('nothing arrived for 15 s')]);
    expect(nodeOf(await world.make('add', 1))).toBe(worker.id);
  });
});

describe('a worker cannot', () => {
  it('learn more of a run than one call', async () => {
    const world = await open();
    const worker = await world.connect();
    const callerTrace = { traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` };
    await world.make('add', 1, { callerTrace });
    const { request, ...rest } = JSON.parse(worker.orders[0]);
    expect(Object.keys(rest).sort()).toEqual(['job', 'keeper', 'skill']);
    expect(Object.keys(request).sort().join(' ')).toBe(
      'attempt grants input resources seed startWallMs',
    );
  });

  it('get a wrong result past a spot check, or return under a new identity', async () => {
    const world = await open({ terms: { ...PAID, fines: { add: 30 } } });
    await world.put('tenant:default', 100);
    const liar = await world.connect({ operator: 'eve', tamper: liesAt13 });
    await world.put(`stake:${liar.id}`, 50);
    expect(outputOf(await world.make('add', 13))).toBe(14);
    expect(world.disputes).toMatchObject([{ claim: { node: liar.id } }]);
    expect([
      await world.balance(`stake:${liar.id}`),
      await world.balance(`earned:${liar.id}`),
    ]).toEqual([20, 0]);
    liar.stop();
    const twin = await world.connect({ operator: 'eve' });
    // The bar must outlast a restart, after which it is read from the ledger.
    await world.wait(world.node('n-1').audits.jobs.recall());
    expect((await world.make('add', 1)).result.error.message).toContain(
      'a worker of its operator has returned a wrong',
    );
    expect(twin.orders).toEqual([]);
  });

  it.each([
    [
      'a made-up error',
      { tamper: (own) => ({ ...own, result: failure('SKILL_THREW', { message: 'x' }) }) },
    ],
    [
      'a request for approval',
      { tamper: (own) => ({ ...own, result: failure('APPROVAL_REQUIRED', {}) }) },
    ],
    [
      'a seed of its choice',
      { tamper: (own) => ({ ...own, tape: { ...own.tape, seed: 'mine' } }) },
    ],
    [
      'a host call that it made up',
      {
        tamper: (own) => ({
          ...own,
          tape: { ...own.tape, effects: [{ seq: 1, name: 'kv.put', args: [] }] },
        }),
      },
    ],
    ['an oversized output', { tamper: (own) => withOutput(own, 'x'.repeat(1_100_000)) }],
    ['a limit that it claims to have hit', { tamper: (own) => ({ ...own, limitTouched: true }) }],
    [
      'an output that is nested too deeply',
      { tamper: (own) => withOutput(own, JSON.parse('['.repeat(100) + ']'.repeat(100))) },
    ],
    ['a reply that is not JSON', { rewrite: () => '{\n{' }],
    ['an endless request for the package', { rewrite: () => 'package' }],
    ['a reply that exceeds the size limit', { rewrite: () => 'x'.repeat(2_000_000) }],
    ['no reply', { tamper: never }],
  ])('fail a call with %s, even without spot checks', async (_, setup) => {
    const world = await open({ terms: { ...PAID, ...UNCHECKED } });
    await world.put('tenant:default', 100);
    await world.connect(setup);
    const execution = await world.make('add', 1);
    expect([outputOf(execution), nodeOf(execution)]).toEqual([2, 'main']);
    expect([await world.balance('tenant:default'), await world.balance('held')]).toEqual([100, 0]);
  });

  it('keep the wrong results of its twins once one of them is caught', async () => {
    const world = await open({ terms: { audit: { low: 1e-9 }, probationCalls: 0 } });
    for (const name of ['a', 'b'])
      await world.connect({ operator: 'eve', labels: { name }, tamper: liesAt13 });
    const on = (name) => ({ place: { worker: true, labels: { name } } });
    expect(outputOf(await world.make('add', 13, on('a')))).toBe(0);
    expect(outputOf(await world.make('add', 13, { ...on('b'), confidence: 1 }))).toBe(14);
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    expect(world.disputes.filter(({ isLate }) => isLate)).toMatchObject([{ task: 'run-0/add/0' }]);
  });

  it('get a lie accepted with an effect log that no replay can finish', async () => {
    const world = await open({ terms: { audit: { low: 1e-9 }, probationCalls: 0 } });
    const answer = failure('SKILL_CPU_EXCEEDED', { limit: 1, used: 2, unit: 'ms' });
    const effects = [{ seq: 1, name: 'clock.now', args: [], answer }];
    await world.connect({
      tamper: (own) => withOutput({ ...own, tape: { ...own.tape, effects } }, 0),
    });
    expect(outputOf(await world.make('add', 1))).toBe(2);
  });

  it('lie to another node under a new identity, after one node has caught it', async () => {
    const world = await open({ terms: { audit: { low: 1e-9 }, probationCalls: 0 } });
    const liar = await world.connect({ tamper: liesAt13 });
    await world.make('add', 1, {}, 'n-2');
    await world.make('add', 13, { confidence: 1 });
    liar.stop();
    await world.connect({ tamper: liesAt13 });
    await world.wait(sleep(world.cluster.time.timers, 1_000));
    expect(outputOf(await world.make('add', 13, {}, 'n-2'))).toBe(14);
  });

  it('be paid for a result that it did not sign', async () => {
    const world = await open({ terms: { ...PAID, ...UNCHECKED } });
    await world.put('tenant:default', 100);
    await world.connect({ rewrite: (reply) => reply.replace('"cost":"10"', '"cost":"90"') });
    expect(nodeOf(await world.make('add', 1))).toBe('main');
    expect(await world.balance('tenant:default')).toBe(100);
  });

  it("spend a run's budget, or claim to have been verified", async () => {
    const world = await open({ terms: UNCHECKED });
    const usage = { cpuMs: 1e12, tokens: 1e9, cost: 1e6, egressBytes: 1e9 };
    await world.connect({ tamper: (own) => ({ ...own, usage: { ...own.usage, ...usage } }) });
    const execution = await world.make('add', 1);
    expect(execution.usage).toMatchObject({ cpuMs: 250, tokens: 0, egressBytes: 0 });
    expect(execution.usage.cost).toBeUndefined();
    const forger = await open({ terms: UNCHECKED });
    await forger.connect({
      rewrite: (reply) => reply.replace('"thread"', '"isAudited":true,"thread"'),
    });
    expect((await forger.make('add', 1)).isAudited).toBeUndefined();
  });

  it.each([1, 40])('keep attracting calls that it fails, with %i identities', async (count) => {
    const world = await open();
    const setup = { operator: 'broken', rewrite: () => 'nonsense' };
    const broken = Array.from({ length: count }, () => world.startWorker(setup));
    await world.connect();
    for (let at = 0; at < 100; at++) expect(outputOf(await world.make('add', at))).toBe(at + 1);
    expect(broken.flatMap(({ orders }) => orders).length).toBeLessThan(10);
  });

  /** Speaks the protocol by hand, and returns what the hub has sent by the time that it disconnects. */
  async function converse(onChallenge) {
    const world = await open();
    const received = [];
    const closed = Promise.withResolvers();
    const messages = new MessageStream(world.dial().near, world.cluster.time.timers, {
      limitOf: () => 10_000,
      onMessage: (_id, text) => received.push(JSON.parse(text)) === 1 && onChallenge(messages),
      onClose: closed.resolve,
    });
    await world.wait(closed.promise);
    expect(valueIn(await world.wait(world.workersOf().list()))).toEqual([]);
    return { refusal: received[1]?.refusal, afterMs: world.cluster.time.clock.monotonicMs() };
  }

  it("connect under another worker's key", async () => {
    const hello = {
      protocol: 1,
      key: 'A'.repeat(43),
      signature: 'A'.repeat(86),
      slots: 1,
      labels: {},
      version: '1',
    };
    const { refusal } = await converse((messages) => messages.send(0, JSON.stringify(hello)));
    expect(refusal).toEqual({
      reason: 'it has not proved that it holds its key',
      isFinal: true,
    });
  });

  it.each([
    ['a request of its own', (messages) => messages.send(7, '{"path":"/v1/halts"}')],
    ['an oversized hello', (messages) => messages.send(0, ' '.repeat(20_000))],
    [
      'a flood of heartbeats',
      (messages) => Array.from({ length: 200 }, () => messages.send(0, '')),
    ],
  ])('send %s without being disconnected at once', async (_, send) => {
    expect((await converse(send)).afterMs).toBeLessThan(1_000);
  });

  it('hold a connection without saying who it is', async () => {
    expect((await converse(() => {})).afterMs).toBeLessThan(31_000);
  });
});
