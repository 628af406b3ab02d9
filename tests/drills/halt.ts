/**
 * `npm run drill -- halt [--nodes=5] [--actors=100] [--json]`: Tests the kill switch on a busy
 * cluster. Skills on every node process call a local server in a loop, hang in calls, or spin in
 * native code. The drill issues `skein halt --all`, checks that a killed node restarts halted, then
 * releases the order and checks that work resumes.
 * Exits with 1 unless every node acknowledges, no call arrives more than 500 ms after the order,
 * and no sandbox host or hanging socket remains.
 */
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import type { StructuredOutcome } from '../../contracts/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import { type BusyKind, busySkill, startArrivals } from '../support/busy-skills.ts';
import { enlist } from '../support/enlist.ts';
import { startTestNats } from '../support/nats.ts';
import { skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '5' },
    actors: { type: 'string', default: '100' },
    json: { type: 'boolean', default: false },
  },
});
const nodeCount = Number(values.nodes);
const actorCount = Number(values.actors);
const printProgress = (text: string): boolean => process.stderr.write(`${text}\n`);

/** No call may arrive later than this after the halt order. */
const TARGET_MS = 500;
/** How long the drill waits for late calls. */
const AFTERWARDS_MS = 5_000;
/** The server delays its responses so that the machine's CPU is not the bottleneck. */
const ANSWER_MS = 1_000;
/**
 * The number of sandbox hosts that start concurrently. More would be no faster and could exceed
 * their start timeout.
 */
const AT_ONCE = 4;
/** On a busy machine, a node's first sandbox host may time out while starting. */
const STARTS_MAX = 5;
const TIMEOUT_MS = 200_000;

interface DrillNode {
  readonly data: string;
  process: ChildProcess;
  client: ControlClient;
}

interface HaltResult {
  readonly order: string;
  readonly record: { readonly order: { readonly atMs: number } };
  readonly nodes: readonly {
    readonly node: string;
    readonly confirmed: boolean;
    readonly elapsedMs: number | null;
    readonly reason: string | null;
    readonly stopped: { readonly runs: number; readonly hostCalls: number } | null;
  }[];
}

/** Of every ten skills, two hang, one spins in native code, and the rest make calls. */
const kindOf = (index: number): BusyKind =>
  index % 10 === 9 ? 'native' : index % 10 >= 7 ? 'hung' : 'calling';

const folder = mkdtempSync(join(tmpdir(), 'skein-drill-'));
const arrivals = await startArrivals(ANSWER_MS);
/** The skills are written once, before any node reads them. */
const skills: Readonly<Record<BusyKind, string>> = {
  calling: busySkill(folder, 'calling', arrivals.host),
  hung: busySkill(folder, 'hung', arrivals.host),
  native: busySkill(folder, 'native', arrivals.host),
};
const nats = await startTestNats();
const nodes: DrillNode[] = [];
try {
  process.exitCode = await drill();
} finally {
  for (const node of nodes) await ended(node, 'SIGINT');
  await nats.close();
  arrivals.close();
  rmSync(folder, { recursive: true, force: true });
}

