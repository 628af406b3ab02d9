/** Runs the durability drill once: sets up the cluster, applies load and faults, and checks. */
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { startNatsCluster } from '../../support/nats-cluster.ts';
import { freePort } from '../../support/ports.ts';
import { check, type Violation } from './checker.ts';
import { Clients } from './clients.ts';
import { CLUSTER_SIZE, type FaultKind, scheduleFaults } from './faults.ts';
import { type Entry, nowMs, type Recorder } from './history.ts';
import { injectFaults, untilReplicasAgree } from './injector.ts';
import { DrillNode } from './nodes.ts';
import { grantsFor, startPaymentService, writePaySkill } from './payments.ts';
import { type Summary, summarise } from './summary.ts';

export interface DrillOptions {
  readonly seed: string;
  /** The least duration of the load. It continues until the last fault is repaired. */
  readonly forMs: number;
  readonly keysPerSecond: number;
  readonly faults: readonly FaultKind[];
  /** How long runs have to finish after the load has ended. */
  readonly settleMs: number;
  /** The Skein checkout that the nodes run. */
  readonly source: string;
  readonly print: (line: string) => void;
  /** Ends the drill early and stops its processes. */
  readonly signal: AbortSignal;
}

export interface DrillReport {
  readonly summary: Summary;
  readonly violations: readonly Violation[];
  /** Nodes that exited by themselves, and replicas that have diverged. */
  readonly crashes: readonly string[];
  /** The folder with the history, the nodes' logs and their data. It is kept only on failure. */
  readonly kept: string | undefined;
}

const PROGRESS_MS = 10_000;

/** Throws if the cluster cannot be set up or repaired. The error names the folder with the logs. */
export async function runDrill(options: DrillOptions): Promise<DrillReport> {
  const { seed, forMs, source, print, signal } = options;
  const folder = mkdtempSync(join(tmpdir(), 'skein-durability-'));
  const history: Entry[] = [];
  const record: Recorder = (entry) => {
    history.push(entry);
    appendFileSync(join(folder, 'history.jsonl'), `${JSON.stringify(entry)}\n`);
  };
  const nats = await startNatsCluster(CLUSTER_SIZE, {
    isPartitionable: true,
    onLog: (at, bytes) => appendFileSync(join(folder, `s${at + 1}.log`), bytes),
  });
  const service = await startPaymentService(record);
  const skill = join(folder, 'pay');
  writePaySkill(skill, service.host);
  const crashes: string[] = [];
  const onCrash = (what: string): void => {
    crashes.push(what);
    print(what);
  };
  const nodes: DrillNode[] = [];
  const grants = grantsFor(service.host);
  for (let at = 1; at <= CLUSTER_SIZE; at++) {
    const port = await freePort();
    nodes.push(new DrillNode({ name: `n${at}`, source, folder, port, skill, grants, onCrash }));
  }
  const clients = new Clients({ nodes, seed, paymentHost: service.host, record });
  const timers: NodeJS.Timeout[] = [];
  const ended = new AbortController();

  const exercise = async (): Promise<void> => {
    await nats.ready();
    await formCluster(nodes, nats.urls);
    ended.signal.throwIfAborted();
    print(`${nodes.length} nodes are ready; seed ${seed}; logs in ${folder}`);
    const progress = (): void => {
      const { keys, acknowledgedKeys, payments } = summarise(history, []);
      const reads = history.filter(({ type }) => type === 'read').length;
      const read = reads > 0 ? `, ${reads} of ${acknowledgedKeys * nodes.length} reads` : '';
      print(`${keys} keys, ${acknowledgedKeys} acknowledged, ${payments} payments${read}`);
    };
    const load = setInterval(() => clients.order(), 1_000 / options.keysPerSecond);
    timers.push(load, setInterval(progress, PROGRESS_MS));
    const endMs = nowMs() + forMs;
    const schedule = scheduleFaults(seed, forMs, options.faults);
    const lengthenLog = (): void => clients.orderInOnePartition();
    await injectFaults(schedule, { nodes, nats, lengthenLog, record, print, signal: ended.signal });
    await delay(Math.max(0, endMs - nowMs()), undefined, { signal: ended.signal });
    clearInterval(load);
    await clients.stop(options.settleMs);
    print('reading every acknowledged run at every node');
    await clients.readAll();
    print('sending every key once more');
    await clients.repeatAll();
    await untilReplicasAgree(nats).catch(({ message }: Error) => onCrash(message));
  };
  // The nodes have their own process groups, so they would outlive a drill that crashes.
  const killNodes = (): void => {
    for (const node of nodes) node.signal('SIGKILL');
  };
  process.once('exit', killNodes);
  try {
    const aborted = new Promise<never>((_, reject) => {
      if (signal.aborted) reject(signal.reason);
      signal.addEventListener('abort', () => reject(signal.reason), { signal: ended.signal });
    });
    await Promise.race([exercise(), aborted]);
  } catch (cause) {
    throw new Error(`The drill did not finish: ${(cause as Error).message}. Logs: ${folder}`, {
      cause,
    });
  } finally {
    ended.abort();
    for (const timer of timers) clearInterval(timer);
    await Promise.all([clients.stop(0), ...nodes.map((node) => node.close())]);
    process.off('exit', killNodes);
    service.close();
    await nats.close();
  }

  const names = nodes.map(({ name }) => name);
  const violations = check(history, names);
  const hasPassed = violations.length === 0 && crashes.length === 0;
  if (hasPassed) rmSync(folder, { recursive: true, maxRetries: 10 });
  const summary = summarise(history, violations);
  return { summary, violations, crashes, kept: hasPassed ? undefined : folder };
}

/** The first node founds the cluster and invites the others. Each uses a different nats-server. */
export async function formCluster(
  nodes: readonly DrillNode[],
  urls: readonly string[],
): Promise<void> {
  const [founder, ...others] = nodes as readonly [DrillNode, ...DrillNode[]];
  await founder.provision();
  await Promise.all([founder.start(urls[0] as string), ...others.map((node) => node.provision())]);
  await Promise.all(
    others.map(async (node, at) =>
      node.start(urls[at + 1] as string, await founder.invite(node.name)),
    ),
  );
}
