/** Which stopped members leave the roster by themselves. */
import { hash } from 'node:crypto';
import { expect, it } from 'vitest';
import { removeStoppedMembers } from '../../../cluster/join/stopped-members.ts';
import { LIST_PREFIX, signed } from '../../../cluster/member-lists.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { memoryState } from '../../../store/index.ts';
import { silentLog } from '../../../telemetry/index.ts';
import { keyText, nodeKeyOf, writeMemberLine } from '../../../transport/index.ts';

const DAY_MS = 86_400_000;
const keyOf = (name) => nodeKeyOf(hash('sha256', name, 'buffer'));
const lineOf = (name, kind = 'group') => ({ kind, name, key: keyText(keyOf(name).publicKey) });

/** `guests` has the members that have published a list, each with those that it has invited. */
async function cluster(names, guests) {
  const [members, runs] = [memoryState(), memoryState()];
  let roster = names.map((name) => lineOf(name));
  for (const [name, invited] of Object.entries(guests)) {
    const lines = [lineOf(name, 'node'), ...['roster', ...invited].map((each) => lineOf(each))];
    const [key, place] = [keyOf(name), LIST_PREFIX + lineOf(name).key];
    const list = { number: 1, text: lines.map(writeMemberLine).join('\n') };
    await members.put(place, signed({ cluster: 'shop', key }, place, list));
    await members.put(`incarnation.${key.id}`, 1);
  }
  const admission = {
    roster: async () => roster,
    remove: async (keys) => {
      roster = roster.filter(({ key }) => !keys.includes(key));
    },
  };
  const parts = {
    cluster: 'shop',
    ownKeys: [lineOf('roster').key],
    members,
    runs,
    actors: memoryState(),
    admission,
    log: silentLog(realPorts.clock),
  };
  let stopped = new Set();
  const onDay = async (day, { hasRestarted = false } = {}) => {
    const times = { keepMs: 30 * DAY_MS, nowMs: day * DAY_MS };
    stopped = await removeStoppedMembers(
      { ...parts, ...times },
      hasRestarted ? new Set() : stopped,
    );
    return roster.map(({ name }) => name);
  };
  return { members, runs, onDay, leaseOf: (name) => `lease.${keyOf(name).id}` };
}

it('removes a member that stays stopped, but no guest and no inviter', async () => {
  const all = ['running', 'returned', 'inviter', 'gone'];
  const lists = {
    running: [],
    returned: [],
    inviter: ['guest'],
    guest: ['inviter'],
    gone: [],
    removed: [],
  };
  const { members, runs, onDay, leaseOf } = await cluster(all, lists);
  await runs.put(leaseOf('running'), 1);
  await onDay(0);
  await runs.put(leaseOf('returned'), 1);
  expect(await onDay(29)).toEqual(all);
  await runs.delete(leaseOf('returned'));
  expect(await onDay(31, { hasRestarted: true })).toEqual(all);
  expect(await onDay(32)).toEqual(['running', 'returned', 'inviter']);
  for (const prefix of [LIST_PREFIX, 'incarnation.'])
    expect(valueIn(await members.keys(prefix))).toHaveLength(4);
});

it('makes room early in a crowded roster', async () => {
  const names = Array.from({ length: 400 }, (_, at) => `n${at}`);
  const { runs, onDay, leaseOf } = await cluster(names, { n0: [] });
  await runs.put(leaseOf('n0'), 1);
  expect(await onDay(0)).toHaveLength(400);
  expect(await onDay(0.1)).toEqual(['n0']);
});
