/** For each rule, a node with a bug that violates it, and a small scenario that shows the bug. */
import { type ActorRepair, failure, success, valueIn } from '../../../contracts/index.ts';
import type { AcceptedEvent } from '../../../runs/index.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import type { NodeTriggers } from '../../../runtime/triggers/node-triggers.ts';
import type { Report } from './history.ts';
import { type StartNode, startNode } from './program.ts';
import type { Job, Operation, Scenario, Step } from './scenario.ts';

export interface PlantedBug {
  readonly start: StartNode;
  readonly scenario: Scenario;
}

const overriding = <T extends object>(real: T, changes: Partial<T>): T =>
  new Proxy(real, { get: (_, name) => changes[name] ?? real[name] });

const withNode =
  (change: (node: SkeinNode) => Partial<SkeinNode>): StartNode =>
  async (options, ports) => {
    const node = await startNode(options, ports);
    return overriding(node, change(node));
  };
const withRuns = (change: (runs: SkeinNode['runs']) => Partial<SkeinNode['runs']>): StartNode =>
  withNode(({ runs }) => ({ runs: overriding(runs, change(runs)) }));
const withOptions =
  (change: (options: NodeOptions) => Partial<NodeOptions>): StartNode =>
  (options, ports) =>
    startNode({ ...options, ...change(options) }, ports);
const withRequests = (changes: object): StartNode =>
  withNode((node) => ({
    execute: (request, ...rest) => node.execute({ ...request, ...changes }, ...rest),
  }));

const reporting =
  (node: SkeinNode, change: (report: Report) => Partial<Report>): SkeinNode['query'] =>
  async (query) => {
    const answer = await node.query(query);
    return answer.ok && query.kind === 'run'
      ? success({ ...answer.value, ...change(answer.value) })
      : answer;
  };

/** Flow control sees another job than the one that the reports show. */
const misreading = (change: (job: Job) => Partial<Job>): StartNode =>
  withNode((node) => ({
    execute: ({ input, ...request }, ...rest) =>
      node.execute({ ...request, input: { ...input, ...change(input), original: input } }, ...rest),
    query: reporting(node, ({ input }) => ({ input: input.original })),
  }));

const ignoresKeys = misreading(({ id }) => ({ key: id }));
const servesNewestFirst = misreading(({ id }) => ({ priority: Number(id.slice(1)) }));
const reversesAcceptance = withNode((node) => ({
  query: reporting(node, ({ run }) => ({ run: { ...run, startedAtMs: -run.startedAtMs } })),
}));
const visit = (ending: string): Operation => ({ kind: 'visit', ending, calls: 2, gapMs: 0 });
const reportsClosedSockets = withNode(({ gateway }) => {
  const report = gateway.reportConnections.bind(gateway);
  gateway.reportConnections = ({ actors, ...rest }) =>
    report({ ...rest, actors: actors.map((actor) => ({ ...actor, open: [1, 2] })) });
  return {};
});
const callsTwice = withNode((node) => ({
  askExposed: async ({ idempotencyKey: _, ...message }) => {
    await node.askExposed(message);
    return node.askExposed(message);
  },
}));
const keepsFirstResult = withOptions(({ tools }) => {
  let first: unknown;
  return { tools: { ...tools, charge: (input, ctx) => (first ??= tools.charge(input, ctx)) } };
});
const skipsOverlaps = withOptions(({ schedules }) => ({
  schedules: new Map([...schedules].map(([name, each]) => [name, { ...each, overlap: 'skip' }])),
}));
const wakesLate: StartNode = (options, ports) => {
  const after = (ms: number, fire: () => void) => ports.timers.after(ms * 2, fire);
  return startNode(options, { ...ports, timers: { ...ports.timers, after } });
};
const forgetsUpdateKeys = withRuns((runs) => ({
  update: (id, name, { by, value }) => runs.update(id, name, { by, value }),
}));
const swallowsMessages = withOptions(({ tools }) => {
  const run = (input, ctx) => (input.message ? null : tools.record.run(input, ctx));
  return { tools: { ...tools, record: { ...tools.record, run } } };
});
const dropsContexts = withRequests({ context: undefined });
/** Runs of data format 5 have neither a nonce nor a seed, so only the run ID identifies their calls. They cannot have a context. */
const omitsNonces: StartNode = (options, ports) =>
  dropsContexts(options, {
    ...ports,
    openStores: async (...args) =>
      success({ ...valueIn(await ports.openStores(...args)), activeFormat: () => 5 }),
  });
