/** Several nodes share the permits of one tool, on virtual time. */
import { expect, it } from 'vitest';
import { SimulatedLife, seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, sleep, success } from '../../../contracts/index.ts';
import { memoryCounters } from '../../../entry/test-kit/workflows/memory-counters.ts';
import { CallLimiter } from '../../../runs/index.ts';
import { ReplicaDirectory } from '../../../runs/tools/replica-directory.ts';
import { memoryKeyValue } from '../../../store/index.ts';

function cluster(limits, { lossRatio = 0 } = {}) {
  const time = simulatedTime();
  const random = seededRandom('permits');
  const [values, counters] = [memoryKeyValue(time.clock), memoryCounters(time.clock)];
  const dependency = { owner: 'default', name: 'work', limits, isRemote: true };
  const calls = [];
  const limiters = [];
  const busy = { now: 0, most: 0 };
  let count = 0;
  function startNode(node) {
    const life = new SimulatedLife();
    const timers = {
      after: (delayMs, fire) => time.timers.after(delayMs, () => life.act(fire)),
      immediate: (fire) => time.timers.immediate(() => life.act(fire)),
    };
    const limiter = new CallLimiter({
      system: { node, clock: time.clock, timers, random },
      values,
      report: async (...report) => {
        await sleep(timers, 1);
        const answer = random.next() >= lossRatio && (await counters(...report));
        return (random.next() >= lossRatio && answer) || failure('NODE_AWAY', { reason: 'lost' });
      },
      wake: async () => false,
      announce: (owner) => limiters.map((each) => each.holds.load(owner)),
      stopping: new AbortController().signal,
    });
    limiters.push(limiter);
    const call = ({ tenant = 'default', input = null, forMs = 100, outcome, runStartMs } = {}) => {
      const request = { dependency, id: `call-${++count}`, tenant, attempt: 1, input, runStartMs };
      let hasStarted = false;
      const look = () => {
        if (hasStarted || limiter.check(request, () => timers.immediate(look))) return;
        hasStarted = true;
        const permit = limiter.take(request);
        calls.push({ node, tenant, input, atMs: time.clock.monotonicMs() });
        busy.most = Math.max(busy.most, ++busy.now);
        permit.start();
        time.timers.after(forMs, () => {
          busy.now--;
          life.act(() => {
            permit.report(outcome);
            permit.release();
          });
        });
      };
      look();
    };
    return { call, kill: () => life.die() };
  }
  const mostWithin = (periodMs) =>
    Math.max(
      ...calls.map(
        ({ atMs: from }) =>
          calls.filter(({ atMs }) => atMs >= from && atMs < from + periodMs).length,
      ),
    );
  return { time, calls, busy, mostWithin, nodes: ['a', 'b', 'c'].map(startNode) };
}

const times = (count, act) => Array.from({ length: count }, (_, at) => act(at));

it.each([0, 0.2])(
  'three nodes stay within both limits, and make every call, if %d of their messages are lost',
  async (lossRatio) => {
    const limits = { concurrency: { limit: 3 }, rateLimit: { limit: 5, per: '1s' } };
    const { time, nodes, calls, busy, mostWithin } = cluster(limits, { lossRatio });
    for (const { call } of nodes) times(15, () => call());
    await time.advance(lossRatio === 0 ? 10_500 : 60_000);
    expect([calls.length, busy.most, mostWithin(1_000)]).toEqual([45, 3, 5]);
  },
);

it('a node with a backlog starves neither another node nor another tenant', async () => {
  const { time, nodes, calls } = cluster({ concurrency: { limit: 1 } });
  times(50, () => nodes[0].call());
  await time.advance(250);
  nodes[1].call();
  nodes[2].call({ tenant: 'quiet' });
  await time.advance(1_000);
  expect(new Set(calls.slice(0, 7).map(({ node }) => node)).size).toBe(3);
});

it('the call of an older run overtakes a backlog of newer runs', async () => {
  const { time, nodes, calls } = cluster({ concurrency: { limit: 1 } });
  times(50, (at) => nodes[0].call({ runStartMs: 1_000 + at }));
  await time.advance(50);
  nodes[0].call({ runStartMs: 1, input: 'older' });
  await time.advance(1_000);
  expect(calls.findIndex(({ input }) => input === 'older')).toBe(1);
});

it('the calls of a node that has died count until its runs can have failed over, and no longer', async () => {
  const { time, nodes, calls } = cluster({ concurrency: { limit: 1 } });
  nodes[0].call({ forMs: 15_000 });
  await time.advance(100);
  nodes[0].kill();
  nodes[1].call();
  await time.advance(19_000);
  expect(calls).toHaveLength(1);
  await time.advance(2_000);
  expect(calls).toHaveLength(2);
});

it('a new key does not wait behind hundreds of keys that have no room', async () => {
  const { time, nodes, calls } = cluster({ rateLimit: { limit: 1, per: '1h', key: 'id' } });
  times(600, (at) => nodes[0].call({ input: { id: at % 300 } }));
  await time.advance(3_000);
  expect(calls).toHaveLength(300);
  nodes[0].call({ input: { id: 'new' } });
  await time.advance(20);
  expect(calls).toHaveLength(301);
});

it('a Retry-After that one node receives delays the calls of the others', async () => {
  const { time, nodes, calls } = cluster(undefined);
  nodes[1].call();
  nodes[0].call({ outcome: { kind: 'retryAfter', delayMs: 5_000 } });
  await time.advance(200);
  nodes[1].call();
  await time.advance(4_800);
  expect(calls).toHaveLength(2);
  await time.advance(200);
  expect(calls).toHaveLength(3);
});

it('a node of an earlier release is offered only the tools without limits', async () => {
  const time = simulatedTime();
  const offer = { tools: { free: {}, limited: { concurrency: { limit: 1 } } } };
  let accepted: typeof offer | undefined;
  const directory = new ReplicaDirectory({
    system: { node: 'new', timers: time.timers },
    own: () => [{ id: 'replica', connection: 1, state: 'ready', load: 0, offer }],
    others: () => ['old'],
    call: async (_node, _method, [{ offer: sent }]) => {
      if (sent?.tools.limited)
        return failure('ARGUMENT_INVALID', { argument: 'request', found: '', expected: '' });
      accepted = sent ?? accepted;
      return success(accepted ? [] : ['replica']);
    },
    onChange: () => undefined,
    onTick: () => undefined,
  });
  await directory.announce();
  expect(accepted.tools).toEqual({ free: {} });
});
