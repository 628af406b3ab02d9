/** Slot assignment when the calls of some skills are always blocked or always computing. */
import { expect, it } from 'vitest';
import type { SimulatedSkill } from '../../../chaos/environment/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { WAIT } from '../../../sandbox/capabilities/call-table.ts';
import { settled } from '../../../testing.ts';
import { delegationHarness } from '../../support/delegation-harness.ts';

const blocking: SimulatedSkill = async (_input, { call }) => call(WAIT, 4_000);
const quick: SimulatedSkill = async () => 'done';
const HERE = { place: { labels: { name: 'n-1' } } };

it('blocked calls share slots, and another skill gets a slot although none is ever idle', async () => {
  // There is one skill for each slot.
  const names = ['a', 'b', 'c', 'd'];
  const { call, cluster } = await delegationHarness({
    ...Object.fromEntries(names.map((name) => [name, { body: blocking }])),
    quick: { body: quick },
  });
  let inFlight = 0;
  let most = 0;
  let isOver = false;
  const again = async (name: string): Promise<void> => {
    while (!isOver) {
      most = Math.max(most, ++inFlight);
      await call('n-1', name, HERE);
      inFlight--;
    }
  };
  for (let lane = 0; lane < 40; lane++) {
    void again(names[lane % names.length] as string);
    await cluster.advance(100);
  }
  expect(most).toBe(40);
  const answer = await settled(cluster, call('n-1', 'quick', HERE), { withinMs: 10_000 });
  expect(answer).toMatchObject({ kind: 'answered', value: { result: { value: 'done' } } });
  isOver = true;
  await cluster.advance(10_000);
  expect(inFlight).toBe(0);
});

it('a skill that computes forever in all slots does not starve another', async () => {
  const { call, cluster } = await delegationHarness({
    endless: {
      body: async (_input, { work }) => {
        await work(60_000);
        return null;
      },
    },
    quick: { body: quick },
  });
  const resources = { ...DEFAULT_RESOURCES, cpuMs: 60_000 };
  for (let each = 0; each < 8; each++) {
    void call('n-1', 'endless', { ...HERE, resources });
    await cluster.advance(500);
  }
  const answer = await settled(cluster, call('n-1', 'quick', HERE), { withinMs: 3_000 });
  expect(answer).toMatchObject({ kind: 'answered', value: { result: { value: 'done' } } });
});
