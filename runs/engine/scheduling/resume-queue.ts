/** Queues recorded runs until the scheduler lets them have an actor, and loads their event histories. */

import {
  isOutage,
  type Journal,
  type KeyedMutex,
  type Result,
  type RunId,
  type SkeinError,
  type TenantId,
  type TraceContext,
} from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import type { HaltCheck } from '../../../sandbox/index.ts';
import { loadRun, type Past } from '../../history/load-run.ts';
import { hasDeliveries } from '../../history/run-record.ts';
import type { RunSummary } from '../../history/run-summary.ts';
import type { RunTable } from '../../history/run-table.ts';
import { restoreApprovals } from '../calls/approval-waits.ts';
import { compensationOf } from '../run/compensation.ts';
import type { RunDefinition, RunParts } from '../run/run-args.ts';
import type { RunCounter, RunHandles } from '../run-handles.ts';
import type { RunGate } from '../start/admission.ts';
import { type PrepareParts, underOwnRules } from '../start/prepare-run.ts';
import type { RunPlacement } from '../start/run-placement.ts';
import { DueRuns } from './due-runs.ts';
import type { RunLease } from './run-resources.ts';
import { accountOf, type RunScheduler } from './run-scheduler.ts';
import type { Priority } from './tenant-queue.ts';

export interface ResumeParts
  extends PrepareParts,
    Pick<RunParts, 'approvals' | 'workflows' | 'startRules'> {
  readonly system: ActorSystem;
  readonly journal: Journal;
  /** Checks the kill switch. Default: nothing is halted. */
  readonly halted?: HaltCheck;
  /** Counts the runs that a drain waits for. */
  readonly gate: Pick<RunGate, 'admit' | 'enter' | 'releaseRequest' | 'leave'>;
  readonly counter?: RunCounter | undefined;
  readonly index: Pick<RunTable, 'find' | 'due' | 'search' | 'newestInChain' | 'generations'>;
  /** Places runs on the nodes of a cluster. Undefined on a standalone node. */
  readonly placement?: RunPlacement | undefined;
  /** Whether this node resumes runs that an earlier incarnation left unfinished. Default: true. */
  readonly resumes?: boolean;
}

/** What an actor needs besides the definition of its run. A new run has no `past`. */
export interface Incarnation {
  readonly lease: RunLease;
  readonly context: TraceContext | undefined;
  readonly past?: Past;
  readonly queuedMs?: number | undefined;
  /** See `RunArgs.staysPaused`. */
  readonly staysPaused?: boolean | undefined;
}

/** A recorded run that needs an actor. */
export interface QueuedRun {
  readonly runId: RunId;
  readonly tenant: TenantId;
  /** The memory that its values took when it last had one. */
  readonly bytes?: number;
  /** Set for a new run that a schedule has started. */
  readonly isScheduled?: boolean;
}

/** The engine that executes the resumed runs. */
export interface ResumeTarget {
  readonly handles: RunHandles;
  readonly locks: KeyedMutex;
  readonly scheduler: RunScheduler;
  readonly execute: (definition: RunDefinition, incarnation: Incarnation) => void;
  /** Fails a run whose history cannot be loaded. */
  readonly fail: (runId: RunId, error: SkeinError) => Promise<unknown>;
}

/** The retry delay after a journal failure, which may be temporary. */
const RETRY_MS = 2_000;

const isUnfinished = (found: Result<RunSummary | undefined>): boolean =>
  found.ok && ['running', 'waiting', 'paused'].includes(found.value?.state ?? '');

/** Resumes runs as the scheduler allows, and wakes those that are due. */
export class ResumeQueue {
  readonly #parts: ResumeParts;
  readonly #target: ResumeTarget;
  /** Runs to resume as soon as they have suspended, because what they wait for may have arrived. */
  readonly #nudged = new Set<RunId>();
  /** Paused runs that an operator has resumed. */
  readonly #released = new Set<RunId>();
  /** Runs whose tenant is being looked up, each with its latest lookup. */
  readonly #finding = new Map<RunId, Promise<unknown>>();
  /** The runs that wait for a place, each with the function that ends its wait. */
  readonly #queue = new Map<
    RunId,
    { readonly priority: Priority; readonly withdraw: () => void }
  >();
  /** Runs whose event history is being loaded. */
  readonly #loading = new Set<RunId>();
  /** Runs that could continue if their tenant were not suspended. */
  readonly #held = new Map<RunId, TenantId>();
  readonly due: DueRuns;

