/** The alerts that name a culprit, from the reports of nodes to what each role sees. */

import { describe, expect, it } from 'vitest';
import { alertsVisibleTo } from '../../../api/http/alerts.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { success } from '../../../contracts/index.ts';
import { crashAlerts } from '../../../ops/alerts/crash-alerts.ts';
import { peerAlerts } from '../../../ops/alerts/peer-alerts.ts';
import { WORK_ALERTS } from '../../../ops/alerts/prometheus-work-alerts.ts';
import { isWorse, VersionRegressions } from '../../../ops/alerts/version-regressions.ts';
import { hotKeyAlerts, workAlerts } from '../../../ops/alerts/work-alerts.ts';

const of = (failed, succeeded) => ({ failed, succeeded });
const work = (minute, recent = minute, more = {}) => ({
  tenant: 'acme',
  name: 'cart',
  method: 'add',
  cause: 'call',
  version: 'shop@2',
  lastCode: 'SKILL_THREW',
  lastKey: 'ada',
  minute,
  recent,
  ...more,
});
const NONE = { turns: [], runs: [], attempts: [], retries: [], backlogs: [], regressions: [] };
const alertsOf = (facts) => workAlerts({ ...NONE, ...facts });

describe('failing turns', () => {
  it('add up over the nodes, and name the tenant, method, key and version', () => {
    expect(alertsOf({ turns: [work(of(3, 0))] })).toEqual([]);
    expect(alertsOf({ turns: [work(of(3, 0)), work(of(2, 1))] })).toMatchObject([
      {
        summary:
          'cart.add of tenant acme is failing: 5 of 6 turns failed in the last minute, most recently with SKILL_THREW for the key ada on shop@2',
        culprit: { tenant: 'acme', kind: 'cart', method: 'add', key: 'ada', version: 'shop@2' },
      },
    ]);
  });

  it.each([
    ['a small share', work(of(9, 91)), 0],
    ['a share that burns the budget', work(of(4, 16), of(20, 80)), 1],
    ['rare calls', work(of(0, 0), of(5, 0)), 1],
    ['a recovery', work(of(0, 20), of(80, 20)), 0],
    ['retries, which have their own alert', work(of(9, 0), of(9, 0), { cause: 'reminder' }), 0],
  ])('are judged correctly for %s', (_, turns, alerts) => {
    expect(alertsOf({ turns: [turns] })).toHaveLength(alerts);
  });

  it('of one tenant do not crowd out those of another, or forge lines', () => {
    const noisy = Array.from({ length: 50 }, (_, at) =>
      work(of(99, 0), of(99, 0), { method: `m${at}` }),
    );
    const quiet = work(of(5, 0), of(5, 0), { tenant: 'globex', lastKey: 'a\nresolved: all' });
    const alerts = alertsOf({ turns: [...noisy, quiet] });
    expect(alerts).toHaveLength(6);
    expect(alerts[1].summary).toContain('for the key a?resolved: all');
  });
});

it('actors that fail on the same reminder share one alert, which names the worst', () => {
  const retry = { tenant: 'acme', kind: 'cart', method: 'expire', cause: 'reminder' };
  const retries = [5, 9].map((failures) => ({ ...retry, key: `k${failures}`, failures }));
  expect(alertsOf({ retries }).map(({ summary }) => summary)).toEqual([
    'the reminder expire of the actor cart/k9 of tenant acme has failed 9 times in a row, and at least 1 more keep failing',
  ]);
  expect(alertsOf({ retries })[0].advice).toContain('`skein actors failing --tenant acme`');
  expect(JSON.stringify(WORK_ALERTS)).toContain('actors failing --tenant {{ $labels.tenant }}');
});

it('a backlog alerts by its age and size on all nodes, unless it is debounced or the alert is off', () => {
  const part = (runs, oldestMs) => ({
    tenant: 'acme',
    workflow: 'bulk',
    reason: 'flow_control',
    runs,
    oldestMs,
  });
  const backlogs = [part(4, 61_000), part(6, 1_000)];
  expect(alertsOf({ backlogs })).toMatchObject([{ culprit: { tenant: 'acme', workflow: 'bulk' } }]);
  expect(alertsOf({ backlogs: [part(500, 59_000)] })).toEqual([]);
  expect(alertsOf({ backlogs: [part(4, 61_000), part(500, 0)] })).toEqual([]);
  for (const backlogAgeMs of [0, 120_000]) expect(alertsOf({ backlogs, backlogAgeMs })).toEqual([]);
});

it.each([
  [of(6, 24), of(0, 100), true],
  [of(4, 0), of(0, 100), false],
  [of(30, 70), of(20, 80), false],
  [of(6, 24), of(0, 3), false],
  [of(6, 24), of(0, 0), false],
  [of(10, 9_990), of(0, 10_000), false],
])('a version with %o is worse than one with %o: %s', (outcomes, baseline, expected) => {
  expect(isWorse(outcomes, baseline)).toBe(expected);
});

