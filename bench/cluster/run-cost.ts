/**
 * Measures what a run of three sandboxed steps costs as a cluster grows: the CPU time of all nodes,
 * their sandboxes and the nats-server, and the bytes exchanged with NATS. 96 runs are in flight,
 * divided among the nodes. A keyed run is forwarded to its owner unless it happens to be asked there.
 *
 *     node bench/cluster/run-cost.ts [--runs=3000]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { processTreeCpuMs } from '../runs/parts/load.ts';
import { printResult } from './parts/results.ts';
import { startRunNodes } from './parts/run-nodes.ts';

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '3000' },
    rounds: { type: 'string' },
    only: { type: 'string' },
  },
});
const RUNS = Number(values.runs);
const IN_FLIGHT = 96;
/** Each node compiles its own code, so each gets the same warm-up. */
const WARM_UP_EACH = 2_000;
/** Traces are stored half a second after their runs. */
const TRACES_MS = 700;
const CPU_RATIO_MAX = 1.5;
const TRAFFIC_RATIO_MAX = 1.1;

interface Cost {
  readonly cpuMs: number;
  readonly bytes: number;
}

/** The CPU time of this process, which is the proxy, does not count. */
function clusterCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return processTreeCpuMs() - (user + system) / 1_000;
}

async function measure(size: number, isAlone = false): Promise<readonly [Cost, Cost]> {
  const cluster = await startRunNodes();
  for (let at = 0; at < size; at++) await cluster.start({ isAlone });
  if (!isAlone) await cluster.balanced();
  const round = async (each: number, isKeyed: boolean): Promise<Cost> => {
    const [cpuMs, bytes] = [clusterCpuMs(), cluster.natsBytes()];
    await Promise.all(
      cluster.nodes.map((node) =>
        node.call('runs', { count: each, lanes: IN_FLIGHT / size, isKeyed }),
      ),
    );
    await sleep(TRACES_MS);
    return {
      cpuMs: (clusterCpuMs() - cpuMs) / (each * size),
      bytes: (cluster.natsBytes() - bytes) / (each * size),
    };
  };
  await round(WARM_UP_EACH, true);
  const costs = [await round(RUNS / size, false), await round(RUNS / size, true)] as const;
  await cluster.close();
  return costs;
}

const alone = await measure(1, true);
const one = await measure(1);
const three = await measure(3);
for (const [at, kind] of ['run', 'keyed run'].entries()) {
  const [base, single, triple] = [alone[at], one[at], three[at]] as readonly [Cost, Cost, Cost];
  const budget = base.cpuMs * CPU_RATIO_MAX;
  for (const [where, { cpuMs }] of [
    ['no cluster', base],
    ['1 node', single],
    ['3 nodes', triple],
  ] as const)
    printResult({ metric: `CPU per ${kind}, ${where}`, unit: 'ms', value: cpuMs, n: RUNS, budget });
  for (const [where, { bytes }] of [
    ['1 node', single],
    ['3 nodes', triple],
  ] as const)
    printResult({
      metric: `NATS traffic per ${kind}, ${where}`,
      unit: 'B',
      value: bytes,
      n: RUNS,
      budget: single.bytes * TRAFFIC_RATIO_MAX,
    });
}
process.exit(0);
