import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type CallSite, nodesFor } from '../../../actors/delegation/placement.ts';
import { verifierActor } from '../../../actors/index.ts';
import { sandboxOf } from '../../../actors/skill/skill-actor.ts';
import type { SimulatedSkill } from '../../../chaos/environment/index.ts';
import type { MemberReport } from '../../../cluster/index.ts';
import {
  BUILT_IN_HASHES,
  type Json,
  LIMITS,
  type NodeId,
  outageBeforeEffect,
} from '../../../contracts/index.ts';
import { settled } from '../../../entry/testing.ts';
import type { ActorRef } from '../../../kernel/index.ts';
import { packageOf } from '../../../skills/index.ts';
import { delegationHarness, only } from '../../support/delegation-harness.ts';

const add: SimulatedSkill = async (input) => (input as number) + 1;
const never: SimulatedSkill = () => new Promise(() => undefined);
const pay: SimulatedSkill = async (_input, { call, work }) => {
  await call('http.request', { url: 'http://bank.test/pay', method: 'POST', body: '1' });
  await work(50);
  return 'paid';
};
const count: SimulatedSkill = async (_input, { call }) => {
  const before = ((await call('kv.get', 'n')) as number | null) ?? 0;
  await call('kv.set', 'n', before + 1);
  return before + 1;
};

type Place = NonNullable<CallSite['place']>;
type Harness = Awaited<ReturnType<typeof delegationHarness>>;

async function outcome(harness: Harness, asked: ReturnType<Harness['call']>, withinMs = 60_000) {
  const answer = await settled(harness.cluster, asked, { withinMs });
  if (answer.kind !== 'answered') throw new Error(answer.error.message);
  const { result, thread } = answer.value;
  return result.ok ? { value: result.value, thread } : { code: result.error.code, thread };
}

const countsOf = async (harness: Harness, name: string) => {
  const node = harness.node(name);
  const asked = harness.cluster.node(name).system.ask(node.delegator, 'counts', undefined);
  const answer = await settled(harness.cluster, asked, { withinMs: 1_000 });
  return answer.kind === 'answered' ? answer.value : undefined;
};