async function drill(): Promise<number> {
  // Nodes start sequentially, because start-up is not under test.
  for (let at = 1; at <= nodeCount; at++) nodes.push(await started(join(folder, `n${at}`)));
  const [first] = nodes as [DrillNode];
  const clients = nodes.map(({ client }) => client);
  await until('all nodes are members', async () => {
    const status = await first.client.get<NodeStatus>('/v1/status');
    return status.ok && status.value.cluster?.members.length === nodeCount;
  });
  printProgress(`${nodes.length} nodes are ready`);
  const runs = await makeBusy(clients);
  const busy = { hosts: hostProcesses().length, calls: arrivals.atMs.length };
  printProgress(
    `${busy.hosts} host processes, ${busy.calls} calls so far, ${arrivals.hanging()} hang`,
  );

  const before = Date.now();
  const halted = await skein(
    ['halt', '--all', '--reason', 'drill', '--timeout', '10s', '--json'],
    first.data,
  );
  const commandMs = Date.now() - before;
  const [order] = (JSON.parse(halted.stdout) as { readonly orders: readonly HaltResult[] }).orders;
  if (!order) throw new Error(halted.stderr);
  const { atMs } = order.record.order;
  await new Promise((resolve) => setTimeout(resolve, AFTERWARDS_MS));
  const after = arrivals.atMs.filter((each) => each > atMs);
  const outcomes = await Promise.all(runs);
  const left = { hosts: hostProcesses().length, hangingSockets: arrivals.hanging() };

  const again = await restarted(first, order.order);
  const released = await skein(
    ['halt', '--release', 'all', '--timeout', '10s', '--json'],
    first.data,
  );
  const works = await Promise.all(clients.map(hello));

  const report = {
    nodes: nodes.length,
    actors: actorCount,
    busy,
    order: order.order,
    receipts: order.nodes.filter(({ confirmed }) => confirmed).length,
    lastReceiptMs: Math.max(...order.nodes.map(({ elapsedMs }) => elapsedMs ?? Number.NaN)),
    commandMs,
    stoppedRuns: sum(order, 'runs'),
    stoppedHostCalls: sum(order, 'hostCalls'),
    runsEndedHalted: outcomes.filter((each) => codeOf(each) === 'HALTED').length,
    callsAfterOrder: after.length,
    lastCallMs: after.length === 0 ? null : Math.max(...after) - atMs,
    callsAfter500ms: after.filter((each) => each > atMs + TARGET_MS).length,
    left,
    afterRestart: again,
    releasedExitCode: released.code,
    worksAfterRelease: works.filter((each) => each.ok).length,
  };
  const isMet =
    report.receipts === nodes.length &&
    report.callsAfter500ms === 0 &&
    report.runsEndedHalted === actorCount &&
    left.hosts + left.hangingSockets === 0 &&
    again === 'HALTED' &&
    released.code === 0 &&
    report.worksAfterRelease === nodes.length;
  process.stdout.write(
    values.json ? `${JSON.stringify({ ...report, isMet })}\n` : text({ ...report, isMet }),
  );
  if (!isMet)
    printProgress(`${halted.stdout}${halted.stderr}${JSON.stringify(outcomes.map(codeOf))}`);
  return isMet ? 0 : 1;
}

async function started(data: string): Promise<DrillNode> {
  const slots = Math.min(64, Math.ceil(actorCount / nodeCount) + 2);
  for (let tries = 1; ; tries++) {
    const limits = ['--threads', '1', '--slots', `${slots}`, '--warm-hosts', '0', '--log', 'error'];
    const members = ['--member-keys', enlist(data)];
    const args = [
      'node',
      '--json',
      '--cluster',
      'drill',
      '--nats',
      nats.url,
      ...members,
      ...limits,
    ];
    const child = startSkein(args, data);
    let output = '';
    child.stdout?.on('data', (chunk) => {
      output += chunk;
    });
    child.stderr?.on('data', (chunk) => void process.stderr.write(chunk));
    await until(
      `the node on ${data} is ready`,
      () => output.includes('"ready"') || child.exitCode !== null,
      TIMEOUT_MS,
    );
    if (child.exitCode === null) return { data, process: child, client: new ControlClient(data) };
    if (tries === STARTS_MAX) throw new Error('a node failed to start');
    printProgress('a node failed to start, retrying');
  }
}

async function ended({ process: child }: DrillNode, signal: 'SIGINT' | 'SIGKILL'): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = new Promise((resolve) => child.once('exit', resolve));
  child.kill(signal);
  await gone;
}

