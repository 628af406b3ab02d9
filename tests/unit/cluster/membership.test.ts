import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom, simulatedIdentity, simulatedKey } from '../../../chaos/environment/index.ts';
import { BroadcastQueue, retransmitLimit } from '../../../cluster/membership/broadcast-queue.ts';
import { decodeGossip, encodeGossip } from '../../../cluster/membership/gossip-codec.ts';
import { LocalHealth } from '../../../cluster/membership/local-health.ts';
import { type MemberStatus, overrides } from '../../../cluster/membership/member.ts';
import { Membership } from '../../../cluster/membership/membership.ts';
import {
  type Claim,
  readStatement,
  type SelfStatement,
  STATEMENT_BYTES_MAX,
  type Statement,
  statementSignerOf,
} from '../../../cluster/membership/statement.ts';
import { Suspicion, suspicionMs } from '../../../cluster/membership/suspicion-timeout.ts';
import { syncChunks } from '../../../cluster/membership/sync-chunks.ts';
import { LIMITS, type NodeId } from '../../../contracts/index.ts';
import { encodeForeign } from '../../../transport/index.ts';

const id = (name: string): NodeId => `n-${name}` as NodeId;
const facts = {
  labels: { zone: 'a' },
  load: 0.5,
  wire: [1, 2] as const,
  state: 'ready' as const,
  skills: '',
};
const signerOf = (name: string, cluster = 'test') =>
  statementSignerOf(id(name), simulatedIdentity(id(name)), cluster);
const selfStatement = (
  node: string,
  status: SelfStatement['status'],
  incarnation: number,
  cluster?: string,
): SelfStatement => signerOf(node, cluster).self({ status, incarnation, facts });
const claimBy = (
  by: string,
  node: string,
  status: Claim['status'],
  incarnation: number,
  cluster?: string,
): Claim => signerOf(by, cluster).claim({ node: id(node), status, incarnation });
const digest = { count: 1, hash: 7 };
const report = (status: MemberStatus, incarnation: number) => ({ status, incarnation });
const statuses = fc.constantFrom<MemberStatus>('alive', 'suspect', 'dead', 'left');
const reports = fc.record({ status: statuses, incarnation: fc.nat(5) });

