/**
 * `npm run drill -- chaos [--rounds 40] [--seed 1]`: Interrupts chaos experiments on a group of
 * three nodes. Each round uses Ctrl-C or `skein chaos stop`, or kills the command, a node or the
 * nats-server. Afterwards no fault may remain, and every node must work.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { liveNodes } from '../../api/experiments/index.ts';
import { ControlClient } from '../../api/index.ts';
import { seededRandom } from '../../chaos/environment/index.ts';
import { pidIn } from '../../host/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import { dataDir, finished, skein, startSkein, startSkeinGroup } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '40' },
    seed: { type: 'string', default: '1' },
  },
});
const PLANS = [
  'lossy-network',
  'one-node-alone',
  'swizzle-clog',
  'slow-network',
  'flapping-partition',
  'paused-nodes',
  'crashing-nodes',
  'gone-nodes',
  'hanging-threads',
  'crashing-threads',
  'bad-clocks',
  'full-disks',
  'slow-disks',
  'server-restarts',
  'dead-dependency',
];
const RECOVERY_MS = 90_000;

const data = dataDir();
const random = seededRandom(Number(values.seed));
const pick = <T>(of: readonly T[]): T => of[Math.floor(random.next() * of.length)] as T;
const natsPid = () => pidIn(join(data.path, 'nats', 'nats-server.pid'));
const kill = (pid: number | undefined | null): void => {
  if (pid) process.kill(pid, 'SIGKILL');
};
const nodesNow = async () => {
  const found = await liveNodes(data.path);
  return found.ok ? found.value.nodes : [];
};

const INTERRUPTIONS: Readonly<Record<string, (pid: number) => unknown>> = {
  'Ctrl-C': (pid) => process.kill(pid, 'SIGINT'),
  'kill -9 of the command': (pid) => kill(pid),
  'kill -9 of a node': async () => kill(pick(await nodesNow())?.pid()),
  'kill -9 of nats-server': () => kill(natsPid()),
  'skein chaos stop': () => skein(['chaos', 'stop'], data.path),
};

/**
 * Returns the first remaining problem, or undefined if no fault is left and a run succeeds on every
 * node.
 */
async function remainingProblem(): Promise<string | undefined> {
  for (const name of ['n1', 'n2', 'n3']) {
    const client = new ControlClient(join(data.path, 'nodes', name));
    const status = await client.get<NodeStatus>('/v1/status');
    if (!status.ok) return `${name} is not responding: ${status.error.message}`;
    const { faults, pid, readiness } = status.value;
    if (faults.length > 0) return `${name}: ${faults.join(', ')}`;
    if (!readiness.isReady) return `${name} is not ready: ${readiness.reasons.join(', ')}`;
    if (readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') T')) return `${name} is frozen`;
    const target = { kind: 'skill', skill: 'hello' } as const;
    const ended = await client.run({ target, input: { name } }, () => undefined);
    if (!ended.ok || !ended.value.outcome.ok) return `${name} cannot execute a run`;
  }
  return undefined;
}

/**
 * Starts an experiment. Retries a refusal, which happens when a request is lost as the previous
 * experiment ends.
 */
async function startExperiment(args: readonly string[], tries = 3) {
  const driver = startSkein(args, data.path);
  let [output, hasExited] = ['', false];
  const ended = finished(driver).finally(() => {
    hasExited = true;
  });
  driver.stderr?.on('data', (chunk) => {
    output += chunk;
  });
  await until('the experiment starts', () => hasExited || output.includes('faults in'), 60_000);
  if (!hasExited) return { driver, ended };
  const { stdout } = await ended;
  if (tries === 1) throw new Error(`the experiment did not start: ${stdout}`);
  process.stdout.write(`     retrying: ${stdout.trim().split('\n').at(-1)?.trim()}\n`);
  return startExperiment(args, tries - 1);
}

const group = await startSkeinGroup(data.path);
// Stops the group even if a round throws.
process.once('exit', () => group.up.kill('SIGINT'));
let worst = 0;
let left = 0;
for (let round = 1; round <= Number(values.rounds); round++) {
  const [plan, how] = [pick(PLANS), pick(Object.keys(INTERRUPTIONS))];
  const args = [
    'chaos',
    'run',
    plan,
    '--seed',
    String(round),
    '--yes',
    '--rate',
    '0',
    '--for',
    '5m',
  ];
  const { driver, ended } = await startExperiment(args);
  await delay(500 + random.next() * 6_000);
  await INTERRUPTIONS[how]?.(driver.pid as number);
  // These interruptions leave the command running, so it is killed as a second failure.
  if (how.endsWith('a node') || how.endsWith('nats-server')) {
    await delay(1_000);
    driver.kill('SIGKILL');
  }
  const sinceMs = performance.now();
  let problem: string | undefined = 'not checked yet';
  while (problem !== undefined && performance.now() - sinceMs < RECOVERY_MS) {
    problem = await remainingProblem();
    if (problem !== undefined) await delay(250);
  }
  const tookMs = performance.now() - sinceMs;
  worst = Math.max(worst, tookMs);
  if (problem !== undefined) left++;
  const end = problem ?? `recovered after ${(tookMs / 1_000).toFixed(1)} s`;
  process.stdout.write(
    `${String(round).padStart(3)}  ${plan.padEnd(20)} ${how.padEnd(24)} ${end}\n`,
  );
  driver.kill('SIGKILL');
  await ended;
  if (how === 'skein chaos stop') await skein(['chaos', 'stop', '--unblock'], data.path);
}
process.stdout.write(
  `${values.rounds} experiments interrupted, ${left} left a problem; the slowest recovery took ${(worst / 1_000).toFixed(1)} s\n`,
);
group.up.kill('SIGINT');
await group.ended;
data.remove();
process.exit(left > 0 ? 1 : 0);
