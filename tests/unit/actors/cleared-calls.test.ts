/** A call of a tool or an actor that the policy has permitted before its start was written. */
import { expect, it } from 'vitest';
import { LocalCalls } from '../../../actors/index.ts';
import { skeinError } from '../../../contracts/index.ts';
import { settled, testSystem } from '../../../entry/testing.ts';
import { defineActor } from '../../../kernel/index.ts';
import { policyActor } from '../../../sandbox/policy/policy-actor.ts';

const CALLER = {
  caller: { manifest: { name: 'flow', version: '1.0.0' }, contentHash: 'c' },
  tenant: 'default',
  correlationId: 'run',
  grants: {},
};

const auditActor = defineActor({
  kind: 'audit',
  initial: (seen) => seen,
  receive: {
    decisions: (seen, { records }) => void seen.records.push(...records),
    confirm: (seen) => ({ ok: ++seen.confirmations > 0 }),
  },
});

async function node(isReplicated) {
  const kit = testSystem({ seed: 1 });
  const state = { generation: 1, halt: undefined, records: [], confirmations: 0 };
  const policy = kit.system.spawn(policyActor, () => ({ kind: 'grants', generation: 1 }));
  const calls = new LocalCalls({
    system: kit.system,
    policy: { policy, audit: kit.system.spawn(auditActor, state), approvals: policy, isReplicated },
    policyGeneration: () => state.generation,
    halted: () => state.halt,
    askActor: async () => ({ ok: true, value: 'answer' }),
  });
  const authorize = (clearance, more = {}) => {
    const call = { ...CALLER, task: 't', abort: new AbortController(), clearance, ...more };
    return settled(kit, calls.authorizeTool('charge', null, call));
  };
  // The first call makes the thread follow the policy.
  await authorize(undefined, { correlationId: 'first' });
  Object.assign(state, { records: [], confirmations: 0 });
  const deny = () => {
    const denied = { kind: 'denied', reason: 'no more', generation: ++state.generation };
    kit.system.tell(policy, 'install', denied);
  };
  const clear = (carrier) => calls.clearTool('charge', { ...CALLER, carrier });
  return Object.assign(state, { kit, calls, authorize, deny, clear });
}

it('leaves its first record to each writer, and waits for no replication', async () => {
  const cluster = await node(true);
  const cleared = ['incarnation 1', 'incarnation 1', 'incarnation 2'].map(cluster.clear);
  expect(cleared.map(({ record }) => record?.count)).toEqual([1, undefined, 1]);
  expect(await cluster.authorize(cleared[0])).toMatchObject({ ok: true });
  expect(cluster).toMatchObject({ records: [], confirmations: 0 });
  await cluster.kit.time.advance(1_000);
  expect(cluster.records).toMatchObject([{ correlationId: 'run', count: 1 }]);
});

it('waits for the replicated audit log if no write can carry its record', async () => {
  const cluster = await node(true);
  expect(await cluster.authorize(cluster.clear(undefined))).toMatchObject({ ok: true });
  expect(cluster).toMatchObject({ records: [{ correlationId: 'run' }], confirmations: 1 });
});

it('is refused if the policy changes during the write', async () => {
  const alone = await node(false);
  const clearance = alone.clear(undefined);
  expect(clearance).toBeDefined();
  alone.deny();
  expect(alone.clear(undefined)).toBeUndefined();
  expect(await alone.authorize(clearance)).toMatchObject({ error: { code: 'POLICY_DENIED' } });
  expect(alone.records.map(({ allowed }) => allowed)).toEqual([true, false]);
});

it('is refused if the tool is halted or the call is cancelled during the write', async () => {
  const alone = await node(false);
  const clearance = alone.clear(undefined);
  const abort = new AbortController();
  abort.abort();
  expect(await alone.authorize(clearance, { abort })).toMatchObject({
    error: { code: 'RUN_CANCELLED' },
  });
  alone.halt = skeinError('HALTED', {
    order: 'o',
    scope: 'charge',
    reason: 'a test',
    by: 'ada',
    atMs: 0,
  });
  expect(await alone.authorize(clearance)).toMatchObject({ error: { code: 'HALTED' } });
});

it('of an actor waits for no replication either, and is cleared only within its grant', async () => {
  const cluster = await node(true);
  const input = { key: 'ada', method: 'add', input: 1 };
  const call = { ...CALLER, grants: { actor: { kinds: ['account'] } }, carrier: 'incarnation 1' };
  expect(cluster.calls.clearActor('vault', input, call)).toBeUndefined();
  const clearance = cluster.calls.clearActor('account', input, call);
  expect(clearance.record.request).toMatchObject({
    action: 'actor.ask',
    attributes: { key: 'ada' },
  });
  const made = { ...call, task: 't', abort: new AbortController(), clearance };
  const answer = await settled(cluster.kit, cluster.calls.actor('account', input, made));
  expect(answer).toEqual({ ok: true, value: 'answer' });
  expect(cluster).toMatchObject({ records: [], confirmations: 0 });
});
