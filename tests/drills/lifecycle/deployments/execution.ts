/** Executes a scenario on virtual time, lets its work finish before and after a final deploy, and applies the rules. */
import { sleep, type TurnInput, valueIn } from '../../../../contracts/index.ts';
import type { SkeinNode } from '../../../../runtime/index.ts';
import type { AnyScheduleView } from '../../../../runtime/triggers/tenant-schedules.ts';
import { type StartNode, startNode } from '../program.ts';
import { type Violation, violationsOf } from '../rules/index.ts';
import { type Stage, simulate, type Trace } from '../simulate.ts';
import type { Reading } from './actor-code.ts';
import { Client } from './client.ts';
import { ActorCode, type WorkflowCode } from './code.ts';
import { History, nameOf, type Start } from './history.ts';
import { OPERATIONS, type World } from './operations.ts';
import * as RULES from './rules.ts';
import {
  finalVersion,
  KEYS,
  KINDS,
  RUNS_MAX,
  SCHEDULE_MS,
  type Scenario,
  TENANT,
} from './scenario.ts';

/** A bug changes each node once it has started, or what the sandbox receives for each turn. */
export interface Bug {
  readonly inNode?: (node: SkeinNode) => void;
  readonly inTurn?: (input: TurnInput) => TurnInput;
}

export interface ExecutionOptions extends Bug {
  /** Receives a line for each operation, request and log entry. */
  readonly print?: (line: string) => void;
}

const SCENARIO_MS_MAX = 12 * 3_600_000;
/** This exceeds the longest delay between two attempts of work that waits. */
const RETRIED_MS = 660_000;
const POLL_MS = 10_000;
const DELETED_MS = 80 * 60_000;
const ACTORS = KINDS.flatMap((kind) => KEYS.map((key) => ({ kind, key })));

export async function execute(
  workflows: WorkflowCode,
  scenario: Scenario,
  { print, ...bug }: ExecutionOptions = {},
): Promise<{ history: History; violations: Violation[] }> {
  const history = new History(scenario);
  const options = { limitMs: SCENARIO_MS_MAX, print };
  const violations = await simulate(scenario, options, async (stage) => {
    workflows.reset();
    await play(worldOn(stage, workflows, history, bug), stage.traceOf('operation'));
    return violationsOf(RULES, history);
  });
  return { history, violations };
}

function worldOn(
  { time, traceOf, startFleet }: Stage,
  workflows: WorkflowCode,
  history: History,
  { inNode, inTurn }: Bug,
): World {
  const code = new ActorCode(time.clock, inTurn);
  const record = (start: Start): null => {
    traceOf('record')(start.id, start);
    if (!history.starts.some(({ runId }) => runId === start.runId)) history.starts.push(start);
    return null;
  };
  const start: StartNode = async (options, ports) => {
    const node = await startNode(options, ports);
    // The replicas serve no tools, so a node needs only to know their version.
    const versions = () =>
      client.replicas ? [{ tenant: TENANT, deployment: client.replicas }] : [];
    Object.assign(node.replicas, { versions });
    inNode?.(node);
    return node;
  };
  const fleet = startFleet({
    history,
    releases: { packagesOf: () => [], sandbox: workflows, hosted: code.hosted },
    services: { toolsOf: () => ({ record: { effects: 'idempotent', run: record } }) },
    start,
  });
  const client = new Client({ fleet, history, time, code, trace: traceOf('client') });
  return {
    fleet,
    client,
    history,
    nowMs: time.clock.wallMs,
    sleep: (ms) => sleep(time.timers, ms),
  };
}

async function play(world: World, trace: Trace): Promise<void> {
  const { fleet, client, history, nowMs } = world;
  await fleet.recovered;
  await client.deploy(history.scenario.first);
  let dueAtMs = 0;
  for (const { kind, ...args } of history.scenario.operations) {
    trace(kind, args);
    await OPERATIONS[kind](world, args);
    if (kind === 'remind' || kind === 'order')
      dueAtMs = Math.max(dueAtMs, nowMs() + Number(args.ms));
  }
  trace('heal');
  await fleet.recovered;
  await client.limitRuns(RUNS_MAX);
  await world.sleep(Math.max(0, dueAtMs - nowMs()));
  await awaitWork(world);
  await endSchedules(world);
  await client.probe();
  trace('final deploy');
  history.finalDeployAtMs = nowMs();
  await client.deploy(
    finalVersion([...history.versions.values()]),
    {},
    client.replicas !== undefined,
  );
  await awaitWork(world);
  await readOutcome(world);
  if (!history.scenario.awaitsDeletion) return;
  await world.sleep(DELETED_MS);
  history.leftOver = (await client.list()).stored;
}

/** Waits until all accepted work has been seen to finish, or until each piece must have been retried. */
async function awaitWork({ client, history, nowMs, sleep }: World): Promise<void> {
  let open = history.work;
  for (const untilMs = nowMs() + RETRIED_MS; nowMs() < untilMs;) {
    await sleep(POLL_MS);
    for (const [actor] of Map.groupBy(open, nameOf).values()) {
      const reading = (await client.call(actor, 'read')).reply as Reading | undefined;
      open = open.filter(({ id }) => !reading?.entries.some((entry) => entry.id === id));
    }
    const waits = history.events.some(
      ({ id, subscribers }) =>
        subscribers.length > 0 && !history.starts.some((each) => each.id === id),
    );
    if (open.length === 0 && !waits) return;
  }
}

/** Gives each schedule one more period, notes its status and deletes it. */
async function endSchedules({ client, history, sleep }: World): Promise<void> {
  if (!history.scenario.operations.some(({ kind }) => kind === 'schedule')) return;
  await sleep(SCHEDULE_MS + POLL_MS);
  const page = { after: '', limit: 100 };
  const listed = await client.trigger<{ schedules: AnyScheduleView[] }>('listSchedules', { page });
  for (const { name: id, target: workflow, error } of valueIn(listed).schedules) {
    history.schedules.push({ id, workflow, hasError: Boolean(error) });
    valueIn(await client.trigger('deleteSchedule', { id }));
  }
}

/** The write migrates each actor, so that none needs an old version any more. */
async function readOutcome({ client, history }: World): Promise<void> {
  for (const actor of ACTORS) {
    await client.call(actor, 'add');
    const reading = (await client.call(actor, 'read')).reply as Reading | undefined;
    history.entries.set(nameOf(actor), reading?.entries ?? []);
  }
  const runs = await client.send('runs', (node) => node.query({ kind: 'runs', limit: 1_000 }));
  for (const { runId, state } of valueIn(runs).filter(({ state }) => state !== 'succeeded')) {
    const report = valueIn(
      await client.send(runId, (node) => node.query({ kind: 'run', run: runId })),
    );
    history.unfinished.push(`${runId} is ${state}: ${report.error}`);
  }
}
