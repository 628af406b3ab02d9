/**
 * Checks the documented table of who may send which message: every message is tried from every
 * unauthorized sender.
 */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { seededRandom, simulatedIdentity, simulatedTime } from '../../chaos/environment/index.ts';
import { MAIN_THREAD, type NodeId, type ThreadName } from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  ActorSystem,
  defineActor,
  joinBus,
} from '../../kernel/index.ts';
import type { Link } from '../../transport/index.ts';
import { lossyBus, NO_FAULTS } from '../support/lossy-bus.ts';
import { recordingLog } from '../support/systems.ts';

const normal = { kind: 'normal' } as const;
const error = { code: 'ACTOR_FAILED', message: 'a lie', retryable: false, details: {} } as never;

/**
 * `alpha` asks `slow` on `beta` and watches `mortal` there, and `secret` is private. All other
 * senders are attackers.
 */
function world() {
  const time = simulatedTime();
  const wire = lossyBus(time, seededRandom('bus'), NO_FAULTS);
  const begin = (name: string, thread: ThreadName = MAIN_THREAD, keyOf = name) => {
    const { log } = recordingLog();
    const random = seededRandom(`${name}/${thread}`);
    const ports = { clock: time.clock, timers: time.timers, random };
    const node = name as NodeId;
    const system = new ActorSystem({ node, thread, ports, log });
    const key = { ...simulatedIdentity(keyOf as NodeId).key, id: node };
    const identity = { ...simulatedIdentity(node), key };
    const sessions = joinBus(system, {
      cluster: 'test',
      bus: wire.join(),
      identity,
      privatePaths: ['root/secret'],
    });
    return { system, sessions };
  };
  const [alpha, beta] = [begin('n-alpha'), begin('n-beta')];
  const received: string[] = [];
  const works = defineActor({
    kind: 'works',
    initial: (watched: ActorRef | undefined, ctx: ActorContext) =>
      void (watched && ctx.watch(watched)),
    receive: {
      think: (_state, _none: undefined, ctx: ActorContext) =>
        ctx.replyLater(new Promise((done) => void time.timers.after(1_000, () => done('so')))),
      note: (_state, what: string, ctx: ActorContext) =>
        void received.push(`${ctx.self.path} ${what} ${ctx.sender?.address ?? ''}`),
      end: (_state, _none: undefined, ctx: ActorContext) => ctx.stop(ctx.self),
    },
    signals: { terminated: (_state, { ref }) => void received.push(`${ref.path} ended`) },
  });
  const spawn = ({ system }: typeof alpha, name: string, watched?: ActorRef) =>
    system.spawn(works, watched, { name });
  const [slow, mortal, secret] = [
    spawn(beta, 'slow'),
    spawn(beta, 'mortal'),
    spawn(beta, 'secret'),
  ];
  const watcher = spawn(alpha, 'watcher', mortal);
  const senders = {
    'a stranger': () => begin('n-stranger', MAIN_THREAD, 'n-nobody'),
    'another member': () => begin('n-mallory'),
    'another thread of the node': () => begin('n-beta', 't9' as ThreadName),
    'the node itself': () => beta,
  };
  return { time, alpha, beta, slow, mortal, secret, watcher, heard: received, senders };
}
type World = ReturnType<typeof world>;
type Sender = keyof World['senders'];

interface Forgery {
  readonly by: readonly Sender[];
  /** The target of the forged message. */
  readonly to: (world: World) => ActorRef;
  readonly tell: (link: Link, world: World) => void;
}

const signal =
  (payload: (world: World) => object) =>
  (link: Link, world: World, to: ActorRef): void => {
    const { path, incarnation } = to;
    link.other({ kind: 'signal', to: path, incarnation, signal: payload(world) } as never);
  };
