/** The externally visible symptom of each fault that can be injected into a live node. */
import { readdirSync, readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { ControlClient } from '../../api/index.ts';
import { seededRandom } from '../../chaos/environment/index.ts';
import { targetOf } from '../../chaos/faults/fault.ts';
import { FAULTS, type LiveNode } from '../../chaos/index.ts';
import { LiveEnvironment } from '../../chaos/live/environment.ts';
import { type Json, type StructuredOutcome, valueIn, within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunReport } from '../../runs/history/run-report.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import { root } from './skein-command.ts';
import { until } from './until.ts';

/** The nodes under test. `nodes` is filled in once they have started. */
export interface LiveCluster {
  nodes: readonly LiveNode[];
  /** A client of the first node. */
  readonly first: ControlClient;
  readonly natsPid: () => number | undefined;
  /** A loopback service for skills to call. */
  readonly service: Server;
}

interface Case {
  readonly target: string;
  readonly attributes?: Readonly<Record<string, number>>;
  /** Takes a baseline and returns a function that checks for the symptom. */
  readonly watch: () => Promise<() => Promise<boolean> | boolean>;
  /** The fault is instantaneous and has nothing to revert. */
  readonly isInstantaneous?: boolean;
}
const always =
  (seen: () => Promise<boolean> | boolean): Case['watch'] =>
  async () =>
    seen;
const LINK = 'n-1>n-2';
/**
 * Some symptoms are intermittent or are a difference between two checks, so one clean check proves
 * nothing.
 */
const CLEAN_CHECKS = 3;

export const stateOf = (pid: number | undefined): string => {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.[0] ?? 'gone';
  } catch {
    return 'gone';
  }
};
export const hostsOf = (pid: number | undefined): readonly string[] =>
  readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').split(' ').filter(Boolean),
  );
const took = async (work: Promise<unknown>, atMostMs = 60_000): Promise<number> => {
  const sinceMs = performance.now();
  await within(realPorts.timers, atMostMs, work);
  return performance.now() - sinceMs;
};

