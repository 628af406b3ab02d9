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
  type Journal,
  type Json,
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
import type { ApprovalEvent, approvalActor, HaltCheck } from '../../sandbox/index.ts';
import { type Contents, resolveDamage } from '../../store/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { RunReplicator } from '../failover/run-replication.ts';
import type { RunEvent } from '../history/events.ts';
import { loadRun, type Past, readRun, storeDefinition } from '../history/load-run.ts';
import type { RunIndex } from '../history/run-index.ts';
import { RunLog, runStream } from '../history/run-log.ts';
import { recordOf } from '../history/run-record.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { StoredTraces } from '../history/stored-traces.ts';
import type { RunGate } from './admission.ts';
import { restoreApprovals, runOf } from './approvals.ts';
import { isOwnHalt } from './attempt.ts';
import { compensationOf } from './compensation.ts';
import { type ExecuteRequest, type Prepared, type PrepareParts, prepare } from './prepare-run.ts';
import type { RemoteSteps } from './remote-protocol.ts';
import { runActor } from './run-actor.ts';
import type { RunDefinition, RunEnd, RunParts } from './run-args.ts';
import { beginTrace, duplicateRunId, logFailure, readRequest, runIdIn } from './run-request.ts';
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
  readonly index: Pick<RunIndex, 'find' | 'due'>;
  readonly counter?: RunCounter | undefined;
  /** Stores the spans of a run. */
  readonly traces?: Pick<StoredTraces, 'add'>;
  /** Aborts the in-flight calls of a run. */
  readonly giveUpCalls?: (runId: RunId) => void;
  /** Returns the replicator of event histories, or undefined on a standalone node. */
  readonly shared?: (() => RunReplicator | undefined) | undefined;
  /**
   * Returns whether the node has learned which of its earlier runs other nodes have taken over. No
   * run resumes before then. Default: true.
   */
  readonly knowsOthers?: () => boolean;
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
const NOT_FINAL: ReadonlySet<string> = new Set(['RUN_INTERRUPTED', 'NODE_DRAINING', 'OVERLOADED']);
/** How long to wait for a run's new events to be replicated. */
const REPLICATION_WAIT_MS = 2_000;
/** The delay between batches of runs that are due at the same time. */
const WAKE_MS = 50;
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
  /** Runs that are being handed over to another node. */
  readonly #leaving = new Map<RunId, PromiseWithResolvers<void>>();

  constructor(parts: NodeRunsParts) {
    this.#parts = parts;
    this.#wakeTimer = new WakeTimer(parts.system, () => void this.wakeDue());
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
    const runId = runIdIn(request) ?? newRunId(system.random);
    const { span, correlationId, context } = beginTrace(system, runId, request);
    const ids = { runId, correlationId };
    left?.addEventListener('abort', () => this.removeListener(runId, onEvent));
    const begun = this.#begin(request, ids, context, onEvent);
    let isOnRecord = true;
    const ended = await begun.catch((thrown): StructuredOutcome => {
      isOnRecord = false;
      const elapsedMs = system.clock.monotonicMs() - startMs;
      return { ok: false, error: errorOf(thrown), ...ids, ...NOTHING_USED, elapsedMs };
    });
    // With these codes, the run either resumes later or on another node, or has not started and the
    // caller will retry.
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
      if (this.#parts.resumes === false && !this.#runs.has(runId)) continue;
      if (isReleased) this.#released.add(runId);
      if (this.#runs.get(runId)?.ref || this.#starting.has(runId)) this.#nudged.add(runId);
      else this.#queue.add(runId);
    }
    this.#next();
  }

  /**
   * Records an approval event in the history of the run that requested the approval, and resumes
   * the run if the event is a vote.
   */
  async approvalChanged(event: ApprovalEvent): Promise<void> {
    const { system, index, approvals, contents } = this.#parts;
    const { approval } = event.body;
    const approvalsRef = approvals as RefOf<typeof approvalActor>;
    const shown = await system.ask(approvalsRef, 'show', approval);
    const facts = shown.kind === 'answered' && shown.value.ok ? shown.value.value : undefined;
    const found = facts && (await index.find(runOf(facts)));
    if (!found?.ok || !found.value) return;
    const { runId } = found.value;
    const happened = event as unknown as Json;
    const ref = this.#runs.get(runId)?.ref;
    if (ref) system.tell(ref, 'approval', { approval, event: happened });
    else {
      const { stored, written } = contents.store(happened);
      await written;
      await this.appendEvent(runId, { type: 'run.approval', approval, event: stored });
    }
    const isVote = event.type === 'approval.approved' || event.type === 'approval.denied';
    if (isVote) this.resume([runId]);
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
    if (this.#parts.shared?.()?.elsewhere.has(runId)) return false;
    const isBegun = this.#runs.has(runId) || this.#queue.has(runId) || this.#starting.has(runId);
    return isBegun || state !== 'running';
  }

  /**
   * Returns whether the run's whole event history is replicated. Gives up after a timeout if the
   * cluster is unreachable.
   */
  async isReplicated(runId: RunId): Promise<boolean> {
    const shared = this.#parts.shared?.();
    if (!shared) return false;
    const kept = await within(
      this.#parts.system.timers,
      REPLICATION_WAIT_MS,
      shared.replicate(runId),
    );
    return kept === 'kept' && shared.has(runId);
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

  /** Appends an event to the history of a run that currently has no actor. */
  async appendEvent(
    runId: RunId,
    { type, ...body }: RunEvent,
    isReplicated = true,
  ): Promise<Result<void>> {
    const { journal, contents } = this.#parts;
    const events = await readRun(journal, runId);
    if (!events.ok) return events;
    const reopens = type === 'run.retried' || type === 'run.undoing';
    const back = reopens ? await contents.restore(events.value) : undefined;
    if (back?.ok === false) return back;
    const expectedStreamSequence = events.value.length;
    const event = { type, body: body as unknown as Json };
    const noted = await journal.append(runStream(runId), [event], { expectedStreamSequence });
    if (!noted.ok) return noted;
    const run = this.#runs.get(runId);
    if (run) this.publish(runId, { type, ...body } as RunEvent, noted.value.lastStreamSequence);
    if (isReplicated) void this.#parts.shared?.()?.replicate(runId);
    if (type === 'run.moved') this.#approvalsMoved(events.value);
    return success(undefined);
  }

  /**
   * Tells the approval actor that a run has moved. Its approvals move with it, in its event
   * history.
   */
  #approvalsMoved(events: readonly { readonly type: string; readonly body: Json }[]): void {
    if (!events.some(({ type }) => type === 'run.approval')) return;
    const started = events.findLast(({ type }) => type === 'run.started');
    const { correlationId, runId } = Object(started?.body) as Ids;
    const approvalsRef = this.#parts.approvals as RefOf<typeof approvalActor>;
    if (started) this.#parts.system.tell(approvalsRef, 'moved', { correlationId, runId });
  }

  async #begin(
    given: ExecuteRequest,
    ids: Ids,
    context: TraceContext | undefined,
    onEvent: (event: RunEvent) => void,
  ): Promise<StructuredOutcome> {
    const { gate, halted, index } = this.#parts;
    const request = valueIn(readRequest(given));
    const { tenant = DEFAULT_TENANT } = request;
    refuseFor(halted?.({ tenant }) ?? gate.admit(ids.runId, request, tenant));
    let prepared: Prepared;
    try {
      prepared = valueIn(await prepare(request, this.#parts));
      refuseFor(halted?.({ tenant }));
      const before = request.runId && valueIn(await index.find(ids.runId));
      refuseFor(before || this.#runs.has(ids.runId) ? duplicateRunId(ids.runId) : undefined);
    } catch (thrown) {
      gate.leave(ids.runId);
      throw thrown;
    }
    const run = this.take(ids.runId, tenant);
    run.listeners.add(onEvent);
    const definition = { ...ids, ...prepared, tenant };
    void this.#execute(run, definition, { context });
    return run.outcome.promise;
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
    const { system, journal, contents, gate, pool, verifier, approvals, halted } = this.#parts;
    const { runId, tenant } = run;
    const log = new RunLog({
      journal,
      contents,
      runId,
      length: past?.length ?? 0,
      timers: system.timers,
      share: async () => this.#parts.shared?.()?.replicate(runId) ?? 'kept',
      onEvent: (event, place) => this.publish(runId, event, place),
    });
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
    if (context) this.#parts.traces?.add(context.correlationId, end?.kind === 'over');
    const isQuiet = end?.kind === 'over' ? end.outcome.ok : end?.kind === 'parked';
    if (!isQuiet) this.#parts.giveUpCalls?.(runId);
    if (end?.kind === 'over' && [...definition.skills.values()].some(({ peer }) => peer))
      void peers?.()?.withdraw(runId);
    if (answer.kind !== 'answered') this.#interrupted(run, answer.error.message);
    else if (answer.value.kind === 'over') this.#onFinished(run, answer.value.outcome);
    else if (answer.value.kind === 'parked') this.#park(run, answer.value);
    else if (answer.value.kind === 'undo') this.resume([runId]);
    else await this.#onWriteFailed(run, answer.value.error);
    this.#next();
  }

  /**
   * Handles a run whose events could not be written: either another node has taken it over, or the
   * journal failed and the run is retried.
   */
  async #onWriteFailed(run: RunHandle, error: SkeinError): Promise<void> {
    const { system, shared } = this.#parts;
    const { runId } = run;
    const isMoved = (await shared?.()?.replicate(runId)) === 'lost';
    if (isMoved) return this.#moved(run);
    this.#interrupted(run, error.message);
    system.timers.after(RETRY_MS, () => this.resume([runId]));
  }

  async #moved(run: RunHandle): Promise<void> {
    const { runId } = run;
    const shared = this.#parts.shared?.();
    await shared?.replicate(runId);
    shared?.release(runId);
    await this.appendEvent(runId, { type: 'run.moved' }, false);
    this.#interrupted(run, 'another node has taken over the run');
  }

  /** Replicates all runs, now that there are other nodes that could take them over. */
  share(): void {
    for (const runId of this.#runs.keys()) void this.#parts.shared?.()?.replicate(runId);
  }

  /**
   * Hands runs over to another node. Settles when their in-flight calls have finished and are
   * replicated.
   */
  async leave(runs: readonly RunId[]): Promise<void> {
    const left = runs.map(async (runId) => {
      const run = this.#runs.get(runId);
      this.#queue.delete(runId);
      // Either the run is suspended, or the node is stopping and has already waited for its calls.
      if (!run || this.#isClosing) {
        this.#parts.shared?.()?.release(runId);
        await this.appendEvent(runId, { type: 'run.moved' }, false);
        return;
      }
      if (this.#leaving.has(runId)) return this.#leaving.get(runId)?.promise;
      const leaving = Promise.withResolvers<void>();
      this.#leaving.set(runId, leaving);
      if (run.ref) this.#parts.system.tell(run.ref, 'rest', undefined);
      else void this.#moved(run);
      return leaving.promise;
    });
    await Promise.all(left);
  }

  /**
   * Delivers an event to the run's listeners. `place` is its position in the event history, or 0
   * for a transient event.
   */
  publish(runId: RunId, event: RunEvent, place = 0): void {
    const { log } = this.#parts.system;
    this.#parts.counter?.event(event);
    for (const listener of this.#runs.get(runId)?.listeners ?? []) {
      try {
        listener(event, place);
      } catch (thrown) {
        // An exception in a listener must not affect the run.
        const facts = { run: runId, type: event.type, thrown: reasonOf(thrown) };
        log.warn('run event listener threw', facts);
      }
    }
  }

  /** Drops the run from memory. */
  #forget(runId: RunId): void {
    this.#runs.delete(runId);
    this.#leaving.get(runId)?.resolve();
    this.#leaving.delete(runId);
  }

  #onFinished(run: RunHandle, outcome: StructuredOutcome): void {
    const { system, effects, counter } = this.#parts;
    const { runId, tenant } = run;
    this.#forget(runId);
    counter?.outcome(outcome);
    if (!outcome.ok) logFailure(system.log, outcome);
    if (effects) system.tell(effects, 'runEnded', { tenant, run: runId, hasFailed: !outcome.ok });
    void this.#shareEnd(runId);
    run.outcome.resolve(outcome);
  }

  /** Replicates the end of a run, now or when the cluster is reachable again. */
  async #shareEnd(runId: RunId): Promise<void> {
    const { shared, system } = this.#parts;
    const replicated = shared?.()?.replicate(runId);
    if (replicated)
      await within(
        system.timers,
        REPLICATION_WAIT_MS,
        replicated.then(() => shared?.()?.end(runId)),
      );
  }

  /**
   * Fails the waiting callers with RUN_INTERRUPTED. The event history stays open, so the run can
   * resume later.
   */
  #interrupted({ runId, outcome }: RunHandle, reason: string): void {
    this.#forget(runId);
    outcome.reject(new SkeinException(skeinError('RUN_INTERRUPTED', { runId, reason })));
  }

  #park(run: RunHandle, { wakeAtMs, isPaused, isRested }: Parked): void {
    if (this.#isClosing) return this.#interrupted(run, 'the node stopped');
    const { runId } = run;
    const isNudged = this.#nudged.delete(runId);
    const isHeld = isPaused && !this.#released.has(runId);
    if (this.#leaving.has(runId)) return void this.#moved(run);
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

  /** Resumes a batch of runs that are due, and sets the timer for the next batch. */
  async wakeDue(): Promise<void> {
    const { index, system, knowsOthers } = this.#parts;
    this.#wakeTimer.reset();
    if (knowsOthers?.() === false) return;
    const due = await index.due(system.clock.wallMs());
    if (!due.ok) return this.#wakeTimer.fireBy(system.clock.wallMs() + RETRY_MS);
    this.resume(due.value.runs);
    // Runs that were not admitted stay in the queue.
    const waitMs = this.#queue.size > 0 ? RETRY_MS : WAKE_MS;
    const { runs, nextMs } = due.value;
    this.#wakeTimer.fireBy(runs.length > 0 ? system.clock.wallMs() + waitMs : nextMs);
  }

  #next(): void {
    if (this.#parts.knowsOthers?.() === false) return;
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
    const recalled = await loadRun(runId, journal);
    this.#starting.delete(runId);
    const found = recalled.ok ? recalled.value : undefined;
    const isHalted = found && halted?.({ tenant: found.definition.tenant }) !== undefined;
    const isHeld = found?.past.record.paused && !this.#released.has(runId);
    if (found && !isHalted && !isHeld) {
      this.#released.delete(runId);
      const { past, context } = found;
      const { undoing } = past.record;
      const definition = undoing ? compensationOf(found.definition, past) : found.definition;
      await restoreApprovals(past.record.approvals, { approvals, journal, system });
      return this.#execute(this.take(runId, definition.tenant), definition, { past, context });
    }
    gate.leave(runId);
    // A run that was not executing when it was halted resumes once the halt is lifted.
    if (isHalted) system.timers.after(RETRY_MS, () => this.resume([runId]));
    if (!recalled.ok) await this.giveUp(runId, recalled.error);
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
  async giveUp(runId: RunId, error: SkeinError, at: { step?: string } = {}): Promise<Result<void>> {
    const { journal, system } = this.#parts;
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
    else {
      logFailure(system.log, outcome);
      await this.#shareEnd(runId);
    }
    return success(undefined);
  }
}

type Parked = Extract<RunEnd, { readonly kind: 'parked' }>;

function refuseFor(error: SkeinError | undefined): void {
  if (error) throw new SkeinException(error);
}

/** Receives the events and outcomes of runs, for metrics. */
export interface RunCounter {
  readonly event: (event: RunEvent) => void;
  readonly outcome: (outcome: StructuredOutcome) => void;
}
