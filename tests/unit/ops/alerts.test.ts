import { describe, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, type NodeId, success } from '../../../contracts/index.ts';
import { HELD_MS } from '../../../ops/alerts/alert-continuity.ts';
import { type AlertFacts, alertsIn } from '../../../ops/alerts/alert-rules.ts';
import { Alerts } from '../../../ops/alerts/alerts.ts';
import { peerAlerts } from '../../../ops/alerts/peer-alerts.ts';
import type { StandingAlert } from '../../../runtime/index.ts';
import { recordingLog } from '../../support/systems.ts';

const [A, B] = ['n-a', 'n-b'] as [NodeId, NodeId];
const HEALTHY: AlertFacts = {
  node: A,
  troubles: [],
  busy: [],
  waitingCalls: 0,
  forgedPackets: 99,
  quarantined: [],
  down: [],
  wrong: [],
  cluster: {
    dead: [],
    heard: 3,
    ends: { last: {}, short: { OK: 90 }, long: { OK: 900 } },
    awaitedMs: 0,
    changedMsAgo: [60_000],
  },
};
const ofCluster = (more: object): AlertFacts => ({
  ...HEALTHY,
  cluster: { ...(HEALTHY.cluster as NonNullable<AlertFacts['cluster']>), ...more },
});
const names = (facts: AlertFacts) => alertsIn(facts).map(({ name }) => name);

