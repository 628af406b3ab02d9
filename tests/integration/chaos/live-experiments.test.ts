/** How a live experiment injects an application's faults and judges its work, on virtual time with fake nodes. */
import { describe, expect, it } from 'vitest';
import { splitTarget } from '../../../api/experiments/fault-target.ts';
import { faultProfiles, prepareExperiment } from '../../../api/experiments/index.ts';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import {
  chartOf,
  Experiment,
  FAULTS,
  markdownOf,
  readFaultPlan,
  statsOf,
} from '../../../chaos/index.ts';
import { COUNTERS, missedFaults } from '../../../chaos/live/missed-faults.ts';
import { applicationHitName, failure, success, valueIn } from '../../../contracts/index.ts';
import { breakableServices, sendingAs } from '../../../host/index.ts';
import { TurnTally } from '../../../runtime/services/turn-tally.ts';

const CHARGE = '{ fault: failing-calls, tool: charge, forMs: 10000 }';
const OK = { state: 'succeeded', code: null };
const FAILED = { state: 'failed', code: 'TOOL_THREW' };
const TICK_MS = 100;

/** `runs` and `turns` return the work that the application finishes in each tenth of a second. */
async function experiment({
  faults = CHARGE,
  more = '',
  rate = 0,
  runs = () => [OK],
  turns = () => [],
  isHit = () => true,
  refusal = () => undefined,
  isIndexDown = false,
  scenario = undefined,
}) {
  const time = simulatedTime();
  const { clock, timers } = time;
  const [index, requests, counters] = [[], [], {}];
  const tally = new TurnTally(clock);
  const node = {
    name: 'alpha',
    id: 'n-alpha',
    threads: ['main'],
    pid: () => 1,
    inject: async ({ faults: active }) => {
      requests.push(active);
      for (const { fault, scope } of active.application?.filter(isHit) ?? []) {
        const name = applicationHitName(fault, scope);
        counters[name] = (counters[name] ?? 0) + 1;
      }
      return refusal(active) ?? success({ ...counters });
    },
    reach: async () => success([]),
    turns: async (request) => success(tally.read(request)),
    hold: async () => success(null),
  };
  const searchRuns = async ({ sinceMs = 0, untilMs = Infinity, endedSinceMs, after, limit }) => {
    if (isIndexDown) return failure('NODE_AWAY', { reason: 'the index is down' });
    const found = index.filter(
      (run) =>
        run.startedAtMs >= sinceMs &&
        run.startedAtMs < untilMs &&
        (['succeeded', 'failed'].includes(run.state)
          ? run.changedAtMs >= endedSinceMs
          : endedSinceMs === undefined),
    );
    const from = found.findIndex(({ runId }) => runId === after?.runId) + 1;
    return success(found.slice(from, from + limit));
  };
  const text = `{ version: 1, title: t, ${faults && `faults: [${faults}],`} ${more} }`;
  const ended = new Experiment(
    { plan: valueIn(readFaultPlan(text, 'plan.yaml')), seed: 1, forMs: 10_000, rate },
    {
      clock,
      timers,
      random: seededRandom(7),
      by: 'a test',
      nodes: [node],
      natsPid: () => undefined,
      stop: new AbortController().signal,
      run: async () => ({ answer: 'answered' }),
      find: async () => ({ answer: 'answered' }),
      alerts: async () => [],
      tell: () => undefined,
      searchRuns,
      scenario,
    },
  ).run();
  let isOver = false;
  void ended.then(() => {
    isOver = true;
  });
  for (let tick = 0; !isOver; tick++) {
    await time.advance(TICK_MS);
    const changedAtMs = clock.wallMs();
    const usual = { tenant: 'acme', plan: 'order', startedAtMs: changedAtMs - 50, changedAtMs };
    for (const run of runs(tick)) index.push({ runId: `run-${index.length}`, ...usual, ...run });
    for (const turn of turns(tick))
      tally.add({ tenant: 'acme', kind: 'cart', elapsedMs: 4, ...turn });
  }
  return { report: await ended, requests };
}

const everyTenth = (usual, tenth) => (tick) => [tick % 10 === 5 ? tenth : usual];
const THREW = { error: { code: 'SKILL_THREW' } };
const CART = '{ fault: failing-calls, actorKind: cart, forMs: 10000 }';