export function liveFaults(cluster: LiveCluster) {
  const pidOfFirst = () => cluster.nodes[0]?.pid();

  /** Returns the outcome and latency of an ask from the first node to the second. */
  async function asked(
    timeoutMs: number,
  ): Promise<{ readonly answer: string; readonly elapsedMs: number }> {
    const [one, two] = cluster.nodes as [LiveNode, LiveNode];
    const [reached] = valueIn(await one.reach([two.id], timeoutMs));
    return reached ?? { answer: 'none', elapsedMs: 0 };
  }
  const isSilent = async () => (await asked(1_000)).answer !== 'answered';
  const isLate = (ms: number) => async () => (await asked(10_000)).elapsedMs >= ms;
  const status = async (): Promise<NodeStatus> =>
    valueIn(await cluster.first.get<NodeStatus>('/v1/status'));

  const residentMiB = (): number =>
    Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pidOfFirst()}/status`, 'utf8'))?.[1]) /
    1_024;

  async function run(skill: string, input: Json, grants: Json = {}): Promise<StructuredOutcome> {
    const plan = { plan: 'look', steps: [{ id: 'it', skill, input }], grants };
    const ended = await cluster.first.run(
      { target: { kind: 'plan', plan } } as never,
      () => undefined,
    );
    return valueIn(ended).outcome;
  }
  async function serviceAnswers(): Promise<StructuredOutcome> {
    const host = `127.0.0.1:${(cluster.service.address() as AddressInfo).port}`;
    const grants = { http: { hosts: [host], privateAddresses: true } };
    return run('http_call', { url: `http://${host}/`, timeoutMs: 5_000 }, grants);
  }
  /** Returns the relative drift of the first node's clock. */
  async function drift(): Promise<number> {
    const [from, fromMs] = [(await status()).uptimeMs, performance.now()];
    await new Promise((due) => setTimeout(due, 1_500));
    return ((await status()).uptimeMs - from) / (performance.now() - fromMs) - 1;
  }
  /** Returns the offset of the first node's wall clock. */
  async function skewMs(): Promise<number> {
    const { correlationId } = await run('hello', { name: 'clock' });
    const query = { kind: 'run', run: correlationId };
    const { run: found } = valueIn(await cluster.first.post<RunReport>('/v1/queries', query));
    return Math.abs(found.startedAtMs - Date.now());
  }

  const cases: Readonly<Record<string, Case>> = {
    bandwidth: { target: LINK, attributes: { bytesPerSecond: 600 }, watch: always(isLate(150)) },
    corrupt: { target: 'cluster', attributes: { share: 1 }, watch: always(isSilent) },
    cut: { target: LINK, watch: always(isSilent) },
    duplicate: {
      target: 'cluster',
      attributes: { share: 1 },
      watch: async () => {
        let before = -1;
        return async () => {
          await asked(5_000);
          const now = (await status()).cluster?.refused.replayed ?? 0;
          const isMore = before >= 0 && now > before;
          before = now;
          return isMore;
        };
      },
    },
    'forged-packets': {
      target: 'n-1',
      attributes: { copies: 20 },
      watch: async () => {
        let before = -1;
        return async () => {
          await asked(5_000);
          const now = (await status()).cluster?.refused.forged ?? 0;
          const isMore = before >= 0 && now > before;
          before = now;
          return isMore;
        };
      },
    },
    isolate: { target: 'n-1', watch: always(isSilent) },
    latency: {
      target: LINK,
      attributes: { latencyMs: 400, jitterMs: 0 },
      watch: always(isLate(400)),
    },
    'long-partition': { target: LINK, watch: always(isSilent) },
    loss: { target: 'cluster', attributes: { share: 1 }, watch: always(isSilent) },
    partition: { target: LINK, watch: always(isSilent) },
    reorder: { target: 'cluster', attributes: { jitterMs: 600 }, watch: always(isLate(200)) },
    'swizzle-clog': {
      target: 'cluster',
      attributes: { nodes: 3, spreadMs: 0 },
      watch: always(isSilent),
    },
    'cut-state': {
      target: 'n-1',
      watch: async () => {
        const skill = join(root, 'examples/recipes/keep_count');
        // The skill's stored data is unreachable, so the run blocks.
        return async () => (await took(run(skill, 'tea', { kv: true }), 1_500)) >= 1_500;
      },
    },
    'clock-jump': {
      target: 'n-1',
      attributes: { byMs: 3_600_000 },
      watch: always(async () => (await skewMs()) > 1_800_000),
    },
    'clock-drift': {
      target: 'n-1',
      attributes: { rate: 1.1 },
      watch: always(async () => (await drift()) > 0.05),
    },
    'disk-full': { target: 'n-1', watch: always(async () => !(await status()).readiness.isReady) },
    'disk-slow': {
      target: 'n-1',
      attributes: { stallMs: 700 },
      watch: always(async () => (await took(run('hello', { name: 'disk' }))) > 700),
    },
    'hang-thread': {
      target: 'n-1/t1',
      watch: always(async () => (await took(run('hello', { name: 'thread' }))) > 1_000),
    },
    'kill-thread': {
      target: 'n-1/t1',
      isInstantaneous: true,
      watch: async () => {
        const life = async () => (await status()).threads[0]?.life;
        const before = await life();
        return async () => (await life()) !== before;
      },
    },
    'kill-actor': {
      target: 'n-1',
      isInstantaneous: true,
      watch: async () => {
        const restarts = async () => (await status()).tree.restarts;
        const before = await restarts();
        return async () => (await restarts()) > before;
      },
    },
    'kill-sandbox': {
      target: 'n-1/t1',
      isInstantaneous: true,
      watch: async () => {
        const before = hostsOf(pidOfFirst());
        return () => before.some((host) => !hostsOf(pidOfFirst()).includes(host));
      },
    },
    'pause-node': { target: 'n-1', watch: always(() => stateOf(pidOfFirst()) === 'T') },
    'starve-node': {
      target: 'n-1',
      attributes: { share: 0.2 },
      watch: async () => {
        let seen = '';
        return () => {
          seen = `${seen}${stateOf(pidOfFirst())}`.slice(-40);
          return seen.includes('T') && /[RS]/.test(seen);
        };
      },
    },
    'fill-memory': {
      target: 'n-1',
      attributes: { mebibytes: 512 },
      watch: async () => {
        const before = residentMiB();
        return () => residentMiB() - before > 400;
      },
    },
    'server-down': { target: 'cluster', watch: always(() => stateOf(cluster.natsPid()) === 'T') },
    'crash-node': {
      target: 'n-1',
      watch: always(async () => !(await cluster.first.isAnswering())),
    },
    'stop-node': { target: 'n-1', watch: always(async () => !(await cluster.first.isAnswering())) },
    'slow-services': {
      target: 'n-1',
      attributes: { delayMs: 700 },
      watch: always(async () => (await took(serviceAnswers())) > 700),
    },
    'failing-services': {
      target: 'n-1',
      attributes: { status: 503 },
      watch: always(async () => !(await serviceAnswers()).ok),
    },
    'lying-services': {
      target: 'n-1',
      watch: always(async () => JSON.stringify(await serviceAnswers()).includes('<html>')),
    },
  };

  const worldOf = (experiment: string): LiveEnvironment =>
    new LiveEnvironment({
      nodes: cluster.nodes,
      natsPid: cluster.natsPid,
      by: 'a test',
      experiment,
      random: seededRandom(1),
      clock: realPorts.clock,
      timers: realPorts.timers,
      onRefused: ({ message }) => expect.fail(message),
    });

  /**
   * Expects the symptom to be absent before the fault, to appear with it, and to disappear when it
   * is reverted.
   */
  async function expectSymptom(name: string): Promise<void> {
    const [given, fault] = [cases[name], FAULTS[name]];
    const target = given && fault && targetOf(fault.target, given.target);
    if (!given || !fault || !target) throw new Error(`there is no case or no fault named ${name}`);
    const isReady = async () => (await status().catch(() => undefined))?.readiness.isReady;
    await until('the node is ready', isReady, 60_000);
    const hasSymptom = await given.watch();
    let cleanChecks = 0;
    const staysAbsent = async (): Promise<boolean> => {
      cleanChecks = (await hasSymptom()) ? 0 : cleanChecks + 1;
      return cleanChecks === CLEAN_CHECKS;
    };
    await until(`the symptom of ${name} is absent before the fault`, staysAbsent, 60_000);
    const environment = worldOf(name);
    try {
      const undo = fault.inject(environment, target, given.attributes ?? {}, 3_000);
      await environment.sync();
      await until(`the symptom of ${name} appears`, hasSymptom, 20_000);
      undo?.();
      await environment.sync();
      if (!given.isInstantaneous)
        await until(`the symptom of ${name} disappears`, async () => !(await hasSymptom()), 60_000);
    } finally {
      await environment.end();
    }
  }

  return { names: Object.keys(cases), expectSymptom, worldOf, asked, isSilent, run };
}