describe('a skill call', () => {
  it('is accepted by another node although its own would reuse a context', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const asked = harness.call('n-1', 'add', {
      input: 1,
      place: only('n-2'),
      mayReuseContext: true,
    });
    expect(await outcome(harness, asked)).toMatchObject({ value: 2 });
  });

  it('continues on a former owner of its run, which abandons only its own calls', async () => {
    const slow: SimulatedSkill = async (input, { work }) => work(200).then(() => input);
    const harness = await delegationHarness({ slow: { body: slow } }, { cores: 1 });
    const { system } = harness.cluster.node('n-2');
    const send = (from: string, step: string) =>
      harness.call(from, 'slow', { input: step, task: `run/${step}/0`, place: only('n-2') });
    await outcome(harness, send('n-2', 'first'));
    const sandbox = await settled(harness.cluster, sandboxOf(system, 0));
    const steps = ['a', 'b', 'c', 'd', 'e', 'f'];
    const delegated = steps.map((step) => send('n-1', step));
    await harness.cluster.advance(50);
    const own = send('n-2', 'own');
    await harness.cluster.advance(5);

    system.tell(harness.node('n-2').pool, 'giveUp', 'run');
    sandbox.value.giveUp('run');

    expect(await outcome(harness, own)).not.toHaveProperty('value');
    for (const [at, asked] of delegated.entries())
      expect(await outcome(harness, asked)).toEqual({ value: steps[at], thread: 'n-2/main' });
  });

  it('runs on its own node by default', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    expect(await outcome(harness, harness.call('n-1', 'add', { input: 1 }))).toEqual({
      value: 2,
      thread: 'main',
    });
    expect(await countsOf(harness, 'n-1')).toMatchObject({ offered: 0 });
  });

  it('waits for members that its node has not discovered yet', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const undiscovered = harness.members.get('n-2') as MemberReport;
    harness.members.delete('n-2');
    const asked = harness.call('n-1', 'add', { input: 1, place: only('n-2') });
    await harness.cluster.advance(1_000);
    harness.members.set('n-2', undiscovered);
    expect(await outcome(harness, asked)).toEqual({ value: 2, thread: 'n-2/main' });
  });

  it('runs where its step places it', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const done = await outcome(
      harness,
      harness.call('n-1', 'add', { input: 1, place: only('n-3') }),
    );
    expect(done).toEqual({ value: 2, thread: 'n-3/main' });
    const away = harness.call('n-1', 'add', { input: 2, place: { elsewhere: true } });
    expect((await outcome(harness, away)).thread).toMatch(/^n-[23]\/main$/);
    expect(await countsOf(harness, 'n-1')).toMatchObject({ accepted: 2, completed: 2, failed: 0 });
  });

  it('goes to a node that has the skill', async () => {
    const harness = await delegationHarness({ add: { body: add, on: ['n-2'] } });
    const { system } = harness.cluster.node('n-1');
    const found = system.ask(harness.node('n-1').delegator, 'find', 'add');
    const answer = await settled(harness.cluster, found, { withinMs: 5_000 });
    if (answer.kind !== 'answered' || !answer.value.ok) throw new Error('not found');
    const skill = answer.value.value;
    expect(skill.source).toBe('');
    const done = await outcome(harness, harness.call('n-1', 'add', { skill, input: 4 }));
    expect(done).toEqual({ value: 5, thread: 'n-2/main' });
  });

  it('of a built-in skill goes to a node that has that version from another release', async () => {
    const [former, current] = BUILT_IN_HASHES['hello@1.0.0'].slice(-2);
    const hello = { body: add, on: ['n-2'], contentHash: current };
    const harness = await delegationHarness({ hello });
    const found = harness.cluster
      .node('n-1')
      .system.ask(harness.node('n-1').delegator, 'find', 'hello');
    const { value: held } = (await settled(harness.cluster, found, { withinMs: 5_000 })).value;
    const skill = { ...held, contentHash: former };
    const asked = harness.call('n-1', 'hello', { skill, input: 1, place: { elsewhere: true } });
    const done = await settled(harness.cluster, asked, { withinMs: 60_000 });
    expect(done).toMatchObject({ value: { result: { value: 2 }, thread: 'n-2/main' } });
    expect(await countsOf(harness, 'n-1')).toMatchObject({ completed: 1, failed: 0 });
  });

  it('is not sent to a node that has the same version with different content', async () => {
    const harness = await delegationHarness({ add: { body: add, on: ['n-1', 'n-2'] } });
    const { system } = harness.cluster.node('n-3');
    const found = system.ask(harness.node('n-3').delegator, 'find', 'add');
    const answer = await settled(harness.cluster, found, { withinMs: 5_000 });
    if (answer.kind !== 'answered' || !answer.value.ok) throw new Error('not found');
    const skill = packageOf(answer.value.value.manifest, 'source of another release');
    const asked = harness.call('n-1', 'add', { skill, input: 1, place: { elsewhere: true } });
    const refused = JSON.stringify(await settled(harness.cluster, asked, { withinMs: 60_000 }));
    expect(refused).toContain('DELEGATION_FAILED');
    expect(refused).toContain('n-2 has add@1.0.0 with different content');
    expect(refused).toContain('n-3 does not have the skill');
    expect(await countsOf(harness, 'n-1')).toMatchObject({ offered: 0 });
  });

  it('goes to a node with capacity when its own is busy', async () => {
    const harness = await delegationHarness({ never: { body: never }, add: { body: add } });
    const busy = [1, 2].map(() => harness.call('n-1', 'never'));
    await harness.cluster.advance(10);
    const done = await outcome(harness, harness.call('n-1', 'add', { input: 1 }));
    expect(done.thread).toMatch(/^n-[23]\/main$/);
    await settled(harness.cluster, Promise.all(busy), { withinMs: 20_000 });
  });

  it('uses the key-value store of the requesting node, wherever it runs', async () => {
    const harness = await delegationHarness({ count: { body: count } });
    const on = (name: string) => harness.call('n-1', 'count', { place: only(name), seed: name });
    expect(await outcome(harness, on('n-2'))).toMatchObject({ value: 1, thread: 'n-2/main' });
    expect(await outcome(harness, on('n-3'))).toMatchObject({ value: 2, thread: 'n-3/main' });
    expect(await outcome(harness, on('n-1'))).toMatchObject({ value: 3, thread: 'main' });
  });

  it('is retried on another node with the same idempotency key when its node dies', async () => {
    const harness = await delegationHarness({
      pay: { body: pay, manifest: { effects: 'idempotent' } },
    });
    const asked = harness.call('n-1', 'pay', { place: { elsewhere: true } });
    await untilPaid(harness, 1);
    const first = harness.requests[0]?.node as string;
    harness.cluster.crash(first);
    await harness.cluster.advance(10);
    harness.declareDead(first);
    const done = await outcome(harness, asked, 5_000);
    expect(done.value).toBe('paid');
    expect(done.thread).not.toContain(first);
    expect(harness.requests.map(({ key }) => key)).toEqual(['"run/pay/0/1"', '"run/pay/0/1"']);
    expect(await countsOf(harness, 'n-1')).toMatchObject({ lost: 1, completed: 1 });
  });

  it('is not retried if it may run at most once, and its outcome is reported as unknown', async () => {
    const harness = await delegationHarness({ pay: { body: pay, manifest: { effects: 'once' } } });
    const asked = harness.call('n-1', 'pay', { place: { elsewhere: true } });
    await untilPaid(harness, 1);
    harness.cluster.crash(harness.requests[0]?.node as string);
    harness.declareDead(harness.requests[0]?.node as string);
    expect(await outcome(harness, asked, 5_000)).toMatchObject({ code: 'DELEGATION_UNKNOWN' });
    expect(await countsOf(harness, 'n-1')).toMatchObject({ unknown: 1, failed: 0, completed: 0 });
    await harness.cluster.advance(30_000);
    expect(harness.requests).toHaveLength(1);
  });

  it.for([false, true])(
    'reports an outage if its node has died unnoticed (used before: %s)',
    async (isUsed) => {
      const harness = await delegationHarness({ add: { body: add } });
      const call = (task: string) =>
        outcome(harness, harness.call('n-1', 'add', { input: 1, task, place: only('n-2') }));
      if (isUsed) await call('first');
      harness.cluster.crash('n-2');
      expect(await call('second')).toMatchObject({ code: 'NODE_AWAY' });
    },
  );

  it('skips draining nodes, and reports an outage with their reasons when all are', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    harness.node('n-2').takesWork = false;
    const away = () => harness.call('n-1', 'add', { input: 1, place: { elsewhere: true } });
    expect((await outcome(harness, away())).thread).toBe('n-3/main');
    harness.node('n-3').takesWork = false;
    const answer = await settled(harness.cluster, away(), { withinMs: 10_000 });
    expect(answer).toMatchObject({ value: { result: { error: { code: 'NODE_AWAY' } } } });
    expect(JSON.stringify(answer)).toMatch(
      /n-2: the node is draining; .*node n-3: |n-3: the node is draining; .*node n-2: /,
    );
  });

  it('goes to the next node when the accepting node starts draining before the task arrives', async () => {
    const harness = await delegationHarness({ pay: { body: pay, manifest: { effects: 'once' } } });
    let asked = 0;
    for (const name of ['n-2', 'n-3'])
      Object.defineProperty(harness.node(name), 'takesWork', { get: () => ++asked !== 2 });
    const done = harness.call('n-1', 'pay', { place: { elsewhere: true } });
    expect(await outcome(harness, done, 5_000)).toMatchObject({ value: 'paid' });
    expect(harness.requests).toHaveLength(1);
    expect(await countsOf(harness, 'n-1')).toMatchObject({ refused: 1, completed: 1, lost: 0 });
  });

  it('can reach only the key-value store of the requesting node', async () => {
    const reads: SimulatedSkill = (_input, { call }) => call('kv.get', 'token');
    const harness = await delegationHarness({ reads: { body: reads } });
    const { system } = harness.cluster.node('n-1');
    const target = harness.node('n-2');
    for (const store of [target.kv, harness.node('n-3').kv]) {
      const { skill, tenant, task = '', ...request } = harness.invocation('reads');
      const { manifest, contentHash } = skill;
      const named = { name: manifest.name, version: manifest.version, contentHash };
      const offer = { task, tenant, skill: named };
      const far = system.refAt(target.delegate.address);
      if (!far.ok) throw new Error(far.error.message);
      const { grants, resources, seed, startWallMs, attempt, input } = request;
      const text = JSON.stringify({ grants, resources, seed, startWallMs, attempt, input });
      const ask = (type: string, payload: unknown) =>
        settled(harness.cluster, system.ask(far.value, type, payload), { withinMs: 5_000 });
      expect(await ask('offer', offer)).toMatchObject({ value: { ok: true } });
      const answer = await ask('perform', { ...offer, request: text, kv: store });
      expect(JSON.stringify(answer)).toContain('a store or budget of another node');
    }
  });

  it('names the labels that no node has', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const reasonAt = async (place: Place) => {
      const asked = harness.call('n-1', 'add', { input: 1, place });
      const answer = await settled(harness.cluster, asked, { withinMs: 5_000 });
      return JSON.stringify(answer);
    };
    expect(await reasonAt({ labels: { zone: 'x', name: 'n-2' } })).toContain(
      'no available node has the labels zone=x, name=n-2',
    );
    for (const name of ['n-2', 'n-3']) harness.members.delete(name);
    expect(await reasonAt({ elsewhere: true })).toContain('no other node is available');
  });

  it('is rejected by a node at capacity, and accepted again later', async () => {
    const harness = await delegationHarness({ pay: { body: pay } }, { tasksMax: 1 });
    const at = (name: string, task: string) =>
      outcome(harness, harness.call('n-1', 'pay', { place: only(name), task }));
    const [first, second] = await Promise.all([at('n-2', 'first'), at('n-2', 'second')]);
    expect([first, second]).toEqual([
      { value: 'paid', thread: 'n-2/main' },
      { code: 'DELEGATION_FAILED', thread: '' },
    ]);
    for (const task of ['third', 'fourth', 'fifth'])
      expect(await at('n-2', task)).toMatchObject({ value: 'paid' });
  });

  it('is verified by separate tasks on several nodes', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const { system } = harness.cluster.node('n-1');
    const pool = harness.node('n-1').delegator;
    const verifier = system.spawn(verifierActor, { pool });
    const invocation = harness.invocation('add', { input: 1, place: { elsewhere: true } });
    const first = await settled(harness.cluster, system.ask(pool, 'invoke', invocation), {
      withinMs: 5_000,
    });
    if (first.kind !== 'answered') throw new Error(first.error.message);
    const verify = { replicas: 5, quorum: 5 };
    const request = {
      step: 'add',
      verify,
      invocation,
      execution: first.value,
      cpuMs: 10_000,
    };
    const verdict = await settled(harness.cluster, system.ask(verifier, 'verify', request), {
      withinMs: 5_000,
    });
    expect(verdict).toMatchObject({ value: { agreeing: 5, result: { value: 2 } } });
  });

  it('runs once when it is offered twice under one name', async () => {
    const harness = await delegationHarness({
      pay: { body: pay, manifest: { effects: 'idempotent' } },
    });
    const twice = [1, 2].map(() => harness.call('n-1', 'pay', { place: only('n-2') }));
    for (const asked of twice)
      expect(await outcome(harness, asked)).toMatchObject({ value: 'paid' });
    expect(harness.requests).toHaveLength(1);
  });

  it.each(['idempotent', 'once'])('resumes after an outage, with effects: %s', async (effects) => {
    let isDown = true;
    const harness = await delegationHarness(
      { count: { body: count, manifest: effects === 'once' ? {} : { effects } } },
      {
        storeOf: (store) => ({
          ...store,
          get: async (...args) => (isDown ? outageBeforeEffect('no quorum') : store.get(...args)),
        }),
      },
    );
    const resumes = { effects: [], logBytes: 0 };
    const resume = () =>
      outcome(harness, harness.call('n-1', 'count', { place: only('n-2'), resumes }));
    expect(await resume()).toMatchObject({ code: 'NODE_AWAY' });
    isDown = false;
    expect(await resume()).toMatchObject({ value: 1 });
    expect(await resume()).toMatchObject({ value: 1 });
  });

  it('is not repeated after a failure of its own', async () => {
    const body: SimulatedSkill = async (input, ctx) => {
      await pay(input, ctx);
      throw new Error('declined');
    };
    const harness = await delegationHarness({ pay: { body, manifest: { effects: 'idempotent' } } });
    const send = () => outcome(harness, harness.call('n-1', 'pay', { place: only('n-2') }));
    expect(await send()).toMatchObject({ code: 'SKILL_THREW' });
    expect(await send()).toMatchObject({ code: 'SKILL_THREW' });
    expect(harness.requests).toHaveLength(1);
  });

  it('does not get the cached result of a task with the same name and a different input', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const on = (from: string, input: number) =>
      outcome(harness, harness.call(from, 'add', { input, place: only('n-2'), task: 'run/add/0' }));
    expect(await on('n-3', 100)).toMatchObject({ value: 101 });
    expect(await on('n-1', 1)).toMatchObject({ value: 2 });
  });

  it('releases the reservation of a task whose result was cached', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const again = () => harness.call('n-1', 'add', { input: 1, place: only('n-2') });
    for (let time = 0; time < LIMITS.delegatedTasks + 5; time++)
      expect(await outcome(harness, again())).toMatchObject({ value: 2 });
  });

  it('exposes only the keys of its own skill and tenant to other nodes', async () => {
    const gates: ActorRef[] = [];
    const harness = await delegationHarness({ count: { body: count } });
    const seen = harness.cluster.node('n-2').system;
    const asked = harness.call('n-1', 'count', { place: only('n-2') });
    expect(await outcome(harness, asked)).toMatchObject({ value: 1 });
    for (const cell of harness.cluster.node('n-1').system.cells.list())
      if (cell.definition?.kind === 'kv-gate') gates.push(cell.ref);
    const [gate] = gates;
    if (!gate) throw new Error('no key-value proxy was started');
    const get = async (space: string) => {
      const far = seen.refAt(gate.address);
      if (!far.ok) throw new Error(far.error.message);
      const asking = seen.ask(far.value, 'get', { space, key: 'n' });
      const answer = await settled(harness.cluster, asking, { withinMs: 5_000 });
      return answer.kind === 'answered' ? answer.value : answer;
    };
    expect(await get('skill/default/count')).toMatchObject({ ok: true, value: { value: 1 } });
    for (const space of ['skill/other/count', 'skill/default/pay', ''])
      expect(await get(space)).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
  });

  it('passes any JSON value in both directions', async () => {
    const echo: SimulatedSkill = async (input) => input;
    const harness = await delegationHarness({ echo: { body: echo } });
    const deep = JSON.parse(`${'['.repeat(50)}{"$actor":1}${']'.repeat(50)}`) as Json;
    const done = await outcome(
      harness,
      harness.call('n-1', 'echo', { input: deep, place: only('n-2') }),
    );
    expect(done).toEqual({ thread: 'n-2/main', value: deep });
  });

  it('fails at once on a malformed task or offer', async () => {
    const harness = await delegationHarness({ add: { body: add } });
    const { delegate } = harness.node('n-2');
    const { system } = harness.cluster.node('n-1');
    const nonsense = system.ask(delegate, 'perform', { task: 'x' });
    const answer = await settled(harness.cluster, nonsense, { withinMs: 5_000 });
    expect(answer).toMatchObject({ kind: 'unknown', error: { code: 'ACTOR_FAILED' } });
    const offered = system.ask(delegate, 'offer', { task: '', skill: 7 });
    expect(await settled(harness.cluster, offered, { withinMs: 5_000 })).toMatchObject({
      value: { ok: false, error: { code: 'DELEGATION_REFUSED' } },
    });
  });
});

