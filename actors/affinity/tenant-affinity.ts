/**
 * Concentrates each tenant's code on a few nodes. Runs and actors are owned by the hash of their IDs, so
 * every node would otherwise need a sandbox host for every active tenant. A hop costs CPU time and latency,
 * so a node executes its own calls for as long as their hosts fit its memory.
 */
import {
  keepNewest,
  type NodeId,
  type SkillPackage,
  type TenantId,
} from '../../contracts/index.ts';
import type { RefOf } from '../../kernel/index.ts';
import type { Execution, Invocation } from '../execution.ts';
import { RecentUsage } from '../scheduler/recent-usage.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import { CallExecutor, isSaturated } from './call-executor.ts';
import { CallForwarder, type ForwarderParts, type ForwardOptions } from './call-forwarder.ts';
import { type DirectoryParts, ExecutorDirectory } from './executor-directory.ts';
import { ACTIVE_MS, MemoryPressure } from './memory-pressure.ts';
import { chooseNode, rankNodes } from './tenant-nodes.ts';

export interface AffinityParts extends DirectoryParts, ForwarderParts {}

/** Where the code of a node's runs and actors executes. Totals count from the start of the node. */
export interface AffinityStatus {
  /** The node is short of host memory, and sends each tenant's code to that tenant's nodes. */
  readonly isForwarding: boolean;
  /** The number of tenants whose runs or actors have executed code in the last ten minutes. */
  readonly activeTenants: number;
  /** The node that gets the next calls of each of the 100 busiest tenants. It is empty unless `isForwarding`. */
  readonly tenants: readonly { readonly tenant: string; readonly node: NodeId }[];
  /** The calls that another node has executed, and those that had to be executed again. */
  readonly completed: number;
  readonly repeated: number;
  /** The calls that this node has executed for others. */
  readonly executedForOthers: number;
}

interface ActiveTenant {
  readonly cpuMs: RecentUsage;
  usedAtMs: number;
  /** The tenant's order of these very `nodes`. */
  ranked: { readonly nodes: readonly NodeId[]; readonly ranking: readonly NodeId[] } | undefined;
}

/** Fewer tenants would gain little memory, and might all choose one node. */
const TENANTS_MIN = 4;
const TENANTS_MAX = 10_000;
const TENANTS_LISTED = 100;
const SAMPLE_MS = 1_000;
const CPU_HALF_LIFE_MS = 5_000;
/** A host executes one batch at a time, so a tenant gets another node before it keeps one host busy. */
const HOST_CPU_SHARE = 1 / 2;
/** The approximate CPU time of a call outside its host. */
const CALL_COST_MS = 1;
const PACKAGES_MAX = 1_000;
/** These errors depend only on the code and its input. */
const OWN_ERRORS: ReadonlySet<string> = new Set([
  'SKILL_THREW',
  'INPUT_INVALID',
  'SKILL_OUTPUT_INVALID',
]);
/** With these errors, the code has ended its host. */
const HOST_ENDINGS: ReadonlySet<string> = new Set([
  'SKILL_CPU_EXCEEDED',
  'SKILL_WALL_EXCEEDED',
  'SKILL_HEAP_EXCEEDED',
  'SANDBOX_DIED',
]);

const programKeyOf = (tenant: TenantId, skill: SkillPackage): string =>
  `${tenant} ${skill.contentHash}`;

/** Decides where the code of a node's runs and actors executes, and sends it there. */
export class TenantAffinity {
  /** Serves the other nodes. */
  readonly executor: CallExecutor;
  readonly #parts: AffinityParts;
  readonly #directory: ExecutorDirectory;
  readonly #forwarder: CallForwarder;
  readonly #pressure = new MemoryPressure();
  /** The least recently used tenant comes first. */
  readonly #tenants = new Map<string, ActiveTenant>();
  /** See `keepHere`. */
  readonly #keptUntilMs = new Map<string, number>();
  readonly #totals = { completed: 0, repeated: 0 };
  #sampleDueMs = 0;

  constructor(parts: AffinityParts) {
    this.#parts = parts;
    this.executor = new CallExecutor(parts);
    this.#directory = new ExecutorDirectory(parts);
    this.#forwarder = new CallForwarder(parts, this.#directory);
  }

  get isForwarding(): boolean {
    return this.#pressure.isOn && this.#tenants.size >= TENANTS_MIN;
  }

