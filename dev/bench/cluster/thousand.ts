/**
 * Measures a large cluster on one nats-server: the time from the last start until all members know
 * each other, the cost of an idle member, and the time until every survivor has detected that 5% of
 * the members failed at once. Progress goes to stderr.
 * A few processes host all members. Each member verifies a signature of every other, which for
 * 1,000 members takes two cores more than a minute, and members that lack CPU time declare each
 * other dead. `--members` therefore defaults to 50 per core, and at most 1,000.
 *
 *     node dev/bench/cluster/thousand.ts [--members=1000] [--processes=4] [--spread=300]
 */
import { cpus } from 'node:os';
import { parseArgs } from 'node:util';
import { percentile } from '../harness/statistics.ts';
import { nowMs, until } from './parts/clock.ts';
import { MemberHosts } from './parts/member-hosts.ts';
import { printResult } from './parts/results.ts';

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: String(Math.min(1_000, 50 * cpus().length)) },
    processes: { type: 'string', default: '4' },
    /** The interval between two starts, in milliseconds. */
    spread: { type: 'string', default: '300' },
    rounds: { type: 'string' },
    only: { type: 'string' },
  },
});
const members = Number(values.members);
const KILLED = Math.round(members / 20);
/** A start costs a handshake with every member. Two slow cores need over 100 ms for 100 of them. */
const SPREAD_MS = Number(values.spread) * members;
const MEET_MS = 60_000 + SPREAD_MS + 120 * members;
const PROGRESS_MS = 5_000;
const STEADY_MS = 10_000;
const DEATH_MS = 60_000;
const BUDGETS = { meetMs: 10_000, deathMs: 10_000, bytes: 5_000, cpuPercent: 0.2 } as const;

const hosts = await MemberHosts.start({ processes: Number(values.processes), members });
const startedMs = nowMs();
let reportedMs = startedMs;
const metMs = await hosts.meet(MEET_MS, SPREAD_MS, (complete) => {
  if (nowMs() - reportedMs < PROGRESS_MS) return;
  reportedMs = nowMs();
  const seconds = Math.round((reportedMs - startedMs) / 1_000);
  process.stderr.write(`${seconds} s: ${complete} of ${members} members have a complete view\n`);
});
const named = (metric: string): string => `${metric}, N=${members}`;
printResult({
  metric: named('discovery, from the last start'),
  unit: 'ms',
  value: metMs,
  budget: BUDGETS.meetMs,
});
// Wait until the updates about the members' start have spread.
await hosts.costs(STEADY_MS / 2);
const { cpuShare, sentBytes, sentPackets, receivedBytes } = await hosts.costs(STEADY_MS);
const bytes = { unit: 'bytes per second', budget: BUDGETS.bytes } as const;
printResult({ metric: named('sent by a member, steady'), value: sentBytes, ...bytes });
printResult({ metric: named('received by a member, steady'), value: receivedBytes, ...bytes });
printResult({
  metric: named('packets sent by a member'),
  unit: 'per second',
  value: sentPackets,
  budget: 20,
});
printResult({
  metric: named('CPU usage of a member, of one core'),
  unit: '%',
  value: 100 * cpuShare,
  budget: BUDGETS.cpuPercent,
});

const dead = Array.from({ length: KILLED }, (_, at) => `n-${at * 20 + 7}`);
const isDead = new Set(dead);
const killedMs = nowMs();
hosts.die(dead);
const wanted = KILLED * (members - KILLED);
const seen = () => hosts.gone.filter(({ node }) => isDead.has(node));
await until(
  `all ${wanted} deaths are detected`,
  async () => {
    await hosts.reports();
    return seen().length >= wanted;
  },
  DEATH_MS,
).catch((thrown: Error) => process.stderr.write(`${thrown.message}: ${seen().length}\n`));
const times = seen().map(({ atMs }) => atMs - killedMs);
for (const share of [0.5, 0.99]) {
  const { value, n } = percentile(times, share);
  const metric = named(`detection of ${KILLED} failures, p${100 * share}`);
  printResult({ metric, unit: 'ms', value, n, budget: BUDGETS.deathMs });
}
printResult({
  metric: named(`detection of ${KILLED} failures, max`),
  unit: 'ms',
  value: times.reduce((most, ms) => Math.max(most, ms), 0),
  n: times.length,
  budget: 2 * BUDGETS.deathMs,
});
const falseDeaths = hosts.gone.filter(({ node }) => !isDead.has(node)).length;
printResult({
  metric: named('false deaths'),
  unit: 'deaths',
  value: falseDeaths,
  n: members,
  budget: 1,
});
await hosts.close();
process.exit(times.length < wanted ? 1 : 0);
