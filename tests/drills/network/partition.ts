/**
 * Creates partitions with a known outcome: which nodes may be suspected, which must be declared
 * dead, and that all rejoin.
 */
import type { CheckContext } from './check.ts';
import { findings } from './finding.ts';
import { allSeeAll, lastSeenMs, type Machine, startMachines } from './machines.ts';
import { nowMs, sleep, until } from './now.ts';
import { type Cable, type Direction, homeOf, MACHINES } from './topology.ts';

/**
 * With three members, a confirmed suspicion lasts 1.2 s and starts at least one probe after the
 * cut. TCP retransmits after 0.2, 0.6 and 1.4 s, so a cut of 0.5 s causes up to 0.6 s of silence.
 */
const SHORT_MS = 500;
const LONG_MS = 8_000;
/** An isolated node doubts its own health, so it takes longer to declare others dead. */
const ALONE_MS = 15_000;
const DEAD_MS = 5_000;
const HEALED_MS = 10_000;

const PARTITIONS: readonly (readonly [Cable, Direction])[] = [
  ['a1', 'both'],
  ['a1', 'out'],
  ['a1', 'in'],
  ['b', 'both'],
  ['a', 'out'],
  ['a', 'in'],
];

export async function partition({ network, report, progress }: CheckContext): Promise<void> {
  const rows = findings('partition', report);
  const machines = await startMachines(network, MACHINES, { cluster: 'partition' });
  await until('all nodes see each other', () => allSeeAll(machines));
  for (const [cable, direction] of PARTITIONS) {
    const name = `${cable} ${direction}`;
    progress(`partition ${name}, ${SHORT_MS} ms`);
    const short = await cutFor(cable, direction, SHORT_MS);
    rows.holds(
      `${name} for ${SHORT_MS} ms: no node is declared dead`,
      short.deaths.length === 0,
      `${short.suspicions} suspicions, ${short.deaths.length} deaths`,
    );
    const left = machines.filter((machine) => !cutOff(cable, machine)).length;
    const longMs = left > 1 ? LONG_MS : ALONE_MS;
    progress(`partition ${name}, ${longMs} ms`);
    const long = await cutFor(cable, direction, longMs);
    const wanted = pairsApart(machines, cable);
    const found = wanted.filter(([by, of]) => long.deaths.some((d) => d.by === by && d.of === of));
    const majority = majoritySide(machines, cable);
    const isSeen = found.length >= 1 && majority.every((pair) => has(found, pair));
    rows.holds(
      `${name} for ${longMs} ms: the isolated nodes are declared dead`,
      isSeen,
      long.deaths.map(({ by, of, afterMs }) => `${by}: ${of} ${Math.round(afterMs)} ms`).join(', '),
    );
    const others = long.deaths.filter(({ by, of }) => !has(wanted, [by, of]));
    rows.holds(
      `${name}: no other node is declared dead`,
      others.length === 0,
      `${others.length} deaths`,
    );
    const majorityMs = long.deaths.filter(({ by, of }) => has(majority, [by, of]));
    const slowestMs = Math.max(0, ...majorityMs.map(({ afterMs }) => afterMs));
    rows.atMost(`${name}: dead after`, slowestMs, 'ms', left > 1 ? DEAD_MS : ALONE_MS);
    rows.atMost(`${name}: all nodes rejoin after`, long.healedMs, 'ms', HEALED_MS);
  }
  for (const machine of machines) await machine.end();

  async function cutFor(cable: Cable, direction: Direction, lengthMs: number) {
    await sleep(1_000);
    const cutMs = nowMs();
    network.cut(cable, direction);
    await sleep(lengthMs);
    network.heal(cable);
    const restoredMs = nowMs();
    // A death declared at the last moment may be logged after the link is restored.
    await sleep(1_000);
    await until('all nodes see each other', () => allSeeAll(machines), 60_000);
    const healedMs = Math.max(0, lastSeenMs(machines) - restoredMs);
    const nameOf = (node: string) => machines.find(({ id }) => id() === node)?.name ?? node;
    const news = machines.flatMap(({ name, seen }) =>
      seen
        .filter(({ atMs }) => atMs >= cutMs)
        .map(({ node, status, atMs }) => ({
          by: name,
          of: nameOf(node),
          status,
          afterMs: atMs - cutMs,
        })),
    );
    return {
      healedMs,
      deaths: news.filter(({ status }) => status === 'dead'),
      suspicions: news.filter(({ status }) => status === 'suspect').length,
    };
  }
}

type Pair = readonly [by: string, of: string];

const has = (pairs: readonly Pair[], [by, of]: Pair): boolean =>
  pairs.some((pair) => pair[0] === by && pair[1] === of);

/**
 * Returns whether cutting the cable disconnects a machine from the rendezvous, and so from gossip.
 */
const cutOff = (cable: Cable, { name }: Machine): boolean =>
  name === cable || homeOf(name) === cable;

/**
 * Returns the pairs that cannot exchange gossip. Gossip always goes through the rendezvous, so this
 * includes two machines in one isolated LAN.
 */
function pairsApart(machines: readonly Machine[], cable: Cable): readonly Pair[] {
  return machines.flatMap((by) =>
    machines
      .filter((of) => of !== by && (cutOff(cable, by) || cutOff(cable, of)))
      .map((of) => [by.name, of.name] as const),
  );
}

/**
 * Returns the pairs whose observer still reaches the rendezvous, and must therefore declare the
 * other dead.
 */
const majoritySide = (machines: readonly Machine[], cable: Cable): readonly Pair[] =>
  pairsApart(machines, cable).filter(([by]) =>
    machines.some((machine) => machine.name === by && !cutOff(cable, machine)),
  );
