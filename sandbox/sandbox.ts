/**
 * A node's sandbox starts host processes, keeps some warm, leases each to one tenant and kills them
 * all on close. It fails closed: `startSandbox` fails with SANDBOX_UNSUPPORTED if a required
 * defence is missing, and with SANDBOX_LEVEL_UNREACHED below the level that the operator demands.
 */
import {
  failure,
  limitConcurrency,
  type Ports,
  type Processes,
  type ResourceContract,
  type Result,
  type SandboxLevelSetting,
  type SkeinError,
  type StartCounts,
  success,
  type TenantId,
  within,
} from '../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../contracts/schemas.ts';
import type { LaunchTools } from '../host/index.ts';
import { tierRefusal, unfitReason } from './confinement/launch.ts';
import { refuseLevel, type SandboxLevel } from './confinement/sandbox-level.ts';
import { memoryClassOf } from './hosts/host-limits.ts';
import type { HostAtWork, HostProcess, LeasedHost } from './hosts/host-process.ts';
import { HostStarter } from './hosts/host-starter.ts';
import { KILLED_AT_START } from './hosts/start-failure.ts';
import { WarmHosts } from './hosts/warm-hosts.ts';
import type { HaltCheck } from './kill-switch/active-orders.ts';
import { NOTHING_STOPPED, type Stopped } from './kill-switch/halt-acknowledgement.ts';
import { RunQueue } from './run/run-queue.ts';
import type { WarmUp } from './run/run-request.ts';
import type { Tier } from './settings.ts';

/** Dependencies and limits of a sandbox. */
export interface SandboxOptions {
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly processes: Processes;
  /** The number of processes kept warm for each memory class that has been used. Defaults to 2. */
  readonly warmHosts?: number;
  /** The maximum number of live processes, including warm and exiting ones. Defaults to 160. */
  readonly hosts?: number;
  /** The timeout for a process to become ready. Defaults to 60,000. */
  readonly startMs?: number;
  /** The requested level of operating system confinement. Defaults to `best`. */
  readonly level?: SandboxLevelSetting;
  /** Defaults to the installed tools. */
  readonly tools?: LaunchTools;
  /** The host's entry point. Defaults to this installation's `host-main`. */
  readonly hostMain?: string;
}

/** Starts host processes for skills and keeps some warm. */
export interface Sandbox {
  /**
   * Leases a host process exclusively to `tenant`, with enough memory for `resources` (by default,
   * the default contract). A warm host is used if one is ready. Fails with SANDBOX_UNAVAILABLE or
   * SANDBOX_UNSUPPORTED.
   */
  readonly lease: (
    tenant: TenantId,
    resources?: ResourceContract,
    tier?: Tier,
  ) => Promise<Result<LeasedHost>>;
  /** Creates a queue whose calls, all of one skill, share a host that is leased on demand. */
  readonly queue: (tenant: TenantId, resources?: ResourceContract, tier?: Tier) => RunQueue;
  /** Has future warm hosts of its memory class execute a warm-up. */
  readonly warmWith: (warmUp: WarmUp, tier: Tier) => void;
  /** Starts and ends a host of the smallest class. Returns why none can start, if that is so. */
  readonly probe: () => Promise<SkeinError | undefined>;
  /** The defences in force. */
  readonly level: SandboxLevel;
  /** Counts the live processes, and those among them that are warm and unassigned. */
  readonly hostCounts: () => { readonly living: number; readonly warm: number };
  /** @internal Counts the starts and crashes of processes. */
  readonly startCounts?: () => StartCounts;
  /** Lists the calls in progress. */
  readonly atWork: () => readonly HostAtWork[];
  /**
   * Enforces `judge` from now on. Processes that run halted work are killed synchronously, and none
   * is started while the whole node is halted. Resolves with what was stopped once those processes
   * have exited.
   */
  readonly halt: (judge: HaltCheck) => Promise<Omit<Stopped, 'actors'>>;
  /**
   * Cancels the remaining calls of a finished run: kills their processes and aborts their host
   * calls.
   */
  readonly giveUp: (run: string) => void;
  /** Kills every process and waits up to two seconds for them to exit. Later leases fail. */
  readonly close: () => Promise<void>;
}

const CLOSED = failure('SANDBOX_UNAVAILABLE', { reason: 'the sandbox is closed' });
const CLOSE_MS = 2_000;
/**
 * Each start occupies a CPU. More parallel starts would finish no sooner and would stall running
 * calls.
 */
const CONCURRENT_STARTS = 2;
/** How often a start is retried when the host is killed externally during start-up. */
const KILLED_TRIES = 3;

