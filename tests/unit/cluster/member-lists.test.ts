/** Cluster membership: signed lists exchanged between groups, invitations, and forged entries. */

import { describe, expect, it } from 'vitest';
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { type MemberLists, membersBy } from '../../../cluster/index.ts';
import { MemberLists as Lists } from '../../../cluster/member-lists.ts';
import type { Json } from '../../../contracts/index.ts';
import {
  isMember,
  keyText,
  type MemberLine,
  newSeed,
  nodeKeyOf,
  RefusedPackets,
} from '../../../transport/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { recordingLog } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';

const keyNamed = (name: string) => nodeKeyOf(newSeed(seededRandom(name)));
const textOf = (name: string): string => keyText(keyNamed(name).publicKey);
const line = (kind: MemberLine['kind'], name: string, untilMs?: number): MemberLine => ({
  kind,
  name,
  key: textOf(name),
  ...(untilMs === undefined ? {} : { untilMs }),
});

function world() {
  const time = simulatedTime();
  const state = simulatedState(time, seededRandom('lists'));
  const joined = (name: string) => state.join(name, new SimulatedLife());
  const groups: MemberLists[] = [];
  /** Starts a group whose list the test edits through `own`. */
  const group = (name: string, ...given: readonly (MemberLine | ReadonlyMap<string, number>)[]) => {
    const seen = given.find((each) => each instanceof Map);
    const first = given.filter((each): each is MemberLine => 'kind' in each);
    const ports = portsOf(new SimulatedLife(), time, seededRandom(name));
    const { log, lines: said } = recordingLog();
    const shown = { own: [...first], members: [] as readonly string[], said };
    const lists = valueIn(
      Lists.start({
        cluster: 'shop',
        key: keyNamed(name),
        state: joined(name),
        log,
        ...ports,
        refused: new RefusedPackets({ timers: ports.timers, log }),
        ...(seen ? { seen } : {}),
        own: () => shown.own,
        onMembers: (members) => {
          shown.members = members
            .filter(isMember)
            .map((member) => member.name)
            .sort();
        },
      }),
    );
    groups.push(lists);
    return Object.assign(shown, {
      changed: () => lists.changed(),
      firstRead: () => lists.firstRead(),
      numbers: () => lists.numbers(),
      close: () => lists.close(),
    });
  };
  const settle = () => time.advance(20_000);
  return { time, state, joined, group, settle };
}

describe('members', () => {
  it('include the local list and, transitively, the lists of listed groups', () => {
    const lists: Record<string, readonly MemberLine[]> = {
      [textOf('b')]: [line('node', 'b1'), line('group', 'c'), line('group', 'a')],
      [textOf('c')]: [line('node', 'c1'), line('group', 'b'), line('invited', 'guest', 1e12)],
      [textOf('a1')]: [line('node', 'friend')],
    };
    const members = membersBy([line('node', 'a1'), line('group', 'b')], (key) => lists[key]);
    expect(members.map(({ name }) => name)).toEqual(['a1', 'b', 'b1', 'c', 'a', 'c1', 'guest']);
    // Everything that a group admits has that group as its operator.
    expect(members.map(({ through }) => through)).toEqual([undefined, ...Array(6).fill('b')]);
  });

  it('include only as many nodes of a group as it has seats, and none of the groups that it admits', () => {
    const guest = { ...line('group', 'g'), seats: 2 };
    const nodes = ['g1', 'g2', 'g3'].map((name) => line('node', name));
    const lists: Record<string, readonly MemberLine[]> = {
      [textOf('host')]: [guest, line('group', 'friend')],
      [textOf('friend')]: [line('group', 'g')],
      [textOf('g')]: [line('group', 'x'), line('invited', 'y', 1e12), ...nodes],
      [textOf('x')]: [line('node', 'x1')],
    };
    const namesBy = (own: MemberLine) =>
      membersBy([own], (key) => lists[key]).map(({ name }) => name);
    expect(namesBy(guest)).toEqual(['g', 'g1', 'g2']);
    expect(namesBy(line('group', 'host'))).toEqual(['host', 'g', 'friend', 'g1', 'g2']);
  });

  it('cannot be taken over by another group that lists them', () => {
    const lists: Record<string, readonly MemberLine[]> = {
      [textOf('m')]: [line('group', 'b'), line('node', 'b2'), line('node', 'a1')],
      [textOf('b')]: [line('node', 'b1'), line('node', 'b2')],
    };
    const members = membersBy(
      [line('node', 'a1'), line('group', 'm'), line('group', 'b')],
      (key) => lists[key],
    );
    const whose = Object.fromEntries(members.map(({ name, through }) => [name, through]));
    expect(whose).toEqual({ a1: undefined, m: 'm', b: 'b', b1: 'b', b2: 'several/groups' });
  });

  it('cannot be demoted: a group that another list calls a node remains a group', () => {
    const lists: Record<string, readonly MemberLine[]> = {
      [textOf('m')]: [line('node', 'b'), line('node', 'ticket')],
      [textOf('b')]: [line('node', 'b1')],
    };
    const own = [line('group', 'm'), line('group', 'b'), line('invited', 'ticket', 1e12)];
    const members = membersBy(own, (key) => lists[key]);
    expect(members.map(({ name }) => name).sort()).toEqual(['b', 'b1', 'm', 'ticket']);
  });
});

