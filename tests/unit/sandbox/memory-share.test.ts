/** A compartment is charged for what it keeps, and not for garbage or for the memory of its neighbours. */
import { expect, it } from 'vitest';
import { MemoryShare } from '../../../sandbox/isolate/memory-share.ts';

function host(count) {
  let bytes = 50;
  const shares = Array.from({ length: count }, () => new MemoryShare(() => bytes));
  const run = (at, grows) => {
    for (const other of shares) if (other !== shares[at]) other.leave();
    shares[at].enter();
    bytes += grows;
  };
  const collect = (frees) =>
    MemoryShare.collect(shares, () => {
      bytes -= frees;
    });
  return { run, collect, growth: () => shares.map((share) => Math.round(share.grownBytes())) };
}

it('charges growth to the compartment that executes', () => {
  const { run, growth } = host(2);
  run(0, 10);
  run(1, 30);
  run(0, 5);
  expect(growth()).toEqual([15, 30]);
});

it('does not add up bursts whose garbage was collected while another compartment was current', () => {
  const { run, collect, growth } = host(2);
  for (let burst = 0; burst < 20; burst++) {
    run(0, 3_000);
    run(1, 1_000);
    collect(4_000);
  }
  expect(growth()).toEqual([0, 0]);
});

it('still charges what the collections leave', () => {
  const { run, collect, growth } = host(2);
  for (let burst = 0; burst < 20; burst++) {
    run(0, 3_000);
    run(1, 0);
    collect(2_000);
  }
  expect(growth()[0]).toBeCloseTo(20_000, -2);
});
