import { describe, expect, it } from 'vitest';
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedBus,
  simulatedIdentity,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { Gossip, isGone, type MemberReport } from '../../cluster/index.ts';
import type { Log, NodeId } from '../../contracts/index.ts';
import { rounds } from '../support/rounds.ts';
import { FULL, NIGHTLY } from '../support/tiers.ts';

const silent: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

interface Node {
  readonly id: NodeId;
  readonly life: SimulatedLife;
  readonly gossip: Gossip;
}

/** One node's observation that another has died or left. */
interface Departure {
  readonly by: NodeId;
  readonly node: NodeId;
  readonly status: string;
  readonly atMs: number;
}

/** Starts the nodes evenly over `spreadMs`, by default all at once. */
function cluster(size: number, seed: number | string, spreadMs = 0) {
  const time = simulatedTime();
  const random = seededRandom(seed);
  const bus = simulatedBus(time, random.fork('bus'));
  const nodes = new Map<NodeId, Node>();
  const gone: Departure[] = [];
  let incarnations = 0;
  const start = (id: NodeId): void => {
    const life = new SimulatedLife();
    const onChange = (member: MemberReport): void => {
      if (!isGone(member)) return;
      const atMs = time.clock.monotonicMs();
      gone.push({ by: id, node: member.node, status: member.status, atMs });
    };
    const gossip = new Gossip({
      self: id,
      identity: simulatedIdentity(id),
      epoch: ++incarnations,
      cluster: 'test',
      facts: { labels: {}, load: 0, wire: [1, 1], state: 'ready', skills: '' },
      bus: bus.join(id, life),
      ports: portsOf(life, time, random.fork(`${id}/${incarnations}`)),
      log: silent,
      onChange,
    });
    nodes.set(id, { id, life, gossip });
  };
  const ids = Array.from({ length: size }, (_, at) => `n-${at + 1}` as NodeId);
  for (const [at, id] of ids.entries()) {
    if (spreadMs === 0) start(id);
    else time.timers.after((at * spreadMs) / size, () => start(id));
  }
  const alive = () => [...nodes.values()].filter(({ life }) => life.isAlive);
  /** Returns the distinct membership views of the running nodes. */
  const views = () =>
    new Set(
      alive().map(({ gossip }) =>
        gossip
          .members()
          .map(({ node, status }) => `${node} ${status}`)
          .sort()
          .join(', '),
      ),
    );
  const expectedView = () =>
    alive()
      .map(({ id }) => `${id} alive`)
      .sort()
      .join(', ');
  return { time, random, bus, nodes, gone, start, ids, alive, views, truth: expectedView };
}