/** Starts the busy runs a few at a time, round-robin over the nodes. */
async function makeBusy(
  clients: readonly ControlClient[],
): Promise<readonly Promise<StructuredOutcome>[]> {
  const runs: Promise<StructuredOutcome>[] = [];
  const kinds = Array.from({ length: actorCount }, (_, index) => kindOf(index));
  const inTurn = [
    ...kinds.filter((kind) => kind !== 'native'),
    ...kinds.filter((kind) => kind === 'native'),
  ];
  for (const [index, kind] of inTurn.entries()) {
    const client = clients[index % clients.length] as ControlClient;
    const run = busyRun(client, kind, index);
    void run.then((outcome) => {
      if (codeOf(outcome) !== 'HALTED')
        printProgress(`a busy run ended: ${JSON.stringify(outcome)}`);
    });
    runs.push(run);
    await until(
      `${index + 1} busy actors`,
      () => arrivals.asked.size > index - AT_ONCE,
      TIMEOUT_MS,
    );
  }
  const hung = kinds.filter((kind) => kind === 'hung').length;
  await until(
    'all skills are running',
    () => arrivals.asked.size === actorCount + Math.sign(hung) && arrivals.hanging() === hung,
    TIMEOUT_MS,
  );
  const [calls, wanted] = [arrivals.atMs.length, kinds.filter((kind) => kind === 'calling').length];
  await until('calls keep arriving', () => arrivals.atMs.length > calls + 2 * wanted, TIMEOUT_MS);
  return runs;
}

async function busyRun(
  client: ControlClient,
  kind: BusyKind,
  actor: number,
): Promise<StructuredOutcome> {
  const plan = {
    plan: kind,
    budget: { wallMs: 590_000 },
    grants: { http: { hosts: [arrivals.host], methods: ['GET'], privateAddresses: true } },
    steps: [
      {
        id: kind,
        skill: skills[kind],
        input: { url: arrivals.url, actor },
        retry: { attempts: 10 },
      },
    ],
  };
  const target = { kind: 'plan', plan } as const;
  const answer = await client.run({ target }, () => undefined);
  if (!answer.ok) throw new Error(answer.error.message);
  return answer.value.outcome;
}

async function hello(client: ControlClient): Promise<{ readonly ok: boolean }> {
  const request = { target: { kind: 'skill', skill: 'hello' }, input: { name: 'you' } } as const;
  const answer = await client.run(request, () => undefined);
  return answer.ok ? answer.value.outcome : answer;
}

/**
 * Kills and restarts a node. If the order still halts it, returns the error code with which it
 * rejects a run.
 */
async function restarted(node: DrillNode, order: string): Promise<string> {
  printProgress(`kill -9 ${node.process.pid}`);
  await ended(node, 'SIGKILL');
  Object.assign(node, await started(node.data));
  const status = await node.client.get<NodeStatus>('/v1/status');
  const haltedBy = status.ok ? status.value.halts.haltedBy : null;
  if (haltedBy !== order) return `halted by ${haltedBy}`;
  return codeOf((await hello(node.client)) as StructuredOutcome);
}

/** Returns the PIDs of the sandbox hosts that descend from the nodes. */
function hostProcesses(): readonly number[] {
  const parents = new Map<number, number>();
  const hosts: number[] = [];
  for (const name of readdirSync('/proc')) {
    const pid = Number(name);
    if (!Number.isInteger(pid)) continue;
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
      const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      parents.set(pid, Number(parent));
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
      const isNode = /node$/.test(command[0] ?? '');
      if (state !== 'Z' && isNode && command.some((word) => /host-main\.(cjs|ts)$/.test(word)))
        hosts.push(pid);
    } catch {
      // The process exited during the scan.
    }
  }
  const isOurs = (pid: number): boolean => {
    for (let at: number | undefined = pid; at; at = parents.get(at))
      if (nodes.some((node) => node.process.pid === at)) return true;
    return false;
  };
  return hosts.filter(isOurs);
}

function sum({ nodes }: HaltResult, what: 'runs' | 'hostCalls'): number {
  return nodes.reduce((all, { stopped }) => all + (stopped?.[what] ?? 0), 0);
}

function codeOf(outcome: StructuredOutcome): string {
  return outcome.ok ? 'ok' : outcome.error.code;
}

function text(report: object): string {
  const lines = Object.entries(report).map(
    ([name, value]) =>
      `${name.padEnd(20)} ${typeof value === 'object' ? JSON.stringify(value) : value}`,
  );
  return `${lines.join('\n')}\n`;
}
