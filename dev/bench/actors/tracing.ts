/**
 * Measures what tracing costs actor calls. The speed of a shared machine varies by more than that cost, so a node
 * that traces and one that does not are loaded at the same time, and the figure is the median ratio of their CPU time
 * per call. A saturated node loses at most that much throughput, because the client and the sandbox need no more.
 * The node that starts first needs more CPU time whatever its settings, so each order is measured once.
 *
 *     node dev/bench/actors/tracing.ts [--rounds=11]
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';
import { median } from '../harness/statistics.ts';
import { type Counter, measure } from './parts/load.ts';
import { type SkeinDeployment, startSkein } from './parts/skein.ts';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '11' } } });
const rounds = Number(values.rounds);
const WORKLOAD = { name: '100 keys', keys: 100 };
const [WARM_UP_MS, ROUND_MS] = [15_000, 2_000];
const print = (text: string): boolean => process.stderr.write(`${text}\n`);

const collector = createServer((request, response) =>
  request.resume().on('end', () => response.end()),
);
await once(collector.listen(0, '127.0.0.1'), 'listening');
const endpoint = `http://127.0.0.1:${(collector.address() as AddressInfo).port}/v1/traces`;
const exported = { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: endpoint };
const sampled = { OTEL_TRACES_SAMPLER: 'parentbased_traceidratio' };
type Variables = Readonly<Record<string, string>>;
const UNTRACED = { OTEL_SDK_DISABLED: 'true' };
const SETTINGS: Readonly<Record<string, Variables>> = {
  'no tracing, as a control': UNTRACED,
  'no export': {},
  '1 % exported': { ...exported, ...sampled, OTEL_TRACES_SAMPLER_ARG: '0.01' },
  '10 % exported': { ...exported, ...sampled, OTEL_TRACES_SAMPLER_ARG: '0.1' },
  'all exported': exported,
};

async function startWith(variables: Variables): Promise<SkeinDeployment> {
  Object.assign(process.env, variables);
  const deployment = await startSkein(1);
  for (const name of Object.keys(variables)) delete process.env[name];
  return deployment;
}

/** Returns the node's CPU time per call of the sandboxed counter, in microseconds. */
async function costOf({ counters, cpuMs }: SkeinDeployment, forMs: number): Promise<number> {
  const { request, ...counter } = counters[0] as Counter;
  let calls = 0;
  const counted: Counter['request'] = (...args) => {
    calls++;
    return request(...args);
  };
  const beforeMs = await cpuMs();
  await measure({ ...counter, request: counted }, WORKLOAD, forMs);
  return (1_000 * ((await cpuMs()) - beforeMs)) / calls;
}

/** Returns the CPU time per call of the first node, divided by that of the second. */
async function ratioOf(first: Variables, second: Variables): Promise<number> {
  const nodes = [await startWith(first), await startWith(second)];
  const costsIn = (forMs: number) => Promise.all(nodes.map((node) => costOf(node, forMs)));
  try {
    await costsIn(WARM_UP_MS);
    const ratios: number[] = [];
    for (let round = 1; round <= rounds; round++) {
      const [one = 0, other = 0] = await costsIn(ROUND_MS);
      print(`  Round ${round} of ${rounds}: ${one.toFixed(0)} and ${other.toFixed(0)} µs per call`);
      ratios.push(one / other);
    }
    return median(ratios);
  } finally {
    for (const node of nodes) await node.end();
  }
}

for (const [name, variables] of Object.entries(SETTINGS)) {
  const asFirst = await ratioOf(variables, UNTRACED);
  const asSecond = 1 / (await ratioOf(UNTRACED, variables));
  const [mean, ...orders] = [Math.sqrt(asFirst * asSecond), asFirst, asSecond].map((ratio) =>
    ratio.toFixed(3),
  );
  print(`${name}: ${mean} times the CPU time of no tracing (${orders.join(' and ')})`);
}
collector.closeAllConnections();
collector.close();
