/** Measures 100 tenants that take turns, against one tenant: with scripts, and with deployed workflows and actors. */
import { contest, type Results, type Session } from '../harness/contest.ts';
import { LOADS, type Load } from './parts/deployments.ts';
import { hostStarts, hostsPssMB } from './parts/hosts.ts';
import { IN_FLIGHT, inTurn, runEachOnce, SUITE, scaled, throughput } from './parts/load.ts';
import { withNode } from './parts/workloads.ts';

function sessionOf({ name, start }: Load): Session {
  const rate = `${name} of 100 tenants, ${IN_FLIGHT} runs in flight`;
  const starts = `${name} of 100 tenants, host starts per tenant`;
  const memory = `${name} of 100 tenants, host memory (PSS) per tenant`;
  const measure = (tenants: number): Promise<Results> =>
    withNode(async (bench): Promise<Results> => {
      const run = await start(bench, tenants);
      await runEachOnce(run, tenants);
      const measured = await throughput(inTurn(run, tenants), 10_000);
      if (tenants === 1) return { [rate]: measured };
      return {
        [rate]: measured,
        [starts]: { value: (await hostStarts(bench.node)) / tenants, n: tenants },
        [memory]: { value: hostsPssMB() / tenants, n: tenants },
      };
    });
  return {
    ...SUITE,
    units: { [rate]: 'runs/s', [starts]: 'starts', [memory]: 'MB' },
    contestants: {
      Skein: () => measure(scaled(100)),
      '1 tenant': () => measure(1),
      budget: async () => ({ [starts]: { value: 1, n: 1 }, [memory]: { value: 30, n: 1 } }),
    },
  };
}

await contest(import.meta.filename, LOADS.map(sessionOf));