const dropsAuditRecords: StartNode = (options, ports) =>
  startNode(options, {
    ...ports,
    openStores: async (...args) => {
      const { journal, ...stores } = valueIn(await ports.openStores(...args));
      const append = (stream, ...rest) =>
        journal.append(stream === 'audit' ? 'elsewhere' : stream, ...rest);
      return success({ ...stores, journal: { ...journal, append } });
    },
  });
const dropsLimit = (limit: string): StartNode =>
  withOptions(({ tools }) => ({
    tools: { ...tools, ship: { ...tools.ship, [limit]: undefined } },
  }));
const acknowledge = async () => success(undefined);
/** Applies another action in place of a repair, or only acknowledges it. */
const mistakes = (action: ActorRepair['action'], instead?: ActorRepair['action']): StartNode =>
  withNode(({ actorRepairs }) => ({
    actorRepairs: {
      failing: (...args) => actorRepairs.failing(...args),
      repair: async (viewer, actor, repair, by) => {
        if (repair.action !== action) return actorRepairs.repair(viewer, actor, repair, by);
        if (instead) await actorRepairs.repair(viewer, actor, { ...repair, action: instead }, by);
        return success({ changed: 1 });
      },
    },
  }));
/** Changes each failure event, or drops it. */
const publishing = (change: (event: AcceptedEvent) => AcceptedEvent | false): StartNode =>
  withNode(({ triggers }) => {
    const { events } = triggers as NodeTriggers;
    const publish = events.publishChecked.bind(events);
    events.publishChecked = async (tenant, event) => {
      const changed = change(event);
      return changed && publish(tenant, changed);
    };
    return {};
  });
/** Applies each fault of calls to all tenants. */
const ignoresTenantsOfFaults = withNode(({ faults }) => ({
  faults: overriding(faults, {
    application: {
      onHit: (listener) => faults.application.onHit(listener),
      set: (all) =>
        faults.application.set(
          all.map(({ scope: { tenant: _, ...scope }, ...fault }) => ({ ...fault, scope })),
        ),
    },
  }),
}));
/** Accepts each event a second time, as a node would that gave a repeated request a new ID. */
const publishesTwice = withNode(({ triggers }) => {
  const { events } = triggers as NodeTriggers;
  const publish = events.publishChecked.bind(events);
  events.publishChecked = async (tenant, event) => {
    await publish(tenant, { ...event, id: `${event.id}-again` });
    return publish(tenant, event);
  };
  return {};
});
/** A wait sees only the events that follow its registration. */
const neverLooksBack = withNode(({ triggers }) => {
  const { actor } = (triggers as NodeTriggers).events;
  const ask = actor.ask.bind(actor);
  actor.ask = (tenant, type, sent) =>
    ask(tenant, type, type === 'wait' ? { ...sent, after: Number.MAX_SAFE_INTEGER } : sent);
  return {};
});
let eventIds = 0;

const CHARGE: Step = { kind: 'call', tool: 'charge', ms: 2_000 };
const SHIP: Step = { kind: 'call', tool: 'ship', ms: 300 };
const LIMITED = { limitsShip: true };
const AWAIT: Step = { kind: 'signal' };
const WAIT = { kind: 'wait', ms: 1_000 };
const SIGNAL = { kind: 'signal', jobs: ['j1'], signal: 's1' };
const UPDATE = { kind: 'update', jobs: ['j1'], signal: 'u1', timeoutMs: 2_000 };
const LISTEN = {
  ...starting('plain', 0),
  jobs: [{ id: 'j1', key: 'a', rounds: [[AWAIT]], hasHandlers: true }],
};
const DEPLOY = { kind: 'deploy', node: 0, ms: 100, release: 2, hasInvoice: true };

const TILLS = { hasTills: true };
const SUBSCRIBED = { hasSubscribers: true };
const SEND = { kind: 'send', key: 'a', work: [{ id: 'w1' }] };
/** The reminder has failed five times, and its next attempt is more than 10 s away. */
const STUCK = [
  { kind: 'remind', key: 'a', work: [{ id: 'w1', isPoison: true }], ms: 0 },
  { kind: 'wait', ms: 18_000 },
];
const RETRY = [...STUCK, { kind: 'retry work', key: 'a', at: 0 }, { kind: 'wait', ms: 6_000 }];
const FAIL = [{ kind: 'outage' }, starting('plain', 1, CHARGE), { kind: 'wait', ms: 3_000 }];

