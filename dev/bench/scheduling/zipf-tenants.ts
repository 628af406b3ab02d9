/** Measures more tenants than fit in the hosts' memory, against one tenant. The popularity of the nth tenant is 1/n. */
import { contest, type Results, type Session } from '../harness/contest.ts';
import { LOADS, type Load } from './parts/deployments.ts';
import { hostStarts, hostsPssMB } from './parts/hosts.ts';
import { progress, runEachOnce, SUITE, scaled, throughput } from './parts/load.ts';
import { withNode } from './parts/workloads.ts';

const OPTIONS = { hostMemoryMiB: 4_096 };

/** Returns a function that draws indexes. Every measurement gets the same sequence. */
function zipf(count: number): () => number {
  let total = 0;
  const bounds = Array.from({ length: count }, (_, index) => {
    total += 1 / (index + 1);
    return total;
  });
  // This is the MINSTD generator.
  const modulus = 2 ** 31 - 1;
  let state = 1;
  return () => {
    state = (state * 48_271) % modulus;
    return bounds.findIndex((bound) => bound >= (state / modulus) * total);
  };
}

function sessionOf({ name, start }: Load): Session {
  const rate = `${name} of 1,000 tenants with Zipf popularity, hosts limited to 4 GiB, no failure`;
  const measure = (tenants: number, forMs: number): Promise<Results> =>
    withNode(async (bench) => {
      const run = await start(bench, tenants);
      await runEachOnce(run, tenants);
      const draw = zipf(tenants);
      const measured = await throughput(() => run(draw()), forMs);
      const starts = await hostStarts(bench.node);
      progress(`${starts} host starts; the hosts use ${Math.round(hostsPssMB())} MB`);
      return { [rate]: measured };
    }, OPTIONS);
  return {
    ...SUITE,
    units: { [rate]: 'runs/s' },
    contestants: {
      Skein: () => measure(scaled(1_000), 20_000),
      '1 tenant': () => measure(1, 8_000),
    },
  };
}

await contest(import.meta.filename, LOADS.map(sessionOf));
