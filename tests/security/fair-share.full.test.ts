/**
 * A tenant that floods a node with calls is queued behind other tenants and cannot fill the queue.
 */

import { expect, it } from 'vitest';
import type { SimulatedSkill } from '../../chaos/environment/index.ts';
import { LIMITS, type TenantId } from '../../contracts/index.ts';
import { settled } from '../../entry/testing.ts';
import { delegationHarness, only } from '../support/delegation-harness.ts';

const slow: SimulatedSkill = async (_input, { work }) => {
  await work(20);
  return 'slow';
};
const quick: SimulatedSkill = async () => 'quick';

it('another tenant is served promptly and its calls are not refused', async () => {
  const world = await delegationHarness({ slow: { body: slow }, quick: { body: quick } });
  const call = (skill: string, tenant: string, at: number) =>
    world.call('n-1', skill, {
      tenant: tenant as TenantId,
      place: only('n-1'),
      task: `${tenant}/${at}/0`,
    });
  const ends = { served: 0, refused: 0 };
  // One tenant may use half of the queue.
  const flood = Array.from({ length: LIMITS.waitingCalls / 2 + 100 }, async (_, at) => {
    const answer = await call('slow', 'mallory', at);
    if (answer.kind === 'answered' && answer.value.result.ok) ends.served++;
    else ends.refused++;
  });
  await world.cluster.advance(100);
  expect(ends.refused).toBeGreaterThan(0);
  for (const [at, tenant] of ['alice', 'bob'].entries()) {
    const before = ends.served;
    const answer = await settled(world.cluster, call('quick', tenant, at), { withinMs: 10_000 });
    expect(answer).toMatchObject({ value: { result: { ok: true, value: 'quick' } } });
    expect(ends.served - before).toBeLessThan(20);
  }
  await settled(world.cluster, Promise.all(flood), { withinMs: 600_000 });
  expect(ends.served).toBeGreaterThanOrEqual(LIMITS.waitingCalls / 2);
});