describe('alerts', () => {
  it('about a circuit breaker lead to the runs that wait, not to the tenant that serves the tool', () => {
    const failing = [{ owner: 'default', name: 'sms', callers: ['north', 'south'] }];
    expect(alertsIn({ ...HEALTHY, failing })).toMatchObject([
      {
        summary: expect.stringContaining('from the tenants north, south,'),
        advice: expect.stringContaining('`skein runs --tenant north`'),
      },
    ]);
  });

  it('fire before a stream is full, and when a backup is overdue', () => {
    const filled = (bytes: number, maxBytes: number) =>
      names(ofCluster({ streams: [{ stream: 'SKEIN_a_b_NODES', usage: { bytes, maxBytes } }] }));
    expect([filled(74, 100), filled(75, -1), filled(75, 100)]).toEqual([
      [],
      [],
      ['stream nodes is filling up'],
    ]);
    const aged = (maxAgeMs: number) => names(ofCluster({ backup: { ageMs: 10, maxAgeMs } }));
    expect([aged(0), aged(10), aged(9)]).toEqual([[], [], ['backup is overdue']]);
  });

  it('fire for an unready node, a dead node, overdue approvals, stalled runs and a high burn rate', () => {
    expect(names(HEALTHY)).toEqual([]);
    expect(names({ ...HEALTHY, troubles: ['NATS is unreachable'] })).toEqual([
      'n-a: NATS is unreachable',
    ]);
    expect(
      names({
        ...HEALTHY,
        hotKeys: [{ tenant: 'default', kind: 'cart', key: '7', queued: 0, isRefusing: true }],
      }),
    ).toEqual(['cart actors are overloaded on n-a']);
    expect(
      names({ ...HEALTHY, failing: [{ owner: 'acme', name: 'mail', callers: ['acme'] }] }),
    ).toEqual(['mail of tenant acme keeps failing on n-a']);
    expect(names(ofCluster({ dead: [B] }))).toEqual(['n-b is unreachable']);
    expect(names(ofCluster({ awaitedMs: 3_700_000 }))).toEqual(['operator action is overdue']);
    expect(names(ofCluster({ changedMsAgo: [1, 910_000] }))).toEqual(['runs are stalled']);
    const failing = { OK: 30, HTTP_STATUS: 10 };
    expect(names(ofCluster({ ends: { last: {}, short: failing, long: failing } }))).toEqual([
      'runs are failing',
    ]);
    // A healthy hour does not hide an outage in the last minute.
    const good = { short: { OK: 300, HTTP_STATUS: 9 }, long: { OK: 3_000, HTTP_STATUS: 9 } };
    expect(names(ofCluster({ ends: { last: { HTTP_STATUS: 9, OK: 8 }, ...good } }))).toEqual([
      'runs are failing',
    ]);
    expect(names(ofCluster({ ends: { last: { HTTP_STATUS: 9, OK: 10 }, ...good } }))).toEqual([]);
  });

  it('report a down node with its reason instead of as unreachable, and a minority only as isolated', () => {
    const down = [
      {
        name: 'n2',
        node: B,
        why: 'is not running: the journal is corrupt',
        code: 'JOURNAL_CORRUPT',
      },
    ];
    const facts = { ...ofCluster({ dead: [B], heard: 2 }), down };
    expect(alertsIn(facts)).toMatchObject([
      {
        summary: 'n2 is not running: the journal is corrupt',
        advice: 'skein runbook damaged-journal',
      },
    ]);
    expect(names(ofCluster({ dead: [B, 'n-c'], heard: 1 }))).toEqual(['n-a is isolated']);
  });

  it('fire for a flood of forged packets, wrong results and a quarantined skill', () => {
    expect(names({ ...HEALTHY, forgedPackets: 100 })).toEqual(['n-a: forged packets']);
    expect(names({ ...HEALTHY, wrong: [{ node: B, skill: 'add@1.0.0' }] })).toEqual([
      'n-b returns wrong results for add@1.0.0',
    ]);
    expect(names({ ...HEALTHY, quarantined: ['crash@1.0.0'] })).toEqual([
      'crash@1.0.0 is quarantined on n-a',
    ]);
  });

  it.each([
    [false, 70, 80],
    [true, 100, 120],
  ])('fire for a journal that is filling up (a cache: %s)', (isCache, fine, high) => {
    const at = (bytes) => names({ ...HEALTHY, journal: { bytes, maxBytes: 100, isCache } });
    expect([at(fine), at(high)]).toEqual([[], ['the journal of n-a is filling up']]);
  });

  it('fire for queued calls, and for an actor that is stuck with messages waiting', () => {
    const actor = { address: 'skein://n-a/t1/root/till', kind: 'till', waiting: 3, asked: [] };
    const at = (forMs: number) => ({ ...actor, turn: { type: 'pay', forMs } });
    expect(names({ ...HEALTHY, busy: [at(299_000), { ...at(900_000), waiting: 0 }] })).toEqual([]);
    expect(names({ ...HEALTHY, waitingCalls: 18 })).toEqual(['n-a: calls are queued']);
    expect(alertsIn({ ...HEALTHY, busy: [at(420_000)] })).toMatchObject([
      {
        summary: `${actor.address} has been processing one message, pay, for 7 minutes, with 3 more queued`,
      },
    ]);
  });

  it('do not fire for a short spike, a single failure, or cluster state that another node evaluates', () => {
    const failing = { OK: 30, HTTP_STATUS: 10 };
    expect(
      names(ofCluster({ ends: { last: {}, short: failing, long: { ...failing, OK: 900 } } })),
    ).toEqual([]);
    expect(
      names(ofCluster({ ends: { last: {}, short: { HTTP_STATUS: 1 }, long: { HTTP_STATUS: 1 } } })),
    ).toEqual([]);
    expect(names({ ...HEALTHY, cluster: undefined })).toEqual([]);
  });
});

function setUp(members: readonly { node: NodeId; name: string }[] = []) {
  const time = simulatedTime();
  const notes: { readonly subject: string; readonly id?: string }[] = [];
  const elsewhere = [] as StandingAlert[] | undefined;
  const now = {
    facts: HEALTHY,
    isUnavailable: false,
    isPartial: false,
    isStarting: false,
    elsewhere,
  };
  const alerts = new Alerts({
    node: A,
    ...time,
    log: recordingLog().log,
    channel: 'ops',
    names: () => members,
    canObserve: () => !now.isStarting,
    observe: async () => now.facts,
    fromOthers: async () => ({ alerts: now.elsewhere ?? [], isComplete: !!now.elsewhere }),
    notify: {
      send: async (note) => {
        if (now.isUnavailable)
          return failure('SERVICE_FAILED', { service: 'notify ops', reason: 'away' });
        notes.push(note);
        const refused = { service: 'notify ops', reason: 'c@example.com: 550', isPartial: true };
        return now.isPartial ? failure('SERVICE_REFUSED', refused) : success(null);
      },
    },
  });
  return { time, now, notes, alerts };
}

it('names a node in a notification, but leaves its ID in a path', async () => {
  const { time, now, notes } = setUp([{ node: A, name: 'first' }]);
  now.facts = { ...HEALTHY, troubles: [`cannot write /archive/${A}`] };
  await time.advance(45_000);
  expect(notes[0].subject).toBe('Skein: first is not ready: cannot write /archive/n-a');
});

