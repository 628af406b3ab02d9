import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  seededRandom,
  simulatedIdentity,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { type FramePort, LIMITS, type NodeId, type ThreadName } from '../../../contracts/index.ts';
import { type Peer, PeerSessions, RefusedPackets, subjectOf } from '../../../transport/index.ts';
import { type BusFaults, type LossyBus, lossyBus, NO_FAULTS } from '../../support/lossy-bus.ts';
import { rounds } from '../../support/rounds.ts';
import { recordingLog } from '../../support/systems.ts';

const peer = (node: string): Peer => ({ node: node as NodeId, thread: 'main' as ThreadName });
const [ALPHA, BETA] = [peer('n-alpha'), peer('n-beta')];

interface End {
  readonly sessions: PeerSessions;
  readonly bus: ReturnType<LossyBus['join']>;
  readonly ports: FramePort[];
  readonly received: number[];
  readonly closed: string[];
}

function world(seed = 'sessions', faults: BusFaults = NO_FAULTS) {
  const time = simulatedTime();
  const random = seededRandom(seed);
  const bus = lossyBus(time, random.fork('bus'), faults);
  const startPeer = (self: Peer, incarnation = 1): End => {
    const own = bus.join();
    const end = { ports: [], received: [], closed: [], ...recordingLog() };
    const sessions = new PeerSessions({
      self,
      cluster: 'test',
      bus: own,
      clock: time.clock,
      timers: time.timers,
      random: random.fork(`${self.node}/${incarnation}`),
      onPeer: (_peer, port) => listen({ ...end, sessions, bus: own }, port),
      identity: simulatedIdentity(self.node),
      epoch: incarnation,
      refused: new RefusedPackets({ timers: time.timers, log: end.log }),
    });
    return { ...end, sessions, bus: own };
  };
  return { time, bus, begin: startPeer };
}

const frame = (id: number, bytes = 8): Uint8Array => {
  const made = Buffer.alloc(Math.max(8, bytes), id % 251);
  made.writeDoubleLE(id, 0);
  return made;
};

function listen(end: End, port: FramePort): void {
  end.ports.push(port);
  port.onFrame((bytes) => {
    const id = Buffer.from(bytes).readDoubleLE(0);
    expect(bytes.subarray(8).every((byte) => byte === id % 251)).toBe(true);
    end.received.push(id);
  });
  port.onClose((reason) => end.closed.push(reason));
}

function dial(end: End, to: Peer): FramePort {
  const port = end.sessions.open(to);
  listen(end, port);
  return port;
}

const upTo = (n: number): number[] => Array.from({ length: n }, (_, id) => id);

