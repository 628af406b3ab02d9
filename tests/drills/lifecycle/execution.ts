/** Executes a scenario on virtual time, ends its faults, lets the runs settle and applies the rules. */
import type { ApplicationHit } from '../../../actors/index.ts';
import type { SimulatedTime } from '../../../chaos/environment/index.ts';
import { sleep, valueIn } from '../../../contracts/index.ts';
import { awaitCallFaults, resumeAfterLosses } from './call-faults.ts';
import { Client } from './client.ts';
import { type Fleet, SCHEDULE } from './fleet.ts';
import { History } from './history.ts';
import { OPERATIONS } from './operations.ts';
import { type StartNode, startNode } from './program.ts';
import type { Releases } from './releases.ts';
import { healTills, settleTills } from './repairs.ts';
import { type Violation, violationsIn } from './rules/index.ts';
import { runsSettle } from './rules/liveness.ts';
import { type Scenario, SWEPT_MS } from './scenario.ts';
import { Services } from './services.ts';
import { simulate, type Trace } from './simulate.ts';
import { deploySubscribers } from './subscribers.ts';
import { Visitors } from './visitors.ts';

/** What an operation acts on. */
export interface World {
  readonly fleet: Fleet;
  readonly client: Client;
  readonly services: Services;
  readonly visitors: Visitors;
  readonly history: History;
  readonly time: SimulatedTime;
  readonly sleep: (ms: number) => Promise<void>;
}

export interface ExecutionOptions {
  /** Starts nodes that have a planted bug. */
  readonly start?: StartNode;
  /** Receives a line for each operation, call, change of a run and log entry. */
  readonly print?: (line: string) => void;
}

/** This is far below the shortest retention period, so the end of every run is seen. */
const OBSERVE_MS = 4_000;
/** This exceeds the longest sleep, call and backoff of one generated run. */
const STALLED_MS = 200_000;
const AUDIT_PAGE = 1_000;
const SCENARIO_MS_MAX = 7_200_000;

export async function execute(
  releases: Releases,
  scenario: Scenario,
  { start = startNode, print }: ExecutionOptions = {},
): Promise<{ history: History; violations: Violation[] }> {
  const history = new History(scenario);
  const options = { limitMs: SCENARIO_MS_MAX, print };
  const violations = await simulate(scenario, options, async ({ time, traceOf, startFleet }) => {
    releases.reset();
    const services = new Services(time, history, (call) => {
      history.calls.push(call);
      traceOf(call.tool)(call.path, call.hasEffect ? call.signal : 'outage');
    });
    const onHit = ({ id, fault, subject, runId }: ApplicationHit): void => {
      history.hits.push({
        cause: history.callFaults[id],
        subject,
        runId,
        atMs: time.clock.wallMs(),
      });
      traceOf('fault')(`${fault} hits ${subject}`, runId);
    };
    const fleet = startFleet({ history, releases, services, start, onHit });
    const client = new Client(fleet, history, time, traceOf('client'));
    const world = {
      fleet,
      client,
      services,
      visitors: new Visitors(),
      history,
      time,
      sleep: (ms) => sleep(time.timers, ms),
    };
    await play(world, releases, traceOf('operation'));
    await readPermits(world);
    return violationsIn(history);
  });
  return { history, violations };
}

async function play(world: World, { subscribers }: Releases, trace: Trace): Promise<void> {
  const { hasTills, hasSubscribers } = world.history.scenario;
  await world.fleet.recovered;
  if (hasSubscribers) await deploySubscribers(world, subscribers);
  // A failure to close or drain a node also reaches the operations, which report it.
  keepObserving(world).catch(() => undefined);
  for (const { kind, ...args } of world.history.scenario.operations) {
    trace(kind, args);
    await OPERATIONS[kind].apply(world, args);
  }
  trace('heal');
  await heal(world);
  if (hasTills) await healTills(world);
  await settle(world);
  if (await resumeAfterLosses(world)) await settle(world, world.time.clock.wallMs());
  if (world.history.requests.some(({ kind }) => kind === 'update')) {
    await OPERATIONS['repeat updates'].apply(world, {});
    await settle(world);
  }
  if (hasTills) await settleTills(world);
  await world.visitors.settle(world);
  if (hasSubscribers) await awaitSweeps(world);
}

async function readPermits({ fleet, history }: World): Promise<void> {
  await fleet.recovered;
  for (const { node } of fleet.replicas)
    for (let untilMs = Number.MAX_SAFE_INTEGER; untilMs > 0;) {
      const query = { kind: 'audit', isHere: true, limit: AUDIT_PAGE, untilMs } as const;
      const entries = valueIn(await node.query(query));
      for (const { body } of entries.filter(({ type }) => type === 'policy.permitted'))
        history.permits.add(`${body.correlationId} ${body.request.resource.id}`);
      untilMs = entries.length < AUDIT_PAGE ? 0 : Math.floor(entries[0].atMs) + 1;
    }
}

/** Waits until every failure has been swept. A handler that a sweep starts fails too, which may need another. */
async function awaitSweeps({ history, sleep }: World): Promise<void> {
  if (history.failures.length + history.listed.length === 0) return;
  const { length } = history.events;
  await sleep(SWEPT_MS);
  if (history.events.length > length) await sleep(SWEPT_MS);
}

async function keepObserving(world: World): Promise<never> {
  for (;;) {
    await world.sleep(OBSERVE_MS);
    await world.client.observe();
  }
}

/** Ends the outage, waits out the faults of calls, deploys every tool, resumes what the operator has paused and stops the schedule. */
async function heal(world: World): Promise<void> {
  const { fleet, services, history, time } = world;
  services.isDown = false;
  await awaitCallFaults(world);
  for (const [at, { deployment }] of fleet.replicas.entries())
    if (!deployment.hasInvoice)
      await fleet.takeDown(at, 'close', 100, { ...deployment, hasInvoice: true });
  await fleet.recovered;
  history.healedAtMs = time.clock.wallMs();
  await OPERATIONS['resume tool'].apply(world, {});
  await OPERATIONS['resume all'].apply(world, {});
  const node = await fleet.anyNode();
  while (history.scenario.scheduledRunMs && !(await node.schedules.pause(SCHEDULE)).ok)
    await world.sleep(OBSERVE_MS);
}

/** Waits until two observations in a row find the runs at rest, or until they make no progress. */
async function settle(world: World, sinceMs = world.history.healedAtMs): Promise<void> {
  const { client, history, time } = world;
  const isAtRest = () => runsSettle(history).next().done;
  for (let quiet = 0; quiet < 2;) {
    const { length } = history.calls;
    await world.sleep(OBSERVE_MS / 2);
    const lastMs = Math.max(sinceMs, history.calls.at(-1)?.fromMs ?? 0);
    const isStalled = time.clock.wallMs() > lastMs + STALLED_MS;
    const isRead = (isStalled || isAtRest()) && (await client.observe('unfinished'));
    quiet = isRead && (isStalled || isAtRest()) && history.calls.length === length ? quiet + 1 : 0;
  }
}
