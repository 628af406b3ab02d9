/** Generates `docs/internals/benchmarks.md` and its charts from recorded results. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Recorded } from './record.ts';
import { RUNS_METHOD } from './runs-method.ts';
import { barChart, lineChart, seriesIn } from './svg.ts';
import { comparisonTable, seriesTable } from './table.ts';

const FOLDER = 'docs/internals';

/** What each suite measures, in the order of the page. */
const SUITES: Readonly<Record<string, string>> = {
  runs: 'Durable runs of three small steps, with journal, policy, audit log, effect log and tracing. Each step is sandboxed unless the metric says otherwise. The rows "reused context" call a copy of `hello` that sets `reuseContext`. No baseline has a sandbox.',
  scheduling:
    'Many workflow types and tenants on one node with default settings, by default in one round. A run calls a function of the program three times, and a failed run fails the benchmark. Before throughput is measured, each type or tenant runs once, and the load runs for 10 s. Host memory per tenant includes the spare hosts. With deployments, each tenant has a workflow and three kinds of actor, and a call of an actor follows each run. The cost of one host is the median of 21 tenants, or the largest of nine that each pass large values in 150 runs. The quiet tenant runs one script at a time. Its neighbour keeps 600 runs in flight (flood), starts 520 children at once that each wait a second for a tool (fan-out), or keeps 8 endless loops in flight (spin).',
  overload:
    "Runs of three calls to a tool in the benchmark's process, on one node, by default in one round. The capacity is what a system completes for 32 callers that each wait for their run. A client in another process then offers a multiple of it for 10 s without waiting, while a second tenant starts two runs a second. The rate of completed runs is measured until the last of them has finished, and the next multiple follows then. Memory is that of all the server's processes at the end of the 10 s. Skein's client keeps the part of a surge that the node has not accepted yet. Restate's steps are closures without a sandbox, and its tenants are two services.",
  actors:
    "Calls of a durable counter by HTTP, with 32 in flight and a durable write for each. Skein checks the API key and the policy, and writes the audit log. Restate's virtual objects run unsandboxed in a service process. In a cluster, a write must reach two of three servers. Both systems are warmed up for 19 s on one node, and for 44 s on three. The figures for memory, traffic and failover have a fixed budget as their baseline. That of idle traffic is a tenth more than without actors.",
  sandbox:
    'The latency of single calls of a small skill in a confined host process that has just started (`dev/bench/sandbox/first-call.ts`). [Under load](performance.md#the-cost-of-a-run) a call costs less. The isolated-vm baseline runs in the calling process, without confinement or checks.',
  messaging:
    'Actors in one thread. `floor` is a bare mailbox and run queue without bounds, supervision, addresses or deadlines. Erlang runs with one scheduler.',
  threads:
    'Messages between two worker threads. `postMessage` is two bare workers with one call per message.',
  remote:
    'Messages between two processes on one machine, over NATS or a direct link. Each system that uses NATS has its own server. Erlang uses its own distribution, with one scheduler per node.',
  scale:
    'How throughput changes with the number of actors, senders and threads, and with the message size in bytes.',
  codec:
    'Serialisation. Skein is the codec between threads and includes the header and addresses of each message. JSON, msgpackr and v8.serialize encode only the value.',
  cluster:
    'Nodes and gossip members on a real nats-server. Each baseline is a fixed budget, and the files in `dev/bench/cluster/` state their methods. See also [failure detection](cluster.md#membership) and [large numbers of runs](partitions.md).',
  journal:
    'Appends to the journal, against a bare loop of SQLite inserts with the same durability.',
  policy:
    'Decisions of 100 Cedar policies on 1,000 distinct requests. `table` is a lookup specialised for these rules, which gives no explanations.',
  api: 'Reading a finished run over HTTP, and streaming the events of a run of 1,000 calls. Skein checks the API key, tenant and quota, and queries the node in another process. `node:http` returns the same bytes from memory.',
  agents:
    'The resources of a run by class of work (against a run of `hello`), `file_parse` by format, the search of a full agent memory and of large indexes, and model calls to a server that responds immediately. A round of searches has 300 queries of synthetic data, and does not include embedding the query. Embeddings have 512 dimensions, and supplied vectors 128. The heap includes the garbage that earlier calls left in the isolate.',
  accounts:
    'The latency that spot checks, payment and receipts add to a run of one small step on another node, and the throughput of the ledger.',
};

