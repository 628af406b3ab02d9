import { describe, expect, it, vi } from 'vitest';
import {
  seededRandom,
  simulatedIdentity,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { LIMITS, MAIN_THREAD, type NodeId, type WhileAway } from '../../../contracts/index.ts';
import {
  type ActorContext,
  ActorRef,
  ActorSystem,
  type AskResult,
  defineActor,
  joinBus,
} from '../../../kernel/index.ts';
import { type BusFaults, lossyBus, NO_FAULTS } from '../../support/lossy-bus.ts';
import { recordingLog } from '../../support/systems.ts';

function twoNodes(faults: BusFaults = NO_FAULTS, whileAway: WhileAway = 'park') {
  const time = simulatedTime();
  const random = seededRandom('nodes');
  const wire = lossyBus(time, random.fork('bus'), faults);
  /** The nodes that were removed from the member list. */
  const removed = new Set<string>();
  const begin = (node: string, incarnation = 0) => {
    const { log, lines } = recordingLog();
    const ports = {
      clock: time.clock,
      timers: time.timers,
      random: random.fork(`${node}/${incarnation}`),
    };
    const system = new ActorSystem({ node: node as NodeId, epoch: incarnation, ports, log });
    const bus = wire.join();
    const sessions = joinBus(system, {
      cluster: 'test',
      bus,
      identity: {
        ...simulatedIdentity(system.node),
        book: {
          accepts: (of, key) =>
            !removed.has(of) && simulatedIdentity(system.node).book.accepts(of, key),
        },
      },
      whileAway,
    });
    return { system, bus, sessions, lines };
  };
  return { time, wire, gone: removed, begin, alpha: begin('n-alpha'), beta: begin('n-beta') };
}

const SOME_MS = 500;

const echo = defineActor({
  kind: 'echo',
  initial: () => ({ seen: [] as unknown[] }),
  receive: {
    say: (state, what: unknown) => {
      state.seen.push(what);
      return what;
    },
    seen: ({ seen }) => seen,
    whoIs: (_state, ref: ActorRef) => ref.address,
    fail: () => {
      throw new Error('as told');
    },
    forward: (_state, to: ActorRef, ctx: ActorContext) => ctx.forward(to, 'say', 'forwarded'),
    stop: (_state, _none: undefined, ctx: ActorContext) => ctx.stop(ctx.self),
  },
});

async function settled<T>(
  time: ReturnType<typeof twoNodes>['time'],
  asked: Promise<AskResult<T>>,
): Promise<AskResult<T>> {
  await time.advance(SOME_MS);
  return asked;
}

/** Returns the ref that another node gets from the actor's address. */
function remoteRef(system: ActorSystem, ref: ActorRef): ActorRef {
  const found = system.refAt(ref.address);
  if (!found.ok) throw new Error(found.error.message);
  return found.value;
}

describe('actors on different nodes', () => {
  it('receive messages in order despite packet loss, duplication and delay', async () => {
    const { time, alpha, beta } = twoNodes({ loss: 0.2, repeat: 0.2, delayMsMax: 20 });
    const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    const sent = Array.from({ length: 500 }, (_, id) => ({ id, text: `no. ${id}` }));
    for (const each of sent) {
      alpha.system.tell(target, 'say', each);
      if (each.id % 50 === 0) await time.advance(5);
    }
    await time.advance(5_000);
    const answer = alpha.system.ask(target, 'seen', undefined, { timeoutMs: 20_000 });
    await time.advance(10_000);
    expect(await answer).toEqual({ kind: 'answered', value: sent });
  });

  it('exchange plain values, bytes and refs, and nothing else', async () => {
    const { time, alpha, beta } = twoNodes();
    const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    const here = alpha.system.spawn(echo, undefined, { name: 'here' });
    const say = (what: unknown) => settled(time, alpha.system.ask(target, 'say', what));
    for (const value of [
      undefined,
      null,
      true,
      0,
      -1.5,
      2 ** 53 - 1,
      -(2 ** 53 - 1),
      'ü\u0000',
      [],
      {},
      [[{}]],
    ]) {
      expect(await say(value)).toEqual({ kind: 'answered', value });
    }
    const bytes = await say({ bytes: new Uint8Array([1, 2, 3]) });
    expect(bytes).toMatchObject({ kind: 'answered' });
    const { value } = bytes as unknown as { readonly value: { readonly bytes: Uint8Array } };
    expect([...value.bytes]).toEqual([1, 2, 3]);
    expect(await say({ gone: undefined, list: [1, undefined] })).toEqual({
      kind: 'answered',
      value: { list: [1, null] },
    });
    expect(await settled(time, alpha.system.ask(target, 'whoIs', here))).toEqual({
      kind: 'answered',
      value: here.address,
    });
    const back = (await say({ deep: [here] })) as unknown as { value: { deep: ActorRef[] } };
    expect(back.value.deep[0]).toBeInstanceOf(ActorRef);
    expect(back.value.deep[0]).toMatchObject({ node: here.node, incarnation: here.incarnation });
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const wrong = [
      new Date(0),
      new Map(),
      () => 1,
      Symbol('no'),
      1n,
      Number.NaN,
      Number.POSITIVE_INFINITY,
      cycle,
      { $actor: 'x' },
      JSON.parse('{"__proto__":1}'),
      new Error('no'),
      new Uint8Array(LIMITS.peerMessageBytes + 1),
    ];
    for (const value of wrong) {
      expect(await say(value)).toMatchObject({
        kind: 'not-delivered',
        error: { code: 'MESSAGE_INVALID' },
      });
    }
    const refused = await say({ list: [0, { '\ud83d': 1 }] });
    expect(refused.error.message).toContain('the key "\\ud83d" at /list/1 cannot be sent');
    const halves = ['hi \ud83d', `${'x'.repeat(100)}\udc00`];
    expect(await say({ halves })).toEqual({ kind: 'answered', value: { halves } });
    expect(await say('still there')).toEqual({ kind: 'answered', value: 'still there' });
  });

  it('can send 1 MiB in one message', async () => {
    const { time, alpha, beta } = twoNodes({ ...NO_FAULTS, loss: 0.1 });
    const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    const text = 'x'.repeat(2 ** 20);
    const answer = alpha.system.ask(target, 'say', text);
    await time.advance(4_000);
    expect(await answer).toEqual({ kind: 'answered', value: text });
  });

  it('distinguish a missing actor, a throwing handler and a stale incarnation', async () => {
    const { time, alpha, beta } = twoNodes();
    const local = beta.system.spawn(echo, undefined, { name: 'echo' });
    const nobody = alpha.system.refAt('skein://n-beta/main/root/nobody');
    if (!nobody.ok) throw new Error('no ref');
    expect(await settled(time, alpha.system.ask(nobody.value, 'say', 1))).toMatchObject({
      kind: 'not-delivered',
      error: { code: 'ACTOR_NOT_FOUND' },
    });
    const stale = new ActorRef(local.node, local.thread, local.path, local.incarnation + 5);
    expect(await settled(time, alpha.system.ask(stale, 'say', 1))).toMatchObject({
      kind: 'not-delivered',
      error: { code: 'STALE_INCARNATION' },
    });
    const target = remoteRef(alpha.system, local);
    expect(await settled(time, alpha.system.ask(target, 'fail', undefined))).toMatchObject({
      kind: 'unknown',
      error: { code: 'ACTOR_FAILED' },
    });
  });

  it('forward an ask to a third node and relay the reply', async () => {
    const { time, alpha, beta, begin } = twoNodes();
    const gamma = begin('n-gamma');
    const middle = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    const last = gamma.system.spawn(echo, undefined, { name: 'echo' });
    const answer = await settled(time, alpha.system.ask(middle, 'forward', last));
    expect(answer).toEqual({ kind: 'answered', value: 'forwarded' });
  });

  it('are notified when a watched actor stops or its node is lost', async () => {
    const { time, alpha, beta, begin } = twoNodes();
    const ends: string[] = [];
    const watcher = defineActor({
      kind: 'watcher',
      initial: () => undefined,
      receive: {
        watch: (_state, ref: ActorRef, ctx: ActorContext) => void ctx.watch(ref),
      },
      signals: {
        terminated: (_state, { ref, reason }) => {
          const { name } = ref;
          ends.push(`${name}: ${reason.kind === 'failed' ? reason.error.code : reason.kind}`);
        },
      },
    });
    const own = alpha.system.spawn(watcher, undefined, { name: 'watcher' });
    const [one, two] = ['one', 'two'].map((name) => beta.system.spawn(echo, undefined, { name }));
    for (const ref of [one, two]) alpha.system.tell(own, 'watch', ref as ActorRef);
    await time.advance(SOME_MS);
    beta.system.tell(one as ActorRef, 'stop');
    await time.advance(SOME_MS);
    expect(ends).toEqual(['one: normal']);
    beta.bus.cut();
    const reborn = begin('n-beta', 1);
    const target = remoteRef(reborn.system, own);
    reborn.system.tell(target, 'watch', own);
    await time.advance(2_000);
    expect(ends).toEqual(['one: normal', 'two: PEER_LOST']);
  });

  it('end asks as unknown when a node is lost, and work again when it returns', async () => {
    const { time, alpha, beta } = twoNodes();
    const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    await settled(time, alpha.system.ask(target, 'say', 1));
    beta.bus.cut();
    const asked = alpha.system.ask(target, 'say', 2, { timeoutMs: 10 * LIMITS.peerSilentMs });
    await time.advance(LIMITS.peerSilentMs * 2);
    expect(await asked).toMatchObject({ kind: 'unknown', error: { code: 'PEER_LOST' } });
    expect(alpha.sessions.status()).toEqual([]);
    beta.bus.mend();
    expect(await settled(time, alpha.system.ask(target, 'say', 3))).toMatchObject({
      kind: 'answered',
    });
  });

  it('turn the tells that waited on a link that never connected into dead letters, which can be resent', async () => {
    const { time, alpha, beta } = twoNodes();
    const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    beta.bus.cut();
    alpha.system.tell(target, 'say', 1);
    await time.advance(LIMITS.peerConnectMs / 2);
    alpha.system.tell(target, 'say', 2);
    const asked = alpha.system.ask(target, 'say', 3, { timeoutMs: LIMITS.peerSilentMs });
    await time.advance(LIMITS.peerConnectMs);
    expect(await asked).toMatchObject({ error: { code: 'PEER_LOST' } });
    const letters = alpha.system.deadLetters.list();
    const letter = { to: target.address, type: 'say', reason: { code: 'LINK_CLOSED' } };
    expect(letters).toMatchObject([letter, letter]);
    beta.bus.mend();
    for (const { id } of letters) alpha.system.resend(id);
    expect(await settled(time, alpha.system.ask(target, 'seen'))).toMatchObject({ value: [1, 2] });
  });

  it('make no dead letter of a tell that may have arrived before its link ended', async () => {
    const { time, alpha, beta } = twoNodes();
    const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    alpha.system.tell(target, 'say', 1);
    await time.advance(SOME_MS);
    beta.bus.cut();
    alpha.system.tell(target, 'say', 2);
    await time.advance(LIMITS.peerSilentMs * 2);
    expect([alpha.sessions.status(), alpha.system.deadLetters.list()]).toEqual([[], []]);
  });

  it.each(['is silent', 'sends too'])(
    'deliver a tell whose handshake was interrupted in its last step, if the receiver %s',
    async (receiver) => {
      const { time, alpha, beta } = twoNodes();
      const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
      const { publish } = beta.bus;
      vi.spyOn(beta.bus, 'publish').mockImplementationOnce((subject, hello) => {
        publish(subject, hello);
        beta.bus.cut();
      });
      alpha.system.tell(target, 'say', 1);
      await time.advance(SOME_MS);
      if (receiver === 'sends too') beta.system.tell(alpha.system.spawn(echo, undefined), 'say', 2);
      await time.advance(LIMITS.peerSilentMs - 3_000);
      expect(alpha.sessions.status()).toMatchObject([{ path: 'nats' }]);
      beta.bus.mend();
      await time.advance(3_000);
      expect(await settled(time, alpha.system.ask(target, 'seen'))).toMatchObject({ value: [1] });
    },
  );

  it('get OVERLOADED when the backlog to a slow node is full', async () => {
    const { time, alpha, beta } = twoNodes();
    const target = remoteRef(alpha.system, beta.system.spawn(echo, undefined, { name: 'echo' }));
    await settled(time, alpha.system.ask(target, 'say', 1));
    beta.bus.cut();
    const text = 'x'.repeat(2 ** 16);
    const results = Array.from({ length: 400 }, () => alpha.system.tell(target, 'say', text).kind);
    await time.settle();
    const later = alpha.system.tell(target, 'say', text);
    expect(later).toMatchObject({ kind: 'refused', error: { code: 'OVERLOADED' } });
    expect(results.filter((kind) => kind === 'accepted').length * 2 ** 16).toBeLessThan(
      LIMITS.linkBacklogBytes + 2 ** 20,
    );
  });

  it('cannot send to a private path or its descendants', async () => {
    const { time, wire, alpha } = twoNodes();
    const ports = { ...time, random: seededRandom('private') };
    const { log } = recordingLog();
    const system = new ActorSystem({ node: 'n-gamma' as NodeId, ports, log });
    const privatePaths = ['root/own', 'root/run-*'];
    const identity = simulatedIdentity(system.node);
    joinBus(system, { cluster: 'test', bus: wire.join(), identity, privatePaths });
    for (const name of ['own', 'run-1', 'owned', 'open']) system.spawn(echo, undefined, { name });
    const ask = async (path: string) => {
      const ref = alpha.system.refAt(`skein://n-gamma/main/root/${path}`);
      if (!ref.ok) throw new Error(ref.error.message);
      const answer = await settled(time, alpha.system.ask(ref.value, 'say', 1));
      return answer.kind === 'answered' ? answer.value : answer.error.code;
    };
    const found: Record<string, unknown> = {};
    for (const path of ['own', 'own/child', 'run-1', 'owned', 'open'])
      found[path] = await ask(path);
    expect(found).toEqual({
      own: 'ACTOR_PRIVATE',
      'own/child': 'ACTOR_PRIVATE',
      'run-1': 'ACTOR_PRIVATE',
      owned: 1,
      open: 1,
    });
    const within = system.refAt('skein://n-gamma/main/root/own');
    if (!within.ok) throw new Error(within.error.message);
    expect(await settled(time, system.ask(within.value, 'say', 2))).toMatchObject({ value: 2 });
  });

  it('buffer or reject messages during a bus outage, according to whileAway', async () => {
    const send = async (whileAway: WhileAway) => {
      const { time, alpha, beta } = twoNodes(NO_FAULTS, whileAway);
      const ref = beta.system.spawn(echo, undefined, { name: 'echo' });
      const target = remoteRef(alpha.system, ref);
      await settled(time, alpha.system.ask(target, 'say', 'before'));
      alpha.bus.cut();
      const asked = alpha.system.ask(target, 'say', 'meanwhile');
      const told = alpha.system.tell(target, 'say', 'told').kind;
      await time.advance(SOME_MS);
      alpha.bus.mend();
      const answer = await settled(time, asked);
      const after = await settled(time, alpha.system.ask(target, 'say', 'after'));
      const seen = await settled(time, beta.system.ask(ref, 'seen', undefined));
      return { answer, told, after: after.kind, seen: seen.kind === 'answered' ? seen.value : [] };
    };
    expect(await send('park')).toEqual({
      answer: { kind: 'answered', value: 'meanwhile' },
      told: 'accepted',
      after: 'answered',
      seen: ['before', 'meanwhile', 'told', 'after'],
    });
    expect(await send('refuse')).toMatchObject({
      answer: { kind: 'not-delivered', error: { code: 'PEER_AWAY' } },
      told: 'refused',
      after: 'answered',
      seen: ['before', 'after'],
    });
  });

  it('stop accepting messages from a removed member, even if it keeps sending', async () => {
    const { time, gone: removed, alpha, beta } = twoNodes();
    const local = alpha.system.spawn(echo, undefined, { name: 'echo' });
    const target = remoteRef(beta.system, local);
    expect(await settled(time, beta.system.ask(target, 'say', 'before'))).toMatchObject({
      kind: 'answered',
    });
    removed.add(beta.system.node);
    const answers = [];
    for (let at = 0; at < 10; at++) {
      answers.push(beta.system.ask(target, 'say', at, { timeoutMs: 3_000 }));
      await time.advance(200);
    }
    await time.advance(10_000);
    const kinds = (await Promise.all(answers)).map(({ kind }) => kind);
    expect(new Set(kinds.slice(5))).not.toContain('answered');
    const seen = await settled(time, alpha.system.ask(local, 'seen', undefined));
    expect(seen.kind === 'answered' && (seen.value as unknown[]).length).toBeLessThanOrEqual(6);
    expect(JSON.stringify(alpha.lines)).toContain('is no longer a member');
    expect(alpha.sessions.status()).toEqual([]);
  });

  it('reject a reply from a node that was not asked, although ask IDs are guessable', async () => {
    const { time, begin, alpha, beta } = twoNodes();
    const mallory = begin('n-mallory');
    const waits = defineActor({
      kind: 'waits',
      initial: () => null,
      receive: {
        what: async () => new Promise<string>((done) => time.timers.after(300, () => done('so'))),
      },
    });
    const target = remoteRef(alpha.system, beta.system.spawn(waits, undefined, { name: 'waits' }));
    const asked = alpha.system.ask(target, 'what', undefined, { timeoutMs: 5_000 });
    await time.advance(100);
    const link = mallory.system.remote.nodes.linkTo({
      node: alpha.system.node,
      thread: MAIN_THREAD,
    });
    for (let number = 1; number < 10; number++)
      link?.answer(number, { kind: 'answered', value: 'forged' });
    link?.flush();
    expect(await settled(time, asked)).toEqual({ kind: 'answered', value: 'so' });
    expect(JSON.stringify(alpha.lines)).toContain(
      'a reply must come from the thread that was asked',
    );
  });

  it('cannot forge a sender to have a reply sent to another actor', async () => {
    const { time, begin, alpha } = twoNodes();
    const mallory = begin('n-mallory');
    const received: unknown[] = [];
    const hears = defineActor({
      kind: 'hears',
      initial: () => null,
      receive: { reply: (_state, what: unknown) => void received.push(what) },
    });
    const replies = defineActor({
      kind: 'replies',
      initial: () => null,
      receive: {
        say: (_state, what: string, ctx: ActorContext) => {
          if (ctx.sender) ctx.tell(ctx.sender, 'reply', what);
        },
      },
    });
    const victim = alpha.system.spawn(hears, undefined, { name: 'victim' });
    const target = remoteRef(
      mallory.system,
      alpha.system.spawn(replies, undefined, { name: 'replies' }),
    );
    const link = mallory.system.remote.nodes.linkTo(target);
    link?.user({
      target,
      sender: victim,
      type: 'say',
      payload: 'as told',
      askId: 0,
      leftMs: undefined,
      trace: undefined,
      sentAtMs: 0,
    });
    link?.flush();
    await time.advance(SOME_MS);
    expect(received).toEqual([]);
  });

  it('accept a termination signal only from the actor’s own thread', async () => {
    const { time, begin, alpha, beta } = twoNodes();
    const mallory = begin('n-mallory');
    const received: string[] = [];
    const watcher = defineActor({
      kind: 'watcher',
      initial: (of: ActorRef, ctx: ActorContext) => void ctx.watch(of),
      receive: {},
      signals: { terminated: (_state, { ref }) => void received.push(ref.address) },
    });
    const target = beta.system.spawn(echo, undefined, { name: 'echo' });
    const ref = alpha.system.spawn(watcher, target, { name: 'watcher' });
    await time.advance(100);
    mallory.system.signal(remoteRef(mallory.system, ref), {
      kind: 'terminated',
      ref: target,
      reason: { kind: 'normal' },
    });
    await time.advance(SOME_MS);
    expect(received).toEqual([]);
    beta.system.tell(target, 'stop');
    await time.advance(SOME_MS);
    expect(received).toEqual([target.address]);
  });

  it('cannot stop an actor on another node with a forged signal', async () => {
    const { time, alpha, beta } = twoNodes();
    const local = beta.system.spawn(echo, undefined, { name: 'echo' });
    const target = remoteRef(alpha.system, local);
    await settled(time, alpha.system.ask(target, 'say', 1));
    const link = alpha.system.remote.nodes.linkTo(target);
    link?.other({
      kind: 'signal',
      to: local.path,
      incarnation: local.incarnation,
      signal: { kind: 'stop', mode: 'now', reason: { kind: 'normal' } },
    });
    link?.flush();
    await time.advance(SOME_MS);
    expect(beta.lines.filter(({ level }) => level === 'warn')).toHaveLength(1);
    expect(await settled(time, alpha.system.ask(target, 'seen', undefined))).toEqual({
      kind: 'answered',
      value: [1],
    });
  });
});