describe('an experiment without load of its own', () => {
  it('sends the fault with its scope, counts its hits, and omits the field afterwards', async () => {
    const { report, requests } = await experiment({});
    expect(report).toMatchObject({ verdict: 'passed', reasons: [] });
    expect(report.hits.alpha['calls failed (tool=charge)']).toBeGreaterThan(0);
    expect(requests.findLast(({ application }) => application).application).toEqual([
      { id: 0, fault: 'failing-calls', scope: { tool: 'charge' } },
    ]);
    for (const request of [requests[0], requests.at(-1)])
      expect(request).not.toHaveProperty('application');
    expect(markdownOf(report, [])).toContain('| failing-calls | cluster | tool charge |');
  });

  it.each([
    ['', 'failed', /^\d+ runs failed \(\d+ TOOL_THREW\) and the plan allows none/],
    ['expect: { failedShare: 0.05 }', 'failed', /^10 % of the runs did not succeed/],
    ['expect: { failedShare: 0.2, p99Ms: 10 }', 'failed', /p99 latency of runs was 50 ms/],
    ['expect: { failedShare: 0.2 }', 'passed', /^$/],
    ['stopWhen: { failedShare: 0.05 }', 'stopped', /of the last \d+ runs did not succeed/],
  ])("judges the application's runs by `%s`", async (more, verdict, reason) => {
    const { report } = await experiment({ more, runs: everyTenth(OK, FAILED) });
    expect([report.verdict, report.reasons.join()]).toEqual([
      verdict,
      expect.stringMatching(reason),
    ]);
    expect(report.healedMs < 5_000).toBe(verdict === 'stopped');
    expect(chartOf(report)).toContain('r="3" fill="#c8372d"');
  });

  it.each([
    ['', 'failed', /^\d+ actor turns failed \(\d+ SKILL_THREW\)/],
    ['expect: { failedShare: 0.05 }', 'failed', /% of the actor turns did not succeed/],
    ['expect: { failedShare: 0.2 }', 'passed', /^$/],
    ['stopWhen: { failedShare: 0.05 }', 'stopped', /of the last \d+ actor turns/],
  ])("judges the application's turns by `%s`", async (more, verdict, reason) => {
    const turns = everyTenth({}, THREW);
    const { report } = await experiment({ faults: CART, more, runs: () => [], turns });
    expect([report.verdict, report.reasons.join()]).toEqual([
      verdict,
      expect.stringMatching(reason),
    ]);
    expect(markdownOf(report, [])).toMatch(/\| actor turns \| during \| [1-9]/);
  });

  it('counts every run once, across pages and polls', async () => {
    const runs = (tick) => Array.from({ length: tick === 20 ? 2_500 : 0 }, () => OK);
    const { report } = await experiment({ runs });
    expect(statsOf(report, 'run', 'during').count).toBe(2_500);
  });

  it("only reports the failures outside the faults' scope, and ignores deliberate ones", async () => {
    const { report } = await experiment({
      faults: '{ fault: failing-calls, actorKind: cart, tenant: acme, forMs: 10000 }',
      runs: (tick) =>
        tick === 5
          ? [OK, { ...FAILED, tenant: 'other' }, { ...FAILED, code: 'RUN_CANCELLED' }]
          : [],
      turns: (tick) =>
        tick === 5
          ? [
              { ...THREW, kind: 'loyalty' },
              { ...THREW, isInternal: true },
              { error: { code: 'INPUT_INVALID' } },
            ]
          : [],
    });
    expect(report).toMatchObject({
      verdict: 'passed',
      reasons: [
        "outside the faults' scope, which the verdict ignores, 1 run failed (1 TOOL_THREW), 1 actor turn failed (1 SKILL_THREW)",
      ],
    });
  });

  it('fails a run that is left paused, and mentions one that still waits', async () => {
    const open = [
      { state: 'paused', code: null },
      { state: 'waiting', code: null },
    ];
    const { report } = await experiment({ runs: (tick) => (tick === 5 ? open : [OK]) });
    expect(report).toMatchObject({
      verdict: 'failed',
      reasons: [
        expect.stringContaining('1 run failed (1 paused)'),
        expect.stringMatching(/^1 run had not finished/),
      ],
    });
  });

  it('does not pass if it has observed no work, or cannot list the runs', async () => {
    expect((await experiment({ runs: () => [] })).report).toMatchObject({
      verdict: 'no effect',
      reasons: [expect.stringMatching(/^no run or actor turn/)],
    });
    expect((await experiment({ isIndexDown: true, turns: () => [{}] })).report).toMatchObject({
      verdict: 'failed',
      reasons: [expect.stringContaining('the index is down')],
    });
  });
});

