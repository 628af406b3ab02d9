/** Calls of many actors share audit records, and wait only for the first record of a decision. */
import { expect, it } from 'vitest';
import { AUDIT_STREAM, failure, success, valueIn } from '../../../../contracts/index.ts';
import { type AuditFact, AuditWindow, auditActor } from '../../../../sandbox/index.ts';
import { PolicyAgent } from '../../../../sandbox/policy/policy-agent.ts';
import { memoryJournal } from '../../../../store/index.ts';
import { testSystem } from '../../../support/systems.ts';

const callOf = (target: string, more: Partial<AuditFact> = {}, id = 'd'): AuditFact => ({
  decision: {
    id,
    allowed: true,
    risk: 'low',
    determining: [],
    reasons: [],
    policyHash: 'h',
    cached: false,
  },
  request: {
    principal: { name: id, version: '', contentHash: '', tenant: 'default' },
    action: 'api.call',
    resource: { type: 'Operation', id: 'askActor' },
    attributes: {},
  },
  correlationId: target as AuditFact['correlationId'],
  isEffect: true,
  isListable: true,
  ...more,
});
const rooms = (count: number) => Array.from({ length: count }, (_, at) => `room/${at}`);

function recordsOf(facts: readonly AuditFact[]) {
  const window = new AuditWindow();
  const first = facts.flatMap((fact) => window.add(fact, 0).records);
  return [...first, ...window.flush().records];
}

it('names every target with its number of calls, in few records', () => {
  const records = recordsOf([...rooms(1_000), ...rooms(20)].map((room) => callOf(room)));
  const calls = new Map<string, number>();
  for (const { correlationId, count, targets = { [correlationId]: count } } of records) {
    expect(Object.values(targets).reduce((sum, each) => sum + each)).toBe(count);
    for (const [target, each] of Object.entries(targets))
      calls.set(target, (calls.get(target) ?? 0) + each);
  }
  expect(calls).toEqual(new Map(rooms(1_000).map((room, at) => [room, at < 20 ? 2 : 1])));
  expect(records).toHaveLength(10 + 10 + 4);
});

it('lists neither other actions, nor the calls of another key', () => {
  const others = recordsOf(rooms(50).map((room) => callOf(room, { isListable: false })));
  expect(others.map(({ correlationId }) => correlationId)).toEqual(rooms(50));
  const mixed = recordsOf([...rooms(50).map((room) => callOf(room)), callOf('room/40', {}, 'e')]);
  expect(mixed.filter(({ decision }) => decision === 'e')).toMatchObject([
    { correlationId: 'room/40', count: 1 },
  ]);
});

function agentWithReplication() {
  const { system, time } = testSystem();
  const journal = memoryJournal({ clock: time.clock });
  const confirms: PromiseWithResolvers<unknown>[] = [];
  const confirm = () => {
    confirms.push(Promise.withResolvers());
    return confirms.at(-1)?.promise;
  };
  const ignore = () => undefined;
  const args = { journal, replication: { confirm }, onDenied: ignore, onWritten: ignore };
  const audit = system.spawn(auditActor, args as never);
  const agent = new PolicyAgent(system, { policy: audit, audit, approvals: audit });
  const outcomes: string[] = [];
  const call = async (target: string) => {
    agent.audit(callOf(target));
    void agent.confirmAudit().then((isConfirmed) => outcomes.push(`${target} ${isConfirmed}`));
    await time.advance(1);
  };
  const answer = async (result: unknown) => {
    for (const { resolve } of confirms.splice(0)) resolve(result);
    await time.advance(1);
  };
  return { call, answer, outcomes, time, journal };
}

it('holds back a repeat until the first record is replicated, and no longer', async () => {
  const { call, answer, outcomes } = agentWithReplication();
  await call('room/a');
  await call('room/a');
  expect(outcomes).toEqual([]);
  await answer(success(undefined));
  await call('room/a');
  await call('room/b');
  expect(outcomes).toEqual(Array(3).fill('room/a true'));
  await answer(failure('CLUSTER_UNAVAILABLE', { reason: 'no quorum' }));
  await call('room/b');
  expect(outcomes.slice(3)).toEqual(['room/b false']);
  await answer(success(undefined));
  expect(outcomes.slice(4)).toEqual(['room/b true']);
});

it('stores a list of the longest targets unaltered', async () => {
  const { call, time, journal } = agentWithReplication();
  const targets = rooms(300).map((room) => room.padEnd(600, '\x01'));
  for (const target of targets) await call(target);
  await time.advance(1_000);
  const bodies = valueIn(await journal.read(AUDIT_STREAM)).map(({ body }) => Object(body));
  expect(
    bodies
      .flatMap((body) => (body.targets ? Object.keys(body.targets) : body.correlationId))
      .sort(),
  ).toEqual(targets.toSorted());
  expect(bodies.filter((body) => body.altered)).toEqual([]);
});
