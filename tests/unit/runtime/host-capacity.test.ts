import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { hostCapacityOf } from '../../../runtime/services/host-capacity.ts';

const MIB = 2 ** 20;

it('the memory of the hosts shrinks as the node’s own process grows', async () => {
  const time = simulatedTime();
  let ownMiB = 0;
  const machine = {
    cores: 2,
    tasks: 1_000,
    memoryBytes: 3_000 * MIB,
    ownBytes: () => ownMiB * MIB,
  };
  const capacity = hostCapacityOf({}, { clock: time.clock, machine: () => machine });
  const seen = [];
  for (ownMiB of [300, 600, 1_800, 2_900]) {
    await time.advance(100);
    seen.push([capacity().memoryBytes / MIB, capacity().overflowBytes / MIB]);
  }
  expect(seen).toEqual([
    [1_500, 256],
    [1_500, 100],
    [800, 0],
    [256, 0],
  ]);
  expect(capacity().hosts).toBe(50);
});
