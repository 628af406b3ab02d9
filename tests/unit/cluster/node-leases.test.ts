/** When the lease of a silent node expires after an outage of the shared state, on virtual time. */
import { expect, it } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { NodeLeases } from '../../../cluster/partitions/node-leases.ts';
import { runLeases } from '../../../cluster/partitions/run-lease.ts';
import { recordingLog } from '../../support/systems.ts';

/** Node `c` falls silent when an outage of 6 s begins. Returns how long after its end the lease expires. */
async function expiryAfterOutage(lostByGossip: readonly string[]): Promise<number> {
  const time = simulatedTime();
  const state = simulatedState(time, seededRandom('leases'));
  let lost: readonly string[] = [];
  const nothing = () => undefined;
  for (const node of ['a', 'b', 'c'])
    new NodeLeases({
      ...runLeases((other) => !lost.includes(other)),
      node,
      state: state.join(node, new SimulatedLife()),
      ports: time,
      log: recordingLog().log,
      own: () => ({ state: 'ready', partitions: [], isRestoring: false }),
      onChange: nothing,
      onInterrupted: nothing,
      onDisconnected: nothing,
    }).start();
  await time.advance(5_000);
  state.cut('c');
  state.setDown(true);
  await time.advance(2_000);
  lost = lostByGossip;
  await time.advance(4_000);
  state.setDown(false);
  let elapsedMs = 0;
  for (; state.has('lease.c') && elapsedMs < 20_000; elapsedMs += 50) await time.advance(50);
  expect([state.has('lease.a'), state.has('lease.b')]).toEqual([true, true]);
  return elapsedMs;
}

it('the lease of a node that gossip has lost runs out during an election', async () => {
  const elapsedMs = await expiryAfterOutage(['c']);
  expect(elapsedMs).toBeGreaterThanOrEqual(500);
  expect(elapsedMs).toBeLessThan(1_250);
});

it('an outage does not count if the observer has lost the majority too', async () => {
  expect(await expiryAfterOutage(['a', 'b', 'c'])).toBeGreaterThanOrEqual(4_000);
});

it('an outage does not count against a node that gossip still sees', async () => {
  expect(await expiryAfterOutage([])).toBeGreaterThanOrEqual(8_000);
});
