/** What a tenant's events actor does for the runs that wait for events, on virtual time. */
import { describe, expect, it } from 'vitest';
import { encodeValue, failure, LIMITS, success } from '../../../contracts/index.ts';
import { outlineOf } from '../../../runs/index.ts';
import { sendEvent } from '../../../runs/requests/send-event.ts';
import { deliverWaitNotice } from '../../../runs/requests/wait-notices.ts';
import { EventMatcher, emptyMatcher } from '../../../runs/triggers/waits/event-matcher.ts';
import { SimulatedTriggers } from '../../support/simulated-triggers.ts';

const HOUR_MS = 3_600_000;

function tenant() {
  const world = new SimulatedTriggers();
  const nowMs = () => world.time.clock.wallMs();
  const request = (run, match, more) => ({
    ...{ run, epoch: 'e', step: 's', name: 'reply', match, seen: [] },
    ...{ nowMs: nowMs(), sinceMs: nowMs(), ...more },
  });
  return {
    world,
    nowMs,
    wait: (run, match = {}, more = {}) => world.forRun('wait', request(run, match, more)),
    release: (run) => world.forRun('release', { run, epoch: 'e' }),
    publish: (id, payload, name = 'reply') =>
      world.ask('publish', { event: { name, id, payload } }),
    notified: () => world.notices.filter(({ step }) => step).map(({ run }) => run),
  };
}

describe('a wait', () => {
  it('gets the first event that matches, as do all others, and a repeat wakes nobody', async () => {
    const { world, wait, publish, notified, release } = tenant();
    const match = { 'ticket.id': 7, 'lines.0': null };
    await wait('a', match);
    await wait('b');
    await wait('c', { 'ticket.id': 8 });
    const payload = { ticket: { id: 7 }, lines: [null] };
    await publish('first', payload);
    await publish('second', payload);
    expect((await wait('a', match)).event).toMatchObject({ id: 'first', payload });
    await release('a');
    await wait('d');
    await publish('first', payload);
    await world.time.advance(1_000);
    expect(notified().sort()).toEqual(['a', 'b']);
  });

  it('sees the events since the start of its run, for an hour', async () => {
    const { world, nowMs, wait, publish } = tenant();
    await publish('before', 1);
    const sinceMs = nowMs() + 1;
    await world.time.advance(5);
    await publish('after', 2);
    await world.time.advance(HOUR_MS - 1_000);
    expect((await wait('a', {}, { sinceMs })).event.id).toBe('after');
    await world.time.advance(2_000);
    expect(await wait('b', {}, { sinceMs })).toEqual({ isRegistered: true });
  });

  it('sees the events that follow the one which has started its run, and not that one', async () => {
    const { world, wait, publish } = tenant();
    await publish('first', 1);
    await publish('second', 2);
    await world.time.advance(60_000);
    const origin = { name: 'reply', id: 'first' };
    expect((await wait('a', {}, { origin })).event.id).toBe('second');
  });

  it("looks back to the actor's turn that has published the event of its run", async () => {
    const { world, nowMs, wait, publish } = tenant();
    await publish('before', 1);
    await world.time.advance(5);
    const requestedAtMs = nowMs();
    await publish('between', 2);
    await publish('same name', 3, 'opened');
    await world.time.advance(50);
    const origin = { name: 'opened', id: 'late' };
    await world.forRun('publish', { ...origin, publisher: 'desk/one', requestedAtMs });
    expect((await wait('a', {}, { origin })).event.id).toBe('between');
    expect((await wait('b', {}, { origin, name: 'opened' })).event).toBeUndefined();
  });

  it('matches the fields of an object that has the key $skein', async () => {
    const { wait, publish } = tenant();
    await publish('odd', encodeValue({ $skein: 1, ticket: { $skein: 2, id: 7 } }));
    expect((await wait('a', { 'ticket.id': 7, $skein: 1 }, { sinceMs: 0 })).event.id).toBe('odd');
  });

  it("misses nothing because its node's clock is ahead", async () => {
    const { nowMs, wait, publish } = tenant();
    const sinceMs = nowMs() + 30_000;
    await publish('quick', 1);
    expect((await wait('a', {}, { sinceMs, nowMs: nowMs() + 30_000 })).event.id).toBe('quick');
  });

  it('gets an event from before its deadline however late it asks, and none from after it', async () => {
    const { world, nowMs, wait, publish } = tenant();
    const deadline = { untilMs: nowMs() + 60_000 };
    for (const id of [1, 2]) await wait(`run ${id}`, { id }, deadline);
    await publish('in time', { id: 1 });
    await world.time.advance(61_000);
    await publish('late', { id: 2 });
    await world.time.advance(50 * HOUR_MS);
    expect((await wait('run 1', { id: 1 }, deadline)).event.id).toBe('in time');
    expect((await wait('run 2', { id: 2 }, deadline)).event).toBeUndefined();
  });

  it('is told if events that it should see were dropped for lack of space', async () => {
    const { nowMs, wait, publish } = tenant();
    const sinceMs = nowMs();
    for (let id = 0; id < 9; id++) await publish(`${id}`, { id, text: 'x'.repeat(1_000_000) });
    expect(await wait('a', { id: 0 }, { sinceMs })).toEqual({ isRegistered: true, hasGap: true });
  });

  it('is refused with too many different sets of paths, or over the storage quota', async () => {
    const { world, wait, release } = tenant();
    for (let at = 0; at < LIMITS.eventMatchShapes; at++) await wait(`r${at}`, { [`f${at}`]: 1 });
    expect((await wait('more', { other: 1 })).code).toBe('ARGUMENT_INVALID');
    await release('r0');
    expect(await wait('more', { other: 1 })).toEqual({ isRegistered: true });
    world.storageRefusal = failure('QUOTA_EXCEEDED', { tenant: 'acme' });
    expect((await wait('last', { other: 2 })).code).toBe('QUOTA_EXCEEDED');
  });

  it('for a failure event makes Skein publish it, although no workflow subscribes', async () => {
    const { world, wait, notified } = tenant();
    world.subscribers = [];
    const filter = [{ runId: 'run-1' }, { name: 'skein/run.failed' }];
    await wait('a', ...filter);
    await world.time.advance(HOUR_MS);
    world.fail('run-1', { isReported: false });
    await world.time.advance(150_000);
    expect(notified()).toEqual(['a']);
    expect((await wait('a', ...filter)).event.payload).toMatchObject({ code: 'SKILL_THREW' });
  });
});