describe('a spot check', () => {
  const lie: SimulatedSkill = async (input) => (input as number) + 2;
  const ask = async (harness: Harness, times: number, node = 'n-2') => {
    const values: unknown[] = [];
    for (let time = 0; time < times; time++) {
      const wanted = { input: 1, task: `run/add/${values.length}`, place: only(node) };
      const done = await outcome(harness, harness.call('n-1', 'add', wanted));
      values.push('value' in done ? done.value : done.code);
    }
    return values;
  };

  it('rejects a wrong result, and sends no more calls to the node that returned it', async () => {
    const harness = await delegationHarness(
      { add: { body: add, instead: { 'n-2': lie } } },
      { auditPercent: 1 },
    );
    expect(await ask(harness, 3)).toEqual([
      'ANSWER_DOUBTED',
      'DELEGATION_FAILED',
      'DELEGATION_FAILED',
    ]);
    const away = { input: 1, place: { elsewhere: true } };
    for (const task of ['a', 'b', 'c', 'd'])
      expect(await outcome(harness, harness.call('n-1', 'add', { ...away, task }))).toEqual({
        value: 2,
        thread: 'n-3/main',
      });
    expect(await countsOf(harness, 'n-1')).toMatchObject({
      doubted: 1,
      wrong: [{ node: 'n-2', skill: 'add@1.0.0' }],
    });
  });

  it('tries the next node after a wrong result, and checks it too', async () => {
    const unpaid: SimulatedSkill = async () => 'paid twice';
    const skill = { body: pay, manifest: { effects: 'idempotent' as const } };
    const harness = await delegationHarness(
      { pay: { ...skill, instead: { 'n-2': unpaid, 'n-3': unpaid } } },
      { auditPercent: 100 },
    );
    const done = await outcome(harness, harness.call('n-1', 'pay', { place: { elsewhere: true } }));
    expect(done.code).toBe('ANSWER_DOUBTED');
    expect(harness.requests).toEqual([]);
    expect(await countsOf(harness, 'n-1')).toMatchObject({ checked: 2, doubted: 2 });
  });

  it("checks all of a node's first results, and then a sample", async () => {
    const harness = await delegationHarness({ add: { body: add } }, { auditPercent: 20 });
    expect(await ask(harness, 110)).toEqual(Array(110).fill(2));
    const { checked = 0, doubted } = (await countsOf(harness, 'n-1')) ?? {};
    expect(doubted).toBe(0);
    expect(checked).toBeGreaterThanOrEqual(20);
    expect(checked).toBeLessThanOrEqual(45);
  });

  it('repeats no side effect, and checks nothing unless it is enabled', async () => {
    const skills = { pay: { body: pay, manifest: { effects: 'idempotent' as const } } };
    for (const [auditPercent, checked] of [
      [100, 1],
      [0, 0],
    ] as const) {
      const harness = await delegationHarness(skills, { auditPercent });
      const done = await outcome(harness, harness.call('n-1', 'pay', { place: only('n-2') }));
      expect(done).toEqual({ value: 'paid', thread: 'n-2/main' });
      expect(harness.requests).toHaveLength(1);
      expect(await countsOf(harness, 'n-1')).toMatchObject({ checked });
    }
  });

  it('bars a node only for the skill that was wrong, and checks all its other results', async () => {
    const skills = { add: { body: add }, odd: { body: add, instead: { 'n-2': lie } } };
    const harness = await delegationHarness(skills, { auditPercent: 1 });
    const wanted = { input: 1, place: only('n-2') };
    expect(await ask(harness, 20)).toEqual(Array(20).fill(2));
    const { checked: before = 0 } = (await countsOf(harness, 'n-1')) ?? {};
    expect(before).toBeLessThan(15);
    expect((await outcome(harness, harness.call('n-1', 'odd', wanted))).code).toBe(
      'ANSWER_DOUBTED',
    );
    expect(await ask(harness, 10)).toEqual(Array(10).fill(2));
    // The count includes the results that were accepted unchecked.
    expect(await countsOf(harness, 'n-1')).toMatchObject({ checked: 31, doubted: 1 });
  });

  it('does not blame a node for a nondeterministic skill', async () => {
    let times = 0;
    const moody: SimulatedSkill = async () => times++;
    const harness = await delegationHarness({ moody: { body: moody } }, { auditPercent: 100 });
    const done = await outcome(harness, harness.call('n-1', 'moody', { place: only('n-2') }));
    expect(done.code).toBe('ANSWER_DOUBTED');
    expect(await countsOf(harness, 'n-1')).toMatchObject({ doubted: 1, wrong: [] });
  });
});