describe('sessions between nodes', () => {
  it('converge on one session in a simultaneous open, despite lost, duplicated and delayed hellos', async () => {
    for (let seed = 0; seed < 200; seed++) {
      const faults = { ...NO_FAULTS, loss: 0.3, repeat: 0.2, delayMsMax: 60 };
      const { time, begin: startPeer, bus } = world(`glare ${seed}`, faults);
      const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
      const random = seededRandom(seed);
      const send = (end: End, to: Peer): void => {
        const port = dial(end, to);
        for (let id = 0; id < 5; id++) port.post(frame(id));
      };
      time.timers.after(random.next() * 200, () => send(alpha, BETA));
      time.timers.after(random.next() * 200, () => send(beta, ALPHA));
      await time.advance(5_000);
      bus.faults = NO_FAULTS;
      await time.advance(10_000);
      expect([seed, alpha.received, beta.received]).toEqual([
        seed,
        [0, 1, 2, 3, 4],
        [0, 1, 2, 3, 4],
      ]);
      expect([...alpha.closed, ...beta.closed]).toEqual([]);
    }
  });

  it('deliver frames in both directions intact, once and in order over a bus that loses, duplicates and reorders', async () => {
    const faults = fc.record({
      loss: fc.double({ min: 0, max: 0.3, noNaN: true }),
      repeat: fc.double({ min: 0, max: 0.3, noNaN: true }),
      delayMsMax: fc.integer({ min: 0, max: 40 }),
    });
    await fc.assert(
      fc.property(fc.string(), faults, fc.integer({ min: 1, max: 300 }), async (seed, how, n) => {
        const { time, bus, begin: startPeer } = world(seed);
        const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
        const there = dial(alpha, BETA);
        // Packet loss may fail a handshake, but must not end an open session.
        await time.advance(10);
        bus.faults = how;
        for (const id of upTo(n)) {
          there.post(frame(id, id % 17 === 0 ? LIMITS.packetBytes + 100 : 8));
          if (id % 10 === 0) await time.advance(1);
        }
        await time.advance(2_000);
        for (const id of upTo(n)) beta.ports[0]?.post(frame(id));
        await time.advance(25_000);
        expect(beta.received).toEqual(upTo(n));
        expect(alpha.received).toEqual(upTo(n));
        expect([there.backlogBytes(), beta.ports[0]?.backlogBytes()]).toEqual([0, 0]);
        expect([...alpha.closed, ...beta.closed]).toEqual([]);
      }),
      { numRuns: rounds(30) },
    );
  });

  it('open once when both sides dial at the same time', async () => {
    const { time, begin: startPeer } = world('both', { ...NO_FAULTS, delayMsMax: 5 });
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    dial(alpha, BETA).post(frame(0));
    dial(beta, ALPHA).post(frame(0));
    await time.advance(1_000);
    expect([alpha.received, beta.received]).toEqual([[0], [0]]);
    expect([alpha.closed, beta.closed]).toEqual([[], []]);
    expect(alpha.sessions.status()).toEqual([{ ...BETA, path: 'nats', backlogBytes: 0 }]);
  });

  it('retransmit after a bus outage', async () => {
    const { time, begin: startPeer } = world();
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    const there = dial(alpha, BETA);
    there.post(frame(0));
    await time.advance(100);
    alpha.bus.cut();
    for (const id of [1, 2, 3]) there.post(frame(id));
    await time.advance(20_000);
    expect(beta.received).toEqual([0]);
    alpha.bus.mend();
    await time.advance(10);
    expect(beta.received).toEqual([0, 1, 2, 3]);
  });

  it('fill a gap of 1,000 packets with a linear number of retransmissions', async () => {
    const { time, bus, begin: startPeer } = world('hole');
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    const there = dial(alpha, BETA);
    await time.advance(100);
    bus.faults = { ...NO_FAULTS, loss: 1 };
    for (const id of upTo(1_000)) {
      there.post(frame(id));
      if (id % 25 === 0) await time.advance(250);
    }
    bus.faults = NO_FAULTS;
    const before = bus.seen.length;
    // Later packets reveal the gap to the receiver, as when its side recovers last from an outage.
    for (const id of upTo(40)) {
      there.post(frame(1_000 + id));
      await time.advance(10);
    }
    await time.advance(2_000);
    expect(beta.received).toEqual(upTo(1_040));
    expect(bus.seen.length - before).toBeLessThan(5_000);
  });

  it('report how long a frame was queued, so that its deadlines can be adjusted', async () => {
    const { time, begin: startPeer } = world();
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    const there = dial(alpha, BETA);
    there.post(frame(0));
    await time.advance(100);
    const ages: number[] = [];
    beta.ports[0]?.onFrame((_frame, ageMs = -1) => ages.push(Math.round(ageMs)));
    there.post(frame(1));
    await time.advance(100);
    alpha.bus.cut();
    there.post(frame(2));
    await time.advance(1_000);
    alpha.bus.mend();
    await time.advance(100);
    expect(ages).toEqual([0, 1_000]);
  });

  it('keep the bytes in flight within the window and queue the rest', async () => {
    const { time, begin: startPeer, bus } = world();
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    const there = dial(alpha, BETA);
    await time.advance(100);
    beta.bus.cut();
    bus.seen.length = 0;
    const frames = (LIMITS.peerWindowBytes / LIMITS.packetBytes) * 3;
    for (const id of upTo(frames)) there.post(frame(id, LIMITS.packetBytes));
    await time.advance(50);
    const bytes = bus.seen.reduce((sum, packet) => sum + packet.byteLength, 0);
    expect(bytes).toBeLessThanOrEqual(LIMITS.peerWindowBytes);
    expect(there.backlogBytes()).toBeGreaterThan(frames * LIMITS.packetBytes);
    beta.bus.mend();
    await time.advance(20_000);
    expect(beta.received).toEqual(upTo(frames));
    expect(there.backlogBytes()).toBe(0);
  });

  it('are replaced when a restarted peer opens a new one', async () => {
    const { time, begin: startPeer } = world();
    const [alpha, first] = [startPeer(ALPHA), startPeer(BETA)];
    dial(alpha, BETA).post(frame(0));
    await time.advance(100);
    first.bus.cut();
    const second = startPeer(BETA, 2);
    dial(second, ALPHA).post(frame(7));
    await time.advance(1_000);
    expect(alpha.closed).toEqual(['n-beta/main restarted']);
    expect(alpha.received).toEqual([7]);
    alpha.ports[1]?.post(frame(8));
    await time.advance(100);
    expect([first.received, second.received]).toEqual([[0], [8]]);
  });

  it('end when the peer has restarted and does not dial', async () => {
    const { time, begin: startPeer } = world();
    const [alpha, first] = [startPeer(ALPHA), startPeer(BETA)];
    const there = dial(alpha, BETA);
    there.post(frame(0));
    await time.advance(100);
    first.bus.cut();
    const second = startPeer(BETA, 2);
    there.post(frame(1));
    await time.advance(1_000);
    expect(alpha.closed).toEqual(['the remote side closed the session']);
    expect(second.received).toEqual([]);
    dial(alpha, BETA).post(frame(2));
    await time.advance(100);
    expect(second.received).toEqual([2]);
  });

  it('end when the handshake times out, and when a peer falls silent', async () => {
    const { time, begin: startPeer } = world();
    const alpha = startPeer(ALPHA);
    dial(alpha, BETA).post(frame(0));
    await time.advance(LIMITS.peerConnectMs + 2_000);
    expect(alpha.closed[0]).toMatch(/^n-beta\/main did not respond within \d+ ms$/);
    const beta = startPeer(BETA);
    dial(alpha, BETA).post(frame(1));
    await time.advance(100);
    expect(beta.received).toEqual([1]);
    beta.bus.cut();
    await time.advance(LIMITS.peerSilentMs + 6_000);
    expect(alpha.closed[1]).toMatch(/^no packet was received for \d+ ms$/);
  });

  it('stay open without traffic', async () => {
    const { time, begin: startPeer } = world();
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    const there = dial(alpha, BETA);
    there.post(frame(0));
    await time.advance(10 * LIMITS.peerSilentMs);
    there.post(frame(1));
    await time.advance(100);
    expect(beta.received).toEqual([0, 1]);
    expect([alpha.closed, beta.closed]).toEqual([[], []]);
  });

  it('notify the remote side on close', async () => {
    const { time, begin: startPeer } = world();
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    dial(alpha, BETA).post(frame(0));
    await time.advance(100);
    await alpha.sessions.close();
    await time.advance(100);
    expect(beta.closed).toEqual(['the remote side closed the session']);
    expect(beta.sessions.status()).toEqual([]);
  });

  it('are neither opened nor closed by packets from an earlier incarnation', async () => {
    const { time, begin: startPeer, bus } = world();
    const [alpha, first] = [startPeer(ALPHA), startPeer(BETA)];
    dial(first, ALPHA).post(frame(0));
    await time.advance(100);
    const old = [...bus.seen];
    first.bus.cut();
    const second = startPeer(BETA, 2);
    dial(second, ALPHA).post(frame(1));
    await time.advance(1_000);
    expect(alpha.received).toEqual([0, 1]);
    for (const packet of old) bus.inject(subjectOf('test', ALPHA), packet);
    await time.advance(LIMITS.peerConnectMs * 2);
    second.ports[0]?.post(frame(2));
    await time.advance(100);
    expect(alpha.received).toEqual([0, 1, 2]);
    expect(second.closed).toEqual([]);
  });

  it('reject malformed packets and keep running', async () => {
    const { time, begin: startPeer, bus } = world();
    const [alpha, beta] = [startPeer(ALPHA), startPeer(BETA)];
    const subject = subjectOf('test', BETA);
    dial(alpha, BETA).post(frame(0));
    await time.advance(100);
    const before = beta.received.length;
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (junk) => void bus.inject(subject, junk)),
      { numRuns: 500 },
    );
    await fc.assert(
      fc.property(
        fc.constantFrom(...bus.seen),
        fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 }),
        (packet, changes) => {
          const changed = packet.slice();
          for (const [at, byte] of changes) changed[at % 40] = byte;
          bus.inject(subject, changed);
        },
      ),
      { numRuns: 2_000 },
    );
    const counts = Object.values(beta.sessions.refused());
    expect(counts.reduce((sum, count) => sum + count, 0)).toBeGreaterThan(2_000);
    expect(beta.received.length).toBeGreaterThanOrEqual(before);
  });
});
