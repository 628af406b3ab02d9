/**
 * `npm run drill -- activation [--for 5m] [--keys 200] [--nodes 5] [--seed N] [--nats] [--json]`:
 * Checks single activation of virtual actors under faults. Counters run on real node processes with
 * a real nats-server, while a seeded schedule kills nodes, pauses them for up to 15 s and
 * disconnects them from NATS. `--nats` also restarts the server.
 * Fails if an epoch has two writers, two activations of a key overlap, or an acknowledged increment
 * is lost.
 */

import { parseArgs } from 'node:util';
import { seededRandom } from '../../chaos/environment/index.ts';
import { ensureClusterJson } from '../../cluster/join/cluster-file.ts';
import { openLogStreams } from '../../cluster/join/cluster-logs.ts';
import { realPorts } from '../../host/index.ts';
import { SealedValues } from '../../store/index.ts';
import { createLog } from '../../telemetry/index.ts';
import { dialNats } from '../../transport/index.ts';
import { AckLog, overlaps, StoreChecker } from './activation/checkers.ts';
import { counterOf } from './activation/counter.ts';
import { type Fleet, type FleetNode, sleep, startClient, startFleet } from './activation/fleet.ts';

const { values } = parseArgs({
  options: {
    for: { type: 'string', default: '5m' },
    keys: { type: 'string', default: '200' },
    nodes: { type: 'string', default: '5' },
    seed: { type: 'string', default: '1' },
    nats: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const CLIENTS = 24;
const ASK_TIMEOUT_MS = 10_000;
const HEALED_WITHIN_MS = 120_000;
const FAULTS_AT_ONCE = 3;
const PARTITIONS = 32;

const { clock } = realPorts;
const forMs = durationMs(values.for);
const keys = Array.from({ length: Number(values.keys) }, (_, at) => `key-${at}`);
const random = seededRandom(`activation/${values.seed}`);
const print = (text: string): void => {
  if (!values.json) process.stdout.write(`${text}\n`);
};

const fleet = await startFleet(Number(values.nodes));
const log = createLog({ level: 'silent', format: 'json', clock, bindings: {} });
const store = new StoreChecker();
const acks = new AckLog();
const counts = { kills: 0, pauses: 0, cuts: 0, restarts: 0, natsRestarts: 0 };
const NATS_RESTART_SHARE = 0.15;

const nats = await dialNats({ url: fleet.natsUrl, name: 'checker', log });
if (!nats.ok) throw new Error(nats.error.message);
const place = ensureClusterJson(fleet.folder, fleet.cluster, realPorts.random);
if (!place.ok) throw new Error(place.error.message);
const secret = Buffer.from(place.value.secret, 'base64url');
const onForeign = (place: string): void => print(`unauthenticated value at ${place}`);
const streams = await openLogStreams({
  nats: nats.value,
  cluster: fleet.cluster,
  values: new SealedValues({ secret, random: realPorts.random, onForeign }),
});
if (!streams.ok) throw new Error(streams.error.message);
const { partitions: logs } = streams.value;
let isFollowing = true;
const following = Array.from({ length: PARTITIONS }, (_, at) => follow(`actors.counter.${at}`));

for (const node of fleet.nodes) await fleet.start(node);
if (!fleet.nodes.every(({ isReady }) => isReady)) await giveUp('not all nodes started');
const client = await startClient(fleet);
const { virtual } = client;
const counter = counterOf('client');
const registered = await virtual.register(counter, { host: false });
if (!registered.ok) throw new Error(registered.error.message);

// These reads wait until the partitions have owners.
await readCounts(keys.slice(0, 20), 60_000);
print(
  `${fleet.nodes.length} nodes, ${keys.length} keys, seed ${values.seed}, ${forMs / 1_000} s of faults`,
);
const startedMs = clock.monotonicMs();
const endMs = startedMs + forMs;
const clients = Array.from({ length: CLIENTS }, (_, at) => askUntil(endMs, at));
await injectFaultsUntil(fleet, endMs);
await Promise.all(clients);
for (const node of fleet.nodes) await heal(fleet, node);
const final = await readCounts(keys, HEALED_WITHIN_MS);

isFollowing = false;
await Promise.all(following);
let lost = 0;
for (const [key, count] of final) lost += acks.settle(key, count);
const silent = keys.filter((key) => !final.has(key));
const turned = overlaps(fleet.turnsFiles());
const violations = [...store.violations, ...turned.violations, ...acks.violations];
const report = {
  seed: values.seed,
  seconds: Math.round(forMs / 1_000),
  nodes: fleet.nodes.length,
  keys: keys.length,
  ...counts,
  exitsByThemselves: fleet.nodes.reduce((sum, { exits }) => sum + exits, 0),
  failOvers: store.failOvers,
  activations: turned.activations,
  turns: turned.turns,
  writes: store.writes,
  writesNotSeen: store.missed,
  acknowledged: acks.acknowledged,
  unknown: acks.unknown,
  notDelivered: acks.notDelivered,
  epochsWithTwoWriters: store.violations.length,
  overlappingActivations: turned.violations.length,
  acknowledgedLost: lost,
  keysWithoutAnswer: silent.length,
  violations: violations.slice(0, 20),
};
const isGood =
  violations.length === 0 &&
  lost === 0 &&
  silent.length === 0 &&
  report.exitsByThemselves === 0 &&
  store.writes > 0 &&
  acks.acknowledged > 0;
if (values.json) process.stdout.write(`${JSON.stringify(report)}\n`);
else for (const [name, value] of Object.entries(report)) print(`${name.padEnd(24)} ${value}`);
await client.close();
await nats.value.close();
await fleet.close();
process.exit(isGood ? 0 : 1);

async function giveUp(why: string): Promise<never> {
  process.stderr.write(`${why}\n`);
  await fleet.close();
  process.exit(2);
}

async function follow(name: string): Promise<void> {
  for (let after = 0; ;) {
    const next = await logs.next(name, after);
    if (next.ok && next.value) {
      after = next.value.sequence;
      store.hear(name, JSON.parse(Buffer.from(next.value.bytes ?? []).toString()));
    } else if (isFollowing) await sleep(500);
    else return;
  }
}

async function askUntil(untilMs: number, at: number): Promise<void> {
  const { next } = seededRandom(`activation/${values.seed}/client/${at}`);
  while (clock.monotonicMs() < untilMs) {
    const key = keys[Math.floor(next() * keys.length)] as string;
    const result = await virtual
      .get(counter, key)
      .ask('increment', undefined, { timeoutMs: ASK_TIMEOUT_MS });
    if (result.kind === 'answered') acks.answered(key, result.value.count);
    else if (result.kind === 'unknown') acks.mayHaveCounted(key);
    else acks.notDelivered++;
    await sleep(next() * 20);
  }
}

/** Reads the count of each key, retrying until it answers or the time is up. */
async function readCounts(
  wanted: readonly string[],
  withinMs: number,
): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  const lastMs = clock.monotonicMs() + withinMs;
  while (found.size < wanted.length && clock.monotonicMs() < lastMs) {
    const missing = wanted.filter((key) => !found.has(key));
    await Promise.all(
      missing.slice(0, CLIENTS).map(async (key) => {
        const result = await virtual.get(counter, key).ask('read', undefined, { timeoutMs: 5_000 });
        if (result.kind === 'answered') found.set(key, result.value.count);
      }),
    );
  }
  return found;
}

async function injectFaultsUntil(all: Fleet, untilMs: number): Promise<void> {
  const between = (least: number, most: number): number => least + random.next() * (most - least);
  const healing: Promise<void>[] = [];
  while (clock.monotonicMs() < untilMs) {
    await sleep(between(500, 4_000));
    if (values.nats && random.next() < NATS_RESTART_SHARE) {
      print(`${seconds()} restarting NATS`);
      counts.natsRestarts++;
      all.restartNats();
      continue;
    }
    const healthy = all.nodes.filter(({ fault, isReady }) => fault === undefined && isReady);
    const node = healthy[Math.floor(random.next() * healthy.length)];
    const draw = random.next();
    const lastsMs = between(1_000, 15_000);
    if (!node || all.nodes.length - healthy.length >= FAULTS_AT_ONCE) continue;
    const isKill = draw < 0.35;
    if (isKill) {
      print(`${seconds()} kill -9 of node ${node.at}`);
      counts.kills++;
      node.fault = 'kill';
      all.kill(node);
    } else if (draw < 0.7) {
      print(`${seconds()} pausing node ${node.at} for ${Math.round(lastsMs)} ms`);
      counts.pauses++;
      node.fault = 'pause';
      node.child?.kill('SIGSTOP');
    } else {
      const way = draw < 0.85 ? 'reset' : 'silent';
      print(`${seconds()} disconnecting node ${node.at} for ${Math.round(lastsMs)} ms (${way})`);
      counts.cuts++;
      node.fault = 'cut';
      node.proxy.cut(way);
    }
    healing.push(sleep(isKill ? lastsMs / 4 : lastsMs).then(() => heal(all, node)));
  }
  await Promise.all(healing);
}

async function heal(all: Fleet, node: FleetNode): Promise<void> {
  const { fault } = node;
  node.fault = undefined;
  if (fault === 'pause') node.child?.kill('SIGCONT');
  if (fault === 'cut') node.proxy.heal();
  if (node.isReady) return;
  counts.restarts++;
  await all.start(node);
}

function seconds(): string {
  return `${((clock.monotonicMs() - startedMs) / 1_000).toFixed(1).padStart(6)} s`;
}

function durationMs(text: string): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)(s|m)$/.exec(text) ?? [];
  if (amount === undefined)
    throw new Error(`--for expects a duration such as 90s or 5m, found ${text}`);
  return Number(amount) * (unit === 'm' ? 60_000 : 1_000);
}
