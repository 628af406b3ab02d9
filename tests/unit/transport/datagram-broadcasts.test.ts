import { describe, expect, it } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedBus,
  simulatedIdentity,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import type { NodeId, ThreadName } from '../../../contracts/index.ts';
import { RefusedPackets, SealedDatagrams } from '../../../transport/index.ts';
import type { BroadcastUse } from '../../../transport/sessions/sealed-datagrams.ts';
import { recordingLog } from '../../support/systems.ts';

const idOf = (name: string): NodeId => `n-${name}` as NodeId;

function world() {
  const time = simulatedTime();
  const random = seededRandom('calls');
  const bus = simulatedBus(time, random.fork('bus'));
  const outside = bus.join('outside', new SimulatedLife());
  const broadcasts: Uint8Array[] = [];
  outside.subscribe('all', (packet) => broadcasts.push(packet));
  const start = (name: string, epoch = 1) => {
    const answers = { use: undefined as BroadcastUse | undefined, isWelcome: true };
    const seen = {
      asked: [] as string[],
      welcomed: 0,
      met: [] as string[],
      heard: [] as unknown[],
    };
    const { clock, timers } = time;
    const refused = new RefusedPackets({ timers, log: recordingLog().log });
    const datagrams = new SealedDatagrams({
      self: { node: idOf(name), thread: 'gossip' as ThreadName },
      identity: simulatedIdentity(idOf(name)),
      epoch,
      subjectOf: (node) => node,
      bus: bus.join(`${name}/${epoch}`, new SimulatedLife()),
      clock,
      timers,
      random: random.fork(`${name}/${epoch}`),
      refused,
      useOf: (node, payload, isMet) => {
        seen.asked.push(`${node} ${payload} ${isMet}`);
        return answers.use ?? (isMet ? 'hear' : 'meet');
      },
      isWelcome: () => {
        seen.welcomed++;
        return answers.isWelcome;
      },
      onConfirmed: (node) => seen.met.push(node),
      onPacket: () => undefined,
      onBroadcast: (_node, payload) => seen.heard.push(payload),
    });
    return { datagrams, answers, seen, refused };
  };
  const forged = (packet: Uint8Array): Uint8Array => {
    const copy = new Uint8Array(packet);
    copy[copy.length - 1] = (copy.at(-1) as number) ^ 1;
    return copy;
  };
  return { time, outside, calls: broadcasts, start, forged };
}

describe('a broadcast hello', () => {
  it('is neither verified nor answered when it is unwanted', async () => {
    const { time, outside, calls: broadcasts, start, forged } = world();
    const [a, b] = [start('a'), start('b')];
    a.answers.use = 'none';
    b.datagrams.broadcast('here');
    await time.advance(2_000);
    outside.publish('all', forged(broadcasts[0] as Uint8Array));
    await time.advance(2_000);
    expect(a.seen).toEqual({
      asked: ['n-b here false', 'n-b here false'],
      welcomed: 0,
      met: [],
      heard: [],
    });
    expect(a.refused.totals()).toEqual({});
  });

  it('does not consume the signature check budget when it is unwanted', async () => {
    const { time, calls: broadcasts, outside, start, forged } = world();
    const [a, b] = [start('a'), start('b')];
    a.answers.use = 'none';
    b.datagrams.broadcast('here');
    await time.advance(10);
    for (let each = 0; each < 1_000; each++)
      outside.publish('all', forged(broadcasts[0] as Uint8Array));
    await time.advance(1);
    a.answers.use = 'meet';
    b.datagrams.broadcast('again');
    await time.advance(100);
    expect(a.seen.met).toEqual(['n-b']);
  });

  it('is considered for a handshake only if its signature is valid', async () => {
    const { time, outside, calls: broadcasts, start, forged } = world();
    const [a, b] = [start('a'), start('b')];
    a.answers.use = 'none';
    b.datagrams.broadcast('here');
    await time.advance(10);
    a.answers.use = 'meet';
    outside.publish('all', forged(broadcasts[0] as Uint8Array));
    await time.advance(10);
    expect([a.seen.welcomed, a.refused.totals()]).toEqual([0, { forged: 1 }]);
    a.answers.isWelcome = false;
    b.datagrams.broadcast('here');
    await time.advance(2_000);
    expect([a.seen.welcomed, a.seen.met]).toEqual([1, []]);
  });

  it('does not confirm a stopped node when it is replayed', async () => {
    const { time, outside, calls: broadcasts, start } = world();
    const [a, b] = [start('a'), start('b')];
    b.datagrams.broadcast('met');
    await time.advance(100);
    a.answers.use = 'none';
    b.datagrams.broadcast('unheard');
    await time.advance(100);
    b.datagrams.close();
    a.answers.use = 'meet';
    outside.publish('all', broadcasts[1] as Uint8Array);
    await time.advance(10_000);
    expect([a.seen.met, a.seen.heard]).toEqual([['n-b'], []]);
  });

  it('from a later incarnation leads to a new handshake once the old keys are discarded', async () => {
    const { time, start } = world();
    const [a, b] = [start('a'), start('b')];
    b.datagrams.broadcast('first');
    await time.advance(100);
    b.datagrams.close();
    a.datagrams.forgetEarlier(idOf('b'), 1);
    a.datagrams.forgetEarlier(idOf('b'), 2);
    const later = start('b', 2);
    a.datagrams.send(idOf('b'), new Uint8Array([1]));
    await time.advance(100);
    expect([a.seen.met, later.seen.met]).toEqual([['n-b', 'n-b'], ['n-a']]);
  });
});
