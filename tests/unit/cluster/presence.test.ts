/** The records that show a node as dead to those that started after its death. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { type MemberReport, Presence } from '../../../cluster/index.ts';
import {
  EPOCHS_PER_INCARNATION,
  failure,
  type NodeId,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { memoryState } from '../../../store/index.ts';

function setUp() {
  const time = simulatedTime();
  const state = memoryState();
  const nats = { isReachable: true };
  const start = async (self: string): Promise<Presence> => {
    const presence = new Presence({
      self: self as NodeId,
      life: 1,
      clock: time.clock,
      timers: time.timers,
      openState: async () =>
        nats.isReachable
          ? success({ ...state, close: async () => undefined })
          : failure('NATS_FAILED', { url: 'nats://test', reason: 'refused' }),
    });
    await time.advance(10);
    return presence;
  };
  return { time, state, nats, start };
}

const report = (node: string, life: number) =>
  ({ node, incarnation: life * EPOCHS_PER_INCARNATION * 2 ** 24 }) as MemberReport;

it('reports a node that has not left and that gossip does not find in time, until it returns', async () => {
  const { time, start } = setUp();
  await start('n-dead');
  await start('n-alive');
  await (await start('n-left')).leave();
  const observer = await start('n-observer');
  await time.advance(490);
  observer.observe(report('n-alive', 1));
  expect(observer.missing()).toEqual([]);
  await time.advance(3_600_000);
  expect(observer.missing()).toEqual(['n-dead']);
  observer.observe(report('n-dead', 2));
  expect(observer.missing()).toEqual([]);
  expect(observer.discoveryMs()).toBe(500);
});

it('measures no discovery time for members that start later', async () => {
  const { start } = setUp();
  const first = await start('n-first');
  await start('n-second');
  first.observe(report('n-second', 1));
  expect(first.discoveryMs()).toBeUndefined();
});

it('writes its record once NATS is reachable, and again when it is deleted', async () => {
  const { time, state, nats, start } = setUp();
  nats.isReachable = false;
  await start('n-a');
  nats.isReachable = true;
  await time.advance(5_000);
  expect(valueIn(await state.keys(''))).toEqual(['labels.n-a', 'presence.n-a']);
  await state.delete('presence.n-a');
  await time.advance(10);
  expect(valueIn(await state.keys(''))).toEqual(['labels.n-a', 'presence.n-a']);
});