const distinct = (values: readonly string[]): readonly string[] => [...new Set(values)];

function introduction(lines: readonly Recorded[]): string {
  const machines = distinct(lines.map(({ machine }) => machine)).join('; and on ');
  return `# Benchmarks

<!-- Generated from dev/bench/recorded.json by \`npm run bench -- --report\`. Do not edit. -->

This page has measurements of throughput, latency and memory, with their method.

Measured on ${machines}. Each suite names the commit at which it was measured, and its command, which needs a checkout of the repository.

Results are medians, by default of five rounds in which Skein and its baselines take turns. A range is the lowest and the
highest sample, which for five independent rounds is a 94% confidence interval of the median.
A ratio is Skein's median divided by the baseline's. A result without a range was measured once or did not vary.
Higher is better for rates, and lower for times and sizes. Ratios vary by 10 to 40% between runs, and by up to half in
the shortest benchmarks. Absolute results on a shared virtual machine vary by a factor of two or more, so compare only within a row.

| For | See |
| --- | --- |
| memory and disk sizing, and what the costs consist of | [performance](performance.md) |
| failure detection, failover and partitions | [cluster internals](cluster.md#membership) |
| crashes, redeploys, halts, attacks and spot checks | [drills](drills.md) |
| simulator speed and planted bugs | [simulation](simulation.md) |`;
}

function conditionsOf({ suite, isPacked, rounds, commit, machine, loadBefore }: Recorded): string {
  const flags = `${isPacked ? ' --packed' : ''}${rounds ? ` --rounds=${rounds}` : ''}`;
  const [processor] = machine.split(', ');
  const load =
    loadBefore === undefined ? '' : `, load average ${loadBefore.toFixed(1)} before the run`;
  return `\`npm run bench -- ${suite}${flags}\` at commit ${commit}, on ${processor}${load}.`;
}

/** States the conditions once if all rows share them, and otherwise wherever they change. */
function provenance(lines: readonly Recorded[]): string {
  const changes = lines
    .map((line) => ({ metric: line.metric, conditions: conditionsOf(line) }))
    .filter(({ conditions }, at, all) => conditions !== all[at - 1]?.conditions);
  return changes
    .map(({ metric, conditions }) =>
      changes.length === 1 ? conditions : `- From the row "${metric}": ${conditions}`,
    )
    .join('\n');
}

function section(suite: string, description: string, lines: readonly Recorded[]): string {
  return [
    `## ${suite}`,
    `${description} [Chart](benchmarks/${suite}.svg).`,
    provenance(lines),
    suite === 'scale' ? seriesTable(seriesIn(lines)) : comparisonTable(lines),
    ...(suite === 'runs' ? [RUNS_METHOD] : []),
  ].join('\n\n');
}

function chartOf(suite: string, lines: readonly Recorded[]): string {
  if (suite === 'scale') return lineChart(lines);
  if (suite !== 'overload') return barChart(lines);
  const points = lines.filter(({ metric }) => metric.includes(', at '));
  return lineChart(points, {
    baseline: 'Restate',
    axis: 'offered load, as a multiple of the capacity',
  });
}

/** Returns the contents of the page and its charts, by path from the repository root. */
export function reportFiles(lines: readonly Recorded[]): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  const parts = [introduction(lines)];
  for (const [suite, description] of Object.entries(SUITES)) {
    const own = lines.filter((line) => line.suite === suite);
    if (own.length === 0) continue;
    parts.push(section(suite, description, own));
    files.set(`${FOLDER}/benchmarks/${suite}.svg`, chartOf(suite, own));
  }
  return files.set(`${FOLDER}/benchmarks.md`, `${parts.join('\n\n')}\n`);
}

export function writeReport(root: string, lines: readonly Recorded[]): void {
  for (const [path, text] of reportFiles(lines)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
}
