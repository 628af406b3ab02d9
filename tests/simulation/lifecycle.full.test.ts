/** A few seeds of the lifecycle model, and the tests of its rules. The nightly tier runs 2,000 seeds. */
import { beforeAll, describe, expect, it } from 'vitest';
import { type ExecutionOptions, execute } from '../drills/lifecycle/execution.ts';
import { explain } from '../drills/lifecycle/explain.ts';
import { generateScenario } from '../drills/lifecycle/generate.ts';
import { PLANTED_BUGS } from '../drills/lifecycle/planted-bugs.ts';
import { type StartNode, startNode } from '../drills/lifecycle/program.ts';
import { buildReleases, type Releases } from '../drills/lifecycle/releases.ts';
import { RULES } from '../drills/lifecycle/rules/index.ts';
import type { Scenario, Step } from '../drills/lifecycle/scenario.ts';

let releases: Releases;
beforeAll(async () => {
  releases = await buildReleases();
});

const violatedBy = async (scenario: Scenario, options?: ExecutionOptions) =>
  (await execute(releases, scenario, options)).violations.map(({ rule }) => rule);

describe('the run lifecycle', () => {
  for (const seed of [1, 2, 3, 4])
    it(`violates no rule in seed ${seed}`, async () => {
      const scenario = generateScenario(seed);
      const { history, violations } = await execute(releases, scenario);
      if (violations[0]) expect.fail(await explain(releases, scenario, violations[0]));
      expect(history.calls.length).toBeGreaterThan(0);
    });

  it('does not pass on a signal again, if a failed run is retried after its successor has expired', async () => {
    const charge = { kind: 'call', tool: 'charge', ms: 20 };
    const jobs = [{ id: 'j1', key: 'a', rounds: [[{ kind: 'mail' }, charge]] }];
    const operations = [
      { kind: 'outage' },
      { kind: 'signal with start', tenant: 'acme', jobs, times: 1 },
      { kind: 'wait', ms: 60_000 },
      { kind: 'recover and retry', afterMs: 0 },
    ];
    const keep = { succeededMs: 30_000, failedMs: 86_400_000 };
    const { history } = await execute(releases, {
      seed: 1,
      members: 1,
      hasInvoice: true,
      keep,
      operations,
    });
    expect(history.calls.filter(({ message }) => message === 'from-j1-0.1')).toHaveLength(1);
    expect(history.requests.at(-1).error.message).toContain('superseded');
  });

  it('only delays a request to a model while the answers of its guard are lost', async () => {
    const jobs = [{ id: 'j1', key: 'a', rounds: [[{ kind: 'consult' }]] }];
    const fault = { fault: 'lost-answers', scope: { tool: 'screen' }, attributes: { share: 1 } };
    const operations = [
      { kind: 'break calls', ...fault, forMs: 20_000 },
      { kind: 'start', workflow: 'plain', tenant: 'acme', jobs },
    ];
    const { history, violations } = await execute(releases, {
      seed: 1,
      members: 0,
      hasInvoice: true,
      keep: {},
      operations,
    });
    expect(history.hits.length).toBeGreaterThan(2);
    expect([violations, history.latest('j1').run.state]).toEqual([[], 'succeeded']);
  });

  it.for([1_000, 8_900])(
    'only delays a start %i ms into the longest election of NATS',
    async (ms) => {
      const jobs = [{ id: 'j1', key: 'a', rounds: [] }];
      const operations = [
        { kind: 'wait', ms: 10_000 },
        { kind: 'election', ms: 9_000 },
        { kind: 'wait', ms },
        { kind: 'start', workflow: 'plain', tenant: 'acme', jobs },
      ];
      const scenario = { seed: 1, members: 3, hasInvoice: true, keep: {}, operations };
      const { history } = await execute(releases, scenario);
      expect(history.requests).toMatchObject([{ kind: 'start', error: undefined }]);
      expect(history.latest('j1').run.state).toBe('succeeded');
    },
  );

  it('lists the unread signals of a retried run while it is queued', async () => {
    const starting = (id: string, ...steps: Step[]) => ({
      kind: 'start',
      workflow: 'limited',
      tenant: 'acme',
      jobs: [{ id, key: 'a', rounds: [steps] }],
    });
    const operations = [
      { kind: 'outage' },
      starting('j1', { kind: 'sleep', ms: 500 }, { kind: 'call', tool: 'charge', ms: 0 }),
      { kind: 'signal', jobs: ['j1'], signal: 's1' },
      starting('j2', { kind: 'signal' }),
      { kind: 'recover and retry', afterMs: 3_000 },
    ];
    const { history } = await execute(releases, {
      seed: 1,
      members: 0,
      hasInvoice: true,
      keep: {},
      operations,
    });
    expect(history.latest('j1')).toMatchObject({
      waits: [{ name: 'skein/concurrency' }],
      signals: ['go'],
    });
  });
});

