/**
 * Manages the runs of a node, from request to outcome. A run is defined by its event history, not
 * by the actor that executes it. An unfinished run resumes when the node restarts, and a suspended
 * run has no actor at all.
 */

import {
  DEPLOYMENT_LABEL,
  estimateBytes,
  isOutage,
  KeyedMutex,
  LIMITS,
  newRunId,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  skeinError,
  success,
  type TenantId,
  within,
} from '../../contracts/index.ts';
import type { RefOf } from '../../kernel/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import type { Contents } from '../../store/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { AcceptanceClock } from '../flow/acceptance-clock.ts';
import type { RunEvent } from '../history/events.ts';
import { storeDefinition } from '../history/load-run.ts';
import { RunLog } from '../history/run-log.ts';
import type { RunRecord } from '../history/run-record.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { StoredTraces } from '../history/stored-traces.ts';
import { BusinessKeys } from '../requests/business-keys.ts';
import { executeKeyed } from '../requests/keyed-start.ts';
import { StreamReader } from '../streams/stream-reader.ts';
import { hasEventWaits, waitOwnerOf } from '../workflow/event-wait-requests.ts';
import { isOwnHalt } from './calls/attempt.ts';
import { LongTools } from './calls/long-tools.ts';
import type { RemoteSteps } from './calls/remote-protocol.ts';
import { ExternalEvents } from './control/external-events.ts';
import { InheritedKeys } from './control/inherited-keys.ts';
import { RunApprovals } from './control/run-approvals.ts';
import { runActor } from './run/run-actor.ts';
import {
  type RelatedDefinition,
  type RunDefinition,
  type RunParts,
  runStarted,
} from './run/run-args.ts';
import type { RunEnd } from './run/state-machine.ts';
import { type RunHandle, RunHandles, type RunHandlesParts } from './run-handles.ts';
import type { TenantBacklog } from './scheduling/fair-places.ts';
import { type Incarnation, type ResumeParts, ResumeQueue } from './scheduling/resume-queue.ts';
import { RunScheduler, type RunSchedulerParts } from './scheduling/run-scheduler.ts';
import { findDeployed } from './start/deployed-code.ts';
import { withDeploymentLabel } from './start/deployment-lookup.ts';
import type { ExecuteRequest } from './start/prepare-run.ts';
import { RelatedRuns } from './start/related-runs.ts';
import { isScheduled } from './start/run-definition.ts';
import type { NewRun } from './start/run-placement.ts';
import { RunStarts } from './start/run-starts.ts';
import { type QuotaSource, TenantQuotas } from './start/tenant-quotas.ts';

export interface NodeRunsParts
  extends RunParts,
    ResumeParts,
    RunHandlesParts,
    Pick<RunSchedulerParts, 'waitingCalls' | 'heapBytes' | 'weightOf'> {
  /** Receives each run whose failure or cancellation has been recorded. It must not throw. */
  readonly onFailure?: ((record: RunRecord) => void) | undefined;
  /** Default: no tenant has quotas. */
  readonly quotas?: QuotaSource | undefined;
  readonly peers?: (() => RemoteSteps | undefined) | undefined;
  readonly contents: Contents;
  /** Stores the spans of a run. */
  readonly traces?: Pick<StoredTraces, 'add' | 'executing'>;
  /** Returns why the node cannot work at present. Its runs then stay queued. */
  readonly fault?: () => SkeinError | undefined;
  /** Aborts the in-flight calls of a run. */
  readonly giveUpCalls?: (runId: RunId) => void;
}

/** A run enforces its own time budget, which excludes the time for which it is queued. */
const INCARNATION_MS_MAX = 2 * LIMITS.workflowWallMs;
const MOVED = 'the run is moving to another node';

