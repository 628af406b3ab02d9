/**
 * A lane is one sandbox host for the runs of a tenant's package or deployment. It has one batch of
 * activations in flight, and those that arrive meanwhile form the next.
 */
import {
  type Activation,
  type ActivationBatch,
  type ActivationReport,
  type NodeId,
  outageBeforeEffect,
  type Result,
} from '../../contracts/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import { RUN_FINISHED } from '../../sandbox/index.ts';
import type { TenantAffinity } from '../affinity/tenant-affinity.ts';
import {
  ATTEMPT_MS,
  type Execution,
  executionOf,
  failedExecution,
  type Invocation,
} from '../execution.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import { activationCall, reportsIn, type WorkflowProgram } from './activation-call.ts';
import { BatchMembers } from './batch-members.ts';
import { activationBytes, batchBytesOf } from './batch-size.ts';
import type { Member } from './deployment-group.ts';

/** A `shared` lane batches its runs, an `alone` lane executes them one by one, and an `exclusive` lane has one. */
export type LaneKind = 'shared' | 'alone' | 'exclusive';

export interface LaneOptions {
  readonly system: ActorSystem;
  readonly pool: RefOf<typeof skillPoolActor>;
  readonly program: WorkflowProgram;
  readonly kind: LaneKind;
  /** Unique among the lanes of the package and tenant. */
  readonly name: string;
  /** Returns how many instances fit the memory of the host. */
  readonly instancesMax: () => number;
  readonly affinity?: TenantAffinity | undefined;
  /** The node of the host, which the lanes of the same name on other owners share. Default: this one. */
  readonly node?: NodeId | undefined;
}

export interface LaneOutcome {
  readonly report: Result<ActivationReport>;
  /** A failure occurred while this very activation was executing. */
  readonly isOwn: boolean;
  /** The number of other instances that the host had. */
  readonly neighbours: number;
  /** A batch has one tenant, so its first outcome has all its CPU time. */
  readonly cpuMs?: number;
}

/** What an instance has just done that an eviction would discard: a replay, or a part of its backlog. */
export type Unfinished = 'replay' | 'backlog' | undefined;

export interface Submission {
  readonly activation: Activation;
  /** Set in the lane of a deployment. */
  readonly member: Member | undefined;
  readonly follows: Unfinished;
  readonly onQueued: ((isQueued: boolean) => void) | undefined;
  /** See `Invocation.isBackground`. */
  readonly isBackground: boolean;
}

interface Queued extends Submission {
  readonly settle: (outcome: LaneOutcome) => void;
}

interface BatchOutcome {
  readonly reports: ReturnType<typeof reportsIn>;
  readonly hadLargeHeap: boolean;
  readonly cpuMs: number;
}

/** A compact host spends much CPU time on collecting a heap of this size, which no run must fail for. */
const LARGE_HEAP_BYTES = 24 * 1024 * 1024;
/** A lane takes no new runs while one batch takes this long. */
const BLOCKED_MS = 500;
/** The owner cannot see when a batch starts on another node, so this allows for its queue and for a host's start. */
const FORWARDED_BLOCKED_MS = 2_000;
/** A batch that another node has queued for this long is executed elsewhere. */
const FORWARDED_QUEUE_MS = 30_000;
const BATCH_ACTIVATIONS = 64;
/** A lane whose batches are this long keeps a core busy, and the node waits for it. */
const CROWDED_ACTIVATIONS = 12;
const CROWDED_MS = 5_000;

export class Lane {
  readonly kind: LaneKind;
  readonly isForwarded: boolean;
  /** The number of batches that have failed, which usually ends the host and all its instances. */
  failures = 0;
  readonly #options: LaneOptions;
  readonly #sessions = new Set<string>();
  /** The instances that the host has created since the last failure. */
  readonly #live = new Set<string>();
  readonly #released: string[] = [];
  readonly #members = new BatchMembers();
  #queue: Queued[] = [];
  #isBusy = false;
  /** When the current batch reached its host. */
  #startedMs = Infinity;
  #crowdedUntilMs = 0;
  /** The current batch is queued in the pool as background work. */
  #waitsInBackground = false;

