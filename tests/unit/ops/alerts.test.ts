import { describe, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, type NodeId, success } from '../../../contracts/index.ts';
import { type AlertFacts, Alerts, alertsIn } from '../../../ops/alerts/alerts.ts';
import { recordingLog } from '../../support/systems.ts';

const [A, B] = ['n-a', 'n-b'] as [NodeId, NodeId];
const FINE: AlertFacts = {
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
  ...FINE,
  cluster: { ...(FINE.cluster as NonNullable<AlertFacts['cluster']>), ...more },
});
const names = (facts: AlertFacts) => alertsIn(facts).map(({ name }) => name);

describe('what wakes people', () => {
  it('is a node that takes no work, one that is gone, runs that fail too fast, people who are awaited', () => {
    expect(names(FINE)).toEqual([]);
    expect(names({ ...FINE, troubles: ['NATS is away'] })).toEqual(['n-a: NATS is away']);
    expect(names(ofCluster({ dead: [B] }))).toEqual(['n-b is gone']);
    expect(names(ofCluster({ awaitedMs: 3_700_000 }))).toEqual(['people are awaited']);
    expect(names(ofCluster({ changedMsAgo: [1, 910_000] }))).toEqual(['runs stand still']);
    const failing = { OK: 30, HTTP_STATUS: 10 };
    expect(names(ofCluster({ ends: { last: {}, short: failing, long: failing } }))).toEqual([
      'runs fail',
    ]);
    // An hour that went well does not hide a minute in which nothing does.
    const good = { short: { OK: 300, HTTP_STATUS: 9 }, long: { OK: 3_000, HTTP_STATUS: 9 } };
    expect(names(ofCluster({ ends: { last: { HTTP_STATUS: 9, OK: 8 }, ...good } }))).toEqual([
      'runs fail',
    ]);
    expect(names(ofCluster({ ends: { last: { HTTP_STATUS: 9, OK: 10 }, ...good } }))).toEqual([]);
  });

  it('is a node that does not run, with why, instead of one that is gone; and the smaller part says nothing of the larger', () => {
    const down = [
      { name: 'n2', node: B, why: 'does not run: its journal is damaged', code: 'JOURNAL_CORRUPT' },
    ];
    const facts = { ...ofCluster({ dead: [B], heard: 2 }), down };
    expect(alertsIn(facts)).toMatchObject([
      {
        summary: 'n2 does not run: its journal is damaged',
        advice: 'skein runbook damaged-journal',
      },
    ]);
    expect(names(ofCluster({ dead: [B, 'n-c'], heard: 1 }))).toEqual(['n-a is cut off']);
  });

  it('is a storm of forged packets, a node that gives wrong answers, and a skill that is quarantined', () => {
    expect(names({ ...FINE, forgedPackets: 100 })).toEqual(['n-a: forged packets']);
    expect(names({ ...FINE, wrong: [{ node: B, skill: 'add@1.0.0' }] })).toEqual([
      'n-b answers add@1.0.0 wrongly',
    ]);
    expect(names({ ...FINE, quarantined: ['crash@1.0.0'] })).toEqual([
      'crash@1.0.0 is quarantined on n-a',
    ]);
  });

  it('is an actor that is stuck while messages wait for it', () => {
    const actor = { address: 'skein://n-a/t1/root/till', kind: 'till', waiting: 3, asked: [] };
    const at = (forMs: number) => ({ ...actor, turn: { type: 'pay', forMs } });
    expect(names({ ...FINE, busy: [at(299_000), { ...at(900_000), waiting: 0 }] })).toEqual([]);
    expect(names({ ...FINE, waitingCalls: 18 })).toEqual(['n-a: calls wait']);
    expect(alertsIn({ ...FINE, busy: [at(420_000)] })).toMatchObject([
      { summary: `${actor.address} has been at one message, pay, for 7 minutes, and 3 more wait` },
    ]);
  });

  it('is no short trouble, no single failure, and nothing that another node looks after', () => {
    const failing = { OK: 30, HTTP_STATUS: 10 };
    expect(
      names(ofCluster({ ends: { last: {}, short: failing, long: { ...failing, OK: 900 } } })),
    ).toEqual([]);
    expect(
      names(ofCluster({ ends: { last: {}, short: { HTTP_STATUS: 1 }, long: { HTTP_STATUS: 1 } } })),
    ).toEqual([]);
    expect(names({ ...FINE, cluster: undefined })).toEqual([]);
  });
});

function world() {
  const time = simulatedTime();
  const notes: { readonly subject: string; readonly id?: string }[] = [];
  const now = { facts: FINE, isAway: false };
  const alerts = new Alerts({
    node: A,
    ...time,
    log: recordingLog().log,
    channel: 'ops',
    look: async () => now.facts,
    notify: {
      send: async (note) => {
        if (now.isAway) return failure('SERVICE_FAILED', { service: 'notify ops', reason: 'away' });
        notes.push(note);
        return success(null);
      },
    },
  });
  return { time, now, notes, alerts };
}

it('tells the channel within a minute, once, all together, and when it is over', async () => {
  const { time, now, notes, alerts } = world();
  now.facts = { ...ofCluster({ dead: [B] }), troubles: ['NATS is away'] };
  await time.advance(45_000);
  expect(notes).toEqual([
    expect.objectContaining({ subject: expect.stringMatching(/NATS is away, and 1 more/) }),
  ]);
  expect((await alerts.list()).map(({ name }) => name)).toEqual([
    'n-a: NATS is away',
    'n-b is gone',
  ]);
  await time.advance(600_000);
  expect(notes).toHaveLength(1);
  now.facts = FINE;
  await time.advance(45_000);
  expect(notes[1]?.subject).toBe('Skein: over: n-a: NATS is away, and 1 more');
  expect(await alerts.list()).toEqual([]);
  alerts.close();
});

it('wakes nobody for a moment, and tries again while the channel takes nothing', async () => {
  const { time, now, notes, alerts } = world();
  now.facts = { ...FINE, troubles: ['NATS is away'] };
  await time.advance(16_000);
  now.facts = FINE;
  await time.advance(60_000);
  expect(notes).toEqual([]);
  now.isAway = true;
  now.facts = { ...FINE, troubles: ['its journal takes nothing: full'] };
  await time.advance(60_000);
  now.isAway = false;
  await time.advance(15_000);
  expect(notes).toHaveLength(1);
  alerts.close();
});