/** Starts runs, and resumes those that are suspended or were interrupted. */
export class NodeRuns {
  readonly #parts: NodeRunsParts;
  readonly handles: RunHandles;
  readonly events: ExternalEvents;
  readonly streams: StreamReader;
  readonly #queue: ResumeQueue;
  readonly #scheduler: RunScheduler;
  readonly #starts: RunStarts;
  #isClosing = false;
  #isDraining = false;
  #actorsStarted = 0;
  /** Runs that `drain` has stopped. */
  readonly #drained: RunId[] = [];
  readonly approvals: RunApprovals;
  readonly related: RelatedRuns;
  readonly quotas: TenantQuotas;
  readonly keys: BusinessKeys;
  readonly longTools: LongTools;
  readonly acceptance: AcceptanceClock;
  readonly inheritedKeys: InheritedKeys;

  constructor(parts: NodeRunsParts) {
    this.#parts = parts;
    const handles = new RunHandles(parts);
    const locks = new KeyedMutex();
    const quotas = new TenantQuotas(parts.quotas);
    const acceptance = new AcceptanceClock(parts.system.clock);
    const scheduler = new RunScheduler({
      clock: parts.system.clock,
      timers: parts.system.timers,
      isOpen: () =>
        !this.#isClosing &&
        !this.#isDraining &&
        !parts.fault?.() &&
        parts.placement?.mayResume() !== false,
      onQueued: parts.counter?.queued,
      waitingCalls: parts.waitingCalls,
      heapBytes: parts.heapBytes,
      weightOf: parts.weightOf,
    });
    this.quotas = quotas;
    this.acceptance = acceptance;
    this.handles = handles;
    this.longTools = new LongTools(parts.system.timers);
    this.#scheduler = scheduler;
    this.#starts = new RunStarts(parts, {
      handles,
      scheduler,
      quotas,
      acceptance,
      newRunId: () => this.newRunId(),
      execute: (handle, { definition, context }, lease) =>
        void this.#execute(handle, definition, { context, lease }),
      record: (run) => this.record(run),
      executeKeyed: (run, request, caller) =>
        executeKeyed(run, request, caller, {
          deliveries: parts.workflows.deliveries(),
          random: parts.system.random,
          adopt: (runId) => parts.resumes === false && this.related.outcomeOf(runId),
        }),
      enqueue: (handle, run) => this.#enqueueNew(handle, run),
    });
    this.streams = new StreamReader({
      clock: parts.system.clock,
      timers: parts.system.timers,
      journal: parts.journal,
      index: parts.index,
    });
    this.events = new ExternalEvents({
      ...parts,
      streams: this.streams,
      handles,
      locks,
      isQueued: (runId) => this.#queue.isQueued(runId),
      onFailed: (record) => {
        const { runId, context } = record.started;
        this.#queue.delete(runId);
        if (context) parts.traces?.add(context.correlationId, true, runId);
        this.related.ended(record);
      },
    });
    this.inheritedKeys = new InheritedKeys(parts.journal, parts.contents);
    this.related = new RelatedRuns({
      inheritedKeys: this.inheritedKeys,
      system: parts.system,
      journal: parts.journal,
      index: parts.index,
      handles,
      scheduler,
      quotas,
      acceptance,
      resumes: parts.resumes ?? true,
      newRunId: (beside) => this.newRunId(beside),
      record: (run, events) => this.record(run, events),
      append: (runId, event) => this.events.append(runId, event),
      onEnded: (record) => {
        this.approvals.ended(record);
        if (record.outcome?.ok === false) parts.onFailure?.(record);
        this.longTools.abandon((runId) => runId === record.started.runId);
        void parts.workflows.flow?.leave(record);
        if (hasEventWaits(record))
          void parts.workflows.events.release(record.started.tenant, waitOwnerOf(record));
      },
      enqueue: (run, priority) => this.#queue.enqueue(run, priority),
      resume: (runId, isReleased) => this.resume([runId], isReleased),
    });
    this.keys = new BusinessKeys({
      deployments: parts.deployments,
      journal: parts.journal,
      index: parts.index,
      related: this.related,
    });
    this.#queue = new ResumeQueue(parts, {
      handles,
      locks,
      scheduler,
      execute: (definition, from) =>
        void this.#execute(handles.take(definition.runId, definition.tenant), definition, from),
      fail: (runId, error) => this.events.fail(runId, error),
    });
    const { system, journal, contents, index, approvals } = parts;
    this.approvals = new RunApprovals({
      system,
      journal,
      contents,
      index,
      approvals,
      append: (runId, event) => this.events.append(runId, event),
      resume: (runId) => this.resume([runId]),
    });
  }

  /** The number of runs that wait for their turn. */
  get queued(): number {
    return this.#scheduler.queued;
  }

  /** How long the oldest of them has waited. */
  get queuedForMs(): number {
    return this.#scheduler.longestWaitMs;
  }

  /** Returns the queued runs by tenant. A tenant can have several entries, which add up. */
  backlogs(): readonly TenantBacklog[] {
    return this.#scheduler.backlogs();
  }

  /** Returns the ID for a new run. In a cluster, it places the run on this node or beside another run. */
  newRunId(beside?: RunId): RunId {
    return this.#parts.placement?.newRunId(beside) ?? newRunId(this.#parts.system.random);
  }

  /** Returns an ID that the caller must pass to `execute` at once. Unlike a chosen ID, it is known to be unused. */
  reserveRunId(): RunId {
    return this.#starts.reserveRunId();
  }

  /**
   * Starts a run and resolves to its outcome. Never throws or rejects: every error, including a bug
   * in Skein, becomes an outcome with a code and the correlation ID. Aborting `left` detaches the
   * caller, and the run continues.
   */
  execute(
    request: ExecuteRequest,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ): Promise<StructuredOutcome> {
    return this.#starts.execute(request, { onEvent, left });
  }

  /** Whether the node cannot work at present. */
  get hasFault(): boolean {
    return this.#parts.fault?.() !== undefined;
  }

  /** Whether the node was started for one command, and executes only the runs that have a listener. */
  get isTemporary(): boolean {
    return this.#parts.resumes === false;
  }

  /** Resumes unfinished runs. Paused runs resume only if `isReleased` is true, or their missing tool is here. */
  resume(runs: readonly RunId[], isReleased = false): void {
    this.#queue.add(runs, isReleased);
  }

  /** Makes sure that suspended runs are checked no later than a wall-clock time. */
  wakeBy(atMs: number | null): void {
    this.#queue.due.wakeBy(atMs);
  }

  /** Resumes a batch of runs that are due, and sets the timer for the next batch. */
  wakeDue(): Promise<void> {
    return this.#queue.due.checkAll();
  }

  /** Starts a prepared run on this node, and resolves to its outcome. Fails if it is refused or interrupted. */
  start(
    run: NewRun,
    onEvent: (event: RunEvent) => void,
    left: AbortSignal,
  ): Promise<Result<StructuredOutcome>> {
    return this.#starts.start(run, { onEvent, left });
  }

  /** Records the start of a run without executing it, followed by `events`. Fails as the journal does. */
  async record(
    { definition, context }: NewRun,
    events: readonly RunEvent[] = [],
  ): Promise<Result<void>> {
    const log = this.#logOf(definition.runId, 0);
    const { system, startRules } = this.#parts;
    const stored = storeDefinition(definition, log);
    const error = await log.append([
      runStarted({ ...definition, stored, context, startRules }, system),
      ...events,
    ]);
    return error ? { ok: false, error } : success(undefined);
  }

  /** Returns whether this node executes the run, or will do so when its wait ends. */
  isHere({ runId, state }: Pick<RunSummary, 'runId' | 'state'>): boolean {
    const { placement, resumes = true } = this.#parts;
    if (placement && resumes) return placement.isHeld(runId);
    return this.handles.get(runId) !== undefined || this.#queue.has(runId) || state !== 'running';
  }

  /** Returns whether any of the matching runs is being executed. */
  isActive(matches: (runId: RunId) => boolean): boolean {
    return [...this.handles.all()].some(({ runId, ref }) => ref && matches(runId));
  }

  /** Suspends the matching runs, and settles when their in-flight calls have finished and are recorded. */
  async suspend(matches: (runId: RunId) => boolean): Promise<void> {
    const active = [...this.handles.all()].filter(({ runId }) => matches(runId));
    for (const { ref } of active) if (ref) this.#parts.system.tell(ref, 'drain', 'handover');
    await Promise.all(active.map(({ done }) => done));
  }

  /** Stops executing the matching runs at once, because they now belong to another node. */
  abandon(matches: (runId: RunId) => boolean): void {
    this.#queue.remove(matches);
    this.streams.release(matches);
    this.longTools.abandon(matches);
    for (const run of [...this.handles.all()].filter(({ runId }) => matches(runId))) {
      const error = skeinError('RUN_INTERRUPTED', { runId: run.runId, reason: MOVED });
      if (run.ref) this.#parts.system.tell(run.ref, 'interrupt', error);
      else this.handles.interrupt(run, MOVED);
    }
  }

  /**
   * Applies the kill switch. Runs fail, or are only interrupted if the node halted itself. Returns
   * the number of runs affected.
   */
  halt(judge: HaltCheck): number {
    let ended = 0;
    for (const { ref, tenant } of this.handles.all()) {
      const error = judge({ tenant });
      if (!error || !ref) continue;
      ended++;
      this.#parts.system.tell(ref, isOwnHalt(error) ? 'interrupt' : 'halt', error);
    }
    return ended;
  }

  /** Holds the runs of a tenant that has been suspended, once their calls have finished, or lets them continue. */
  reconsider(tenant: TenantId): void {
    const { halted, system } = this.#parts;
    if (halted?.({ tenant })?.code !== 'TENANT_SUSPENDED') return this.#queue.release(tenant);
    for (const run of this.handles.all())
      if (run.ref && run.tenant === tenant) system.tell(run.ref, 'drain', 'handover');
  }

  /**
   * Starts no more calls. In-flight calls finish, and the runs then stay suspended until `wake` or
   * the node's next start.
   */
  drain(): void {
    this.#isDraining = true;
    for (const run of this.handles.all())
      if (run.ref) this.#parts.system.tell(run.ref, 'drain', 'handover');
      else this.handles.interrupt(run, 'the node has suspended its runs');
  }

  /** Resumes the runs that `drain` has stopped. */
  wake(): void {
    this.#isDraining = false;
    this.resume(this.#drained.splice(0));
  }

  /**
   * Waits up to `timeoutMs` for in-flight calls. Unfinished runs resume when the node restarts, or
   * on another node.
   */
  async close(timeoutMs: number): Promise<void> {
    this.drain();
    await within(this.#parts.system.timers, timeoutMs, this.#idle());
    this.#isClosing = true;
    this.#queue.due.close();
    this.streams.close();
    this.longTools.abandon(() => true);
    for (const run of this.handles.all())
      if (!run.ref) this.handles.interrupt(run, 'the node stopped');
  }

  /** Settles when no run has an actor. */
  async #idle(): Promise<void> {
    for (const { done } of this.handles.all()) await done;
  }

  /** Queues a run whose start has been recorded. Its caller stays attached unless the node has suspended its runs. */
  #enqueueNew(run: RunHandle, { definition }: NewRun): void {
    const { runId, tenant } = run;
    this.#queue.enqueue({ runId, tenant, isScheduled: isScheduled(definition) }, 'start');
    this.wakeBy(definition.startByMs ?? null);
    if (this.#isDraining) this.handles.interrupt(run, 'the node has suspended its runs');
  }

  /** Returns whether this node will continue a run once an outage has ended. */
  #staysHere(runId: RunId): boolean {
    return !this.#isDraining && !this.isTemporary && this.#queue.isOwned(runId);
  }

  #logOf(runId: RunId, length: number): RunLog {
    const { journal, contents, system } = this.#parts;
    const onEvent = (event: RunEvent, place: number): void => {
      this.streams.onRecorded(runId, event, place);
      this.handles.publish(runId, event, place);
    };
    const keepsWaiting = (): boolean => this.#staysHere(runId);
    return new RunLog({
      journal,
      contents,
      runId,
      length,
      timers: system.timers,
      onEvent,
      keepsWaiting,
    });
  }

  /** Executes an admitted run in an actor until it finishes or suspends. */
  async #execute(
    run: RunHandle,
    definition: RunDefinition,
    { context, past, lease, queuedMs, staysPaused }: Incarnation,
  ): Promise<void> {
    const { system, gate, pool, verifier, approvals, halted } = this.#parts;
    const { runId, tenant } = run;
    gate.releaseRequest(runId);
    // The node began to stop while the history was loading, and would not wait for this run's calls.
    if (past && this.#isDraining) {
      lease.end();
      gate.leave(runId);
      return this.#holdDrained(run);
    }
    lease.hold(estimateBytes(definition.input));
    const log = this.#logOf(runId, past?.length ?? 0);
    const stored = past ? undefined : storeDefinition(definition, log);
    const { failureRules, ceilingOf, offersOf, peers, workflows, registry, findElsewhere } =
      this.#parts;
    const args = {
      ...definition,
      stored,
      log,
      lease,
      queuedMs,
      staysPaused,
      pool,
      verifier,
      approvals,
      past,
      context,
      failureRules,
      startRules: this.#parts.startRules,
      ceilingOf,
      offersOf,
      peers,
      workflows,
      keys: this.keys,
      longTools: this.longTools,
      related: this.related,
      lookup: {
        registry,
        deployments: this.#parts.deployments,
        findElsewhere,
        findCode: (next: RelatedDefinition) => findDeployed(next, this.#parts),
      },
      countAttempt: this.#parts.work?.attempt,
      publish: (event: RunEvent) => this.handles.publish(runId, event),
    };
    const version = withDeploymentLabel({}, definition.skills)[DEPLOYMENT_LABEL];
    run.names = { tenant, workflow: definition.plan.plan, version };
    run.isWorkflow = definition.workflow !== undefined;
    run.callerTrace = definition.callerTrace;
    // The run's previous actor keeps its name until the supervisor has handled its exit.
    const name = `${runId}.${++this.#actorsStarted}`;
    let ref: RefOf<typeof runActor>;
    try {
      ref = treeOf(system).spawn('runs', runActor, args, { name });
    } catch (thrown) {
      lease.end();
      gate.leave(runId);
      // The node is stopping. A run that has started resumes after the restart. A new run has not
      // started, and may be submitted elsewhere.
      if (past) return this.handles.interrupt(run, 'the node stopped');
      return this.handles.reject(run, thrown);
    }
    run.ref = ref;
    if (context) this.#parts.traces?.executing(context.correlationId, runId);
    const options = { timeoutMs: INCARNATION_MS_MAX, ...(context ? { trace: context } : {}) };
    const asked = system.ask(ref, 'start', undefined, options);
    run.done = asked;
    const isHalted = halted?.({ tenant });
    if (isHalted && isHalted.code !== 'HALTED') system.tell(ref, 'drain', 'handover');
    else if (isHalted) system.tell(ref, isOwnHalt(isHalted) ? 'interrupt' : 'halt', isHalted);
    const answer = await asked;
    run.ref = undefined;
    lease.end();
    gate.leave(runId);
    const end = answer.kind === 'answered' ? answer.value : undefined;
    if (context) this.#parts.traces?.add(context.correlationId, end?.kind === 'finished', runId);
    const isQuiet =
      end?.kind === 'finished' ? end.outcome.ok : end !== undefined && isResumable(end);
    if (!isQuiet) this.#parts.giveUpCalls?.(runId);
    if (!isQuiet) this.longTools.abandon((each) => each === runId);
    if (end?.kind === 'finished' && [...definition.skills.values()].some(({ peer }) => peer))
      void peers?.()?.withdraw(runId);
    if (answer.kind !== 'answered') this.handles.interrupt(run, answer.error.message);
    else if (!log.isBegun && hasMoved(answer.value)) this.handles.interrupt(run, MOVED);
    else if (answer.value.kind === 'finished') this.handles.finish(run, answer.value.outcome);
    else if (isResumable(answer.value)) this.#onStopped(run, answer.value, lease.bytes);
    else if (answer.value.kind === 'compensating') this.resume([runId]);
    else if (answer.value.error.code === 'ARGUMENT_INVALID')
      await this.#onWriteRefused(run, answer.value.error);
    else this.#onWriteFailed(run, answer.value.error);
  }

  /** Retries a run whose events could not be written, unless it has moved to another node by then. */
  #onWriteFailed(run: RunHandle, error: SkeinError): void {
    if (this.#staysHere(run.runId) && isOutage(error)) this.handles.dropIfUnused(run);
    else this.handles.interrupt(run, error.message);
    this.#queue.addLater(run.runId);
  }

  /** Pauses a run whose events the journal will never accept, because a retry would repeat them. */
  async #onWriteRefused(run: RunHandle, { message: reason }: SkeinError): Promise<void> {
    const { runId } = run;
    const spent = skeinError('JOURNAL_REFUSED', { runId, reason });
    this.#parts.system.log.error('run paused', {
      run: runId,
      tenant: run.tenant,
      code: spent.code,
      error: spent.message,
    });
    const paused = await this.events.append(runId, { type: 'run.paused', by: 'an error', spent });
    if (paused.ok) this.handles.dropIfUnused(run);
    else if (!run.ref) this.#onWriteFailed(run, paused.error);
  }

  /** Keeps a run suspended until `wake`. A waiting caller can follow it wherever it resumes. */
  #holdDrained(run: RunHandle): void {
    this.#drained.push(run.runId);
    this.handles.interrupt(run, 'the node has suspended its runs');
  }

  #onStopped(run: RunHandle, end: Resumable, bytes: number): void {
    if (this.#isClosing) return this.handles.interrupt(run, 'the node stopped');
    const { runId, tenant } = run;
    const isNudged = this.#queue.takeNudge(runId);
    const isHeld = end.kind === 'paused' && !this.#queue.isReleased(runId);
    // Callers stay attached until the partition is released, and then follow the run to its next owner.
    if (!this.#queue.isOwned(runId))
      return this.#parts.placement?.isHeld(runId) ? undefined : this.handles.interrupt(run, MOVED);
    if (this.#isDraining) this.#holdDrained(run);
    // A vote or a signal arrived while the run was suspending, or the request to suspend it no
    // longer applies.
    else if (!isHeld && (isNudged || end.kind !== 'suspended'))
      this.#queue.enqueue({ runId, tenant, bytes }, 'wake');
    else {
      this.handles.dropIfUnused(run);
      if (end.kind === 'suspended') this.#queue.due.wakeBy(end.wakeAtMs);
    }
  }
}

type Resumable = Extract<RunEnd, { readonly kind: 'suspended' | 'paused' | 'drained' }>;

/** Returns whether an incarnation has stopped in order, with all its events recorded and more to do. */
const isResumable = (end: RunEnd): end is Resumable =>
  end.kind === 'suspended' || end.kind === 'paused' || end.kind === 'drained';

const hasMoved = (end: RunEnd): boolean =>
  end.kind === 'finished' &&
  !end.outcome.ok &&
  ['PARTITION_MOVED', 'RUN_INTERRUPTED'].includes(end.outcome.error.code);