describe('the events actor', () => {
  it('publishes at once the failures that a new wait looks back to', async () => {
    const { world, nowMs, wait, notified } = tenant();
    world.subscribers = [];
    const sinceMs = nowMs();
    world.fail('run-1');
    await world.time.advance(1_000);
    await wait('a', { runId: 'run-1' }, { name: 'skein/run.failed', sinceMs });
    await world.time.advance(1_000);
    expect(notified()).toEqual(['a']);
  });

  it('wakes more runs than one turn takes', async () => {
    const { world, wait, publish, notified } = tenant();
    const runs = Array.from({ length: 260 }, (_, at) => `run ${at}`);
    for (const run of runs) await wait(run);
    await publish('first', 1);
    await world.time.advance(1_000);
    expect(notified().sort()).toEqual(runs.sort());
    expect((await wait(runs.at(-1))).event.id).toBe('first');
  });

  it('deletes the waits and the recent events that an erasure selects', async () => {
    const { world, nowMs, wait, publish, notified } = tenant();
    const sinceMs = nowMs();
    await wait('erased');
    const { runs } = await publish('by run', 'secret', 'paid');
    await publish('by label', 'secret', 'paid');
    await publish('other', 'public', 'paid');
    for (const run of ['erased', runs[0].id]) await world.erase({ run });
    await world.erase({ label: 'skein/event-id=by label' });
    expect((await wait('a', {}, { name: 'paid', sinceMs })).event.id).toBe('other');
    await publish('late', 1);
    expect(notified()).toEqual([]);
  });

  it('asks daily whether a run that waits still exists, and releases the waits of one that has ended', async () => {
    const { world, wait } = tenant();
    await wait('a');
    await world.time.advance(49 * HOUR_MS);
    expect(world.notices).toMatchObject([{ run: 'a' }, { run: 'a' }]);
    const releases = async (answer) => {
      let isReleased = false;
      const release = async () => {
        isReleased = true;
        return { ok: true };
      };
      const sent = await deliverWaitNotice(world.notices[0], {
        deliver: async () => answer,
        release,
      });
      return sent.ok ? isReleased : 'again';
    };
    const answers = [
      { ok: true, value: { runId: 'a' } },
      { ok: true, value: { runId: 'a', hasEnded: true } },
      { ok: true, value: { runId: 'its continuation' } },
      failure('RUN_NOT_FOUND', { runId: 'a' }),
      failure('NODE_AWAY', { reason: 'a failover' }),
    ];
    expect(await Promise.all(answers.map(releases))).toEqual([false, true, true, true, 'again']);
  });

  it("does not count the recent events against the tenant's storage quota", async () => {
    const { world, publish } = tenant();
    await publish('large', 'x'.repeat(100_000));
    expect(await world.storedBytes()).toBeLessThan(1_000);
  });

  it('keeps no event, and serves no code, until the upgrade is finalised', async () => {
    const { world, nowMs, wait, publish } = tenant();
    const sinceMs = nowMs();
    world.format = 5;
    await publish('early', 1);
    expect((await wait('a')).message).toContain('skein upgrade finalize');
    expect((await world.forRun('publish', { name: 'a', id: 'a' })).code).toBe('ARGUMENT_INVALID');
    world.format = 6;
    expect(await wait('a', {}, { sinceMs })).toEqual({ isRegistered: true });
  });
});