describe.for([1, 3])('when each of %i nodes is killed', (members) => {
  const wait = (ms: number) => ({ kind: 'wait', ms });
  const kills = Array.from({ length: members }, (_, node) => [
    { kind: 'crash', node, ms: 2_000 },
    wait(20_000),
  ]).flat();
  const starting = (step: Step) => ({
    kind: 'start',
    workflow: 'plain',
    tenant: 'acme',
    jobs: [{ id: 'j1', key: 'a', rounds: [[step]] }],
  });
  const keep = { succeededMs: 86_400_000, failedMs: 86_400_000 };
  const base = { seed: 1, members, hasInvoice: true, hasTills: true, keep };

  it("a paused actor keeps its new state, and a workflow's call, a message and a reminder wait for it", async () => {
    const operations = [
      { kind: 'remind', key: 'a', work: [{ id: 'reminder' }], ms: 3_000 },
      { kind: 'pause actor', key: 'a' },
      { kind: 'replace state', key: 'a' },
      { kind: 'send', key: 'a', work: [{ id: 'message' }] },
      starting({ kind: 'book' }),
      wait(5_000),
      ...kills,
    ];
    const { history, violations } = await execute(releases, { ...base, operations });
    expect(violations).toEqual([]);
    expect(history.turns.map(({ work }) => work).sort()).toEqual(['j1/0.0', 'message', 'reminder']);
    for (const { atMs, epoch } of history.turns)
      expect([atMs > history.healedAtMs, epoch]).toEqual([true, 2]);
    expect(history.latest('j1').run.state).toBe('succeeded');
    expect(history.failures).toEqual([]);
  });

  it('a node that has just restarted publishes a failure before the run is retried', async () => {
    const operations = [
      { kind: 'outage' },
      ...kills.slice(0, -1),
      wait(3_000),
      starting({ kind: 'call', tool: 'charge', ms: 0 }),
      { kind: 'recover and retry', afterMs: 500 },
    ];
    const { history } = await execute(releases, { ...base, hasSubscribers: true, operations });
    expect(history.latest('j1').run.state).toBe('succeeded');
    expect(history.events.filter(({ workflow }) => workflow === 'plain')).toHaveLength(2);
  });

  it('the failure events that they had not yet published arrive once', async () => {
    let starts = 0;
    const start: StartNode = async (options, ports) => {
      const isFirstIncarnation = ++starts <= members;
      const node = await startNode(options, ports);
      if (isFirstIncarnation) node.triggers.events.publishChecked = () => new Promise(() => {});
      return node;
    };
    const operations = [
      { kind: 'outage' },
      starting({ kind: 'call', tool: 'charge', ms: 0 }),
      { kind: 'remind', key: 'a', work: [{ id: 'w1', isPoison: true }], ms: 0 },
      wait(20_000),
      // Only the stored event can arrive, because the reminder does not fail again.
      { kind: 'discard work', key: 'a', at: 0 },
      ...kills,
    ];
    const scenario = { ...base, hasSubscribers: true, operations };
    const { history, violations } = await execute(releases, scenario, { start });
    expect(violations).toEqual([]);
    const events = history.events.filter(({ causedByHandler }) => !causedByHandler);
    expect(events.map(({ name }) => name).sort()).toEqual([
      'skein/actor.failing',
      'skein/any-tenant/actor.failing',
      'skein/any-tenant/run.failed',
      'skein/run.failed',
    ]);
  });
});

describe.for([{ tool: 'ship' }, { actorKind: 'wallet' }])(
  'a fault of the calls to %j',
  (callee) => {
    const steps = [{ kind: 'call', tool: 'ship', ms: 0 }, { kind: 'credit' }];
    const starts = ['acme', 'globex'].map((tenant, at) => ({
      kind: 'start',
      workflow: 'plain',
      tenant,
      jobs: [{ id: `j${at + 1}`, key: 'a', rounds: [steps] }],
    }));

    it.for(['slow-calls', 'failing-calls', 'hanging-calls', 'lost-answers'])(
      'hits the run of its tenant alone with %s, and violates no rule',
      async (fault) => {
        const attributes = fault === 'slow-calls' ? { delayMs: 2_000 } : {};
        const scope = { ...callee, workflow: 'plain', tenant: 'acme' };
        const operations = [
          { kind: 'break calls', fault, scope, attributes, forMs: 3_000 },
          ...starts,
        ];
        const scenario = { seed: 1, members: 0, hasInvoice: true, keep: {}, operations };
        const { history, violations } = await execute(releases, scenario);
        expect(violations).toEqual([]);
        const hit = new Set(history.hits.map(({ runId }) => runId));
        expect([...hit]).toEqual([history.latest('j1').run.runId]);
        expect(history.latest('j2').run.state).toBe('succeeded');
      },
    );
  },
);

describe('the lifecycle model', () => {
  it('repeats a scenario exactly', async () => {
    const scenario = {
      ...PLANTED_BUGS.upgradesUseDeployedCode.scenario,
      members: 3,
      hasTills: true,
      hasSubscribers: true,
    };
    const traces: string[][] = [[], []];
    for (const lines of traces)
      await execute(releases, scenario, { print: (line) => lines.push(line) });
    expect(traces[1]).toEqual(traces[0]);
  });

  it.for(Object.keys(RULES))('finds a planted bug with the rule %s', async (rule) => {
    const { scenario, start } = PLANTED_BUGS[rule];
    expect(await violatedBy(scenario)).toEqual([]);
    expect(await violatedBy(scenario, { start })).toContain(rule);
  });

  it('shrinks a failure, and prints a scenario that replays it', async () => {
    const { scenario, start } = PLANTED_BUGS.noSignalIsLost;
    const operations = scenario.operations.flatMap((each) => [{ kind: 'wait', ms: 10 }, each]);
    const violation = { rule: 'noSignalIsLost', message: '' };
    const text = await explain(releases, { ...scenario, operations }, violation, { start });
    const smallest = JSON.parse(/--scenario '(.*)'/.exec(text)[1]);
    // A run need not wait for a signal to lose it.
    const [starting, signal] = scenario.operations;
    const jobs = [{ ...starting.jobs[0], rounds: [] }];
    expect(smallest).toEqual({ ...scenario, operations: [{ ...starting, jobs }, signal] });
  });
});