/** Starts the sandbox. Fails if this machine cannot confine skills. */
export async function startSandbox(options: SandboxOptions): Promise<Result<Sandbox>> {
  const { ports, warmHosts = 2, hosts = 160 } = options;
  let halted: HaltCheck = () => undefined;
  const starter = new HostStarter({
    ports,
    processes: options.processes,
    startMs: options.startMs,
    level: options.level,
    tools: options.tools,
    hostMain: options.hostMain,
    halted: (subject) => halted(subject),
  });
  const { living } = starter;
  const smallest = memoryClassOf(DEFAULT_RESOURCES);
  const pools = new Map<string, WarmHosts>();
  const queues = new Set<RunQueue>();
  let closed = false;

  const poolOf = (tier: Tier, memoryClassMiB: number): WarmHosts => {
    const key = `${tier} ${memoryClassMiB}`;
    const known = pools.get(key);
    if (known) return known;
    const pool = new WarmHosts({
      // Unsandboxed hosts are not kept warm, because a module's needs are unknown in advance.
      size: tier === 'plain' ? 0 : warmHosts,
      start: () => starter.start(memoryClassMiB, tier),
      hasCapacity: () => living.size < hosts && !halted({}),
      timers: ports.timers,
    });
    pools.set(key, pool);
    return pool;
  };
  const first = await starter.startFirst(smallest);
  if (!first.ok) return first;
  const { host, ready, level } = first.value;
  const unfit = unfitReason(ready);
  const refusal = unfit ? failure('SANDBOX_UNSUPPORTED', { reason: unfit }) : refuseLevel(level);
  if (refusal) {
    host.kill();
    return refusal;
  }
  poolOf('jit', smallest).add(host);

  const limitStarts = limitConcurrency(CONCURRENT_STARTS);
  const freshHost = async (memoryClassMiB: number, tier: Tier): Promise<Result<HostProcess>> => {
    if (closed) return CLOSED;
    if (living.size >= hosts) {
      return failure('SANDBOX_UNAVAILABLE', {
        reason: `all ${hosts} sandbox processes are in use`,
      });
    }
    for (let tries = KILLED_TRIES; ; tries--) {
      const fresh = starter.start(memoryClassMiB, tier);
      const started = await fresh.ready;
      if (started.ok) return success(fresh);
      if (tries === 0 || !started.error.message.includes(KILLED_AT_START)) return started;
    }
  };

  const lease: Sandbox['lease'] = async (tenant, resources = DEFAULT_RESOURCES, tier = 'jit') => {
    if (closed) return CLOSED;
    const refusal = tierRefusal(tier, options.hostMain);
    if (refusal) return failure('SANDBOX_UNSUPPORTED', { reason: refusal });
    const isHalted = halted({ tenant });
    if (isHalted) return { ok: false, error: isHalted };
    const memoryClassMiB = memoryClassOf(resources);
    const prepared = poolOf(tier, memoryClassMiB).take();
    const leased = prepared
      ? success(prepared)
      : await limitStarts(() => freshHost(memoryClassMiB, tier));
    if (!leased.ok) return leased;
    if (closed || halted({ tenant })) leased.value.kill();
    return success(leased.value.lease(tenant));
  };

  return success({
    level,
    hostCounts: () => ({
      living: living.size,
      warm: [...pools.values()].reduce((sum, { readyCount }) => sum + readyCount, 0),
    }),
    startCounts: () => ({ ...starter.counts }),
    atWork: () => [
      ...[...living].flatMap((host) => host.underWay() ?? []),
      ...[...queues].flatMap((queue) =>
        queue.underWay().map((call) => ({ ...call, pid: null, cpuMs: 0 })),
      ),
    ],
    lease,
    probe: async () => {
      if (closed || halted({}) || living.size >= hosts) return undefined;
      const started = await freshHost(smallest, 'jit');
      if (!started.ok) return started.error;
      started.value.kill();
      return undefined;
    },
    warmWith: (warmUp, tier) => {
      poolOf(tier, memoryClassOf(warmUp.resources)).warmUp = warmUp;
    },
    queue: (tenant, resources, tier) => {
      const queue: RunQueue = new RunQueue({
        ports,
        resources,
        lease: (needed, isSpare) =>
          lease(tenant, needed, isSpare && tier === 'shared' ? 'jit' : tier),
        onClose: () => queues.delete(queue),
      });
      queues.add(queue);
      return queue;
    },
    halt: async (judge) => {
      halted = judge;
      const stopped = { ...NOTHING_STOPPED };
      for (const queue of queues) {
        const queued = queue.halt(judge);
        stopped.runs += queued.runs;
        stopped.hostCalls += queued.hostCalls;
      }
      for (const host of living) {
        const here = host.halt(judge);
        if (!here) continue;
        stopped.sandboxHosts++;
        stopped.runs += here.runs;
        stopped.hostCalls += here.hostCalls;
      }
      for (const pool of pools.values()) pool.refill();
      await Promise.all([...living].filter((host) => !host.isAlive()).map((host) => host.gone));
      const { actors: _, ...counts } = stopped;
      return counts;
    },
    giveUp: (run) => {
      for (const queue of queues) queue.giveUp(run);
      for (const host of living) host.giveUp(run);
    },
    close: async () => {
      closed = true;
      for (const pool of pools.values()) pool.close();
      for (const queue of queues) queue.close();
      const gone = [...living].map((each) => each.gone);
      for (const each of living) each.kill();
      await within(ports.timers, CLOSE_MS, Promise.all(gone));
    },
  });
}