  constructor(options: LaneOptions) {
    this.#options = options;
    this.kind = options.kind;
    this.isForwarded = options.node !== undefined;
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  /** A lane that only waits for a host or a CPU does not count: another would add to the load. */
  get isBlocked(): boolean {
    return this.#nowMs - this.#startedMs > (this.isForwarded ? FORWARDED_BLOCKED_MS : BLOCKED_MS);
  }

  get isCrowded(): boolean {
    return this.#nowMs < this.#crowdedUntilMs && this.sessions >= CROWDED_ACTIVATIONS;
  }

  join(instance: string): this {
    this.#sessions.add(instance);
    return this;
  }

  leave(instance: string): void {
    const { system, pool, program, name: lane } = this.#options;
    this.#sessions.delete(instance);
    this.#live.delete(instance);
    this.#released.push(instance);
    // The queue and the host of another node also serve other owners.
    if (this.isForwarded) return;
    const stopsHost = this.kind === 'exclusive';
    if (this.sessions > 0 || (!this.#isBusy && !stopsHost)) return;
    const { skill, tenant } = program;
    system.tell(pool, 'leaveLane', { skill, tenant, lane, stopsHost });
  }

  /** Unfinished work goes first if other runs might displace its instance meanwhile. */
  submit(submission: Submission): Promise<LaneOutcome> {
    const { follows, onQueued, isBackground } = submission;
    onQueued?.(true);
    if (this.#waitsInBackground && !isBackground) this.#expedite();
    return new Promise((settle) => {
      const mayBeDisplaced = this.sessions > this.#options.instancesMax();
      if (follows === 'replay' || (follows && mayBeDisplaced))
        this.#queue.unshift({ ...submission, settle });
      else this.#queue.push({ ...submission, settle });
      if (!this.#isBusy) void this.#drain();
    });
  }

  get #nowMs(): number {
    return this.#options.system.clock.monotonicMs();
  }

  #expedite(): void {
    const { system, pool, program, name, affinity, node } = this.#options;
    const lane = { skill: program.skill, tenant: program.tenant, lane: name };
    this.#waitsInBackground = false;
    if (node) affinity?.expedite(node, lane);
    else system.tell(pool, 'expediteLane', lane);
  }

  async #drain(): Promise<void> {
    this.#isBusy = true;
    while (this.#queue.length > 0) {
      // The runs that advance in this turn of the event loop share a batch, as do those with unfinished work.
      if (this.sessions > 1)
        await new Promise<void>((resolve) => this.#options.system.timers.immediate(resolve));
      const batch = this.#nextBatch();
      if (batch.length >= CROWDED_ACTIVATIONS) this.#crowdedUntilMs = this.#nowMs + CROWDED_MS;
      if (batch.length > 0) this.#settle(batch, await this.#execute(batch));
    }
    this.#isBusy = false;
  }

  /** A replay has a larger CPU allowance, which must not extend to the new inputs of other runs. */
  #nextBatch(): readonly Queued[] {
    const { program, instancesMax } = this.#options;
    const lengthMax = this.kind === 'shared' ? Math.min(BATCH_ACTIVATIONS, instancesMax()) : 1;
    const batch: Queued[] = [];
    let bytes = 0;
    for (let next = this.#queue[0]; next && batch.length < lengthMax; next = this.#queue[0]) {
      const { instance, isReplay } = next.activation;
      if (this.#sessions.has(instance)) {
        bytes += activationBytes(next.activation);
        const fits =
          bytes <= batchBytesOf(program.contract) && isReplay === batch[0]?.activation.isReplay;
        if (batch.length > 0 && !fits) break;
        batch.push(next);
      } else
        next.settle({ report: { ok: false, error: RUN_FINISHED }, isOwn: true, neighbours: 0 });
      this.#queue.shift();
    }
    return batch;
  }

  async #execute(queued: readonly Queued[]): Promise<BatchOutcome> {
    const { system, pool, program, name: lane, instancesMax, affinity, node } = this.#options;
    const { activations, ...ofMembers } = this.#members.describe(queued, program.tenant);
    const batch = { activations, released: this.#released.splice(0), instancesMax: instancesMax() };
    const rebuildsLane = queued.some(
      ({ activation: { isReplay, inputs }, follows }) => isReplay || (follows && inputs.length > 1),
    );
    const isBackground = (each: Queued): boolean => each.isBackground;
    this.#waitsInBackground = queued.every(isBackground) && this.#queue.every(isBackground);
    const invocation = {
      ...activationCall(program, node ? qualified(batch, system) : batch),
      ...ofMembers,
      lane,
      rebuildsLane,
      isBackground: this.#waitsInBackground,
      onStart: (): void => {
        this.#waitsInBackground = false;
        this.#startedMs = this.#nowMs;
        for (const { onQueued } of queued) onQueued?.(false);
      },
      isCompact: this.kind === 'shared',
    };
    const { result, usage } = node
      ? await this.#forward(node, invocation)
      : executionOf(
          await system.ask(pool, 'invoke', invocation, { timeoutMs: ATTEMPT_MS }),
          invocation,
        );
    affinity?.record(program.tenant, usage.cpuMs);
    this.#startedMs = Infinity;
    const hadLargeHeap = invocation.isCompact && usage.heapPeakBytes > LARGE_HEAP_BYTES;
    const reports = reportsIn(result, invocation);
    if (node && reports.ok && reports.value.some(({ ok }) => !ok)) affinity?.keepHere(program);
    return { reports, hadLargeHeap, cpuMs: usage.cpuMs };
  }

  async #forward(node: NodeId, invocation: Invocation): Promise<Execution> {
    this.#startedMs = this.#nowMs;
    const timeoutMs = 2 * FORWARDED_QUEUE_MS + invocation.resources.cpuMs;
    const options = { startWithinMs: FORWARDED_QUEUE_MS, timeoutMs };
    const execution = await this.#options.affinity?.forward(node, invocation, options);
    this.#waitsInBackground = false;
    if (execution) return execution;
    return failedExecution(outageBeforeEffect(`${node} did not execute the batch`), invocation, '');
  }

  #settle(batch: readonly Queued[], { reports, hadLargeHeap, cpuMs }: BatchOutcome): void {
    const isAttributed = reports.ok || batch.length === 1;
    const untouched: Queued[] = [];
    let hasFailed = false;
    for (const [at, queued] of batch.entries()) {
      const { instance, inputs } = queued.activation;
      const report = reports.ok ? (reports.value[at] as Result<ActivationReport>) : reports;
      if (report.ok && report.value?.deferred === inputs.length) {
        queued.onQueued?.(true);
        untouched.push(queued);
        continue;
      }
      if (!report.ok || !report.value) this.#members.forget(queued.member);
      this.#live.delete(instance);
      const neighbours = Math.min(this.#live.size, this.#options.instancesMax() - 1);
      if (report.ok && report.value && this.#sessions.has(instance)) this.#live.add(instance);
      hasFailed ||= !report.ok;
      const isInDoubt = hadLargeHeap && !report.ok && report.error.code === 'SKILL_CPU_EXCEEDED';
      const isFirst = at === untouched.length;
      queued.settle({
        report,
        isOwn: isAttributed && !isInDoubt,
        neighbours,
        cpuMs: isFirst ? cpuMs : 0,
      });
    }
    if (untouched.length > 0) this.#queue = [...untouched, ...this.#queue];
    if (!hasFailed) return;
    this.failures++;
    this.#live.clear();
  }
}

/** Each incarnation of a node numbers its instances from 1, so in a shared host their names include it. */
function qualified(batch: ActivationBatch, { node, epoch }: ActorSystem): ActivationBatch {
  const qualify = (instance: string): string => `${node} ${epoch} ${instance}`;
  return {
    ...batch,
    activations: batch.activations.map((each) => ({ ...each, instance: qualify(each.instance) })),
    released: batch.released.map(qualify),
  };
}