describe('groups of one cluster', () => {
  it("admit each other's members, and evict everything that a removed line admitted", async () => {
    const { group, settle } = world();
    const a = group('a', line('node', 'a1'), line('group', 'b'));
    const b = group('b', line('node', 'b1'), line('group', 'a'), line('group', 'c'));
    const c = group('c', line('node', 'c1'), line('group', 'b'));
    await settle();
    const all = ['a', 'a1', 'b', 'b1', 'c', 'c1'];
    for (const { members } of [a, b, c]) expect(members).toEqual(all);
    b.own = b.own.filter(({ name }) => name !== 'c');
    b.changed();
    await settle();
    expect(a.members).toEqual(['a', 'a1', 'b', 'b1']);
  });

  it('are evicted everywhere even if the previous list write was never acknowledged', async () => {
    const { group, settle, state, time } = world();
    const a = group('a', line('node', 'a1'));
    const b = group('b', line('group', 'a'));
    await settle();
    state.faults.answerLoss = 1;
    a.own = [...a.own, line('group', 'c')];
    a.changed();
    await time.advance(100);
    state.faults.answerLoss = 0;
    a.own = a.own.filter(({ name }) => name !== 'c');
    a.changed();
    await settle();
    expect(b.members).toEqual(['a', 'a1']);
  });

  it('are not crowded out when another group lists thousands of nodes', () => {
    const lists: Record<string, readonly MemberLine[]> = {
      [textOf('m')]: Array.from({ length: 3_000 }, (_, at) => line('node', `x${at}`)),
      [textOf('b')]: [line('node', 'b1')],
    };
    const members = membersBy([line('group', 'm'), line('group', 'b')], (key) => lists[key]);
    expect(members).toHaveLength(2_503);
    expect(members.map(({ name }) => name)).toContain('b1');
  });

  it('reject an older list version, even after a restart', async () => {
    const { group, settle, joined, time } = world();
    const a = group('a', line('group', 'b'));
    const b = group('b', line('group', 'c'));
    const c = group('c', line('node', 'c1'), line('node', 'gone'));
    await settle();
    const stranger = joined('stranger');
    const place = `list.${textOf('c')}`;
    const old = valueIn(await runOn(time, stranger.get(place)))?.value as Json;
    c.own = [line('node', 'c1')];
    c.changed();
    await settle();
    expect(a.members).toEqual(['b', 'c', 'c1']);
    const numbers = a.numbers();
    for (const each of [a, b, c]) each.close();
    valueIn(await runOn(time, stranger.put(place, old)));
    group('b', line('group', 'c'));
    const again = group('a', ...a.own);
    again.close();
    const later = group('a', numbers, ...a.own);
    await settle();
    expect(later.members).toEqual(['b', 'c']);
  });

  it('reject forged, malformed and replayed lists', async () => {
    const { group, settle, joined, time } = world();
    const a = group('a', line('node', 'a1'), line('group', 'b'));
    const b = group('b', line('node', 'b1'), line('node', 'b2'));
    await settle();
    const stranger = joined('stranger');
    const keyOf = (name: string): string => `list.${textOf(name)}`;
    const old = valueIn(await runOn(time, stranger.get(keyOf('b'))))?.value as Record<string, Json>;
    b.own = [line('node', 'b1')];
    b.changed();
    await settle();
    const now = ['a1', 'b', 'b1'];
    expect(a.members).toEqual(now);
    // A replayed list, an extended one, one with a changed version, and malformed values, each also
    // under another key.
    const more = `${old.text}\nnode ${textOf('friend')} friend`;
    for (const value of [old, { ...old, text: more }, { ...old, number: 1e15 }, null, 'x', [1]]) {
      valueIn(await runOn(time, stranger.put(keyOf('b'), value)));
      valueIn(await runOn(time, stranger.put(keyOf('stranger'), value)));
      await settle();
      expect(a.members).toEqual(now);
    }
    valueIn(await runOn(time, stranger.delete(keyOf('b'))));
    await settle();
    expect(valueIn(await runOn(time, stranger.get(keyOf('b'))))?.value).toMatchObject({
      signature: expect.any(String),
    });
    expect(group('c', line('group', 'b')).members).toEqual([]);
    await settle();
  });
});

it('the first read includes indirect members, and does not wait for a list that is missing', async () => {
  const { group, settle } = world();
  group('b', line('node', 'b1'), line('group', 'c'), line('group', 'unpublished'));
  group('c', line('node', 'c1'));
  await settle();
  const a = group('a', line('group', 'b'));
  const atFirstRead = a.firstRead().then(() => a.members);
  await settle();
  expect(await atFirstRead).toEqual(['b', 'b1', 'c', 'c1', 'unpublished']);
});