  constructor(parts: ResumeParts, target: ResumeTarget) {
    this.#parts = parts;
    this.#target = target;
    this.due = new DueRuns({
      system: parts.system,
      index: parts.index,
      mayResume: () => parts.placement?.mayResume() ?? true,
      hasBacklog: () => this.#queue.size > 0,
      onDue: (run) => this.#onDue(run),
    });
  }

  /** Resumes unfinished runs. Paused runs resume only if `isReleased` is true, or their missing tool is here. */
  add(runs: readonly RunId[], isReleased = false): void {
    for (const runId of runs) {
      if (!this.#mayExecute(runId)) continue;
      const run = this.#target.handles.get(runId);
      if (isReleased) this.#released.add(runId);
      if (run?.ref || this.#loading.has(runId)) this.#nudged.add(runId);
      else if (run) this.enqueue(run, 'wake');
      else if (!this.#queue.has(runId)) void this.#findAndEnqueue(runId);
    }
    this.#target.scheduler.places.advance();
  }

  /** Gives a run an actor when its turn comes, unless it has one or is already queued. */
  enqueue({ runId, tenant, bytes, isScheduled }: QueuedRun, priority: Priority): void {
    const { handles, scheduler } = this.#target;
    const { system, counter, halted } = this.#parts;
    this.#finding.delete(runId);
    if (!this.#mayExecute(runId) || this.has(runId) || handles.get(runId)?.ref) return;
    const stopped = halted?.({ tenant });
    if (stopped?.code === 'TENANT_SUSPENDED') return void this.#held.set(runId, tenant);
    if (stopped) return this.addLater(runId);
    const account = accountOf(tenant, isScheduled);
    const resume = (queuedMs?: number): void =>
      void this.#resume(runId, scheduler.activate(account, bytes), queuedMs);
    if (scheduler.places.tryTake(account, priority)) return resume();
    const sinceMs = system.clock.monotonicMs();
    const withdraw = scheduler.places.wait(account, priority, () => {
      const queuedMs = Math.ceil(system.clock.monotonicMs() - sinceMs);
      this.#queue.delete(runId);
      counter?.queued(queuedMs);
      resume(queuedMs);
    });
    this.#queue.set(runId, { priority, withdraw });
  }

  /** Resumes the runs that a tenant's suspension has held. */
  release(tenant: TenantId): void {
    const runs = [...this.#held].flatMap(([runId, owner]) => (owner === tenant ? runId : []));
    for (const runId of runs) this.#held.delete(runId);
    this.add(runs);
  }

  /** Resumes a run after a delay, because what kept it from executing may be temporary. */
  addLater(runId: RunId): void {
    this.#parts.system.timers.after(RETRY_MS, () => this.add([runId]));
  }

  /** Returns whether a run is waiting for its actor. */
  has(runId: RunId): boolean {
    return this.#finding.has(runId) || this.#queue.has(runId) || this.#loading.has(runId);
  }

  /** Returns whether a run is waiting for a place. */
  isQueued(runId: RunId): boolean {
    return this.#queue.has(runId);
  }

  /** Returns whether this node may start an actor for a run. */
  isOwned(runId: RunId): boolean {
    return this.#parts.placement?.isOwned(runId) ?? true;
  }

  /** Returns whether an operator has resumed a paused run. */
  isReleased(runId: RunId): boolean {
    return this.#released.has(runId);
  }

  /** Returns whether a run was asked to resume while it still had an actor, and forgets the request. */
  takeNudge(runId: RunId): boolean {
    return this.#nudged.delete(runId);
  }

  /** Forgets the requests to resume the matching runs. */
  remove(matches: (runId: RunId) => boolean): void {
    for (const runs of [this.#finding, this.#queue, this.#nudged, this.#released, this.#held])
      for (const runId of runs.keys()) if (matches(runId)) this.delete(runId);
  }

  /** Forgets the requests to resume one run. */
  delete(runId: RunId): void {
    this.#queue.get(runId)?.withdraw();
    for (const runs of [this.#finding, this.#queue, this.#nudged, this.#released, this.#held])
      runs.delete(runId);
  }

  /** A new run is due only at its start deadline. It then overtakes the other new runs, so that it expires on time. */
  #onDue(run: QueuedRun): void {
    if (this.#queue.get(run.runId)?.priority === 'start') this.delete(run.runId);
    this.enqueue(run, 'wake');
  }

  #mayExecute(runId: RunId): boolean {
    const isWanted = this.#parts.resumes !== false || this.#target.handles.get(runId) !== undefined;
    return isWanted && this.isOwned(runId);
  }

  async #findAndEnqueue(runId: RunId): Promise<void> {
    const lookup = this.#parts.index.find(runId);
    this.#finding.set(runId, lookup);
    const first = await lookup;
    // The first answer may come from a read that began before the run was retried or forked.
    const found = isUnfinished(first) ? first : await this.#parts.index.find(runId);
    if (this.#finding.get(runId) !== lookup) return;
    this.#finding.delete(runId);
    if (!found.ok) return this.addLater(runId);
    if (!found.value || !isUnfinished(found)) return this.delete(runId);
    const { tenant, state, changedAtMs, startedAtMs } = found.value;
    // After a restart, a backlog of new runs must not delay the timers of older ones.
    const isNew = state === 'running' && changedAtMs === startedAtMs;
    this.enqueue({ runId, tenant }, isNew ? 'start' : 'wake');
  }

  async #resume(runId: RunId, lease: RunLease, queuedMs: number | undefined): Promise<void> {
    const { locks, fail } = this.#target;
    if (this.#parts.gate.enter()) {
      lease.end();
      return this.addLater(runId);
    }
    this.#loading.add(runId);
    const refused = await locks.take(runId, () => this.#loadAndExecute(runId, lease, queuedMs));
    this.#loading.delete(runId);
    if (refused === undefined) return;
    lease.end();
    this.#parts.gate.leave(runId);
    if (refused === 'later') this.addLater(runId);
    else if (refused !== 'skip') await fail(runId, refused);
    // A request to resume it may have arrived while its history was being read.
    else if (this.takeNudge(runId)) this.add([runId]);
  }

  /** Returns whether a pause ends without an operator, which only one for a missing tool does. */
  async #endsByItself(runId: RunId, cause: SkeinError | undefined): Promise<boolean> {
    if (cause?.code !== 'TOOL_MISSING') return false;
    const { workflows, index } = this.#parts;
    const { tool } = (cause as SkeinError<'TOOL_MISSING'>).details;
    if (workflows.tools.find(tool, runId)) return true;
    const found = await index.find(runId);
    if (!found.ok || !found.value) return false;
    const { tenant, code } = found.value;
    if (workflows.connected?.slots.candidates({ tool, tenant }).length) return true;
    // Data format 4 did not index the cause. Such a run pauses again, so that alerts can find it.
    return code === null;
  }

  /** Returns undefined if the run has got an actor, and otherwise why not. */
  async #loadAndExecute(
    runId: RunId,
    lease: RunLease,
    queuedMs: number | undefined,
  ): Promise<SkeinError | 'later' | 'skip' | undefined> {
    const { journal, halted, system, approvals, placement } = this.#parts;
    const loaded = await loadRun(runId, journal, false, { withoutResults: true });
    if (!loaded.ok) return isOutage(loaded.error) ? 'later' : loaded.error;
    if (!loaded.value) return 'skip';
    const { definition: stored, past, context } = loaded.value;
    const definition = placement ? await underOwnRules(stored, this.#parts) : stored;
    // A run that was not executing when it was halted resumes once the halt is lifted.
    if (halted?.({ tenant: definition.tenant })) return 'later';
    const { paused } = past.record;
    const staysPaused =
      paused && !(await this.#endsByItself(runId, paused.spent)) && !this.#released.has(runId);
    if (staysPaused && !hasDeliveries(past.record)) return 'skip';
    await restoreApprovals(past.record, { approvals, journal, system });
    if (!this.isOwned(runId)) return 'skip';
    if (!staysPaused) this.#released.delete(runId);
    const current = past.record.undoing ? compensationOf(definition, past) : definition;
    this.#target.execute(current, { lease, past, context, queuedMs, staysPaused });
    return undefined;
  }
}
