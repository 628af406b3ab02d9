/** The calls that wait for a sandbox host, by tenant and workload. */
import { formatDeployment } from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import type { SandboxSettings } from '../../sandbox/index.ts';
import type { Invocation } from '../execution.ts';
import type { Queue, QueuedCall, Slot, Tenant, Workload } from './model.ts';
import { RecentUsage } from './recent-usage.ts';
import { reservedBytesFor } from './residency.ts';
import { sharingKeyOf } from './shared-hosts.ts';

const CPU_HALF_LIFE_MS = 2_000;
const STARTS_HALF_LIFE_MS = 5_000;
const USES_HALF_LIFE_MS = 60_000;
/** The usage of a workload without hosts and calls is kept for this long. */
const RETAINED_MS = 300_000;
/** The node counts as shared for this long after calls of two tenants. */
const CONTENDED_MS = 5_000;

/**
 * Identifies the package and tenant of a call. A host serves one version of a deployment, and names it as the sender
 * of its calls, so code that two versions have in common is two programs.
 */
export function programOf({ skill, tenant }: Pick<Invocation, 'skill' | 'tenant'>): string {
  const code = `${identityOf(skill)}@${skill.manifest.version} ${skill.contentHash.slice(0, 12)}`;
  return `${code}${skill.deployment ? ` in ${formatDeployment(skill.deployment)}` : ''} of tenant ${tenant}`;
}

/** Identifies the workload of a call. */
export const keyOf = (call: Pick<Invocation, 'skill' | 'tenant' | 'lane'>): string =>
  call.lane === undefined ? programOf(call) : `${programOf(call)}, lane ${call.lane}`;

export class CallQueues {
  /** The queues that have calls. */
  readonly queues = new Set<Queue>();
  readonly #tenants = new Map<string, Tenant>();
  readonly #workloads = new Map<string, Workload>();
  readonly #sharedSlots = new Map<string, Set<Slot>>();
  readonly #sandbox: SandboxSettings | undefined;
  #size = 0;
  #latest: { readonly tenant: Tenant; readonly atMs: number } | undefined;
  #contendedUntilMs = -Infinity;

  constructor(sandbox?: SandboxSettings) {
    this.#sandbox = sandbox;
  }

  get size(): number {
    return this.#size;
  }

  sizeOf(tenant: string): number {
    return this.#tenants.get(tenant)?.queuedCalls ?? 0;
  }

  isContended(nowMs: number): boolean {
    return nowMs < this.#contendedUntilMs;
  }

  workload(key: string): Workload | undefined {
    return this.#workloads.get(key);
  }

  /** Queues a call ahead of those that arrived later. */
  add(call: QueuedCall): void {
    const { avoidThreads = [], resources, skill } = call.invocation;
    const workload = this.#workloadOf(call);
    const { actor, capabilities = {} } = skill.manifest;
    // A resident turn that waits adds a spare host.
    const hosts = actor?.resident && Object.keys(capabilities).length > 0 ? 2 : 1;
    const bytes = hosts * reservedBytesFor(resources.memoryMiB);
    workload.reservedBytes = Math.max(workload.reservedBytes, bytes);
    const queue = workload.queues.get(avoidThreads.join()) ?? { workload, avoidThreads, calls: [] };
    const earlier = queue.calls.findLastIndex(({ sinceMs }) => sinceMs <= call.sinceMs);
    queue.calls.splice(earlier + 1, 0, call);
    workload.queues.set(avoidThreads.join(), queue);
    this.queues.add(queue);
    this.#count(queue, 1);
  }

  /** Removes the first call of a queue. */
  shift(queue: Queue, nowMs: number): QueuedCall {
    const call = queue.calls.shift() as QueuedCall;
    const { tenant } = queue.workload;
    this.#count(queue, -1);
    if (this.#latest && this.#latest.tenant !== tenant)
      this.#contendedUntilMs = this.#latest.atMs + CONTENDED_MS;
    this.#latest = { tenant, atMs: nowMs };
    return call;
  }

  /** Removes and returns the matching calls, by default from all queues. */
  remove(
    matches: (call: QueuedCall) => boolean,
    queues: Iterable<Queue> = this.queues,
  ): readonly QueuedCall[] {
    return [...queues].flatMap((queue) => {
      const removed = queue.calls.filter(matches);
      if (removed.length > 0) queue.calls = queue.calls.filter((call) => !matches(call));
      this.#count(queue, -removed.length);
      return removed;
    });
  }

  /** Deletes the records of what is no longer in use. Returns whether any remain. */
  prune(nowMs: number): boolean {
    this.#tenants.clear();
    for (const { key, slots, queues, servedAtMs, tenant } of this.#workloads.values()) {
      const isUnused = slots.size + queues.size === 0 && nowMs - servedAtMs >= RETAINED_MS;
      if (isUnused) this.#workloads.delete(key);
      else this.#tenants.set(tenant.name, tenant);
    }
    const inUse = new Set(this.#workloads.values().map(({ sharedSlots }) => sharedSlots));
    for (const [key, slots] of this.#sharedSlots)
      if (!inUse.has(slots)) this.#sharedSlots.delete(key);
    return this.#workloads.size > 0;
  }

  #count(queue: Queue, change: number): void {
    this.#size += change;
    queue.workload.tenant.queuedCalls += change;
    if (queue.calls.length > 0) return;
    this.queues.delete(queue);
    queue.workload.queues.delete(queue.avoidThreads.join());
  }

  #workloadOf({ invocation, sinceMs }: QueuedCall): Workload {
    const key = keyOf(invocation);
    const workload = this.#workloads.get(key) ?? {
      key,
      program: programOf(invocation),
      tenant: this.#tenantOf(invocation.tenant),
      skill: invocation.skill,
      isLane: invocation.lane !== undefined,
      isCompact: invocation.isCompact === true,
      slots: new Set(),
      sharedSlots: this.#sharedSlotsOf(invocation),
      apartUntilMs: -Infinity,
      queues: new Map(),
      reservedBytes: 0,
      servedAtMs: sinceMs,
      uses: new RecentUsage(USES_HALF_LIFE_MS),
    };
    this.#workloads.set(key, workload);
    return workload;
  }

  #sharedSlotsOf(invocation: Invocation): Set<Slot> | undefined {
    const key = sharingKeyOf(invocation, this.#sandbox);
    return key === undefined ? key : this.#sharedSlots.getOrInsertComputed(key, () => new Set());
  }

  #tenantOf(name: string): Tenant {
    const tenant = this.#tenants.get(name) ?? {
      name,
      cpuMs: new RecentUsage(CPU_HALF_LIFE_MS),
      starts: new RecentUsage(STARTS_HALF_LIFE_MS),
      queuedCalls: 0,
    };
    this.#tenants.set(name, tenant);
    return tenant;
  }
}
