/**
 * Manages the runs of a node, from request to outcome. A run is defined by its event history, not
 * by the actor that executes it. An unfinished run resumes when the node restarts, and a suspended
 * run has no actor at all.
 */

import { SpanStatusCode } from '@opentelemetry/api';
import {
  type CorrelationId,
  DEFAULT_TENANT,
  errorOf,
  failure,
  type Journal,
  type Json,
  KeyedMutex,
  LIMITS,
  NO_USAGE,
  newCorrelationId,
  newRunId,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  SkeinException,
  type StructuredOutcome,
  skeinError,
  success,
  type TenantId,
  type TraceContext,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import { type Contents, resolveDamage } from '../../store/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { RunEvent } from '../history/events.ts';
import { loadRun, type Past, readRun, storeDefinition } from '../history/load-run.ts';
import { RunLog, runStream } from '../history/run-log.ts';
import { recordOf } from '../history/run-record.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { RunTable } from '../history/run-table.ts';
import type { StoredTraces } from '../history/stored-traces.ts';
import type { RunGate } from './admission.ts';
import { restoreApprovals } from './approvals.ts';
import { isOwnHalt } from './attempt.ts';
import { compensationOf } from './compensation.ts';
import {
  type ExecuteRequest,
  type Prepared,
  type PrepareParts,
  prepare,
  underOwnRules,
} from './prepare-run.ts';
import type { RemoteSteps } from './remote-protocol.ts';
import { runActor } from './run-actor.ts';
import { RunApprovals } from './run-approvals.ts';
import { type RunDefinition, type RunEnd, type RunParts, runStarted } from './run-args.ts';
import type { NewRun, RunPlacement } from './run-placement.ts';
import {
  beginTrace,
  duplicateRunId,
  isTemporary,
  logFailure,
  readRequest,
  runIdIn,
} from './run-request.ts';
import { WakeTimer } from './wake-timer.ts';

export interface NodeRunsParts extends PrepareParts, RunParts {
  readonly system: ActorSystem;
  readonly peers?: (() => RemoteSteps | undefined) | undefined;
  readonly journal: Journal;
  readonly contents: Contents;
  /** Notified when a run finishes, so that it can release the run's resources. */
  readonly effects?: ActorRef;
  /** Checks the kill switch. Default: nothing is halted. */
  readonly halted?: HaltCheck;
  /** Limits the number of concurrent runs. */
  readonly gate: Pick<RunGate, 'admit' | 'enter' | 'leave'>;
  readonly index: Pick<RunTable, 'find' | 'due'>;
  readonly counter?: RunCounter | undefined;
  /** Stores the spans of a run. */
  readonly traces?: Pick<StoredTraces, 'add'>;
  /** Aborts the in-flight calls of a run. */
  readonly giveUpCalls?: (runId: RunId) => void;
  /** Places runs on the nodes of a cluster. Undefined on a standalone node. */
  readonly placement?: RunPlacement | undefined;
  /** Whether this node resumes runs that an earlier incarnation left unfinished. Default: true. */
  readonly resumes?: boolean;
}

/** The in-memory handle of a run on this node. */
export interface RunHandle {
  readonly runId: RunId;
  readonly tenant: TenantId;
  readonly outcome: PromiseWithResolvers<StructuredOutcome>;
  /** `place` is the event's position in the run's event history, from 1. */
  readonly listeners: Set<(event: RunEvent, place: number) => void>;
  /** The number of actors that have executed the run so far. */
  incarnations: number;
  /** Settles when the run's current actor has finished. */
  done: Promise<unknown>;
  /** The run's actor. Undefined while the run is suspended. */
  ref: RefOf<typeof runActor> | undefined;
}

interface Ids {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
}

const GRACE_MS = 30_000;
/** The retry delay after a journal failure, which may be temporary. */
const RETRY_MS = 2_000;
const NOT_FINAL: ReadonlySet<string> = new Set([
  'RUN_INTERRUPTED',
  'NODE_DRAINING',
  'OVERLOADED',
  'CLUSTER_UNAVAILABLE',
  'RUN_CONFLICT',
]);
/** The delay between batches of runs that are due at the same time. */
const WAKE_MS = 50;
const MOVED = 'the run is moving to another node';
/** The events that a run can take while it has an actor. */
const WHILE_RUNNING: ReadonlySet<string> = new Set(['run.signalled', 'run.approval', 'run.paused']);
const NOTHING_USED = { attempts: 0, usage: NO_USAGE };

/** Starts runs, and resumes those that are suspended or were interrupted. */
export class NodeRuns {
  readonly #parts: NodeRunsParts;
  readonly #runs = new Map<RunId, RunHandle>();
  /** Runs to resume as soon as they have suspended, because what they wait for may have arrived. */
  readonly #nudged = new Set<RunId>();
  /** Paused runs that an operator has resumed. */
  readonly #released = new Set<RunId>();
  /** Runs to resume as soon as admission control allows. */
  readonly #queue = new Set<RunId>();
  /** Runs whose event history is being loaded. */
  readonly #starting = new Set<RunId>();
  readonly #wakeTimer: WakeTimer;
  #isClosing = false;
  #isResting = false;
  /** Runs that `rest` has suspended. */
  readonly #rested: RunId[] = [];
  /** Keeps an event from being appended to a run while its actor is being started. */
  readonly #locks = new KeyedMutex();
  readonly approvals: RunApprovals;

  constructor(parts: NodeRunsParts) {
    this.#parts = parts;
    this.#wakeTimer = new WakeTimer(parts.system, () => void this.wakeDue());
    const { system, journal, contents, index, approvals } = parts;
    this.approvals = new RunApprovals({
      system,
      journal,
      contents,
      index,
      approvals,
      append: (runId, event) => this.appendEvent(runId, event),
      resume: (runId) => this.resume([runId]),
    });
  }

  /** Returns the ID for a new run. In a cluster, it places the run on this node or beside another run. */
  newRunId(beside?: RunId): RunId {
    return this.#parts.placement?.newRunId(beside) ?? newRunId(this.#parts.system.random);
  }

  /**
   * Starts a run and resolves to its outcome. Never throws or rejects: every error, including a bug
   * in Skein, becomes an outcome with a code and the correlation ID. Aborting `left` detaches the
   * caller, and the run continues.
   */
  async execute(
    request: ExecuteRequest,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ): Promise<StructuredOutcome> {
    const { system } = this.#parts;
    const startMs = system.clock.monotonicMs();
    const runId = runIdIn(request) ?? this.newRunId();
    const { span, correlationId, context } = beginTrace(system, runId, request);
    const ids = { runId, correlationId };
    const begun = this.#begin(request, { ids, context }, onEvent, left);
    let isOnRecord = true;
    const ended = await begun.catch((thrown): StructuredOutcome => {
      isOnRecord = false;
      const elapsedMs = system.clock.monotonicMs() - startMs;
      return { ok: false, error: errorOf(thrown), ...ids, ...NOTHING_USED, elapsedMs };
    });
    // With these codes, the run either resumes later or on another node, exists already, or has
    // not started and the caller will retry.
    if (!ended.ok && !isOnRecord && !NOT_FINAL.has(ended.error.code)) {
      // A run without an event history has only this span in its trace.
      span.setStatus({ code: SpanStatusCode.ERROR, message: ended.error.message }).end();
      logFailure(system.log, ended);
    }
    return ended;
  }

  /** Resumes unfinished runs. Paused runs resume only if `isReleased` is true. */
  resume(runs: readonly RunId[], isReleased = false): void {
    for (const runId of runs) {
      if (!this.#isOwned(runId) || (this.#parts.resumes === false && !this.#runs.has(runId)))
        continue;
      if (isReleased) this.#released.add(runId);
      if (this.#runs.get(runId)?.ref || this.#starting.has(runId)) this.#nudged.add(runId);
      else this.#queue.add(runId);
    }
    this.#next();
  }

  /** Starts a prepared run on this node, and resolves to its outcome. Fails if it is refused or interrupted. */
  async start(
    run: NewRun,
    onEvent: (event: RunEvent) => void,
    left: AbortSignal,
  ): Promise<Result<StructuredOutcome>> {
    const { gate, halted } = this.#parts;
    const { runId, tenant, input } = run.definition;
    const refused = halted?.({ tenant }) ?? gate.admit(runId, input, tenant);
    if (refused) return { ok: false, error: refused };
    return this.#launch(run, onEvent, left).then(success, (thrown) => ({
      ok: false,
      error: errorOf(thrown),
    }));
  }

  /** Records the start of a run that another node will execute. Fails as the journal does. */
  async record({ definition, context }: NewRun): Promise<Result<void>> {
    const log = this.#logOf(definition.runId, 0);
    const stored = storeDefinition(definition, log);
    const error = await log.append([
      runStarted({ ...definition, stored, context }, this.#parts.system.node),
    ]);
    return error ? { ok: false, error } : success(undefined);
  }

  /**
   * Returns the run's handle, or undefined if this node neither executes the run nor has a listener
   * for it.
   */
  known(runId: RunId): RunHandle | undefined {
    return this.#runs.get(runId);
  }

  /**
   * Removes a listener. A suspended run without listeners is dropped from memory and costs only a
   * row in the index.
   */
  removeListener(runId: RunId, listener: (event: RunEvent, place: number) => void): void {
    const run = this.#runs.get(runId);
    run?.listeners.delete(listener);
    if (run && !run.ref && run.listeners.size === 0)
      this.#interrupted(run, 'the run is suspended and no client is attached');
  }

  /** Returns whether this node executes the run, or will do so when its wait ends. */
  isHere({ runId, state }: Pick<RunSummary, 'runId' | 'state'>): boolean {
    const { placement, resumes = true } = this.#parts;
    if (placement && resumes) return placement.isHeld(runId);
    const isBegun = this.#runs.has(runId) || this.#queue.has(runId) || this.#starting.has(runId);
    return isBegun || state !== 'running';
  }

  /** Returns whether any of the matching runs is being executed. */
  isActive(matches: (runId: RunId) => boolean): boolean {
    return [...this.#runs.values()].some(({ runId, ref }) => ref && matches(runId));
  }

  /** Suspends the matching runs, and settles when their in-flight calls have finished and are recorded. */
  async suspend(matches: (runId: RunId) => boolean): Promise<void> {
    const active = [...this.#runs.values()].filter(({ runId }) => matches(runId));
    for (const { ref } of active) if (ref) this.#parts.system.tell(ref, 'rest', undefined);
    await Promise.all(active.map(({ done }) => done));
  }

  /** Stops executing the matching runs at once, because they now belong to another node. */
  abandon(matches: (runId: RunId) => boolean): void {
    for (const set of [this.#queue, this.#nudged, this.#released])
      for (const runId of set) if (matches(runId)) set.delete(runId);
    for (const run of [...this.#runs.values()].filter(({ runId }) => matches(runId))) {
      const error = skeinError('RUN_INTERRUPTED', { runId: run.runId, reason: MOVED });
      if (run.ref) this.#parts.system.tell(run.ref, 'interrupt', error);
      else this.#interrupted(run, MOVED);
    }
  }

  /**
   * Applies the kill switch. Runs fail, or are only interrupted if the node halted itself. Returns
   * the number of runs affected.
   */
  halt(judge: HaltCheck): number {
    let ended = 0;
    for (const { ref, tenant } of this.#runs.values()) {
      const error = judge({ tenant });
      if (!error || !ref) continue;
      ended++;
      this.#parts.system.tell(ref, isOwnHalt(error) ? 'interrupt' : 'halt', error);
    }
    return ended;
  }

  /**
   * Starts no more calls. In-flight calls finish, and the runs then stay suspended until `wake` or
   * the node's next start.
   */
  rest(): void {
    this.#isResting = true;
    for (const run of this.#runs.values())
      if (run.ref) this.#parts.system.tell(run.ref, 'rest', undefined);
      else this.#interrupted(run, 'the node has suspended its runs');
  }

  /** Resumes the runs that `rest` suspended. */
  wake(): void {
    this.#isResting = false;
    this.resume(this.#rested.splice(0));
  }

  /**
   * Waits up to `timeoutMs` for in-flight calls. Unfinished runs resume when the node restarts, or
   * on another node.
   */
  async close(timeoutMs: number): Promise<void> {
    this.rest();
    await within(this.#parts.system.timers, timeoutMs, this.#idle());
    this.#isClosing = true;
    this.#wakeTimer.close();
    for (const run of this.#runs.values()) if (!run.ref) this.#interrupted(run, 'the node stopped');
  }

  /** Settles when no run has an actor. */
  async #idle(): Promise<void> {
    for (const { done } of this.#runs.values()) await done;
  }

  /** Appends an event that comes from outside a run to its history, through its actor if it has one. */
  appendEvent(runId: RunId, event: RunEvent): Promise<Result<void>> {
    const { journal, contents, system } = this.#parts;
    const { type, ...body } = event;
    return this.#locks.take(runId, async () => {
      const { ref, done } = this.#runs.get(runId) ?? {};
      if (ref && !WHILE_RUNNING.has(type))
        return failure('RUN_CONFLICT', {
          runId,
          state: 'running',
          wish: type === 'run.retried' ? 'retry' : 'change',
        });
      const sent = ref && (await system.ask(ref, 'append', event));
      if (sent?.kind === 'unknown') return { ok: false, error: sent.error };
      if (sent?.kind === 'answered')
        return sent.value ? { ok: false, error: sent.value } : success(undefined);
      await done;
      const events = await readRun(journal, runId);
      if (!events.ok) return events;
      const reopens = type === 'run.retried' || type === 'run.undoing';
      const back = reopens ? await contents.restore(events.value) : undefined;
      if (back?.ok === false) return back;
      const options = { expectedStreamSequence: events.value.length };
      const noted = await journal.append(
        runStream(runId),
        [{ type, body: body as unknown as Json }],
        options,
      );
      if (!noted.ok) return noted;
      if (this.#runs.has(runId)) this.publish(runId, event, noted.value.lastStreamSequence);
      return success(undefined);
    });
  }

  #isOwned(runId: RunId): boolean {
    return this.#parts.placement?.isOwned(runId) ?? true;
  }

  async #begin(
    given: ExecuteRequest,
    { ids, context }: { readonly ids: Ids; readonly context: TraceContext | undefined },
    onEvent: (event: RunEvent) => void,
    left: AbortSignal | undefined,
  ): Promise<StructuredOutcome> {
    const { gate, halted, index, placement } = this.#parts;
    const request = valueIn(readRequest(given));
    const { tenant = DEFAULT_TENANT } = request;
    const refused = halted?.({ tenant }) ?? gate.admit(ids.runId, request, tenant);
    // A draining node still passes requests on to the nodes that take over its work.
    if (refused?.code !== 'NODE_DRAINING' || !placement?.hasSuccessor()) refuseFor(refused);
    let prepared: Prepared;
    try {
      prepared = valueIn(await prepare(request, this.#parts));
      refuseFor(halted?.({ tenant }));
      const isTaken =
        !placement &&
        ((request.runId && valueIn(await index.find(ids.runId))) || this.#runs.has(ids.runId));
      refuseFor(isTaken ? duplicateRunId(ids.runId) : undefined);
    } catch (thrown) {
      if (!refused) gate.leave(ids.runId);
      throw thrown;
    }
    const run = {
      definition: { ...ids, ...prepared, tenant },
      context,
      hasChosenId: request.runId !== undefined,
    };
    if (!placement) return this.#launch(run, onEvent, left);
    // The node that executes the run admits it.
    if (!refused) gate.leave(ids.runId);
    const guarded = (event: RunEvent): void => this.#notify(ids.runId, onEvent, event, 0);
    return valueIn(await placement.start(run, guarded, left));
  }

  /** Executes a new run that has been admitted. */
  #launch(
    { definition, context }: NewRun,
    onEvent: (event: RunEvent) => void,
    left: AbortSignal | undefined,
  ): Promise<StructuredOutcome> {
    const { runId, tenant } = definition;
    const run = this.take(runId, tenant);
    if (!left?.aborted) run.listeners.add(onEvent);
    left?.addEventListener('abort', () => this.removeListener(runId, onEvent));
    void this.#execute(run, definition, { context });
    return run.outcome.promise;
  }

  #logOf(runId: RunId, length: number): RunLog {
    const { journal, contents, system } = this.#parts;
    const onEvent = (event: RunEvent, place: number): void => this.publish(runId, event, place);
    return new RunLog({ journal, contents, runId, length, timers: system.timers, onEvent });
  }

  /** Returns the run's handle, and creates it if necessary. */
  take(runId: RunId, tenant: TenantId): RunHandle {
    const known = this.#runs.get(runId);
    if (known) return known;
    const outcome = Promise.withResolvers<StructuredOutcome>();
    const listeners: RunHandle['listeners'] = new Set();
    const run: RunHandle = {
      runId,
      tenant,
      outcome,
      listeners,
      incarnations: 0,
      done: Promise.resolve(),
      ref: undefined,
    };
    this.#runs.set(runId, run);
    // The outcome may be rejected while no caller awaits it.
    outcome.promise.catch(() => undefined);
    return run;
  }

  /** Executes an admitted run in an actor until it finishes or suspends. */
  async #execute(
    run: RunHandle,
    definition: RunDefinition,
    { context, past }: { readonly context?: TraceContext | undefined; readonly past?: Past },
  ): Promise<void> {
    const { system, gate, pool, verifier, approvals, halted } = this.#parts;
    const { runId, tenant } = run;
    const log = this.#logOf(runId, past?.length ?? 0);
    const stored = past ? undefined : storeDefinition(definition, log);
    const { failureRules, ceilingOf, peers } = this.#parts;
    const args = {
      ...definition,
      stored,
      log,
      pool,
      verifier,
      approvals,
      past,
      context,
      failureRules,
      ceilingOf,
      peers,
    };
    run.incarnations++;
    const name = run.incarnations === 1 ? runId : `${runId}.${run.incarnations}`;
    let ref: RefOf<typeof runActor>;
    try {
      ref = treeOf(system).spawn('runs', runActor, args, { name });
    } catch (thrown) {
      gate.leave(runId);
      // The node is stopping. A run that has started resumes after the restart. A new run has not
      // started, and may be submitted elsewhere.
      if (past) return this.#interrupted(run, 'the node stopped');
      this.#runs.delete(runId);
      return run.outcome.reject(thrown);
    }
    run.ref = ref;
    const timeoutMs = (definition.plan.budget?.wallMs ?? LIMITS.runWallMs) + GRACE_MS;
    const options = { timeoutMs, ...(context ? { trace: context } : {}) };
    const asked = system.ask(ref, 'start', undefined, options);
    run.done = asked;
    const isHalted = halted?.({ tenant });
    if (isHalted) system.tell(ref, isOwnHalt(isHalted) ? 'interrupt' : 'halt', isHalted);
    const answer = await asked;
    run.ref = undefined;
    gate.leave(runId);
    const end = answer.kind === 'answered' ? answer.value : undefined;
    if (context) this.#parts.traces?.add(context.correlationId, end?.kind === 'over', runId);
    const isQuiet = end?.kind === 'over' ? end.outcome.ok : end?.kind === 'parked';
    if (!isQuiet) this.#parts.giveUpCalls?.(runId);
    if (end?.kind === 'over' && [...definition.skills.values()].some(({ peer }) => peer))
      void peers?.()?.withdraw(runId);
    if (answer.kind !== 'answered') this.#interrupted(run, answer.error.message);
    else if (!log.isBegun && hasMoved(answer.value)) this.#interrupted(run, MOVED);
    else if (answer.value.kind === 'over') this.#onFinished(run, answer.value.outcome);
    else if (answer.value.kind === 'parked') this.#park(run, answer.value);
    else if (answer.value.kind === 'undo') this.resume([runId]);
    else this.#onWriteFailed(run, answer.value.error);
    this.#next();
  }

  /** Retries a run whose events could not be written, unless it has moved to another node by then. */
  #onWriteFailed(run: RunHandle, error: SkeinError): void {
    this.#interrupted(run, error.message);
    this.#parts.system.timers.after(RETRY_MS, () => this.resume([run.runId]));
  }

  /**
   * Delivers an event to the run's listeners. `place` is its position in the event history, or 0
   * for a transient event.
   */
  publish(runId: RunId, event: RunEvent, place = 0): void {
    this.#parts.counter?.event(event);
    for (const listener of this.#runs.get(runId)?.listeners ?? [])
      this.#notify(runId, listener, event, place);
  }

  /** An exception in a listener must not affect the run. */
  #notify(
    runId: RunId,
    listener: (event: RunEvent, place: number) => void,
    event: RunEvent,
    place: number,
  ): void {
    try {
      listener(event, place);
    } catch (thrown) {
      this.#parts.system.log.warn('run event listener threw', {
        run: runId,
        type: event.type,
        thrown: reasonOf(thrown),
      });
    }
  }

  #onFinished(run: RunHandle, outcome: StructuredOutcome): void {
    const { system, effects, counter } = this.#parts;
    const { runId, tenant } = run;
    this.#runs.delete(runId);
    counter?.outcome(outcome);
    if (!outcome.ok) logFailure(system.log, outcome);
    if (effects) system.tell(effects, 'runEnded', { tenant, run: runId, hasFailed: !outcome.ok });
    run.outcome.resolve(outcome);
  }

  /**
   * Fails the waiting callers with RUN_INTERRUPTED. The event history stays open, so the run can
   * resume later.
   */
  #interrupted({ runId, outcome }: RunHandle, reason: string): void {
    this.#runs.delete(runId);
    outcome.reject(new SkeinException(skeinError('RUN_INTERRUPTED', { runId, reason })));
  }

  #park(run: RunHandle, { wakeAtMs, isPaused, isRested }: Parked): void {
    if (this.#isClosing) return this.#interrupted(run, 'the node stopped');
    const { runId } = run;
    const isNudged = this.#nudged.delete(runId);
    const isHeld = isPaused && !this.#released.has(runId);
    // Callers stay attached until the partition is released, and then follow the run to its next owner.
    if (!this.#isOwned(runId))
      return this.#parts.placement?.isHeld(runId) ? undefined : this.#interrupted(run, MOVED);
    if (this.#isResting) {
      // A waiting caller can follow the run wherever it resumes.
      this.#rested.push(runId);
      this.#interrupted(run, 'the node has suspended its runs');
    }
    // A vote or a signal arrived while the run was suspending, or the request to suspend it no
    // longer applies.
    else if (!isHeld && (isNudged || isRested)) this.resume([runId]);
    else {
      if (run.listeners.size === 0)
        this.#interrupted(run, 'the run is suspended and no client is attached');
      if (!isHeld) this.#wakeTimer.fireBy(wakeAtMs);
    }
  }

  /** Makes sure that suspended runs are checked no later than a wall-clock time. */
  wakeBy(atMs: number | null): void {
    this.#wakeTimer.fireBy(atMs);
  }

  /** Resumes a batch of runs that are due, and sets the timer for the next batch. */
  async wakeDue(): Promise<void> {
    const { index, system, placement } = this.#parts;
    this.#wakeTimer.reset();
    if (placement?.mayResume() === false) return;
    const due = await index.due(system.clock.wallMs());
    if (!due.ok) return this.#wakeTimer.fireBy(system.clock.wallMs() + RETRY_MS);
    this.resume(due.value.runs);
    // Runs that were not admitted stay in the queue.
    const waitMs = this.#queue.size > 0 ? RETRY_MS : WAKE_MS;
    const { runs, nextMs } = due.value;
    this.#wakeTimer.fireBy(runs.length > 0 ? system.clock.wallMs() + waitMs : nextMs);
  }

  #next(): void {
    if (this.#parts.placement?.mayResume() === false) return;
    for (const runId of this.#queue) {
      if (this.#isClosing || this.#isResting || this.#parts.gate.enter()) return;
      this.#queue.delete(runId);
      this.#starting.add(runId);
      void this.#resumeFromHistory(runId);
    }
  }

  /** Resumes a run from its event history. */
  async #resumeFromHistory(runId: RunId): Promise<void> {
    const { gate, journal, halted, system, approvals } = this.#parts;
    const refused = await this.#locks.take(
      runId,
      async (): Promise<SkeinError | 'later' | 'skip' | undefined> => {
        const recalled = await loadRun(runId, journal);
        if (!recalled.ok) return isTemporary(recalled.error) ? 'later' : recalled.error;
        if (!recalled.value) return 'skip';
        const { definition: stored, past, context } = recalled.value;
        const definition = this.#parts.placement
          ? await underOwnRules(stored, this.#parts)
          : stored;
        // A run that was not executing when it was halted resumes once the halt is lifted.
        if (halted?.({ tenant: definition.tenant })) return 'later';
        if (past.record.paused && !this.#released.has(runId)) return 'skip';
        await restoreApprovals(past.record.approvals, { approvals, journal, system });
        if (!this.#isOwned(runId)) return 'skip';
        this.#released.delete(runId);
        const current = past.record.undoing ? compensationOf(definition, past) : definition;
        void this.#execute(this.take(runId, current.tenant), current, { past, context });
        return undefined;
      },
    );
    this.#starting.delete(runId);
    if (refused === undefined) return;
    gate.leave(runId);
    if (refused === 'later') system.timers.after(RETRY_MS, () => this.resume([runId]));
    else if (refused !== 'skip') await this.giveUp(runId, refused);
    // A request to resume it may have arrived while its history was being read.
    else if (this.#nudged.delete(runId)) this.resume([runId]);
    this.#next();
  }

  /** Fails runs whose event histories may have lost events to journal damage. */
  async giveUpAll(runs: readonly { readonly run: RunId }[], damage: SkeinError): Promise<void> {
    for (const { run } of runs) await this.giveUp(run, damage);
    await resolveDamage(this.#parts.journal);
  }

  /**
   * Fails a run that currently has no actor. Its event history is kept. Returns the journal's
   * errors.
   */
  giveUp(runId: RunId, error: SkeinError, at: { step?: string } = {}): Promise<Result<void>> {
    return this.#locks.take(runId, () => this.#giveUp(runId, error, at));
  }

  async #giveUp(runId: RunId, error: SkeinError, at: { step?: string }): Promise<Result<void>> {
    const { journal, system } = this.#parts;
    const { ref, done } = this.#runs.get(runId) ?? {};
    // The run has resumed meanwhile.
    const sent = ref && (await system.ask(ref, 'cancel', error));
    if (sent?.kind === 'answered')
      return sent.value ? { ok: false, error: sent.value } : success(undefined);
    await done;
    const events = await readRun(journal, runId);
    const record = events.ok ? recordOf(events.value) : undefined;
    const { attempts = 0, usage = NO_USAGE, workedMs: elapsedMs = 0, started } = record ?? {};
    const correlationId = started?.correlationId ?? newCorrelationId(system.random);
    const facts = { runId, correlationId, attempts, usage, elapsedMs };
    const outcome: StructuredOutcome = { ok: false, error, ...at, ...facts };
    const completed = { type: 'run.completed', body: { outcome } as unknown as Json };
    const written = await journal.append(runStream(runId), [completed]);
    if (!written.ok) return written;
    void this.#parts.peers?.()?.withdraw(runId);
    const run = this.#runs.get(runId);
    if (run) this.#onFinished(run, outcome);
    else logFailure(system.log, outcome);
    return success(undefined);
  }
}

type Parked = Extract<RunEnd, { readonly kind: 'parked' }>;

const hasMoved = (end: RunEnd): boolean =>
  end.kind === 'over' &&
  !end.outcome.ok &&
  ['PARTITION_MOVED', 'RUN_INTERRUPTED'].includes(end.outcome.error.code);

function refuseFor(error: SkeinError | undefined): void {
  if (error) throw new SkeinException(error);
}

/** Receives the events and outcomes of runs, for metrics. */
export interface RunCounter {
  readonly event: (event: RunEvent) => void;
  readonly outcome: (outcome: StructuredOutcome) => void;
}