function starting(workflow: string, count: number, ...steps: Step[]): Operation {
  const jobs = Array.from({ length: count }, (_, at) => ({
    id: `j${at + 1}`,
    key: 'a',
    rounds: [steps],
  }));
  return { kind: 'start', workflow, tenant: 'acme', jobs };
}

const passesResults = withOptions(({ tools }) => {
  const run = (input, ctx) =>
    input.on === 'result' ? { verdict: 'pass' } : tools.screen.run(input, ctx);
  return { tools: { ...tools, screen: { ...tools.screen, run } } };
});

function bug(start: StartNode, operations: Operation[], more?: Partial<Scenario>): PlantedBug {
  const keep = { succeededMs: 86_400_000, failedMs: 86_400_000 };
  return { start, scenario: { seed: 1, members: 0, hasInvoice: true, keep, operations, ...more } };
}

export const PLANTED_BUGS: Record<string, PlantedBug> = {
  noEffectRepeats: bug(withRequests({ idempotencyKey: undefined }), [
    starting('plain', 1, CHARGE),
    { kind: 'repeat starts' },
  ]),
  toolConcurrencyHolds: bug(dropsLimit('concurrency'), [starting('plain', 2, SHIP)], LIMITED),
  toolRateHolds: bug(dropsLimit('rateLimit'), [starting('plain', 3, SHIP)], LIMITED),
  pausedToolsGetNoCalls: bug(
    withNode(() => ({ callLimits: { control: { setPaused: acknowledge } } })),
    [{ kind: 'pause tool' }, WAIT, WAIT, starting('plain', 1, SHIP), WAIT],
    LIMITED,
  ),
  noStepIsSkipped: bug(keepsFirstResult, [starting('plain', 2, CHARGE)]),
  failuresHaveCauses: bug(
    withNode((node) => ({ close: () => node.close({ graceMs: 0 }) })),
    [starting('plain', 1, { ...CHARGE, ms: 12_000 }), WAIT, DEPLOY],
  ),
  deadlinesHold: bug(withRequests({ startByMs: undefined }), [
    {
      ...starting('plain', 0),
      jobs: [{ id: 'j1', key: 'a', rounds: [[CHARGE]], startWithinMs: -1 }],
    },
  ]),
  oneRetryIsEnough: bug(keepsFirstResult, [
    { kind: 'outage' },
    starting('plain', 1, CHARGE),
    { kind: 'recover and retry', afterMs: 3_000 },
  ]),
  upgradesUseDeployedCode: bug(
    withRuns(() => ({ upgrade: acknowledge })),
    [starting('plain', 1, AWAIT), DEPLOY, WAIT, { kind: 'upgrade', jobs: ['j1'] }, SIGNAL],
  ),
  unfinishedWorkflowsAreFound: bug(
    withRuns(() => ({ signal: async (runId) => failure('RUN_NOT_FOUND', { runId }) })),
    [starting('plain', 1, AWAIT), SIGNAL],
  ),
  requestsAreServed: bug(withRequests({ tenant: '' }), [starting('plain', 1)]),
  pausesHold: bug(
    withRuns(() => ({ pause: acknowledge })),
    [starting('plain', 1, AWAIT), { kind: 'pause', job: 'j1' }, WAIT, SIGNAL, WAIT],
  ),
  cancellationsHold: bug(
    withRuns(() => ({ cancel: acknowledge })),
    [starting('plain', 1, AWAIT), { kind: 'cancel', job: 'j1' }],
  ),
  concurrencyHolds: bug(ignoresKeys, [starting('limited', 2, CHARGE)]),
  rateLimitHolds: bug(ignoresKeys, [starting('rated', 2)]),
  queuesKeepOrder: bug(servesNewestFirst, [starting('limited', 3, CHARGE)]),
  debounceKeepsLatest: bug(reversesAcceptance, [starting('debounced', 2)]),
  debounceWaitsForQuiet: bug(ignoresKeys, [
    starting('debounced', 1),
    WAIT,
    starting('debounced', 2),
  ]),
  debounceWaitIsBounded: bug(wakesLate, [starting('debounced', 1)]),
  noSignalRepeats: bug(
    withRuns((runs) => ({
      signal: (id, name, { by, value }) => runs.signal(id, name, { by, value }),
    })),
    [starting('plain', 1, AWAIT, AWAIT), SIGNAL, SIGNAL],
  ),
  noSignalIsLost: bug(
    withRuns(() => ({ signal: acknowledge })),
    [starting('plain', 1, AWAIT), SIGNAL],
  ),
  depositsAddUp: bug(
    withRuns(() => ({ signal: acknowledge })),
    [
      {
        ...starting('plain', 0),
        jobs: [{ id: 'j1', key: 'a', rounds: [[], [CHARGE]], deposits: [] }],
      },
      WAIT,
      { kind: 'deposit', jobs: ['j1'], signal: 'd1' },
    ],
  ),
  noMessageRepeats: bug(forgetsUpdateKeys, [LISTEN, UPDATE]),
  repeatsGetOneReply: bug(forgetsUpdateKeys, [LISTEN, UPDATE]),
  updatesAreHandled: bug(swallowsMessages, [LISTEN, UPDATE]),
  noMailIsLost: bug(swallowsMessages, [starting('plain', 1, { kind: 'mail' })]),
  noNoteIsLost: bug(swallowsMessages, [starting('plain', 1, { kind: 'mail' })]),
  reusedIdsAreNewRuns: bug(omitsNonces, [
    starting('plain', 1, { kind: 'credit' }, { kind: 'spawn' }),
    { kind: 'reuse ID', after: 'erasure', job: 'j2' },
  ]),
  runsStayInTheirTrace: bug(withRequests({ callerTrace: undefined }), [starting('plain', 1)]),
  effectsAreAudited: bug(dropsAuditRecords, [starting('plain', 1, CHARGE)]),
  callsKeepTheirContext: bug(dropsContexts, [starting('plain', 1)]),
  schedulesWait: bug(skipsOverlaps, [{ kind: 'wait', ms: 270_000 }], { scheduledRunMs: 130_000 }),
  pausedActorsTakeNoTurns: bug(
    mistakes('pause'),
    [{ kind: 'pause actor', key: 'a' }, WAIT, SEND, WAIT],
    TILLS,
  ),
  actorWorkTakesEffectOnce: bug(mistakes('retry', 'discard'), RETRY, TILLS),
  discardedWorkEnds: bug(
    mistakes('discard'),
    [...STUCK, { kind: 'discard work', key: 'a', at: 0 }],
    TILLS,
  ),
  retriedWorkSkipsItsBackoff: bug(mistakes('retry'), RETRY, TILLS),
  replacedStatesHold: bug(
    mistakes('replaceState'),
    [{ kind: 'replace state', key: 'a' }, WAIT, SEND],
    TILLS,
  ),
  failedRunsPublishOnce: bug(
    publishing((event) => ({ ...event, id: `${event.id}-${++eventIds}` })),
    FAIL,
    SUBSCRIBED,
  ),
  stuckWorkPublishesOnce: bug(
    publishing(() => false),
    STUCK,
    { ...TILLS, ...SUBSCRIBED },
  ),
  handlersDoNotLoop: bug(
    publishing(({ callerTrace: _, ...event }) => event),
    FAIL,
    SUBSCRIBED,
  ),
  thePlatformHearsOfHandlers: bug(
    publishing((event) => !event.payload.causedByHandler && event),
    FAIL,
    SUBSCRIBED,
  ),
  eventsArriveOnce: bug(publishesTwice, [starting('plain', 1, { kind: 'listen', isEarly: true })]),
  noEventIsMissed: bug(neverLooksBack, [starting('plain', 1, { kind: 'listen', isEarly: false })]),
  guardsSeeEverything: bug(passesResults, [starting('plain', 1, { kind: 'consult' })]),
  connectionsEndOnce: bug(reportsClosedSockets, [visit('stays'), visit('vanishes')]),
  connectionsKeepOrder: bug(callsTwice, [visit('leaves')]),
  faultsStayInScope: bug(ignoresTenantsOfFaults, [
    {
      kind: 'break calls',
      fault: 'failing-calls',
      scope: { tool: 'charge', tenant: 'globex' },
      attributes: { share: 1 },
      forMs: 3_000,
    },
    starting('plain', 1, CHARGE),
  ]),
  runsSettle: bug(
    withRuns(() => ({ resume: acknowledge })),
    [starting('plain', 1, AWAIT), { kind: 'pause', job: 'j1' }],
  ),
};