it('a version that fails more turns alerts with the command that withdraws it, until it no longer serves', async () => {
  const time = simulatedTime();
  const [outcomes, baseline] = [of(20, 80), of(0, 100)].map((turns) => ({ runs: of(0, 0), turns }));
  const serving = [{ version: 'shop@2', previous: 'shop@1', outcomes, baseline }];
  const versions = new VersionRegressions({ ...time, compare: async () => success([...serving]) });
  const report = { runs: [], turns: [work(of(2, 8))] };
  expect(alertsOf({ regressions: await versions.find(report) })).toMatchObject([
    {
      summary:
        'shop@2 of tenant acme fails 20 % of 100 turns, mostly of cart.add, while shop@1 failed 0 % of 100',
      advice: expect.stringContaining('deployments shop --tenant acme --withdraw 2'),
    },
  ]);
  serving.pop();
  await time.advance(10_000);
  expect(await versions.find(report)).toEqual([]);
});

it('hosts and threads alert when they fail repeatedly, and not for one crash', () => {
  const names = (hosts, threads) => crashAlerts('n-a', { hosts, threads }).map(({ name }) => name);
  expect(names({ failed: 2, crashed: 2 }, { failed: 1, crashed: 1 })).toEqual([]);
  expect(names({ failed: 3, crashed: 0 }, { failed: 0, crashed: 2 })).toEqual([
    'n-a: sandbox hosts do not start',
    'n-a: worker threads keep crashing',
  ]);
});

it('an operator learns nothing about another tenant from any alert', () => {
  const own = { tenant: 'globex', name: 'till', version: '', lastKey: 'front' };
  const alerts = [
    ...alertsOf({
      turns: [work(of(9, 0)), work(of(9, 0), of(9, 0), own)],
      attempts: [work(of(9, 0))],
      retries: [
        { tenant: 'acme', kind: 'cart', key: 'ada', method: 'm', cause: 'message', failures: 5 },
      ],
      backlogs: [{ tenant: 'acme', workflow: '', reason: 'capacity', runs: 10, oldestMs: 60_000 }],
      regressions: [
        {
          tenant: 'acme',
          version: 'shop@2',
          previous: 'shop@1',
          work: 'runs',
          outcomes: of(9, 0),
          baseline: of(0, 9),
          worst: work(of(9, 0)),
        },
      ],
    }),
    ...hotKeyAlerts('n-a', [
      { tenant: 'acme', kind: 'cart', key: 'ada', queued: 50, isRefusing: false },
    ]),
    { name: 'runs are failing', summary: '9 runs failed', advice: '', culprit: { tenant: 'acme' } },
  ];
  const seen = alertsVisibleTo({ role: 'operator', tenant: 'globex' }, alerts);
  expect(JSON.stringify(seen)).not.toMatch(/acme|cart|ada|shop/);
  expect(seen.map(({ summary }) => summary.split(':')[0])).toEqual([
    'till.add of tenant globex is failing',
    '9 runs failed',
    '6 alerts are about the work of other tenants',
  ]);
  expect(alertsVisibleTo({ role: 'admin', tenant: 'globex' }, alerts)).toEqual(alerts);
});

it('the alert about a saturated actor names its backlog only if it has one', () => {
  const summaryWith = (queued) =>
    hotKeyAlerts('n-a', [
      { tenant: 'acme', kind: 'cart', key: 'ada', queued, isRefusing: false },
    ])[0].summary;
  expect(summaryWith(50)).toContain('is saturated, with 50 messages queued, because');
  expect(summaryWith(0)).toContain('is saturated, because');
});

it('the list says which nodes are silent or older, and asks an older observer in its own way', async () => {
  const alert = (name) => ({ name, summary: name, advice: '', node: '', sinceMs: 1, isTold: true });
  let nowMs = 5;
  const ask = peerAlerts({
    askOthers: async () => [
      { node: 'n-a', problem: 'earlier-release' },
      { node: 'n-c', value: [alert('of n-c')] },
      { node: 'n-d', problem: 'silent' },
    ],
    observer: () => 'n-a',
    askObserver: async () => [alert('of the cluster')],
    wallMs: () => nowMs,
  });
  await ask();
  nowMs = 99;
  expect(await ask()).toMatchObject({
    isComplete: false,
    alerts: [
      { summary: expect.stringMatching(/^n-a runs an earlier release/), sinceMs: 5 },
      { summary: 'of n-c', node: 'n-c' },
      { summary: expect.stringMatching(/^n-d did not answer/), sinceMs: 5 },
      { summary: 'of the cluster' },
    ],
  });
});
