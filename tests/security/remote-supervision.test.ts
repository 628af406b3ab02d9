/** What another cluster member can and cannot make a supervisor do. Two nodes on virtual time, with real links between them. */
import { describe, expect, it } from 'vitest';
import { seededRandom, simulatedIdentity, simulatedTime } from '../../chaos/environment/index.ts';
import type { NodeId, ThreadName } from '../../contracts/index.ts';
import {
  type ActorModule,
  type ActorRef,
  ActorSystem,
  defineActor,
  joinBus,
  provideModule,
} from '../../kernel/index.ts';
import { supervisor } from '../../supervisor/index.ts';
import { lossyBus, NO_FAULTS } from '../support/lossy-bus.ts';
import { join, recordingLog } from '../support/systems.ts';

const worker = defineActor({
  kind: 'worker',
  initial: () => null,
  receive: { ping: () => 'pong' },
});
const LISTED = { url: 'file:///app/listed.js', exportName: 'worker' };
const UNLISTED = { url: 'file:///app/unlisted.js', exportName: 'worker' };
provideModule(LISTED.url, { worker, other: worker });
provideModule(UNLISTED.url, { worker });

const specOf = (name: string, module: ActorModule, thread = 'main') => ({
  name,
  actor: { module, thread },
});
const REFUSED = { kind: 'not-delivered', error: { code: 'REMOTE_CONTROL_REFUSED' } };
const UNTOUCHED = [{ name: 'own', restarts: 0 }];

function cluster(remoteModules: readonly ActorModule[] = []) {
  const time = simulatedTime();
  const bus = lossyBus(time, seededRandom('bus'), NO_FAULTS);
  const { log, lines } = recordingLog();
  const start = (node: string, thread = 'main') => {
    const random = seededRandom(`${node}/${thread}`);
    const ports = { clock: time.clock, timers: time.timers, random };
    const system = new ActorSystem({
      node: node as NodeId,
      thread: thread as ThreadName,
      ports,
      log,
    });
    joinBus(system, { cluster: 'test', bus: bus.join(), identity: simulatedIdentity(system.node) });
    return system;
  };
  const [owner, ownerThread, member] = [
    start('n-owner'),
    start('n-owner', 't1'),
    start('n-member'),
  ];
  join(owner, ownerThread);
  const children = [{ name: 'own', actor: { definition: worker } }];
  const tree = owner.spawn(supervisor, { children, remoteModules }, { name: 'tree' });
  const treeFor = (system: ActorSystem): ActorRef => {
    const found = system.refAt(tree.address);
    if (!found.ok) throw new Error(found.error.message);
    return found.value;
  };
  const ask = async (from: ActorSystem, type: string, payload?: unknown) => {
    const answer = from.ask(treeFor(from), type, payload);
    await time.advance(500);
    return answer;
  };
  const childrenNow = async () => {
    const answer = await ask(owner, 'report');
    if (answer.kind !== 'answered') throw new Error(answer.error.message);
    return answer.value.children;
  };
  return { time, lines, owner, ownerThread, member, treeFor, ask, childrenNow };
}

const CHANGES: Readonly<Record<string, unknown>> = {
  startChild: specOf('new', LISTED),
  stopChild: 'own',
  restartNow: { names: ['own'], reason: { kind: 'normal' } },
};

describe('a supervisor without remoteModules', () => {
  const types = Object.keys(supervisor.receive).filter((type) => type !== 'report');

  it.each(types)('refuses and logs an ask of %s from another node', async (type) => {
    const { member, ask, childrenNow, lines } = cluster();
    expect(await ask(member, type, CHANGES[type])).toMatchObject(REFUSED);
    expect(await childrenNow()).toMatchObject(UNTOUCHED);
    expect(lines.filter(({ level }) => level === 'warn')).toMatchObject([
      { fields: { from: 'n-member', type, error: REFUSED.error } },
    ]);
  });

  it.each(types)('refuses a tell of %s that names no sender, also when resent', async (type) => {
    const { time, owner, member, treeFor, childrenNow } = cluster();
    member.tell(treeFor(member), type, CHANGES[type]);
    await time.advance(500);
    const letter = { type, from: undefined, reason: REFUSED.error };
    expect(owner.deadLetters.list()).toMatchObject([{ id: 1, ...letter }]);
    owner.resend(1);
    expect(await childrenNow()).toMatchObject(UNTOUCHED);
    expect(owner.deadLetters.list()).toMatchObject([{ id: 2, ...letter }]);
  });

  it('reports to another node', async () => {
    const { member, ask } = cluster();
    expect(await ask(member, 'report')).toMatchObject({ value: { children: UNTOUCHED } });
  });

  it('starts and stops children for another thread of its own node', async () => {
    const { ownerThread, ask, childrenNow } = cluster();
    await ask(ownerThread, 'startChild', specOf('new', UNLISTED, 't1'));
    await ask(ownerThread, 'stopChild', 'own');
    expect(await childrenNow()).toMatchObject([{ name: 'new' }]);
  });
});

describe('a supervisor with remoteModules', () => {
  it('lets another node start, use and stop a listed module', async () => {
    const { time, member, ask, childrenNow } = cluster([LISTED]);
    const started = await ask(member, 'startChild', specOf('new', LISTED, 'anywhere'));
    if (started.kind !== 'answered') throw new Error(started.error.message);
    const pinged = member.ask(started.value as ActorRef, 'ping', undefined);
    await time.advance(500);
    expect(await pinged).toEqual({ kind: 'answered', value: 'pong' });
    expect(await ask(member, 'stopChild', 'new')).toEqual({ kind: 'answered', value: true });
    expect(await ask(member, 'stopChild', 'new')).toEqual({ kind: 'answered', value: false });
    expect(await childrenNow()).toMatchObject(UNTOUCHED);
  });

  it.each([
    ['another module', 'startChild', specOf('new', UNLISTED)],
    ['another export', 'startChild', specOf('new', { url: LISTED.url, exportName: 'other' })],
    ['the default export', 'startChild', specOf('new', { url: LISTED.url })],
    [
      'a definition',
      'startChild',
      { name: 'new', actor: { module: LISTED, thread: 'main', definition: {} } },
    ],
    ['a name that is taken', 'startChild', specOf('own', LISTED)],
    ['an invalid name', 'startChild', specOf('a/b', LISTED)],
    ['an unknown thread', 'startChild', specOf('new', LISTED, 't9')],
    ['a missing spec', 'startChild', null],
    ['a stop of an unlisted child', 'stopChild', 'own'],
    ['a restart', 'restartNow', CHANGES.restartNow],
  ])('refuses %s and keeps its children', async (_what, type, payload) => {
    const { member, ask, childrenNow } = cluster([LISTED]);
    expect(await ask(member, type, payload)).toMatchObject(REFUSED);
    expect(await childrenNow()).toMatchObject(UNTOUCHED);
  });
});

it('refuses a remote message when an actor’s refuseRemote throws', async () => {
  const { time, owner, member } = cluster();
  const refuseRemote = () => {
    throw new Error('a bug in the check');
  };
  const guarded = owner.spawn({ ...worker, refuseRemote }, undefined, { name: 'guarded' });
  const far = member.refAt(guarded.address);
  if (!far.ok) throw new Error(far.error.message);
  const answers = [member.ask(far.value, 'ping', undefined), owner.ask(guarded, 'ping', undefined)];
  await time.advance(500);
  expect(await Promise.all(answers)).toMatchObject([
    { kind: 'not-delivered', error: { code: 'MESSAGE_INVALID' } },
    { kind: 'answered', value: 'pong' },
  ]);
});
