/** The log lines of failed turns, their grouping by cause, and the recent turns of an actor. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { defineVirtualActor, type TurnReport } from '../../../cluster/index.ts';
import {
  CAUSES_PER_TENANT,
  FailureLog,
  LINES_PER_CAUSE,
} from '../../../cluster/virtual-actors/failure-log.ts';
import {
  RECENT_ACTORS,
  RECENT_TURNS,
  RecentTurns,
} from '../../../cluster/virtual-actors/recent-turns.ts';
import { skeinError, stackOf, turnsAfter, valueIn } from '../../../contracts/index.ts';
import { failedTurnsIn } from '../../../runtime/index.ts';
import { recordingLog } from '../../support/systems.ts';
import { answer, world } from '../../support/virtual-world.ts';

const threw = (at: string, message = 'no') =>
  skeinError('SKILL_THREW', { skill: 'cart', name: 'Error', message, at, stack: `at ${at}` });

const reportOf = (facts: Partial<TurnReport> = {}): TurnReport => ({
  address: 'skein://cart/acme%2Fada',
  tenant: 'acme',
  kind: 'cart',
  key: 'ada',
  method: 'add',
  version: 'shop@1',
  cause: 'call',
  attempt: 1,
  error: threw('cart.ts:3:1'),
  startedAtMs: 0,
  elapsedMs: 1,
  correlationId: undefined,
  ...facts,
});

function logging() {
  const time = simulatedTime();
  const { log, lines } = recordingLog();
  const failures = new FailureLog(log, time.clock, time.timers);
  const add = (count: number, factsOf: (at: number) => Partial<TurnReport> = () => ({})) => {
    for (let at = 0; at < count; at++) failures.add(reportOf(factsOf(at)));
  };
  const stored = () =>
    lines.map(({ message, fields }) =>
      JSON.parse(JSON.stringify({ ...fields, message, time: '2027-01-01T00:00:00.000Z' })),
    );
  const causes = (filter = {}) => failedTurnsIn(stored(), { sinceMs: 0, ...filter }).causes;
  return { time, lines, failures, add, causes };
}

it('counts the lines that a flood suppresses, and still logs the first of another cause', async () => {
  const { time, lines, failures, add, causes } = logging();
  add(1_000, (at) => ({ key: `k${at}`, error: threw('cart.ts:3:1', `no user ${'x'.repeat(at)}`) }));
  add(1, () => ({ method: 'pay', error: threw('cart.ts:9:1') }));
  expect(lines).toHaveLength(LINES_PER_CAUSE + 1);
  expect(failures.pending()).toMatchObject([{ suppressed: 1_000 - LINES_PER_CAUSE }]);
  await time.advance(60_000);
  expect(lines).toHaveLength(LINES_PER_CAUSE + 2);
  expect(failures.pending()).toEqual([]);
  add(1);
  expect(causes()).toMatchObject([
    { tenant: 'acme', method: 'add', version: 'shop@1', at: 'cart.ts:3:1', count: 1_001 },
    { method: 'pay', count: 1, stack: 'at cart.ts:9:1', examples: [{ key: 'ada' }] },
  ]);
  expect(causes({ tenant: 'other' })).toEqual([]);
  expect(causes({ key: 'k7' })).toMatchObject([{ count: 1 }]);
});

it("bounds a tenant's causes without hiding those of another tenant", () => {
  const { failures, add, causes } = logging();
  add(1_000, (at) => ({ method: `m${at}` }));
  add(1, () => ({ tenant: 'other' }));
  failures.flush();
  expect(causes({ tenant: 'acme' })).toHaveLength(CAUSES_PER_TENANT + 1);
  expect(causes()[0]).toMatchObject({ kind: '*', count: 1_000 - CAUSES_PER_TENANT });
  expect(causes({ tenant: 'other' })).toMatchObject([{ kind: 'cart', count: 1 }]);
});

it('groups numbered reminders by their handler', () => {
  const { add, causes } = logging();
  add(40, (at) => ({ cause: 'reminder', method: `close.${at}` }));
  expect(causes()).toMatchObject([{ method: 'close', count: 40 }]);
});

it('lists no refusal as a failure, and logs a real failure after any number of them', () => {
  const { lines, failures, add, causes } = logging();
  const refusals = [
    skeinError('TENANT_SUSPENDED', { tenant: 'acme', isDeleting: false }),
    skeinError('OVERLOADED', { reason: 'busy' }),
    skeinError('LEASE_LOST', { key: 'k', reason: 'moved' }),
  ];
  for (const error of refusals) add(500, (at) => ({ error, method: `m${at}` }));
  add(2);
  failures.flush();
  expect(lines.filter(({ level }) => level === 'warn')).toHaveLength(2);
  expect(causes()).toMatchObject([{ code: 'SKILL_THREW', count: 2 }]);
});

it('logs one line for a failed call, reminder or message of a plain actor, with its source line', async () => {
  const { actors, run, time, lines } = await world();
  const fail = () => {
    throw new Error('broken');
  };
  const door = defineVirtualActor({
    kind: 'door',
    initial: () => ({}),
    receive: {
      fail,
      erase: (_state, _payload, ctx) => ctx.erase(),
      start: (_state, _payload, ctx) => {
        ctx.remind('later', { afterMs: 10 });
        ctx.send({ kind: 'door', key: 'other' }, 'fail');
      },
    },
    reminders: { later: fail },
  });
  valueIn(await run(actors.register(door)));
  await run(actors.get(door, 'k').ask('fail'));
  answer(await run(actors.get(door, 'k').ask('start')));
  await time.advance(700);
  const warnings = lines.filter(({ level }) => level === 'warn');
  const at = expect.stringMatching(/^failed-turns\.test\.ts:\d+:\d+$/);
  expect(warnings.map(({ message }) => message)).toEqual(Array(3).fill('turn failed'));
  expect(
    warnings.map(({ fields }) => fields).sort((a, b) => a.trigger.localeCompare(b.trigger)),
  ).toMatchObject([
    { trigger: 'call', kind: 'door', key: 'k', method: 'fail', code: 'ACTOR_FAILED', at },
    { trigger: 'message', key: 'other', method: 'fail', attempt: 1, delayMs: 1_000 },
    { trigger: 'reminder', key: 'k', method: 'later', attempt: 1, delayMs: 1_000 },
  ]);
  const turns = async () =>
    valueIn(await run(actors.queries.inspect('door', 'k'))).recentTurns.map(({ method, error }) => [
      method,
      error?.code,
    ]);
  expect(await turns()).toEqual([
    ['fail', 'ACTOR_FAILED'],
    ['start', undefined],
    ['later', 'ACTOR_FAILED'],
  ]);
  answer(await run(actors.get(door, 'k').ask('erase')));
  expect(await turns()).toEqual([]);
});

it('shows the methods that wait in a mailbox', async () => {
  const { actors, run, time } = await world();
  const { promise, resolve } = Promise.withResolvers<void>();
  const receive = { hold: () => promise, first: () => 1, second: () => 2 };
  const slow = defineVirtualActor({ kind: 'slow', initial: () => ({}), receive });
  valueIn(await run(actors.register(slow)));
  answer(await run(actors.get(slow, 'k').ask('first')));
  const asked = Object.keys(receive).map((type) => actors.get(slow, 'k').ask(type));
  await time.advance(100);
  const inspected = valueIn(await run(actors.queries.inspect('slow', 'k')));
  expect(inspected).toMatchObject({ queued: 2, mailbox: ['first', 'second'] });
  resolve();
  await run(Promise.all(asked));
});

it('keeps a bounded number of turns and actors, and tells a follower how many it has missed', () => {
  const recent = new RecentTurns();
  const { address } = reportOf();
  recent.add(reportOf());
  const [seen] = recent.of(address);
  for (let at = 0; at < 3 * RECENT_ACTORS; at++) {
    recent.add(reportOf({ address: `other-${at}`, tenant: 'other' }));
    recent.add(reportOf());
  }
  const { turns, missed } = turnsAfter(seen, recent.of(address));
  expect([turns.length, missed]).toEqual([RECENT_TURNS, 3 * RECENT_ACTORS - RECENT_TURNS]);
  expect(turnsAfter(turns.at(-2), turns)).toEqual({ turns: turns.slice(-1), missed: 0 });
  expect(recent.of('other-0')).toEqual([]);
  recent.deleteTenant('acme');
  expect(recent.of(address)).toEqual([]);
  expect(recent.of(`other-${3 * RECENT_ACTORS - 1}`)).toHaveLength(1);
});

it("leaves the paths of the node's machine out of a stack", () => {
  const frames = [
    'add (src/cart.ts:3:1)',
    'x (/srv/a.js:1:1)',
    'file:///srv/b.js:1:1',
    'node:vm:1:1',
  ];
  const stack = ['Error: no', ...frames].join('\n    at ');
  const error = skeinError('SKILL_THREW', { skill: 'cart', name: 'Error', message: 'no', stack });
  expect(stackOf(error)).toBe('Error: no\n    at add (src/cart.ts:3:1)');
});