const signalled = (
  by: readonly Sender[],
  to: Forgery['to'],
  payload: (world: World) => object,
): readonly Forgery[] => [{ by, to, tell: (link, each) => signal(payload)(link, each, to(each)) }];
const message = (to: Forgery['to'], by: readonly Sender[], sender?: Forgery['to']): Forgery => ({
  by,
  to,
  tell: (link, each) =>
    link.user({
      target: to(each),
      sender: sender?.(each),
      type: 'note',
      payload: 'a lie',
      askId: 0,
      leftMs: undefined,
      trace: undefined,
      sentAtMs: 0,
    }),
});

const slow = ({ slow: to }: World) => to;
const mortal = ({ mortal: to }: World) => to;
const secret = ({ secret: to }: World) => to;
const watcher = ({ watcher: to }: World) => to;
const notItself = ['a stranger', 'another member', 'another thread of the node'] as const;
const anybody = [...notItself, 'the node itself'] as const;

const FORGERIES: Readonly<Record<string, readonly Forgery[]>> = {
  'tell, ask': [
    message(slow, ['a stranger']),
    message(secret, ['a stranger', 'another member']),
    message(slow, ['another member'], watcher),
  ],
  answer: [
    {
      by: notItself,
      to: watcher,
      tell: (link) => {
        for (let number = 1; number < 10; number++) {
          link.answer(number, { kind: 'answered', value: 'a lie' });
          link.answer(number, { kind: 'unknown', error });
        }
      },
    },
  ],
  'watch, unwatch': signalled(notItself, mortal, (each) => ({
    kind: 'unwatch',
    watcher: each.watcher,
  })),
  terminated: signalled(notItself, watcher, (each) => ({
    kind: 'terminated',
    ref: each.mortal,
    reason: normal,
  })),
  'stop, restart, resume, child-failed, thread-lost': [
    { kind: 'stop', mode: 'now', reason: normal },
    { kind: 'restart', reason: normal },
    { kind: 'resume' },
    { kind: 'child-failed', error },
    { kind: 'thread-lost', thread: MAIN_THREAD },
  ].flatMap((payload) => signalled(anybody, watcher, () => payload)),
  spawn: [
    {
      by: anybody,
      to: watcher,
      tell: (link, each) =>
        link.other({
          kind: 'spawn',
          path: 'root/evil',
          incarnation: 1,
          parent: each.watcher,
          module: 'data:text/javascript,export default 1',
          exportName: 'default',
          args: null,
        } as never),
    },
  ],
};

const page = readFileSync(new URL('../../docs/internals/wire.md', import.meta.url), 'utf8');
const [, table = ''] = page.split('## Who may send what');
const rows = [...table.matchAll(/^\| ([a-z][^|]*?) +\| ([^|]+?) +\| ([^|]+?) +\|$/gm)]
  .map(([, name = '']) => name)
  .filter((name) => name !== 'message');

it('has a forgery for each row of the table', () => {
  expect(Object.keys(FORGERIES)).toEqual(rows);
});

const cases = Object.entries(FORGERIES).flatMap(([name, forgeries]) =>
  forgeries.flatMap((lie) => lie.by.map((by) => ({ name, by, lie }))),
);
it.each(cases)('$name: has no effect when sent by $by', async ({ by, lie }) => {
  const here = world();
  const { time, alpha, beta, heard: received } = here;
  await time.advance(100);
  const asked = alpha.system.ask(here.slow, 'think', undefined, { timeoutMs: 5_000 });
  await time.advance(100);
  const attacker = here.senders[by]().system;
  const { node, thread } = lie.to(here);
  const link = attacker.remote.nodes.linkTo({ node, thread });
  if (!link) throw new Error('there is no link to the target');
  lie.tell(link, here);
  link.flush();
  await time.advance(2_000);
  // A forgery from the asked node itself closes its link, which also ends the ask.
  if (by !== 'the node itself') expect(await asked).toEqual({ kind: 'answered', value: 'so' });
  expect(received.filter((each) => !each.endsWith('ended'))).toEqual([]);
  if (by !== 'the node itself') expect(received).toEqual([]);
  expect(alpha.system.refAt(here.watcher.address)).toMatchObject({ ok: true });
  beta.system.tell(here.mortal, 'end');
  await time.advance(1_000);
  expect(received).toEqual(['root/mortal ended']);
});