describe('the matcher', () => {
  /** Counts the rows that each operation reads or writes. */
  function counted() {
    const rows = new Map();
    const keys = [];
    const indexOf = (key) => {
      let [low, high] = [0, keys.length];
      while (low < high) {
        const middle = (low + high) >> 1;
        if (keys[middle] < key) low = middle + 1;
        else high = middle;
      }
      return low;
    };
    const world = { rows, touched: 0, nowMs: 1e12, state: emptyMatcher() };
    const storage = {
      get: (key) => ++world.touched && rows.get(key),
      put: (key, value) => {
        world.touched++;
        if (!rows.has(key)) keys.splice(indexOf(key), 0, key);
        rows.set(key, value);
      },
      delete: (key) => rows.delete(key) && keys.splice(indexOf(key), 1),
      range: ({ prefix, start = prefix, end = `${prefix}\uffff`, limit }) => {
        const from = indexOf(start);
        const found = keys.slice(from, Math.min(indexOf(end), from + limit));
        world.touched += found.length;
        return found.map((key) => [key, rows.get(key)]);
      },
    };
    const parts = { storage, notify: () => undefined, admit: () => ({ ok: true }) };
    const matcher = () => new EventMatcher(world.state, { ...parts, nowMs: world.nowMs });
    const wait = (id, match = { id }) =>
      matcher().wait({
        ...{ run: `r${id}`, epoch: 'e', step: 's', name: 'reply', match, seen: [] },
        ...{ nowMs: world.nowMs, sinceMs: 0 },
      });
    const offer = (id) => matcher().offer({ name: 'reply', id, runs: [], labels: [] }, { id });
    return { world, matcher, wait, offer };
  }

  it('touches as few rows among 2,000 waits and events as among 5', () => {
    const costs = [5, 2_000].map((count) => {
      const { world, wait, offer } = counted();
      for (let id = 0; id < count; id++) wait(id);
      for (let id = 0; id < count; id++) offer(`other ${id}`);
      world.touched = 0;
      expect([offer(3), wait('other 3').value.event.id]).toEqual([true, 'other 3']);
      return world.touched;
    });
    expect(costs[1]).toBe(costs[0]);
  });

  it('gives each wait the first of two events, although that has not reached them all yet', () => {
    const { wait, offer } = counted();
    const ids = Array.from({ length: 700 }, (_, id) => id);
    for (const id of ids) wait(id, {});
    offer('first');
    offer('second');
    expect(new Set(ids.map((id) => wait(id, {}).value.event.id))).toEqual(new Set(['first']));
  });

  it('gives an erased event only to the wait that it was held for', () => {
    const { matcher, wait } = counted();
    wait(1);
    matcher().offer({ name: 'reply', id: 1, runs: [], labels: ['customer=ada'] }, { id: 1 });
    matcher().erase({ runs: [], label: 'customer=ada' });
    expect(wait(2, { id: 1 }).value.event).toBeUndefined();
    expect(wait(1).value.event.id).toBe(1);
  });

  it('leaves no row behind once the waits have ended and the events have expired', () => {
    const { world, matcher, wait, offer } = counted();
    wait(1);
    wait(2);
    wait(3, {});
    offer(1);
    offer(9);
    world.nowMs += 2 * HOUR_MS;
    matcher().upkeep();
    expect(wait(1).value.event.id).toBe(1);
    for (const id of [1, 2, 3]) matcher().release({ run: `r${id}`, epoch: 'e' });
    expect([[...world.rows.keys()], matcher().upkeepAtMs]).toEqual([[], undefined]);
    expect(world.state).toEqual({ ...emptyMatcher(), last: world.state.last });
  });
});

it('counts the chain of events also while tracing is off', async () => {
  let callerTrace: unknown;
  const send = () =>
    sendEvent(
      { action: 'publish', name: 'again' },
      {
        callerTrace,
        calls: { authorize: async () => success(null) },
        sender: { task: 'run#1', correlationId: 'c'.repeat(32), skill: 'loops' },
        publish: async (_, event) => {
          ({ callerTrace } = event);
          return success(null);
        },
      },
    );
  for (let count = 0; count < LIMITS.eventChain; count++) expect((await send()).ok).toBe(true);
  expect((await send()).error.code).toBe('WORKFLOW_LIMIT_EXCEEDED');
});

it('the outline of a large payload is small, and has its outer fields', () => {
  const commits = Array.from({ length: 50_000 }, (_, id) => ({ id }));
  const outline = outlineOf({ repository: { id: 7 }, commits, text: 'x'.repeat(1e6), ref: 'main' });
  expect(outline).toMatchObject({ ref: 'main', repository: { id: 7 } });
  expect(JSON.stringify(outline).length).toBeLessThan(70_000);
});
