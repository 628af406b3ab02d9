/** What the scheduler knows, and what it can decide. All times are on the monotonic clock. */
import type { ThreadName } from '../../contracts/index.ts';
import type { Execution, Invocation } from '../execution.ts';
import type { BatchHistory } from './batch-history.ts';
import type { RecentUsage } from './recent-usage.ts';

/** What the sandbox hosts of a node may use. A limit that does not apply is `Infinity`. */
export interface Capacity {
  readonly cores: number;
  readonly memoryBytes: number;
  /** How far a call that stuck hosts are in the way of may exceed `memoryBytes`. */
  readonly overflowBytes: number;
  /** The operator's cap on the hosts of one thread. */
  readonly slotsPerThread: number;
  /** The number of hosts that fit the operating system's limit on processes and threads. */
  readonly hosts: number;
}

export interface Tenant {
  readonly name: string;
  readonly cpuMs: RecentUsage;
  readonly starts: RecentUsage;
  queuedCalls: number;
}

/** The calls that can be in one host at the same time: those of one package, tenant and lane. */
export interface Workload {
  readonly key: string;
  /** The key without the lane. */
  readonly program: string;
  readonly tenant: Tenant;
  readonly skill: Invocation['skill'];
  /** A lane has one host, because that keeps its state. */
  readonly isLane: boolean;
  readonly isCompact: boolean;
  readonly slots: Set<Slot>;
  /** The shared hosts of its deployment, if it may use them. */
  readonly sharedSlots: Set<Slot> | undefined;
  /** Until then it has hosts of its own, because it has disturbed a shared one. */
  apartUntilMs: number;
  /** The queues that have calls, by the threads that those avoid. */
  readonly queues: Map<string, Queue>;
  /** The memory that a host is promised while it has a call. */
  reservedBytes: number;
  servedAtMs: number;
  /** This outlives an eviction, so that a workload that keeps returning is evicted last. */
  readonly uses: RecentUsage;
}

export interface Queue {
  readonly workload: Workload;
  readonly avoidThreads: readonly string[];
  /** The calls in order of arrival. There is at least one. */
  calls: QueuedCall[];
}

export interface QueuedCall {
  readonly invocation: Invocation;
  readonly sinceMs: number;
  /** The call must start by this time, which has passed once its caller has gone. */
  untilMs: number;
  /** The number of skill actors that failed to start for this call. */
  failedStarts: number;
  /** A call that a slot has declined is not offered again. */
  isBatchable: boolean;
  /** See `Invocation.isBackground`. It is cleared when other work waits for the call. */
  isBackground: boolean;
  /** `isOffered`: the slot may run the call in a batch. */
  readonly start: (slot: Slot, isOffered: boolean) => void;
  readonly refuse: (execution: Execution) => void;
}

/** A workload that has a compartment in a shared host. */
export interface Resident {
  readonly program: string;
  readonly compartment: number;
  /** One of its calls has ended there. */
  isLoaded: boolean;
}

/** The state of a host that several workloads of a deployment share. */
export interface Sharing {
  /** By the key of their workload. */
  readonly residents: Map<string, Resident>;
  /** The number of compartments that it has ever had. */
  compartments: number;
  /** When it last got a call while it had none. */
  busySinceMs: number;
  /** When it last reported that none of its calls computes. */
  waitsSinceMs: number;
  /** How long calls have waited for it. */
  readonly delaysMs: RecentUsage;
}

/** A skill actor, with its sandbox host and its calls in flight. */
export interface Slot {
  /** A shared host changes its workload while it has no calls. */
  workload: Workload;
  sharing?: Sharing | undefined;
  /** The workload's compartment in a host that was shared before. */
  compartment?: number | undefined;
  readonly thread: ThreadName;
  /**
   * A slot whose calls only wait can lose its host, and is then `released`. It is `wanted` once one of
   * them can continue. A `draining` slot takes no more calls.
   */
  host: 'starting' | 'ready' | 'draining' | 'released' | 'wanted';
  /** When `host` last changed. */
  sinceMs: number;
  /** Set while a call computes, which takes a CPU permit. */
  computesSinceMs: number | undefined;
  readonly calls: Set<QueuedCall>;
  /** The number of calls that the slot has ever been given. */
  assigned: number;
  /** The slot has been asked to report when none of its calls computes. */
  isProbed: boolean;
  /** A resident turn may keep the host while it waits. */
  mayHold: boolean;
  /** A waiting call cannot move to another host. */
  isPinned: boolean;
  /** The latest call prepares the host for a later call of the same lane. */
  isRebuilding: boolean;
  /** The host's memory after its latest call, or after it has freed the garbage of that. */
  bytes: number;
  /** `bytes` is that of the idle host. */
  isLean?: boolean;
  usedAtMs: number;
  /** The latest call was sandboxed and made no host call, so it waited only for a CPU. */
  wasCpuBound: boolean;
  readonly batching: BatchHistory;
}

/** The input of a decision. */
export interface Situation {
  readonly nowMs: number;
  readonly capacity: Capacity;
  readonly threads: readonly ThreadName[];
  readonly slots: ReadonlySet<Slot>;
  readonly queues: ReadonlySet<Queue>;
  /** More than one tenant has made calls recently. */
  readonly isContended: boolean;
  /** Default: all tenants have the weight 1. */
  readonly weightOf?: ((tenant: string) => number) | undefined;
}

export type Decision =
  | {
      readonly kind: 'run';
      readonly queue: Queue;
      readonly slot: Slot;
      readonly isOffered: boolean;
      readonly mayHold: boolean;
    }
  | {
      readonly kind: 'start';
      readonly workload: Workload;
      readonly thread: ThreadName;
      /** The slot that gets the host. Default: a new one. */
      readonly slot: Slot | undefined;
    }
  | { readonly kind: 'evict'; readonly slot: Slot }
  /** The slot's workload keeps the host, and the others that shared it need another. */
  | { readonly kind: 'keep-apart'; readonly slot: Slot };

export const firstCallOf = ({ calls }: Queue): QueuedCall => calls[0] as QueuedCall;

/** Whether only calls that no client waits for are queued for the workload. */
export const isBackground = ({ queues }: Workload): boolean =>
  queues.size > 0 && queues.values().every(({ calls }) => calls.every((call) => call.isBackground));

export const hasHost = ({ host }: Slot): boolean => host !== 'released' && host !== 'wanted';

/** Whether the slot takes calls now, or will once its host has started. */
export const isServing = ({ host }: Slot): boolean => host === 'ready' || host === 'starting';

export const isSandboxed = ({ skill }: Workload): boolean => skill.manifest.sandbox !== false;

/** Whether the slot's workload has another host. */
export const hasSibling = (slot: Slot): boolean =>
  slot.workload.slots.size > 1 &&
  slot.workload.slots.values().some((other) => other !== slot && isServing(other));