describe('report precedence', () => {
  it('does not depend on arrival order', async () => {
    await fc.assert(
      fc.property(fc.array(reports, { minLength: 1, maxLength: 8 }), fc.nat(), (list, seed) => {
        const last = (order: typeof list) =>
          order.reduce((known, next) => (overrides(next, known) ? next : known));
        const random = seededRandom(seed);
        const shuffled = list.toSorted(() => random.next() - 0.5);
        expect(last(shuffled)).toEqual(last(list));
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('prefers the higher incarnation, and then the more severe status', () => {
    expect(overrides(report('alive', 2), report('dead', 1))).toBe(true);
    expect(overrides(report('alive', 1), report('suspect', 1))).toBe(false);
    expect(overrides(report('suspect', 1), report('alive', 1))).toBe(true);
    expect(overrides(report('suspect', 1), report('dead', 1))).toBe(false);
  });
});

describe('a suspicion', () => {
  const limits = { minMs: 1_000, maxMs: 6_000, confirmations: 3 };

  it('times out sooner with more confirmations, but never before its minimum', () => {
    const times = [0, 1, 2, 3, 9].map((confirmations) => suspicionMs(limits, confirmations));
    expect(times[0]).toBe(6_000);
    expect(times[3]).toBe(1_000);
    expect(times[4]).toBe(1_000);
    expect(times).toEqual(times.toSorted((a, b) => b - a));
  });

  it('counts each confirming member once, excluding the first accuser', () => {
    const suspicion = new Suspicion(id('a'), 0, limits);
    expect([id('a'), id('b'), id('b'), id('c')].map((by) => suspicion.confirm(by))).toEqual([
      false,
      true,
      false,
      true,
    ]);
  });
});

describe('queued updates', () => {
  it('are each transmitted up to the retransmit limit', () => {
    const queue = new BroadcastQueue();
    for (const name of ['a', 'b', 'c']) queue.add(id(name), [selfStatement(name, 'alive', 1)]);
    const transmissions = new Map<string, number>();
    for (let round = 0; round < 100; round++) {
      for (const { node } of queue.take(2, 10))
        transmissions.set(node, (transmissions.get(node) ?? 0) + 1);
    }
    expect([...transmissions.values()]).toEqual(Array(3).fill(retransmitLimit(10)));
  });

  it('about the recipient are sent first', () => {
    const queue = new BroadcastQueue();
    for (const name of ['a', 'b', 'c']) queue.add(id(name), [claimBy('d', name, 'suspect', 1)]);
    expect(queue.take(1, 10, id('c'))[0]?.node).toBe('n-c');
  });

  it('replace earlier updates about the same member', () => {
    const queue = new BroadcastQueue();
    queue.add(id('a'), [claimBy('d', 'a', 'suspect', 1)]);
    queue.add(id('a'), [selfStatement('a', 'alive', 2)]);
    expect(queue.take(8, 10).map(({ status }) => status)).toEqual(['alive']);
  });
});

describe('local health', () => {
  it('scales timeouts within bounds and recovers', () => {
    const health = new LocalHealth();
    expect(health.scale(100)).toBe(100);
    health.worse(100);
    expect(health.scale(100)).toBe(900);
    for (let each = 0; each < 8; each++) health.better();
    health.better();
    expect(health.score).toBe(0);
  });
});

describe('a member', () => {
  const member = () =>
    new Membership({
      self: id('a'),
      signer: signerOf('a'),
      incarnation: 1,
      facts,
      random: seededRandom(1),
      nowMs: 0,
    });
  const hello = (...said: readonly Statement[]) => ({ kind: 'hello', digest: null, said }) as const;
  /** Creates a member that knows b, c and d. */
  const memberWithPeers = () => {
    const self = member();
    const all = ['b', 'c', 'd'].map((name) => selfStatement(name, 'alive', 1));
    self.advance(0);
    self.receive(id('b'), hello(...all), 1);
    return self;
  };
  const forgedBy = (outputs: readonly { readonly kind: string }[]) =>
    outputs.filter(({ kind }) => kind === 'forged');

  it('refutes a claim about itself with a higher incarnation', () => {
    const self = memberWithPeers();
    self.receive(id('b'), hello(claimBy('c', 'a', 'suspect', 1)), 1);
    expect(self.statusOf(id('a'))).toMatchObject({ status: 'alive', incarnation: 2 });
    self.receive(id('b'), hello(claimBy('c', 'a', 'dead', 2)), 2);
    expect(self.statusOf(id('a'))).toMatchObject({ status: 'alive', incarnation: 3 });
  });

  it('overrides its own statement from an earlier incarnation', () => {
    const self = memberWithPeers();
    self.receive(id('b'), hello(selfStatement('a', 'left', 7)), 1);
    expect(self.statusOf(id('a'))).toMatchObject({ status: 'alive', incarnation: 8 });
  });

  it('ignores claims about an incarnation that was never announced', () => {
    const self = memberWithPeers();
    const far = Number.MAX_SAFE_INTEGER - 1;
    self.receive(id('b'), hello(claimBy('c', 'a', 'dead', far), claimBy('c', 'b', 'dead', far)), 1);
    expect(self.statusOf(id('a'))).toMatchObject({ status: 'alive', incarnation: 1 });
    expect(self.statusOf(id('b'))).toMatchObject({ status: 'alive', incarnation: 1 });
  });

  it('sends nothing after it has left', () => {
    const self = member();
    expect(self.leave()).toMatchObject([{ to: 'all', message: { kind: 'hello' } }]);
    expect(self.advance(10_000)).toEqual([]);
    expect(self.receive(id('b'), { kind: 'ping', seq: 1, digest, said: [] }, 10_000)).toEqual([]);
  });

  it('extends suspicion timeouts by the length of its own pause', () => {
    const self = memberWithPeers();
    self.receive(id('b'), hello(claimBy('c', 'b', 'suspect', 1)), 2);
    self.advance(10);
    self.advance(60_000);
    expect(self.statusOf(id('b'))?.status).toBe('suspect');
    for (let nowMs = 60_000; nowMs < 70_000; nowMs += 20) self.advance(nowMs);
    expect(self.statusOf(id('b'))?.status).toBe('dead');
  });

  it('rejects statements that their claimed author did not sign', () => {
    const signedBy = (name: string, said: object, cluster = 'test'): Statement => {
      const body = encodeForeign(said);
      const domain = Buffer.from(`skein member 1\0${cluster}\0`);
      const signature = simulatedKey(id(name)).sign(Buffer.concat([domain, body]));
      const read = readStatement(Buffer.concat([body, signature]));
      if (!read.ok) throw new Error(read.error.message);
      return read.value;
    };
    const keyOf = (name: string) => simulatedKey(id(name)).publicKey;
    const alive = { node: id('c'), status: 'alive', incarnation: 9, facts, key: keyOf('c') };
    const claim = { node: id('c'), status: 'suspect', incarnation: 1, by: id('d') };
    const forgeries = [
      signedBy('b', alive),
      signedBy('b', { ...alive, key: keyOf('b') }),
      signedBy('b', { ...alive, status: 'left', incarnation: 1 }),
      signedBy('c', alive, 'other'),
      signedBy('b', { ...alive, node: id('a'), key: keyOf('a') }),
      signedBy('b', claim),
      signedBy('b', { ...claim, status: 'dead' }),
      signedBy('b', { ...claim, node: id('a') }),
      signedBy('d', claim, 'other'),
    ];
    const taken = memberWithPeers();
    expect(forgedBy(taken.receive(id('b'), hello(signedBy('c', alive)), 2))).toEqual([]);
    expect(taken.statusOf(id('c'))).toMatchObject({ incarnation: 9 });
    for (const [at, forged] of forgeries.entries()) {
      const self = memberWithPeers();
      expect([at, forgedBy(self.receive(id('b'), hello(forged), 2)).length]).toEqual([at, 1]);
      for (const name of ['a', 'b', 'c', 'd']) {
        expect(self.statusOf(id(name))).toMatchObject({ status: 'alive', incarnation: 1 });
      }
    }
  });

  it('treats one claim of death as a suspicion, and ignores claims from non-members', () => {
    const self = memberWithPeers();
    self.receive(id('b'), hello(claimBy('x', 'c', 'suspect', 1), claimBy('c', 'c', 'dead', 1)), 2);
    expect(self.statusOf(id('c'))?.status).toBe('alive');
    self.receive(id('b'), hello(claimBy('b', 'c', 'dead', 1)), 3);
    expect(self.statusOf(id('c'))).toMatchObject({ status: 'suspect', by: 'n-b' });
    self.receive(id('b'), hello(selfStatement('c', 'alive', 2)), 4);
    expect(self.statusOf(id('c'))).toMatchObject({ status: 'alive', incarnation: 2 });
  });

  it('accepts an ack only from the probe target or an indirect prober', () => {
    const self = memberWithPeers();
    let seq = 0;
    let asked: string | undefined;
    for (let nowMs = 0; asked === undefined; nowMs += 20) {
      for (const output of self.advance(nowMs)) {
        if (output.kind !== 'send' || output.message.kind !== 'ping') continue;
        seq = output.message.seq;
        asked = output.to;
      }
    }
    const other = ['b', 'c', 'd'].map(id).find((node) => node !== asked) as NodeId;
    const startMs = 2_000;
    self.receive(other, { kind: 'ack', seq, digest, said: [] }, 301);
    for (let nowMs = 320; nowMs < startMs; nowMs += 20) self.advance(nowMs);
    expect(self.statusOf(asked as NodeId)?.status).toBe('suspect');
  });
});

describe('a gossip message', () => {
  const said = [selfStatement('b', 'alive', 2), claimBy('c', 'b', 'suspect', 2)];
  const message = { kind: 'ping', seq: 3, digest, said } as const;
  const expectOk = <T>(result: { ok: true; value: T } | { ok: false }): T => {
    if (!result.ok) throw new Error('refused');
    return result.value;
  };

  it('round-trips through the codec', () => {
    const read = expectOk(decodeGossip(encodeGossip(message)));
    const plain = (statements: readonly Statement[]) =>
      statements.map(({ bytes, ...rest }) => ({
        ...rest,
        hex: Buffer.from(bytes).toString('hex'),
      }));
    expect({ ...read, said: plain(read.said) }).toEqual({ ...message, said: plain(said) });
  });

  it('is rejected with FRAME_INVALID when any field is invalid', () => {
    const [self, claim] = said as [SelfStatement, Claim];
    const bytesOf = (value: unknown) => ({
      bytes: Buffer.concat([encodeForeign(value), Buffer.alloc(64)]),
    });
    const { kind: _self, bytes: _bytes, ...own } = self;
    const { kind: _claim, bytes: _more, ...claimed } = claim;
    const base = { kind: 'ping', seq: 3, digest, said: [] };
    for (const wrong of [
      { ...base, more: 1 },
      { ...base, seq: -1 },
      { ...base, kind: 'pong' },
      { ...base, said: Array(33).fill(self) },
      { ...base, digest: { count: 1 } },
      { ...base, digest: { count: 1, hash: 2 ** 32 } },
      { ...base, known: null },
      { kind: 'sync', said: Array(201).fill(claim), known: null, isReply: false },
      { kind: 'sync', said: [], known: new Uint8Array(5), isReply: false },
      {
        kind: 'sync',
        said: [],
        known: new Uint8Array(4 * LIMITS.clusterNodes + 4),
        isReply: false,
      },
      { kind: 'sync', said: [], isReply: false },
      { ...base, said: [{ bytes: 'text' }] },
      { ...base, said: [{ bytes: new Uint8Array(STATEMENT_BYTES_MAX + 1) }] },
      ...[
        { ...own, status: 'well' },
        { ...own, status: 'dead' },
        { ...own, more: 1 },
        { ...own, key: new Uint8Array(31) },
        { ...own, node: 'somebody' },
        { ...own, incarnation: -1 },
        { ...own, facts: { ...facts, more: 1 } },
        { ...own, facts: { ...facts, load: -1 } },
        { ...claimed, status: 'alive' },
        { ...claimed, facts },
        { ...claimed, by: 'somebody' },
        [],
      ].map((value) => ({ ...base, said: [bytesOf(value)] })),
    ]) {
      const read = decodeGossip(encodeGossip(wrong as never));
      expect([wrong, read.ok]).toEqual([wrong, false]);
      if (!read.ok) expect(read.error.code).toBe('FRAME_INVALID');
    }
    expect(decodeGossip(encodeGossip({ ...base, said: [bytesOf(own)] } as never)).ok).toBe(true);
  });

  it('never makes the decoder throw, whatever its bytes', async () => {
    const valid = encodeGossip({ kind: 'sync', said, known: null, isReply: true });
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 64 }),
        fc.nat(valid.length - 1),
        fc.nat(255),
        (noise, at, byte) => {
          decodeGossip(noise);
          const changed = Uint8Array.from(valid);
          changed[at] = byte;
          decodeGossip(changed);
        },
      ),
      { seed: 2, numRuns: 2_000 },
    );
  });

  it('is split into chunks that fit a packet, keeping claims with their member', () => {
    const large = { ...selfStatement('b', 'alive', 1), bytes: new Uint8Array(5_000) };
    const pieces = syncChunks(
      Array.from({ length: 300 }, () => [large, claimBy('c', 'b', 'dead', 1)]),
    );
    expect(pieces.flat()).toHaveLength(600);
    for (const piece of pieces) {
      expect(piece[0]?.kind).toBe('self');
      expect(
        encodeGossip({ kind: 'sync', said: piece, known: null, isReply: true }).length,
      ).toBeLessThan(LIMITS.packetBytes);
    }
    const small = syncChunks(Array.from({ length: 500 }, () => [selfStatement('b', 'alive', 1)]));
    expect(small.map(({ length }) => length)).toEqual([200, 200, 100]);
  });
});