it("reports the failures of the application's work beside its own load", async () => {
  const { report } = await experiment({ rate: 5, runs: (tick) => (tick === 100 ? [FAILED] : []) });
  expect(report).toMatchObject({
    verdict: 'passed',
    reasons: [expect.stringMatching(/application's own work.*1 run failed \(1 TOOL_THREW\)/)],
  });
});

it('stops and names a node of an earlier release that refuses the fault', async () => {
  const unknown = { argument: 'body', found: 'application', expected: 'no such field' };
  const refusal = ({ application }) => application && failure('ARGUMENT_INVALID', unknown);
  expect((await experiment({ refusal })).report).toMatchObject({
    verdict: 'stopped',
    reasons: [expect.stringMatching(/^alpha cannot inject .* upgrade it/)],
  });
});

describe('a fault that hits nothing', () => {
  it('is named with its scope, although another fault has hit', async () => {
    const { report } = await experiment({
      faults: `${CHARGE}, { fault: failing-calls, tool: chrage, tenant: acme, forMs: 5000 }, { fault: disk-full, forMs: 5000 }`,
      isHit: ({ scope }) => scope.tool === 'charge',
    });
    expect(report).toMatchObject({
      verdict: 'no effect',
      reasons: [
        expect.stringMatching(/^failing-calls \(tool chrage, tenant acme\) hit nothing/),
        expect.stringMatching(/^disk-full hit nothing/),
      ],
    });
  });

  it('is excused if it was drawn and another drawn fault has hit', async () => {
    const drawn = {
      faults: '',
      more: 'draw: { faults: [slow-calls, lost-answers], everyMs: 500 }',
    };
    const one = await experiment({ ...drawn, isHit: ({ fault }) => fault === 'slow-calls' });
    expect(one.report.faults.map(({ fault }) => fault)).toContain('lost-answers');
    expect(one.report.verdict).toBe('passed');
    expect((await experiment({ ...drawn, isHit: () => false })).report.verdict).toBe('no effect');
  });

  it('can be recognised for every fault of a live cluster', () => {
    const unknown = Object.values(FAULTS).filter(
      ({ name, isSimulatedOnly }) =>
        !isSimulatedOnly && !COUNTERS[name] && applicationHitName(name) === name,
    );
    expect(unknown.map(({ name }) => name)).toEqual(['noop']);
  });
});

it('a service fault refuses only the senders in its scope, and is told apart from its siblings', async () => {
  const hits = {};
  let active = [
    { status: 503, scope: { workflow: 'order', tenant: 'acme' } },
    { status: 503, host: 'unused' },
  ];
  const client = breakableServices(
    { send: async () => ({ kind: 'answered', status: 200 }) },
    { faults: () => active, hit: (name) => Object.assign(hits, { [name]: 1 }) },
  );
  const senders = [
    { workflow: 'order', tenant: 'acme' },
    { workflow: 'order', tenant: 'other' },
    { workflow: 'refund', tenant: 'acme' },
    { actorKind: 'cart', tenant: 'acme' },
  ];
  const statuses = () =>
    Promise.all(
      senders.map(
        async (each) => (await sendingAs(client, each).send({ hostname: 'prices' })).status,
      ),
    );
  expect(await statuses()).toEqual([503, 200, 200, 200]);
  const fault = 'failing-services';
  const planned = [
    { fault, ...senders[0] },
    { fault, service: 'unused' },
  ];
  const injected = [
    { fault, scope: senders[0] },
    { fault, service: 'unused' },
  ];
  expect(missedFaults({ faults: planned }, injected, [hits])).toEqual([
    'failing-services (unused)',
  ]);
  active = [{ status: 503, scope: { actorKind: 'cart' } }];
  expect(await statuses()).toEqual([200, 200, 200, 503]);
  active = [{ status: 503 }];
  expect(await statuses()).toEqual([503, 503, 503, 503]);
});

describe('a scenario', () => {
  it.each([
    [[], 'passed'],
    [['an order was charged twice'], 'failed'],
  ])(
    'applies its faults, and its violations %j decide instead of failed runs',
    async (violations, verdict) => {
      const [steps, hits] = [[], []];
      const scenario = {
        controls: {
          surge: (_, scope) => {
            steps.push('surge');
            hits.push({ fault: 'surge', scope });
          },
        },
        start: () => steps.push('start'),
        finish: async () => ({ violations, hits }),
      };
      const faults = '{ fault: surge, tenant: acme }';
      const { report } = await experiment({ faults, scenario, runs: everyTenth(OK, FAILED) });
      expect(steps).toEqual(['start', 'surge']);
      expect(report).toMatchObject({
        verdict,
        reasons: violations,
        hits: { scenario: { 'surges started (tenant=acme)': 1 } },
      });
    },
  );

  it('is required by the profiles that are marked so', async () => {
    const marked = (await faultProfiles()).filter(({ needsScenario }) => needsScenario);
    expect(marked.map(({ name }) => name)).toEqual(['busy-release-day']);
    const prepare = (hasScenario) =>
      prepareExperiment('no-such-folder', {
        profile: 'busy-release-day',
        forMs: 1_000,
        hasScenario,
      });
    expect((await prepare(false)).error).toMatchObject({
      code: 'FAULT_PLAN_INVALID',
      message: expect.stringContaining('scenario'),
    });
    expect((await prepare(true)).error.code).toBe('NODE_UNREACHABLE');
  });
});

it('reads a scope beside the node in a target', () => {
  expect(valueIn(splitTarget('n2, workflow=order,tenant=acme'))).toEqual({
    target: 'n2',
    scope: { workflow: 'order', tenant: 'acme' },
  });
  expect(valueIn(splitTarget('n1>n2'))).toEqual({ target: 'n1>n2', scope: undefined });
  for (const given of ['tol=charge', 'tool=', 'tool=a,tool=b', 'n1,n2'])
    expect(splitTarget(given).error.code).toBe('ARGUMENT_INVALID');
});