  /**
   * Returns the node that should execute a tenant's package, or undefined for this one. `hostShare` is the
   * share of one host's instances that the package's open runs on this node take.
   */
  nodeFor(tenant: TenantId, skill: SkillPackage, hostShare = 0): NodeId | undefined {
    if (!this.isForwarding) return undefined;
    const nowMs = this.#nowMs;
    this.#sampleIfDue(nowMs);
    if (nowMs < (this.#keptUntilMs.get(programKeyOf(tenant, skill)) ?? 0)) return undefined;
    const node = this.#choose(tenant, hostShare);
    return node === this.#parts.system.node ? undefined : node;
  }

  /** Records a call of one of this node's runs or actors, wherever it was executed. */
  record(tenant: TenantId, cpuMs: number): void {
    const nowMs = this.#nowMs;
    const active = this.#tenants.get(tenant) ?? {
      cpuMs: new RecentUsage(CPU_HALF_LIFE_MS),
      usedAtMs: nowMs,
      ranked: undefined,
    };
    active.cpuMs.add(cpuMs + CALL_COST_MS, nowMs);
    active.usedAtMs = nowMs;
    keepNewest(this.#tenants, tenant, active, TENANTS_MAX);
    this.#sampleIfDue(nowMs);
  }

  /**
   * Executes a call on another node. Resolves to undefined if the call must be executed again. That includes
   * every failure that is not the code's own, so only the owner's pool decides on limits, denials and halts.
   */
  async forward(
    node: NodeId,
    invocation: Invocation,
    options: ForwardOptions,
  ): Promise<Execution | undefined> {
    const execution = await this.#forwarder.forward(node, invocation, options);
    const error = execution?.result.ok === false ? execution.result.error : undefined;
    const isFinal = execution !== undefined && (!error || OWN_ERRORS.has(error.code));
    this.#totals[isFinal ? 'completed' : 'repeated']++;
    if (error && HOST_ENDINGS.has(error.code)) this.keepHere(invocation);
    return isFinal ? execution : undefined;
  }

  /** Keeps a package on this node for a while, because it has ended a host that other owners use too. */
  keepHere({ tenant, skill }: Pick<Invocation, 'tenant' | 'skill'>): void {
    const untilMs = this.#nowMs + ACTIVE_MS;
    keepNewest(this.#keptUntilMs, programKeyOf(tenant, skill), untilMs, PACKAGES_MAX);
  }

  readonly expedite: CallForwarder['expedite'] = (node, lane) =>
    this.#forwarder.expedite(node, lane);

  status(): AffinityStatus {
    const nowMs = this.#nowMs;
    this.#forgetIdle(nowMs);
    const busiest = (this.isForwarding ? [...this.#tenants] : [])
      .sort(([, a], [, b]) => b.cpuMs.at(nowMs) - a.cpuMs.at(nowMs))
      .slice(0, TENANTS_LISTED);
    return {
      isForwarding: this.isForwarding,
      activeTenants: this.#tenants.size,
      tenants: busiest.map(([tenant]) => ({ tenant, node: this.#choose(tenant, 0) })),
      ...this.#totals,
      executedForOthers: this.executor.executed,
    };
  }

  get #nowMs(): number {
    return this.#parts.system.clock.monotonicMs();
  }

  #choose(tenant: string, hostShare: number): NodeId {
    const { nodes, isSaturated } = this.#directory;
    const active = this.#tenants.get(tenant);
    const ranking =
      active?.ranked?.nodes === nodes ? active.ranked.ranking : rankNodes(tenant, nodes);
    if (active) active.ranked = { nodes, ranking };
    // At a steady rate, the decaying sum is the usage of this much time.
    const cores = (active?.cpuMs.at(this.#nowMs) ?? 0) / (CPU_HALF_LIFE_MS / Math.LN2);
    const load = Math.max(hostShare, cores / HOST_CPU_SHARE);
    return chooseNode({ ranking, owner: this.#parts.system.node, load, isSaturated });
  }

  #forgetIdle(nowMs: number): void {
    for (const [tenant, { usedAtMs }] of this.#tenants) {
      if (nowMs - usedAtMs < ACTIVE_MS) break;
      this.#tenants.delete(tenant);
    }
  }

  /** Calls drive the sampling, so a node that is idle or has few tenants sends no message for it. */
  #sampleIfDue(nowMs: number): void {
    if (nowMs < this.#sampleDueMs) return;
    this.#forgetIdle(nowMs);
    if (this.#tenants.size < TENANTS_MIN) return;
    this.#sampleDueMs = nowMs + SAMPLE_MS;
    void this.#sample();
  }

  async #sample(): Promise<void> {
    const { system, pool } = this.#parts;
    const counts = await system.ask(pool as RefOf<typeof skillPoolActor>, 'counts', undefined);
    if (counts.kind !== 'answered') return;
    const { hosts } = counts.value;
    this.#pressure.record(hosts, this.#tenants.size, this.#nowMs);
    if (this.#pressure.isOn) await this.#directory.refresh(isSaturated(hosts));
  }
}