describe('a message from another node', () => {
  it('cannot end the tasks that are running here', async () => {
    const harness = await delegationHarness({ never: { body: never }, add: { body: add } });
    const stuck = harness.call('n-1', 'never', { place: only('n-2') });
    await harness.cluster.advance(500);
    const { system } = harness.cluster.node('n-3');
    const { delegate, delegator } = harness.node('n-2');
    for (let time = 0; time < 3; time++) {
      system.tell(delegate, 'ended', {});
      system.tell(delegator, 'endedHere', {});
    }
    const counts = system.ask(delegate, 'counts', undefined);
    const answer = await settled(harness.cluster, counts, { withinMs: 1_000 });
    expect(answer).toMatchObject({ value: { active: 1 } });
    await settled(harness.cluster, stuck, { withinMs: 20_000 });
  });

  it('cannot substitute one skill for another', async () => {
    const harness = await delegationHarness({ add: { body: add, on: ['n-2'] } });
    const find = async (wanted: string) => {
      const { system } = harness.cluster.node('n-1');
      const asked = system.ask(harness.node('n-1').delegator, 'find', wanted);
      const answer = await settled(harness.cluster, asked, { withinMs: 5_000 });
      return answer.kind === 'answered' && answer.value.ok;
    };
    expect(await find('add@^1')).toBe(true);
    harness.node('n-2').heldInstead = 'add';
    expect(await find('pay')).toBe(false);
    expect(await find('add@^2')).toBe(false);
    expect(await find('add@1.0.0')).toBe(true);
  });
});

