/**
 * The sandbox of a node: starts host processes, keeps some warm, leases each to one tenant, and kills them all at the end.
 * It fails closed: without the defences it was promised, `startSandbox` gives SANDBOX_UNSUPPORTED, below the level that the
 * operator demands SANDBOX_LEVEL_UNREACHED, and no skill runs.
 */
import {
  failure,
  limitConcurrency,
  type Ports,
  type Processes,
  type ResourceContract,
  type Result,
  success,
  type TenantId,
  type WantedLevel,
  within,
} from '../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../contracts/schemas.ts';
import { memoryClassOf } from './budget.ts';
import {
  type HostAtWork,
  type HostProcess,
  KILLED_AT_START,
  type LeasedHost,
} from './host-process.ts';
import { HostStarter } from './host-starter.ts';
import { NOTHING_STOPPED, type Stopped } from './kill-switch/halt-receipt.ts';
import type { HaltJudge } from './kill-switch/standing-orders.ts';
import { tierRefusal, unfitReason } from './launch.ts';
import type { LaunchTools } from './launch-tools.ts';
import { RunQueue } from './run-queue.ts';
import { refuseLevel, type SandboxLevel } from './sandbox-level.ts';
import type { Tier } from './settings.ts';
import { WarmHosts } from './warm-hosts.ts';

/** What a sandbox may have. */
export interface SandboxOptions {
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly processes: Processes;
  /** Processes kept ready; default 2. */
  readonly warmHosts?: number;
  /** Processes that may live at once, warm ones and those that end included; default 160: more than a thread has slots. */
  readonly hosts?: number;
  /** Time a process has to get ready; default 60,000. */
  readonly startMs?: number;
  /** What the operating system is asked for; default `best`. */
  readonly level?: WantedLevel;
  /** Default: those that are installed. */
  readonly tools?: LaunchTools;
  /** What a host process runs; default `host-main` as this program has it. */
  readonly hostMain?: string;
}

/** Starts host processes for skills and keeps some warm. */
export interface Sandbox {
  /**
   * A host process for `tenant` alone, with memory for `resources` (default: the default contract). Warm if one is ready,
   * else started now. Failures: SANDBOX_UNAVAILABLE, SANDBOX_UNSUPPORTED.
   */
  readonly lease: (
    tenant: TenantId,
    resources?: ResourceContract,
    tier?: Tier,
  ) => Promise<Result<LeasedHost>>;
  /** For the calls of one skill: they share a process that is leased as `lease` does it, when they need one. */
  readonly queue: (tenant: TenantId, resources?: ResourceContract, tier?: Tier) => RunQueue;
  /** The defences in force. */
  readonly level: SandboxLevel;
  /** Living processes, and those of them that are warm and unassigned. */
  readonly hostCounts: () => { readonly living: number; readonly warm: number };
  /** Who makes a call now. */
  readonly atWork: () => readonly HostAtWork[];
  /**
   * From now on nothing runs that `judge` does not let run; processes that run such a thing are killed in this turn, and while the node
   * as a whole is halted none is started. @returns what was stopped, once those processes are gone
   */
  readonly halt: (judge: HaltJudge) => Promise<Omit<Stopped, 'actors'>>;
  /** A run has ended before its calls: the processes that make them are killed, and what they ask of the world is given up. */
  readonly giveUp: (run: string) => void;
  /** Kills every process and waits until they are gone, at most two seconds. Leases fail from here on. */
  readonly close: () => Promise<void>;
}

const CLOSED = failure('SANDBOX_UNAVAILABLE', { reason: 'the sandbox is closed' });
const CLOSE_MS = 2_000;
/** Each takes a processor: more would take no less time together, and the calls that have a host would stand still. */
const STARTS_AT_ONCE = 2;
/** Hosts for one call that somebody kills while they start. */
const KILLED_TRIES = 3;

/** Refuses where this machine cannot hold skills. */
export async function startSandbox(options: SandboxOptions): Promise<Result<Sandbox>> {
  const { ports, warmHosts = 2, hosts = 160 } = options;
  let halted: HaltJudge = () => undefined;
  const starter = new HostStarter({ ...options, halted: (subject) => halted(subject) });
  const { living } = starter;
  const smallest = memoryClassOf(DEFAULT_RESOURCES);
  const stocks = new Map<Tier, WarmHosts>();
  const queues = new Set<RunQueue>();
  let closed = false;

  const stockOf = (tier: Tier): WarmHosts => {
    const known = stocks.get(tier);
    if (known) return known;
    const stock = new WarmHosts({
      // What a plain module needs of the machine is not known before it is there.
      size: tier === 'plain' ? 0 : warmHosts,
      start: () => starter.start(smallest, tier),
      hasRoom: () => living.size < hosts && !halted({}),
      timers: ports.timers,
    });
    stocks.set(tier, stock);
    return stock;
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
  stockOf('jit').add(host);

  const inTurn = limitConcurrency(STARTS_AT_ONCE);
  const freshHost = async (memoryClassMiB: number, tier: Tier): Promise<Result<HostProcess>> => {
    if (closed) return CLOSED;
    if (living.size >= hosts) {
      return failure('SANDBOX_UNAVAILABLE', { reason: `all ${hosts} host processes are in use` });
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
    const prepared = memoryClassMiB === smallest ? stockOf(tier).take() : undefined;
    const leased = prepared
      ? success(prepared)
      : await inTurn(() => freshHost(memoryClassMiB, tier));
    if (!leased.ok) return leased;
    if (closed || halted({ tenant })) leased.value.kill();
    return success(leased.value.lease(tenant));
  };

  return success({
    level,
    hostCounts: () => ({
      living: living.size,
      warm: [...stocks.values()].reduce((sum, { readyCount }) => sum + readyCount, 0),
    }),
    atWork: () => [
      ...[...living].flatMap((host) => host.underWay() ?? []),
      ...[...queues].flatMap((queue) =>
        queue.underWay().map((call) => ({ ...call, pid: null, cpuMs: 0 })),
      ),
    ],
    lease,
    queue: (tenant, resources, tier) => {
      const queue: RunQueue = new RunQueue({
        ports,
        lease: () => lease(tenant, resources, tier),
        onClose: () => queues.delete(queue),
      });
      queues.add(queue);
      return queue;
    },
    halt: async (judge) => {
      halted = judge;
      const stopped = { ...NOTHING_STOPPED };
      for (const queue of queues) {
        const inNone = queue.halt(judge);
        stopped.runs += inNone.runs;
        stopped.hostCalls += inNone.hostCalls;
      }
      for (const host of living) {
        const here = host.halt(judge);
        if (!here) continue;
        stopped.sandboxHosts++;
        stopped.runs += here.runs;
        stopped.hostCalls += here.hostCalls;
      }
      for (const stock of stocks.values()) stock.refill();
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
      for (const stock of stocks.values()) stock.close();
      for (const queue of queues) queue.close();
      const gone = [...living].map((each) => each.gone);
      for (const each of living) each.kill();
      await within(ports.timers, CLOSE_MS, Promise.all(gone));
    },
  });
}
