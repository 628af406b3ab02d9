/** Measures what one tenant's sandbox host costs: its start, its memory when idle, and its memory under large values. */
import { setTimeout as delay } from 'node:timers/promises';
import { contest, type Results } from '../harness/contest.ts';
import { childrenWith, processTreeCpuMs, processTreePssKiB } from '../harness/process-tree.ts';
import { type Measured, percentile } from '../harness/statistics.ts';
import { deploymentsOn, KINDS } from './parts/deployments.ts';
import { hostStarts } from './parts/hosts.ts';
import { progress, type Run, SUITE, scaled } from './parts/load.ts';
import { type Bench, scriptsOn, withNode } from './parts/workloads.ts';

const TENANTS = 21;
/** A host frees its garbage after a few idle seconds. */
const IDLE_MS = 12_000;
const LARGE = { tenants: 9, runs: 150, padding: 'x'.repeat(45_000) };

const START = (code: string): string => `${code}, CPU time of a host's start and first run`;
const IDLE = (code: string): string => `${code}, memory (PSS) of an idle host`;
const BUSY = (code: string): string =>
  `${code}, memory (PSS) of a host that passes values of 45 kB`;
const HOSTS = 'deployments, hosts of a tenant with a workflow and three kinds of actor';

const pssMB = (pid: number): number => (processTreePssKiB(pid) * 1_024) / 1e6;
/** The spare hosts are a minority, so the median is that of a tenant's host, with its wrapper processes. */
const medianHost = (read: (pid: number) => number): Measured =>
  percentile(
    childrenWith('host-main').map((pid) => read(pid)),
    0.5,
  );

async function runEach(run: Run, tenants: number, times = 1): Promise<void> {
  for (let index = 0; index < tenants; index++) for (let n = 0; n < times; n++) await run(index);
}

async function whenIdle(code: string, run: Run, tenants: number): Promise<Results> {
  await runEach(run, tenants);
  const start = medianHost(processTreeCpuMs);
  await runEach(run, tenants, KINDS.length);
  progress(`${code}: waiting for the hosts to be idle`);
  await delay(scaled(IDLE_MS));
  return { [START(code)]: start, [IDLE(code)]: medianHost(pssMB) };
}

const scripts = ({ node }: Bench): Promise<Results> =>
  whenIdle('scripts', scriptsOn(node), scaled(TENANTS));

async function deployments(bench: Bench): Promise<Results> {
  const tenants = scaled(TENANTS);
  const results = await whenIdle('deployments', await deploymentsOn(bench, tenants), tenants);
  return { ...results, [HOSTS]: { value: (await hostStarts(bench.node)) / tenants, n: tenants } };
}

/** Reports the largest host after each round, and keeps the largest reading. */
async function underLargeValues(code: string, run: Run): Promise<Results> {
  let value = 0;
  for (let round = 1; round <= scaled(LARGE.runs); round++) {
    await Promise.all(Array.from({ length: LARGE.tenants }, (_, index) => run(index)));
    if (round % 10 !== 0) continue;
    value = Math.max(value, ...childrenWith('host-main').map(pssMB));
    progress(`${code}: ${round} runs of each tenant, ${Math.round(value)} MB`);
  }
  return { [BUSY(code)]: { value, n: LARGE.tenants } };
}

const measure = async (): Promise<Results> => ({
  ...(await withNode(scripts)),
  ...(await withNode(deployments)),
  ...(await withNode(({ node }) => underLargeValues('scripts', scriptsOn(node, LARGE.padding)))),
  ...(await withNode(async (bench) =>
    underLargeValues('deployments', await deploymentsOn(bench, LARGE.tenants, LARGE.padding)),
  )),
});

const GOALS: readonly (readonly [metric: string, unit: string, budget: number])[] = [
  ...['scripts', 'deployments'].flatMap((code) => [
    [START(code), 'ms', 130] as const,
    [IDLE(code), 'MB', 15] as const,
    [BUSY(code), 'MB', 40] as const,
  ]),
  [HOSTS, 'hosts', 1],
];

await contest(import.meta.filename, [
  {
    ...SUITE,
    units: Object.fromEntries(GOALS.map(([metric, unit]) => [metric, unit])),
    contestants: {
      Skein: measure,
      budget: async () =>
        Object.fromEntries(GOALS.map(([metric, , value]) => [metric, { value, n: 1 }])),
    },
  },
]);
