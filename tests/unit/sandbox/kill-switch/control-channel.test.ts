/**
 * Tests the control channel in virtual time over a fake shared state: which orders apply, and when
 * the node halts itself.
 */

import { expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../../chaos/environment/index.ts';
import {
  type Result,
  type SharedState,
  type StateChange,
  success,
} from '../../../../contracts/index.ts';
import { type HaltRecord, NOTHING_STOPPED } from '../../../../sandbox/index.ts';
import { ControlChannel } from '../../../../sandbox/kill-switch/control-channel.ts';
import { KillSwitch } from '../../../../sandbox/kill-switch/kill-switch.ts';
import { memoryState } from '../../../../store/index.ts';
import { keyText } from '../../../../transport/index.ts';
import { idNumber, KEY, keyNumber, recordOf, releasedOf } from '../../../support/halt-records.ts';
import { recordingLog } from '../../../support/systems.ts';

const LEASE_MS = 60_000;

/** Starts a channel over an in-memory state whose watch events the test controls. */
function started({ leaseMs = LEASE_MS, trusts = (_key: string): boolean => true } = {}) {
  const time = simulatedTime();
  const memory = memoryState();
  let emit: (change: StateChange) => void = () => undefined;
  let isThere = true;
  const state: SharedState = {
    ...memory,
    watch: (_prefix, onChange) => {
      emit = onChange;
      return success(() => undefined);
    },
  };
  const { log, lines } = recordingLog();
  const stops: (string | undefined)[] = [];
  const killSwitch: KillSwitch = new KillSwitch({
    key: KEY,
    dataDir: undefined,
    ...time,
    random: seededRandom('channel'),
    log,
    audit: () => undefined,
    stop: async () => {
      stops.push(killSwitch.standing()[0]?.id);
      return success(NOTHING_STOPPED);
    },
  });
  const openState = async (): Promise<Result<SharedState>> =>
    isThere ? success(state) : { ok: false, error: { code: 'STATE_UNAVAILABLE' } as never };
  const channel = new ControlChannel({
    killSwitch,
    openState,
    trusts,
    leaseMs,
    ...time,
    log,
  });
  const caughtUp = (records: readonly HaltRecord[] = []): void => {
    emit({ kind: 'begin' });
    for (const [at, record] of records.entries())
      emit({ kind: 'entry', key: `order.${record.id}`, value: record as never, revision: at + 1 });
    emit({ kind: 'caught-up' });
  };
  return {
    time,
    memory,
    killSwitch,
    channel,
    stops,
    caughtUp,
    lines,
    lost: () => emit({ kind: 'lost', reason: 'the test' }),
    wrote: (key: string, value: unknown) =>
      emit({ kind: 'entry', key, value: value as never, revision: 1 }),
    away: () => {
      isThere = false;
    },
    haltedBy: () => killSwitch.standing().map(({ id }) => id),
  };
}

it('halts the node until the cluster’s orders have been read', async () => {
  const { time, haltedBy, caughtUp } = started();
  await time.advance(10);
  expect(haltedBy()).toEqual(['lease']);
  caughtUp();
  expect(haltedBy()).toEqual([]);
});

it('applies existing orders that are read within a minute of starting', async () => {
  const { time, channel, haltedBy, caughtUp } = started();
  let isOver = false;
  void channel.firstRead().then(() => {
    isOver = true;
  });
  await time.advance(59_900);
  expect(isOver).toBe(false);
  caughtUp([recordOf({ scope: { kind: 'skill', name: 'mail' }, key: keyNumber(2) })]);
  await time.advance(10);
  expect([isOver, haltedBy()]).toEqual([true, [idNumber(1)]]);
});

it('halts the node when the lease expires without contact, and resumes after catching up', async () => {
  const { time, haltedBy, caughtUp, lost, stops } = started();
  await time.advance(10);
  caughtUp();
  lost();
  await time.advance(LEASE_MS - 1);
  expect(haltedBy()).toEqual([]);
  const before = stops.length;
  await time.advance(1);
  expect(haltedBy()).toEqual(['lease']);
  expect(stops.slice(before)).toEqual(['lease']);
  caughtUp();
  expect(haltedBy()).toEqual([]);
});

it('applies orders issued during the outage before resuming', async () => {
  const { time, killSwitch, caughtUp, lost } = started();
  await time.advance(10);
  caughtUp();
  lost();
  await time.advance(LEASE_MS + 1);
  const seen: (string | undefined)[] = [];
  killSwitch.onChange(() => seen.push(killSwitch.judge({})?.code));
  caughtUp([recordOf({ key: keyNumber(2) })]);
  expect(seen).toEqual(['HALTED', 'HALTED']);
});

it('restarts the lease on each new loss, but not on a repeated report of the same loss', async () => {
  const { time, haltedBy, caughtUp, lost } = started();
  await time.advance(10);
  for (let round = 0; round < 3; round++) {
    caughtUp();
    lost();
    await time.advance(LEASE_MS / 2);
  }
  expect(haltedBy()).toEqual([]);
  lost();
  await time.advance(LEASE_MS / 2);
  expect(haltedBy()).toEqual(['lease']);
});

it('never halts the node with a lease of 0', async () => {
  const { time, haltedBy, caughtUp, lost } = started({ leaseMs: 0 });
  await time.advance(10);
  caughtUp();
  lost();
  await time.advance(100 * LEASE_MS);
  expect(haltedBy()).toEqual([]);
});

it.each([
  ['unsigned', { ...recordOf(), order: { ...recordOf().order, signed: null } }],
  ['signed by an untrusted key', recordOf({ key: keyNumber(3) })],
  ['local to another node', recordOf({ reach: 'local' })],
])('ignores an order that is %s', async (_what, record) => {
  const stranger = recordOf({ key: keyNumber(3) }).order?.signed?.key;
  const { time, haltedBy, caughtUp } = started({ trusts: (key) => key !== stranger });
  await time.advance(10);
  caughtUp([record as HaltRecord]);
  expect(haltedBy()).toEqual([]);
});

it('publishes orders received during an outage, merged with the stored record', async () => {
  const { time, memory, killSwitch, caughtUp, lost } = started();
  await time.advance(10);
  caughtUp();
  lost();
  await memory.create(`order.${idNumber(1)}`, releasedOf({ key: keyNumber(2) }) as never);
  void killSwitch.take(recordOf());
  caughtUp();
  await time.advance(10);
  const { order } = recordOf();
  const { release } = releasedOf({ key: keyNumber(2) });
  const found = await memory.get(`order.${idNumber(1)}`);
  expect(found.ok && found.value?.value).toEqual({ id: idNumber(1), order, release });
});

it('logs a flood of invalid orders once per second, and still applies a valid one', async () => {
  const { time, wrote, caughtUp, haltedBy, lines } = started();
  await time.advance(10);
  caughtUp();
  for (let at = 0; at < 1_000; at++) wrote(`order.${'x'.repeat(200)}${at}`, { at });
  const record = recordOf();
  wrote(`order.${record.id}`, record);
  expect(haltedBy()).toEqual([record.id]);
  await time.advance(1_000);
  wrote('order.x', 1);
  const rejections = lines.filter(({ message }) => message.includes('untrusted halt order'));
  expect(rejections.map(({ fields }) => fields.orders)).toEqual([1, 1_001]);
});

it('restores an order that was deleted or overwritten with an untrusted value', async () => {
  const stranger = keyNumber(3);
  const { time, memory, killSwitch, caughtUp } = started({
    trusts: (key) => key !== keyText(stranger.publicKey),
  });
  await time.advance(10);
  caughtUp();
  const record = recordOf();
  const name = `order.${record.id}`;
  void killSwitch.take(record);
  await time.advance(10);
  const there = async () => {
    const found = await memory.get(name);
    return found.ok && found.value?.value;
  };
  expect(await there()).toEqual(record);
  for (const forgery of [
    undefined,
    'junk',
    { ...record, release: releasedOf({ key: stranger }).release },
  ]) {
    if (forgery === undefined) await memory.delete(name);
    else await memory.put(name, forgery as never);
    expect(await there()).not.toEqual(record);
    await time.advance(5_000);
    expect(await there()).toEqual(record);
  }
  void killSwitch.take(releasedOf());
  await time.advance(10);
  await memory.delete(name);
  await time.advance(10_000);
  expect(await there()).toBeUndefined();
});

it('applies an order once its issuer becomes a member', async () => {
  const members = new Set<string>();
  const { time, haltedBy, caughtUp } = started({ trusts: (key) => members.has(key) });
  const order = recordOf();
  await time.advance(10);
  caughtUp([order]);
  expect(haltedBy()).toEqual([]);
  members.add(keyText(KEY.publicKey));
  await time.advance(5_000);
  expect(haltedBy()).toEqual([order.id]);
});

it.each([
  ['an order', [], recordOf(), [idNumber(1)]],
  ['the release of a stored order', [recordOf()], releasedOf(), []],
])('delays the start for %s whose issuer is not known yet', async (_, stored, record, expected) => {
  let isKnown = false;
  const { time, channel, killSwitch, haltedBy, caughtUp } = started({ trusts: () => isKnown });
  for (const each of stored) void killSwitch.take(each);
  const atStart = channel.firstRead().then(haltedBy);
  await time.advance(10);
  caughtUp([record]);
  await time.advance(2_000);
  isKnown = true;
  await time.advance(3_000);
  expect(await atStart).toEqual(expected);
});

it.each([
  ['an active order', recordOf(), 5_000],
  ['a released order', releasedOf(), 0],
])('starts despite %s of a former member', async (_, record, delayMs) => {
  const { time, channel, haltedBy, caughtUp } = started({ trusts: () => false });
  await time.advance(10);
  const beginMs = time.clock.monotonicMs();
  const waitedMs = channel.firstRead().then(() => time.clock.monotonicMs() - beginMs);
  caughtUp([record]);
  await time.advance(10_000);
  expect([await waitedMs, haltedBy()]).toEqual([delayMs, []]);
});

it.each([
  ['reissues an order whose issuer is removed', true, [], KEY],
  ['does not reissue an order that it has never seen in this cluster', false, [], keyNumber(2)],
  [
    'does not reissue an order that a former member may have released',
    true,
    [releasedOf({ key: keyNumber(2) })],
    keyNumber(2),
  ],
])('%s', async (_, wasShared, laterEntries, signer) => {
  let isMember = wasShared;
  const trusts = (key) => isMember || key === keyText(KEY.publicKey);
  const { time, memory, killSwitch, caughtUp, wrote } = started({ trusts });
  const record = recordOf({ key: keyNumber(2), scope: { kind: 'tenant', name: 'acme' } });
  const name = `order.${record.id}`;
  void killSwitch.take(record);
  await time.advance(10);
  caughtUp(wasShared ? [record] : []);
  isMember = false;
  for (const entry of laterEntries) wrote(name, entry);
  await time.advance(5_000);
  const stored = (await memory.get(name)).value.value;
  expect(stored.order).toMatchObject({ scope: record.order.scope, signed: { node: signer.id } });
  wrote(name, stored);
  await time.advance(10_000);
  expect((await memory.get(name)).value.value).toEqual(stored);
  expect(killSwitch.records()).toEqual([record]);
});

it('accepts a member’s release of a former member’s order', async () => {
  const trusts = (key) => key === keyText(KEY.publicKey);
  const { time, killSwitch, caughtUp, haltedBy } = started({ trusts });
  const record = recordOf({ key: keyNumber(2) });
  void killSwitch.take(record);
  await time.advance(10);
  caughtUp([{ ...record, release: releasedOf().release }]);
  expect(haltedBy()).toEqual([]);
});
