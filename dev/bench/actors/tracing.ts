/**
 * Measures what tracing costs actor calls. One node runs for each setting, and the client calls them in turns of a
 * second, so that a change in the machine's speed affects all alike. The collector discards what it receives. Each
 * figure is the median ratio to the node that traces nothing.
 *
 *     node dev/bench/actors/tracing.ts [--rounds=30]
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';
import { sleep } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { median } from '../harness/statistics.ts';
import { type Counter, type Deployment, measure } from './parts/load.ts';
import { startSkein } from './parts/skein.ts';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '30' } } });
const rounds = Number(values.rounds);
const WORKLOAD = { name: '100 keys', keys: 100 };
const [WARM_UP_MS, TURN_MS] = [10_000, 2_000];
/** A node exports once a second, and must not do so in the next node's turn. */
const DRAIN_MS = 1_200;
const print = (text: string): boolean => process.stderr.write(`${text}\n`);

const collector = createServer((request, response) =>
  request.resume().on('end', () => response.end()),
);
await once(collector.listen(0, '127.0.0.1'), 'listening');
const endpoint = `http://127.0.0.1:${(collector.address() as AddressInfo).port}/v1/traces`;
const exported = { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: endpoint };
const sampled = { OTEL_TRACES_SAMPLER: 'parentbased_traceidratio' };
const SETTINGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'no tracing': { OTEL_SDK_DISABLED: 'true' },
  'no export': {},
  '1 % exported': { ...exported, ...sampled, OTEL_TRACES_SAMPLER_ARG: '0.01' },
  '10 % exported': { ...exported, ...sampled, OTEL_TRACES_SAMPLER_ARG: '0.1' },
  'all exported': exported,
};

async function startWith(variables: Readonly<Record<string, string>>): Promise<Deployment> {
  Object.assign(process.env, variables);
  const deployment = await startSkein(1);
  for (const name of Object.keys(variables)) delete process.env[name];
  return deployment;
}

const nodes: { name: string; deployment: Deployment; counter: Counter; rates: number[] }[] = [];
try {
  for (const [name, variables] of Object.entries(SETTINGS)) {
    print(`${name}: warming up`);
    const deployment = await startWith(variables);
    const counter = deployment.counters[0] as Counter;
    nodes.push({ name, deployment, counter, rates: [] });
    await measure(counter, WORKLOAD, WARM_UP_MS);
  }
  for (let round = 1; round <= rounds; round++) {
    for (const { counter, rates } of round % 2 === 0 ? nodes : nodes.toReversed()) {
      rates.push((await measure(counter, WORKLOAD, TURN_MS)).value);
      await sleep(realPorts.timers, DRAIN_MS);
    }
    print(
      `Round ${round} of ${rounds}: ${nodes.map(({ rates }) => rates.at(-1)).join(', ')} calls/s`,
    );
  }
  const untraced = nodes[0]?.rates ?? [];
  for (const { name, rates } of nodes) {
    const ratio = median(rates.map((rate, at) => rate / (untraced[at] ?? Number.NaN)));
    print(`${name.padEnd(16)}${median(rates).toFixed(0).padStart(7)} calls/s  ${ratio.toFixed(3)}`);
  }
} finally {
  for (const { deployment } of nodes) await deployment.end();
  collector.closeAllConnections();
  collector.close();
}