it('notifies once within a minute, groups the alerts, and notifies again when they resolve', async () => {
  const { time, now, notes, alerts } = setUp();
  now.facts = { ...ofCluster({ dead: [B] }), troubles: ['NATS is unreachable'] };
  await time.advance(45_000);
  expect(notes).toEqual([
    expect.objectContaining({ subject: expect.stringMatching(/NATS is unreachable, and 1 more/) }),
  ]);
  expect((await alerts.list()).map(({ name }) => name)).toEqual([
    'n-a: NATS is unreachable',
    'n-b is unreachable',
  ]);
  await time.advance(600_000);
  expect(notes).toHaveLength(1);
  now.facts = HEALTHY;
  await time.advance(45_000);
  expect(notes[1]?.subject).toBe('Skein: resolved: n-a: NATS is unreachable, and 1 more');
  expect(await alerts.list()).toEqual([]);
  alerts.close();
});

it('ignores a transient condition, and retries while the channel is unavailable', async () => {
  const { time, now, notes, alerts } = setUp();
  now.facts = { ...HEALTHY, troubles: ['NATS is unreachable'] };
  await time.advance(16_000);
  now.facts = HEALTHY;
  await time.advance(60_000);
  expect(notes).toEqual([]);
  now.isUnavailable = true;
  now.facts = { ...HEALTHY, troubles: ['the journal is not writable: full'] };
  await time.advance(60_000);
  now.isUnavailable = false;
  await time.advance(15_000);
  expect(notes).toHaveLength(1);
  alerts.close();
});

it('evaluates nothing until a slow start has opened the node', async () => {
  const { time, now, notes, alerts } = setUp();
  now.isStarting = true;
  now.facts = { ...HEALTHY, troubles: ['NATS is unreachable'] };
  await time.advance(120_000);
  expect(notes).toEqual([]);
  now.isStarting = false;
  await time.advance(120_000);
  expect(notes).toHaveLength(1);
  alerts.close();
});

it('does not repeat a notification that one recipient refuses permanently', async () => {
  const { time, now, notes, alerts } = setUp();
  now.isPartial = true;
  now.facts = { ...HEALTHY, troubles: ['NATS is unreachable'] };
  await time.advance(120_000);
  expect(notes).toHaveLength(1);
  alerts.close();
});

it('names --alerts-to when a test notification has no channel', async () => {
  const alerts = new Alerts({
    node: A,
    ...simulatedTime(),
    log: recordingLog().log,
    channel: undefined,
    observe: async () => HEALTHY,
    notify: { send: async () => success(null) },
  });
  expect(await alerts.test()).toMatchObject({
    error: { code: 'SERVICE_UNKNOWN', message: expect.stringContaining('--alerts-to') },
  });
});

it('gives each test notification its own ID, so that a channel does not drop it', async () => {
  const time = simulatedTime();
  const ids = new Set<unknown>();
  const send = async ({ id }: { id?: string }) => {
    ids.add(id);
    return success(null);
  };
  const parts = { node: A, ...time, log: recordingLog().log, observe: async () => HEALTHY };
  for (const wallMs of [1, 2]) {
    const clock = { ...time.clock, wallMs: () => wallMs };
    await new Alerts({ ...parts, clock, channel: 'ops', notify: { send } }).test();
  }
  expect(ids.size).toBe(2);
});

it('alerts about an unsafe NATS version', () => {
  expect(names(ofCluster({ unsafeNats: 'nats-server 2.9.10' }))).toEqual([
    'NATS version is unsafe',
  ]);
});

it('alerts about partitions without an owner', () => {
  expect(names(ofCluster({ unowned: 0, replicaWarnings: [] }))).toEqual([]);
  expect(names(ofCluster({ replicaWarnings: ['n2 is offline'] }))).toEqual([
    'replicas are out of sync',
  ]);
  expect(names(ofCluster({ unowned: 2 }))).toEqual(['partitions have no owner']);
});

