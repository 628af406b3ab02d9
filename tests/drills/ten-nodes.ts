/**
 * `npm run drill -- ten-nodes`: Soaks a cluster of ten node processes. They run each other's steps
 * continuously for `--minutes` (default 10). Prints one JSON object. Exits with 1 if a node dies,
 * loses a member or executes no delegated step, if a run fails, or if memory keeps growing.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import { valueIn } from '../../contracts/index.ts';
import type { GroupStatus } from '../../ops/groups/group-operator.ts';
import { readPlan } from '../../runs/plan/plan-file.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import { dataDir, root, startSkeinUp } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

interface Node {
  readonly client: ControlClient;
  readonly name: string;
  readonly pid: number | null;
  readonly residentMiB: number[];
  /** The fewest members that it reported in any sample, itself included. */
  membersMin: number;
  isDead: boolean;
}

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '10' },
    minutes: { type: 'string', default: '10' },
    plan: { type: 'string', default: 'examples/plans/hello.yaml' },
  },
});
const nodeCount = Number(values.nodes);
/** The allowed memory growth between the middle and the last third of the drill. */
const GROWTH_RATIO_MAX = 1.2;
const GROWTH_MIB_MAX = 24;
const SAMPLE_MS = 5_000;

const file = join(root, values.plan);
const plan = valueIn(readPlan(readFileSync(file, 'utf8'), file));
// A step that may not run on the node of its run succeeds only in a working cluster.
const steps = plan.steps.map((step) => ({ ...step, place: { elsewhere: true } }));
const request = {
  target: { kind: 'plan', plan: { ...plan, steps }, folder: dirname(file) },
} as const;
const counts = { runs: 0, failed: 0 };
const failures = new Map<string, number>();
const latenciesMs: number[] = [];

const data = dataDir();
const { up, ended } = await startSkeinUp(data.path, ['--nodes', `${nodeCount}`, '--threads', '1']);
process.once('exit', () => up.kill('SIGINT'));
const group = new ControlClient(data.path);
const nodes = valueIn(await group.get<GroupStatus>('/v1/status')).nodes.map(
  ({ name, pid, dataDir: own }): Node => ({
    client: new ControlClient(own),
    name,
    pid,
    residentMiB: [],
    membersMin: Number.POSITIVE_INFINITY,
    isDead: false,
  }),
);
// A node reports ready before the supervisor has received its complete member list.
await until('every node reports all members', async () => {
  const { nodes: reported } = valueIn(await group.get<GroupStatus>('/v1/status'));
  return reported.every(({ facts }) => facts?.members.length === nodeCount);
});
process.stderr.write(`${nodes.length} nodes are up; ${values.minutes} minutes of load\n`);
const endMs = Date.now() + Number(values.minutes) * 60_000;
await Promise.all([watch(), ...nodes.map(load)]);
const stepsForOthers = await Promise.all(nodes.map(stepsRunForOthers));
up.kill('SIGINT');
await ended;
data.remove();

const died = nodes.filter(({ isDead }) => isDead);
const membersMin = Math.min(...nodes.map((node) => node.membersMin));
const growing = nodes.filter(isGrowing);
latenciesMs.sort((a, b) => a - b);
const report = {
  nodes: nodeCount,
  minutes: Number(values.minutes),
  ...counts,
  failures: Object.fromEntries(failures),
  nodeDeaths: died.map(({ name }) => name),
  membersMin,
  stepsForOthers,
  runMsP50: at(0.5),
  runMsP99: at(0.99),
  residentMiB: Object.fromEntries(
    nodes.map(({ name, residentMiB: all }) => [
      name,
      { first: all[0], last: all.at(-1), max: Math.max(...all) },
    ]),
  ),
  growing: growing.map(({ name }) => name),
};
process.stdout.write(`${JSON.stringify(report)}\n`);
const isCluster = membersMin === nodeCount && stepsForOthers.every((count) => count > 0);
const isHealthy = died.length + counts.failed + growing.length === 0 && counts.runs > 0;
process.exit(isCluster && isHealthy ? 0 : 1);

async function stepsRunForOthers({ client }: Node): Promise<number> {
  const status = await client.get<NodeStatus>('/v1/status');
  return status.ok ? (status.value.cluster?.delegation?.acceptedForOthers ?? 0) : 0;
}

async function load(node: Node): Promise<void> {
  while (Date.now() < endMs && !node.isDead) {
    const startMs = performance.now();
    const answer = await node.client.run(request, () => undefined);
    counts.runs++;
    latenciesMs.push(performance.now() - startMs);
    const outcome = answer.ok ? answer.value.outcome : answer;
    if (outcome.ok) continue;
    counts.failed++;
    const { code } = outcome.error;
    failures.set(code, (failures.get(code) ?? 0) + 1);
  }
}

async function watch(): Promise<void> {
  await sample();
  while (Date.now() < endMs) {
    await delay(SAMPLE_MS);
    await sample();
  }
}

async function sample(): Promise<void> {
  const { nodes: reported } = valueIn(await group.get<GroupStatus>('/v1/status'));
  for (const node of nodes) {
    const { pid, facts } = reported.find(({ name }) => name === node.name) ?? {};
    // The supervisor restarts a node that dies, so a death shows as another process ID.
    node.isDead ||= pid !== node.pid;
    node.membersMin = Math.min(node.membersMin, facts?.members.length ?? 0);
    if (node.isDead) continue;
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    node.residentMiB.push(Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1_024));
  }
  const leftS = Math.max(0, Math.round((endMs - Date.now()) / 1_000));
  const most = Math.max(...nodes.map(({ residentMiB }) => residentMiB.at(-1) ?? 0));
  process.stderr.write(
    `${counts.runs} runs, ${counts.failed} failed, largest node ${most} MiB, ${leftS} s left\n`,
  );
}

function isGrowing({ residentMiB }: Node): boolean {
  const third = Math.floor(residentMiB.length / 3);
  if (third < 3) return false;
  const middle = Math.max(...residentMiB.slice(third, 2 * third));
  const last = Math.max(...residentMiB.slice(2 * third));
  return last > middle * GROWTH_RATIO_MAX && last > middle + GROWTH_MIB_MAX;
}

function at(share: number): number {
  return Math.round((latenciesMs[Math.floor(latenciesMs.length * share)] ?? 0) * 10) / 10;
}