describe('membership', () => {
  it('converges quickly on the full member list', FULL, async () => {
    for (const size of [1, 2, 5, 30]) {
      const { time, views, truth: expectedView } = cluster(size, size);
      await time.advance(3_000);
      expect([...views()]).toEqual([expectedView()]);
    }
  });

  it.each([
    [5, 3_000, rounds(1_000)],
    [20, 5_000, rounds(50)],
  ])(
    'detects a failure on all of %i nodes within %i ms, and on 99 in 100 within four fifths of that',
    { ...NIGHTLY, timeout: 900_000 },
    async (size, withinMs, seeds) => {
      let late = 0;
      for (let seed = 1; seed <= seeds; seed++) {
        const { time, nodes, gone, views, truth: expectedView, ids, random } = cluster(size, seed);
        await time.advance(5_000 + random.next() * 1_000);
        const dead = ids[Math.floor(random.next() * size)] as NodeId;
        nodes.get(dead)?.life.die();
        const deathMs = time.clock.monotonicMs();
        await time.advance(withinMs);
        expect([seed, ...views()]).toEqual([seed, expectedView()]);
        late += gone.filter(({ atMs }) => atMs - deathMs > 0.8 * withinMs).length;
        expect([seed, ...gone.filter(({ node }) => node !== dead)]).toEqual([seed]);
      }
      expect(late).toBeLessThanOrEqual((seeds * (size - 1)) / 100);
    },
  );

  it(
    'declares no live node dead with 10% packet loss and half-second pauses',
    NIGHTLY,
    async () => {
      // Seeds 13, 68 and 94 declare a live node dead unless all members keep probing a suspect.
      for (const seed of [
        13,
        68,
        94,
        ...Array.from({ length: rounds(27) }, (_, at) => 1_000 + at),
      ]) {
        const { time, bus, gone, alive, random, views, truth: expectedView } = cluster(10, seed);
        bus.add({ loss: 0.1, jitterMs: 20 });
        for (let round = 0; round < 60; round++) {
          const { life } = alive()[Math.floor(random.next() * 10)] as Node;
          life.hang();
          time.timers.after(500, () => life.wake());
          await time.advance(1_000);
        }
        expect([seed, gone]).toEqual([seed, []]);
        bus.heal();
        await time.advance(10_000);
        expect([...views()]).toEqual([expectedView()]);
      }
    },
  );

  it('propagates a graceful leave immediately, without suspecting the node', async () => {
    const { time, nodes, gone } = cluster(5, 'leave');
    await time.advance(3_000);
    nodes.get('n-3' as NodeId)?.gossip.close();
    await time.advance(100);
    expect(gone.map(({ by, node, status }) => `${by} ${node} ${status}`).sort()).toEqual([
      'n-1 n-3 left',
      'n-2 n-3 left',
      'n-4 n-3 left',
      'n-5 n-3 left',
    ]);
  });

  it('readmits a restarted node immediately', async () => {
    const { time, nodes, start, views, truth: expectedView } = cluster(5, 'rejoin');
    await time.advance(3_000);
    nodes.get('n-2' as NodeId)?.life.die();
    await time.advance(6_000);
    start('n-2' as NodeId);
    await time.advance(1_000);
    expect([...views()]).toEqual([expectedView()]);
  });

  it('converges again after random faults are healed', NIGHTLY, async () => {
    for (let seed = 1; seed <= rounds(60); seed++) {
      const {
        time,
        bus,
        nodes,
        start,
        views,
        truth: expectedView,
        ids,
        alive,
        random,
      } = cluster(6, seed);
      const some = <T>(list: readonly T[]): T => list[Math.floor(random.next() * list.length)] as T;
      for (let fault = 0; fault < 8; fault++) {
        const id = some(ids);
        const chance = random.next();
        if (chance < 0.25) nodes.get(id)?.life.die();
        else if (chance < 0.4 && !nodes.get(id)?.life.isAlive) start(id);
        else if (chance < 0.6) bus.add({ from: id, isCut: true });
        else if (chance < 0.75) bus.add({ to: id, isCut: true });
        else if (chance < 0.9) bus.add({ loss: 0.3, repeat: 0.2, jitterMs: 200 });
        else some(alive().length > 0 ? alive() : [...nodes.values()]).life.hang();
        await time.advance(random.next() * 8_000);
      }
      bus.heal();
      for (const { life } of nodes.values()) life.wake();
      for (const id of ids) if (!nodes.get(id)?.life.isAlive) start(id);
      await time.advance(40_000);
      expect([seed, ...views()]).toEqual([seed, expectedView()]);
    }
  });

  it('does not let a rejoining isolated node get other nodes declared dead', async () => {
    for (let seed = 1; seed <= rounds(30); seed++) {
      const { time, bus, gone, views, truth: expectedView } = cluster(4, seed);
      await time.advance(3_000);
      bus.add({ from: 'n-1' as NodeId, isCut: true });
      bus.add({ to: 'n-1' as NodeId, isCut: true });
      await time.advance(30_000);
      // The isolated node has wrongly declared all three others dead.
      expect(gone.filter(({ by }) => by === 'n-1')).toHaveLength(3);
      bus.heal();
      await time.advance(10_000);
      const among = gone.filter(({ by, node }) => by !== 'n-1' && node !== 'n-1');
      expect([seed, among]).toEqual([seed, []]);
      expect([seed, ...views()]).toEqual([seed, expectedView()]);
    }
  });

  it('bounds its traffic when all nodes start at once', NIGHTLY, async () => {
    const size = 80;
    const { time, alive, views, truth: expectedView, gone } = cluster(size, 'flood');
    await time.advance(5_000);
    const sum = (name: 'sentBytes' | 'sentPackets') =>
      alive().reduce((all, { gossip }) => all + gossip.counts[name], 0) / size;
    // The full member list is 16 kB, and each member must receive it once.
    expect(sum('sentBytes')).toBeLessThan(65_000);
    // Pairwise introductions would take at least 160 packets.
    expect(sum('sentPackets')).toBeLessThan(130);
    expect([...views()]).toEqual([expectedView()]);
    expect(gone).toEqual([]);
  });

  it('converges within three seconds after the last of 100 staggered starts', NIGHTLY, async () => {
    const { time, views, truth: expectedView, gone } = cluster(100, 'join', 1_500);
    await time.advance(4_500);
    expect([...views()]).toEqual([expectedView()]);
    expect(gone).toEqual([]);
  });

  it('repairs missed gossip through digests', async () => {
    const { time, bus, nodes, ids, gone } = cluster(8, 'missed');
    await time.advance(5_000);
    const [updated, missed] = [nodes.get(ids[0] as NodeId), nodes.get(ids[1] as NodeId)] as [
      Node,
      Node,
    ];
    const facts = {
      labels: { zone: 'b' },
      load: 0,
      wire: [1, 1],
      state: 'ready',
      skills: '',
    } as const;
    // The node is cut off while the update is gossiped, but too briefly to be declared dead.
    const uncut = bus.add({ to: missed.id, isCut: true });
    updated.gossip.describe(facts);
    await time.advance(1_200);
    uncut();
    await time.advance(2_000);
    expect(gone).toEqual([]);
    const known = missed.gossip.members().find(({ node }) => node === updated.id);
    expect(known?.facts).toEqual(facts);
  });

  it('keeps per-node traffic flat as the cluster grows', NIGHTLY, async () => {
    const bytesPerSecond: number[] = [];
    for (const size of [5, 20, 50]) {
      const { time, alive } = cluster(size, 'traffic');
      await time.advance(10_000);
      const sent = () => alive().reduce((sum, { gossip }) => sum + gossip.counts.sentBytes, 0);
      const before = sent();
      await time.advance(20_000);
      bytesPerSecond.push((sent() - before) / size / 20);
    }
    const [small = 0] = bytesPerSecond;
    for (const bytes of bytesPerSecond) {
      expect(bytes).toBeLessThan(2 * small);
      expect(bytes).toBeLessThan(2_500);
    }
  });

  it('is deterministic for a seed', async () => {
    const run = async () => {
      const { time, nodes, gone, bus } = cluster(5, 'again');
      bus.add({ loss: 0.2 });
      await time.advance(4_000);
      nodes.get('n-1' as NodeId)?.life.die();
      await time.advance(10_000);
      return gone;
    };
    expect(await run()).toEqual(await run());
  });
});