async function untilPaid(harness: Harness, times: number): Promise<void> {
  for (let step = 0; harness.requests.length < times; step++) {
    if (step > 5_000) throw new Error('no payment was made');
    await harness.cluster.advance(1);
  }
}

describe('node selection', () => {
  const member = (node: string, facts: Partial<MemberReport['facts']> = {}): MemberReport => ({
    node: node as NodeId,
    by: node as NodeId,
    status: 'alive',
    incarnation: 1,
    facts: { labels: {}, load: 0, wire: [1, 1], state: 'ready', skills: '', ...facts },
  });
  const site = (given: Partial<CallSite>): CallSite => ({
    self: 'n-0' as NodeId,
    members: [member('n-0')],
    task: 'task',
    place: undefined,
    canRunHere: true,
    isBusyHere: false,
    avoid: [],
    ...given,
  });

  it('excludes nodes that are draining, dead or lack a label, and busy nodes when only offloading', () => {
    const members = [
      member('n-0'),
      member('n-1', { state: 'draining' }),
      { ...member('n-2'), status: 'dead' as const },
      member('n-3', { labels: { zone: 'b' } }),
      member('n-4', { load: 0.9 }),
    ];
    expect(nodesFor(site({ members, isBusyHere: true }))).toEqual(['n-3', 'n-0']);
    expect(nodesFor(site({ members, place: { labels: { zone: 'b' } } }))).toEqual(['n-3']);
    expect(nodesFor(site({ members, place: { labels: { zone: 'c' } } }))).toEqual([]);
    expect([...nodesFor(site({ members, canRunHere: false }))].sort()).toEqual(['n-3', 'n-4']);
  });

  it('spreads tasks, is stable for one task, and puts suspected and avoided nodes last', async () => {
    const members = ['n-0', 'n-1', 'n-2', 'n-3'].map((node) => member(node));
    const firsts = new Set<string | undefined>();
    await fc.assert(
      fc.property(fc.string(), fc.constantFrom('n-1', 'n-2', 'n-3'), (task, last) => {
        const away = { task, members, place: { elsewhere: true } };
        const order = nodesFor(site(away));
        firsts.add(order[0]);
        expect(order).toEqual(nodesFor(site({ ...away, members: members.toReversed() })));
        expect(nodesFor(site({ ...away, avoid: [last as NodeId] })).at(-1)).toBe(last);
        const seen = members.map((each) =>
          each.node === last ? { ...each, status: 'suspect' as const } : each,
        );
        expect(nodesFor(site({ ...away, members: seen })).at(-1)).toBe(last);
      }),
    );
    expect([...firsts].sort()).toEqual(['n-1', 'n-2', 'n-3']);
  });
});
