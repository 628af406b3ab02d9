/** `execute` with an idempotency key, over the real run engine on simulated time. */
import { expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { type Failure, failure, type RunId, type TenantId } from '../../../contracts/index.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import {
  type ExecuteRequest,
  type RunEvent,
  reportRun,
  runIdForKey,
  withIdempotencyKeys,
} from '../../../runs/index.ts';
import { memoryJournal } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { startIncarnation } from '../../support/crashed-runs.ts';
import { runOn } from '../../support/virtual-run.ts';

const steps = [{ id: 'a', skill: 'adds', input: '${input.n}' }];
const ORDER: ExecuteRequest = {
  target: { kind: 'plan', plan: { plan: 'p', steps } },
  input: { n: 1 },
  idempotencyKey: 'order-17',
};

function setUp() {
  const time = simulatedTime();
  const journal = memoryJournal(time);
  const outside = {
    done: new Map(),
    once: new Map(),
    refunds: new Map(),
    approvedAtMs: new Map(),
    time,
  };
  const index = new RunIndex(journal, time.timers);
  const { runs, control } = startIncarnation(journal, outside, 'keys', Number.POSITIVE_INFINITY);
  /** Stands for another node that routes to the same owner. Its first lookups fail with `failures`. */
  const caller = (failures: Failure[] = []) => {
    const execute = withIdempotencyKeys({
      execute: (request, onEvent, left) => runs.execute(request, onEvent, left),
      find: async (runId) => failures.shift() ?? reportRun(runId, journal, index),
      follow: control.follow,
      ports: { ...time, random: seededRandom('keys') },
    });
    return (request: ExecuteRequest, events: RunEvent[] = [], left?: AbortSignal) =>
      execute(request, (event) => events.push(event), left);
  };
  const on = <T>(promise: Promise<T>) => runOn(time, promise);
  const count = async () => valueIn(await on(index.search({ limit: 9 }))).length;
  return { caller, on, count };
}

it('derives the run ID that stored runs have', () => {
  expect(runIdForKey('ada', 'order-17')).toBe('run-a0c39ce6f4e51402');
});

it('gives concurrent and later repeats the events and outcome of one run', async () => {
  const { caller, on, count } = setUp();
  const [one, other] = [caller(), caller()];
  const heard: RunEvent[][] = [[], [], [], []];
  const outcomes = await on(
    Promise.all([one, one, other].map((each, at) => each(ORDER, heard[at]))),
  );
  outcomes.push(await on(other(ORDER, heard[3])));
  expect(outcomes[0]).toMatchObject({
    ok: true,
    value: 2,
    runId: runIdForKey('default', 'order-17'),
  });
  for (const outcome of outcomes) expect(outcome).toEqual(outcomes[0]);
  const types = heard.map((events) => events.map(({ type }) => type));
  expect(types[0]).toContain('run.completed');
  for (const each of types) expect(each).toEqual(types[0]);
  expect(await count()).toBe(1);
});

it('attaches to a run that exists before it can be found', async () => {
  const { caller, on } = setUp();
  const first = await on(caller()(ORDER));
  const unseen = [1, 2, 3].map(() => failure('RUN_NOT_FOUND', { runId: first.runId }));
  expect(await on(caller(unseen)(ORDER))).toEqual(first);
});

it('starts nothing when the lookup fails', async () => {
  const { caller, on, count } = setUp();
  const execute = caller([failure('NODE_AWAY', { reason: 'the owner is not responding' })]);
  expect(await on(execute(ORDER))).toMatchObject({ error: { code: 'NODE_AWAY', retryable: true } });
  expect(await count()).toBe(0);
  expect(await on(execute(ORDER))).toMatchObject({ ok: true });
});

it('keeps a key free when its request is rejected, and keeps tenants apart', async () => {
  const { caller, on, count } = setUp();
  const execute = caller();
  const invalid = await on(execute({ ...ORDER, target: { kind: 'plan', plan: {} } }));
  expect(invalid).toMatchObject({ error: { code: 'PLAN_INVALID' } });
  expect(await on(execute(ORDER))).toMatchObject({ value: 2 });
  const other = { ...ORDER, input: { n: 5 }, tenant: 'eve' as TenantId };
  expect(await on(execute(other))).toMatchObject({ value: 6 });
  expect(await count()).toBe(2);
});

it('finishes the run of a caller that left before it started', async () => {
  const { caller, on } = setUp();
  const execute = caller();
  const heard: RunEvent[] = [];
  void execute(ORDER, heard, AbortSignal.abort());
  expect(await on(execute(ORDER))).toMatchObject({ value: 2 });
  expect(heard).toEqual([]);
});

it.each<[string, object, string]>([
  ['another input', { input: { n: 2 } }, 'IDEMPOTENCY_KEY_REUSED'],
  ['other labels', { labels: { team: 'a' } }, 'IDEMPOTENCY_KEY_REUSED'],
  ['a run ID', { runId: 'run-0123456789abcdef' as RunId }, 'ARGUMENT_INVALID'],
  ['an empty key', { idempotencyKey: '' }, 'ARGUMENT_INVALID'],
  ['a key that is a number', { idempotencyKey: 17 }, 'ARGUMENT_INVALID'],
])('rejects a repeat with %s', async (_, change, code) => {
  const { caller, on, count } = setUp();
  const execute = caller();
  await on(execute(ORDER));
  expect(await on(execute({ ...ORDER, ...change }))).toMatchObject({ ok: false, error: { code } });
  expect(await count()).toBe(1);
});