it('does not report a dead member as resolved when another node takes over the evaluation', async () => {
  const { time, now, notes, alerts } = setUp();
  now.facts = ofCluster({ dead: [B] });
  await time.advance(45_000);
  const standing = [...(await alerts.list())];
  now.facts = { ...HEALTHY, cluster: undefined };
  for (const answer of [undefined, standing]) {
    now.elsewhere = answer;
    await time.advance(120_000);
    expect(notes).toHaveLength(1);
  }
  now.elsewhere = [];
  await time.advance(45_000);
  expect(notes.at(-1)?.subject).toBe('Skein: resolved: n-b is unreachable');
});

it('names a dead member in its notification', async () => {
  const { time, now, notes } = setUp([{ node: B, name: 'beta' }]);
  now.facts = ofCluster({ dead: [B] });
  await time.advance(45_000);
  expect(notes[0]?.subject).toContain('beta is unreachable');
});

describe('the firing alerts about work of a node that dies', () => {
  const retry = { tenant: 'acme', kind: 'cart', key: 'ada', method: 'add', cause: 'message' };
  const none = { turns: [], runs: [], attempts: [], backlogs: [], regressions: [] };
  const FAILING = {
    work: { ...none, retries: [{ ...retry, failures: 5 }] },
    hotKeys: [{ tenant: 'acme', kind: 'cart', key: 'bob', queued: 0, isRefusing: true }],
  };

  /** Three nodes, of which the first has two firing alerts. No operator has listed them on the others. */
  async function threeNodes() {
    const time = simulatedTime();
    const facts = { 'n-a': { ...FAILING, troubles: ['it is slow'] }, 'n-b': {}, 'n-c': {} };
    const states = { 'n-a': 'alive', 'n-b': 'alive', 'n-c': 'alive' };
    const ids = Object.keys(states);
    const answerOf = async (node, isCached) =>
      states[node] === 'alive'
        ? { node, value: await nodes[node].ofNode(isCached) }
        : { node, problem: 'silent' };
    const start = (node) => {
      const others = () => ids.filter((each) => each !== node && states[each] !== 'dead');
      return new Alerts({
        node,
        ...time,
        log: recordingLog().log,
        observe: async () => ({ ...HEALTHY, node, ...facts[node] }),
        fromOthers: peerAlerts({
          askOthers: (isCached) => Promise.all(others().map((each) => answerOf(each, isCached))),
          observer: () => undefined,
          wallMs: time.clock.wallMs,
        }),
      });
    };
    const nodes = Object.fromEntries(ids.map((node) => [node, start(node)]));
    const listOn = async (node) =>
      (await nodes[node].list())
        .filter(({ culprit }) => culprit)
        .map(({ culprit, sinceMs }) => [culprit.key, sinceMs])
        .sort();
    await time.advance(60_000);
    const before = await listOn('n-a');
    expect(before).toHaveLength(2);
    return { time, facts, states, nodes, listOn, before };
  }

  it('stay listed until the work has moved, keep their start, and then resolve as usual', async () => {
    const { time, facts, states, nodes, listOn, before } = await threeNodes();
    const onOthers = async () => [await listOn('n-b'), await listOn('n-c')];
    nodes['n-a'].close();
    for (const state of ['silent', 'dead']) {
      states['n-a'] = state;
      await time.advance(20_000);
      expect(await onOthers()).toEqual([before, before]);
    }
    expect(await nodes['n-c'].list()).toHaveLength(2);
    facts['n-b'] = FAILING;
    expect(await onOthers()).toEqual([before, before]);
    await time.advance(2 * HELD_MS);
    expect(await onOthers()).toEqual([before, before]);
    facts['n-b'] = {};
    expect(await onOthers()).toEqual([[], []]);
  });

  it('outlast a restart that loses its counts, and expire if no node raises them again', async () => {
    const { time, facts, states, listOn, before } = await threeNodes();
    states['n-a'] = 'dead';
    facts['n-a'] = {};
    await time.advance(20_000);
    states['n-a'] = 'alive';
    await time.advance(HELD_MS - 36_000);
    expect(await listOn('n-b')).toEqual(before);
    await time.advance(17_000);
    expect(await listOn('n-b')).toEqual([]);
  });

  it('are not kept if they had resolved before', async () => {
    const { time, facts, states, listOn } = await threeNodes();
    facts['n-a'] = {};
    await time.advance(30_000);
    states['n-a'] = 'dead';
    expect(await listOn('n-b')).toEqual([]);
  });
});
