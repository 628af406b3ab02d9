/**
 * The runs of a node, from a request to its outcome. A run is what its journal says, not the actor that carries it out: one that its node left
 * behind is gone on with when the node starts again, and one that only waits for people has no actor at all.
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
import type { Contents } from '../../store/index.ts';
import { resolveDamage } from '../../store/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { SharedRuns } from '../failover/run-replication.ts';
import type { RunEvent } from '../history/events.ts';
import { type Past, readRun, recallRun, storeDefinition } from '../history/load-run.ts';
import type { RunIndex } from '../history/run-index.ts';
import { RunLog, runStream } from '../history/run-log.ts';
import { recordOf } from '../history/run-record.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { KeptTraces } from '../history/stored-traces.ts';
import type { RunGate } from './admission.ts';
import { runOf, tellApprovals } from './approvals.ts';
import { isOwnHalt } from './attempt.ts';
import { undoOf } from './compensation.ts';
import { type ExecuteRequest, type Prepared, type PrepareParts, prepare } from './prepare-run.ts';
import type { RemoteSteps } from './remote-protocol.ts';
import { runActor } from './run-actor.ts';
import type { RunDefinition, RunEnd, RunParts } from './run-args.ts';
import { beginTrace, begunBefore, logFailure, readRequest, runIdIn } from './run-request.ts';
import { WakeTimer } from './wake-timer.ts';

export interface NodeRunsParts extends PrepareParts, RunParts {
  readonly system: ActorSystem;
  readonly peers?: (() => RemoteSteps | undefined) | undefined;
  readonly journal: Journal;
  readonly contents: Contents;
  /** Told of the end of each run, so that nothing of it stays. */
  readonly effects?: ActorRef;
  /** What the kill switch lets run; default: all. */
  readonly halted?: HaltCheck;
  /** How many run at once. */
  readonly gate: Pick<RunGate, 'admit' | 'enter' | 'leave'>;
  readonly index: Pick<RunIndex, 'find' | 'due'>;
  readonly counter?: RunCounter | undefined;
  /** Keeps what was done for a run. */
  readonly traces?: Pick<KeptTraces, 'add'>;
  /** Ends what the calls of a run are doing. */
  readonly giveUpCalls?: (runId: RunId) => void;
  /** Where the nodes of its cluster know of each other's runs; undefined: it is by itself. */
  readonly shared?: (() => SharedRuns | undefined) | undefined;
  /** It is known which runs of earlier lives other nodes have gone on with: none goes on before. Default true. */
  readonly knowsOthers?: () => boolean;
  /** Whether runs of earlier lives go on here. Default true. */
  readonly resumes?: boolean;
}

/** A run that this node has taken on. */
export interface Run {
  readonly runId: RunId;
  readonly tenant: TenantId;
  readonly outcome: PromiseWithResolvers<StructuredOutcome>;
  /** `place`: of the event in the record of its run, from 1. */
  readonly listeners: Set<(event: RunEvent, place: number) => void>;
  /** Actors that it has had. */
  lives: number;
  /** Of its actor. */
  done: Promise<unknown>;
  /** Undefined: it waits. */
  ref: RefOf<typeof runActor> | undefined;
}

interface Ids {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
}

const GRACE_MS = 30_000;
/** A journal that takes nothing may do so again. */
const AGAIN_MS = 2_000;
const GOES_ON: ReadonlySet<string> = new Set(['RUN_INTERRUPTED', 'NODE_DRAINING', 'OVERLOADED']);
/** For the cluster to have what is new of a run. */
const SHARED_MS = 2_000;
/** Between two lots of runs that wake at the same time. */
const WAKE_MS = 50;
const NOTHING_USED = { attempts: 0, usage: NO_USAGE };

/** Takes runs on, and goes on with those that wait or were left behind. */
export class NodeRuns {
  readonly #parts: NodeRunsParts;
  readonly #runs = new Map<RunId, Run>();
  /** Runs that are to go on at once when they have parked: what they wait for may be there. */
  readonly #nudged = new Set<RunId>();
  /** Runs that go on although they are paused: somebody has said so. */
  readonly #released = new Set<RunId>();
  /** Runs that are to go on as soon as the gate lets them in. */
  readonly #queue = new Set<RunId>();
  /** Runs that are being read from the journal. */
  readonly #starting = new Set<RunId>();
  readonly #wakeTimer: WakeTimer;
  #isClosing = false;
  #isResting = false;
  /** Runs that `rest` has stopped. */
  readonly #rested: RunId[] = [];
  /** Runs that go to another node. */
  readonly #leaving = new Map<RunId, PromiseWithResolvers<void>>();

  constructor(parts: NodeRunsParts) {
    this.#parts = parts;
    this.#wakeTimer = new WakeTimer(parts.system, () => void this.wakeDue());
  }

  /**
   * Never throws or rejects: whatever goes wrong, a defect of Skein included, is an outcome with a code and the correlation ID. `left`: whoever
   * asks waits no longer; the run goes on.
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
    left?.addEventListener('abort', () => this.unheard(runId, onEvent));
    const begun = this.#begin(request, ids, context, onEvent);
    let isOnRecord = true;
    const ended = await begun.catch((thrown): StructuredOutcome => {
      isOnRecord = false;
      const elapsedMs = system.clock.monotonicMs() - startMs;
      return { ok: false, error: errorOf(thrown), ...ids, ...NOTHING_USED, elapsedMs };
    });
    // Its next life, or another node, goes on with it; or none has begun, and whoever asks tries again.
    if (!ended.ok && !isOnRecord && !GOES_ON.has(ended.error.code)) {
      // Of what has no record a trace has this alone.
      span.setStatus({ code: SpanStatusCode.ERROR, message: ended.error.message }).end();
      logFailure(system.log, ended);
    }
    return ended;
  }

  /** Goes on with runs that have no end, unless they are paused. `isReleased`: somebody lets them go on all the same. */
  resume(runs: readonly RunId[], isReleased = false): void {
    for (const runId of runs) {
      if (this.#parts.resumes === false && !this.#runs.has(runId)) continue;
      if (isReleased) this.#released.add(runId);
      if (this.#runs.get(runId)?.ref || this.#starting.has(runId)) this.#nudged.add(runId);
      else this.#queue.add(runId);
    }
    this.#next();
  }

  /** What happens to an approval is on the record of the run that asked for it, which goes on when people have said something. */
  async approvalChanged(event: ApprovalEvent): Promise<void> {
    const { system, index, approvals, contents } = this.#parts;
    const { approval } = event.body;
    const book = approvals as RefOf<typeof approvalActor>;
    const shown = await system.ask(book, 'show', approval);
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
      await this.note(runId, { type: 'run.approval', approval, event: stored });
    }
    const isVote = event.type === 'approval.approved' || event.type === 'approval.denied';
    if (isVote) this.resume([runId]);
  }

  /** Undefined: nobody here does anything with it or waits for it. */
  known(runId: RunId): Run | undefined {
    return this.#runs.get(runId);
  }

  /** Nobody listens there any more. A run that only waits, and for which nobody waits, costs a row and no memory. */
  unheard(runId: RunId, listener: (event: RunEvent, place: number) => void): void {
    const run = this.#runs.get(runId);
    run?.listeners.delete(listener);
    if (run && !run.ref && run.listeners.size === 0)
      this.#interrupted(run, 'it waits, and nobody for it');
  }

  /** Whether this node goes on with it, now or when what it waits for is there. */
  isHere({ runId, state }: Pick<RunSummary, 'runId' | 'state'>): boolean {
    if (this.#parts.shared?.()?.elsewhere.has(runId)) return false;
    const isBegun = this.#runs.has(runId) || this.#queue.has(runId) || this.#starting.has(runId);
    return isBegun || state !== 'running';
  }

  /** Whether the cluster has all of its record; a cluster that is away holds nobody up. */
  async isShared(runId: RunId): Promise<boolean> {
    const shared = this.#parts.shared?.();
    if (!shared) return false;
    const kept = await within(this.#parts.system.timers, SHARED_MS, shared.keep(runId));
    return kept === 'kept' && shared.has(runId);
  }

  /** The kill switch was thrown. Runs end; where the node halted itself they stand still. @returns how many */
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

  /** Nothing more is begun. What is under way is waited for, then the runs stand still until `wake` or the next life of the node. */
  rest(): void {
    this.#isResting = true;
    for (const run of this.#runs.values())
      if (run.ref) this.#parts.system.tell(run.ref, 'rest', undefined);
      else this.#interrupted(run, 'its node rests');
  }

  /** Goes on with what `rest` has stopped. */
  wake(): void {
    this.#isResting = false;
    this.resume(this.#rested.splice(0));
  }

  /** Lets calls that are under way end, for so long. What is left goes on with the next life of the node, or on another. */
  async close(patienceMs: number): Promise<void> {
    this.rest();
    await within(this.#parts.system.timers, patienceMs, this.#idle());
    this.#isClosing = true;
    this.#wakeTimer.close();
    for (const run of this.#runs.values()) if (!run.ref) this.#interrupted(run, 'its node ended');
  }

  /** Settles when no run has an actor. */
  async #idle(): Promise<void> {
    for (const { done } of this.#runs.values()) await done;
  }

  /** Writes into the record of a run that no actor carries out now. */
  async note(runId: RunId, { type, ...body }: RunEvent, isShared = true): Promise<Result<void>> {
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
    if (run) this.heard(runId, { type, ...body } as RunEvent, noted.value.lastStreamSequence);
    if (isShared) void this.#parts.shared?.()?.keep(runId);
    if (type === 'run.moved') this.#approvalsMoved(events.value);
    return success(undefined);
  }

  /** What people said goes with the run: it is on its record. */
  #approvalsMoved(events: readonly { readonly type: string; readonly body: Json }[]): void {
    if (!events.some(({ type }) => type === 'run.approval')) return;
    const started = events.findLast(({ type }) => type === 'run.started');
    const { correlationId, runId } = Object(started?.body) as Ids;
    const book = this.#parts.approvals as RefOf<typeof approvalActor>;
    if (started) this.#parts.system.tell(book, 'moved', { correlationId, runId });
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
      refuseFor(before || this.#runs.has(ids.runId) ? begunBefore(ids.runId) : undefined);
    } catch (thrown) {
      gate.leave(ids.runId);
      throw thrown;
    }
    const run = this.take(ids.runId, tenant);
    run.listeners.add(onEvent);
    const definition = { ...ids, ...prepared, tenant };
    void this.#carry(run, definition, { context });
    return run.outcome.promise;
  }

  /** The run, known to this node from now on. */
  take(runId: RunId, tenant: TenantId): Run {
    const known = this.#runs.get(runId);
    if (known) return known;
    const outcome = Promise.withResolvers<StructuredOutcome>();
    const listeners: Run['listeners'] = new Set();
    const run: Run = {
      runId,
      tenant,
      outcome,
      listeners,
      lives: 0,
      done: Promise.resolve(),
      ref: undefined,
    };
    this.#runs.set(runId, run);
    // Nobody may wait for it.
    outcome.promise.catch(() => undefined);
    return run;
  }

  /** An actor carries the run out, until it is over or only waits. The gate has let it in. */
  async #carry(
    run: Run,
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
      share: async () => this.#parts.shared?.()?.keep(runId) ?? 'kept',
      onEvent: (event, place) => this.heard(runId, event, place),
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
    run.lives++;
    const name = run.lives === 1 ? runId : `${runId}.${run.lives}`;
    let ref: RefOf<typeof runActor>;
    try {
      ref = treeOf(system).spawn('runs', runActor, args, { name });
    } catch (thrown) {
      gate.leave(runId);
      // The node ends. What has begun goes on in its next life; the rest has not, and may be asked for elsewhere.
      if (past) return this.#interrupted(run, 'its node ended');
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
    else if (answer.value.kind === 'over') this.#over(run, answer.value.outcome);
    else if (answer.value.kind === 'parked') this.#park(run, answer.value);
    else if (answer.value.kind === 'undo') this.resume([runId]);
    else await this.#cut(run, answer.value.error);
    this.#next();
  }

  /** Its journal takes nothing, and may do so again; or the run is another node's. */
  async #cut(run: Run, error: SkeinError): Promise<void> {
    const { system, shared } = this.#parts;
    const { runId } = run;
    const isMoved = (await shared?.()?.keep(runId)) === 'lost';
    if (isMoved) return this.#moved(run);
    this.#interrupted(run, error.message);
    system.timers.after(AGAIN_MS, () => this.resume([runId]));
  }

  async #moved(run: Run): Promise<void> {
    const { runId } = run;
    const shared = this.#parts.shared?.();
    await shared?.keep(runId);
    shared?.release(runId);
    await this.note(runId, { type: 'run.moved' }, false);
    this.#interrupted(run, 'another node goes on with it');
  }

  /** There are other nodes now that could go on with them. */
  share(): void {
    for (const runId of this.#runs.keys()) void this.#parts.shared?.()?.keep(runId);
  }

  /** Gives runs to another node. Settles when what they were doing is done, and the cluster knows it. */
  async leave(runs: readonly RunId[]): Promise<void> {
    const left = runs.map(async (runId) => {
      const run = this.#runs.get(runId);
      this.#queue.delete(runId);
      // It only waits; or the node ends, which has waited for its calls, and will not again.
      if (!run || this.#isClosing) {
        this.#parts.shared?.()?.release(runId);
        await this.note(runId, { type: 'run.moved' }, false);
        return;
      }
      const leaving = Promise.withResolvers<void>();
      this.#leaving.set(runId, leaving);
      if (run.ref) this.#parts.system.tell(run.ref, 'rest', undefined);
      else void this.#moved(run);
      return leaving.promise;
    });
    await Promise.all(left);
  }

  /** `place`: in the record; 0: it is on none. */
  heard(runId: RunId, event: RunEvent, place = 0): void {
    const { log } = this.#parts.system;
    this.#parts.counter?.event(event);
    for (const tell of this.#runs.get(runId)?.listeners ?? []) {
      try {
        tell(event, place);
      } catch (thrown) {
        // What a listener throws is its own affair: the run goes on.
        const facts = { run: runId, type: event.type, thrown: reasonOf(thrown) };
        log.warn('a listener of run events threw', facts);
      }
    }
  }

  /** Nothing of it is done here any more. */
  #forget(runId: RunId): void {
    this.#runs.delete(runId);
    this.#leaving.get(runId)?.resolve();
    this.#leaving.delete(runId);
  }

  #over(run: Run, outcome: StructuredOutcome): void {
    const { system, effects, counter } = this.#parts;
    const { runId, tenant } = run;
    this.#forget(runId);
    counter?.outcome(outcome);
    if (!outcome.ok) logFailure(system.log, outcome);
    if (effects) system.tell(effects, 'runEnded', { tenant, run: runId, hasFailed: !outcome.ok });
    void this.#shareEnd(runId);
    run.outcome.resolve(outcome);
  }

  /** The cluster hears that it is over, now or when it is there again. */
  async #shareEnd(runId: RunId): Promise<void> {
    const { shared, system } = this.#parts;
    const told = shared?.()?.keep(runId);
    if (told)
      await within(
        system.timers,
        SHARED_MS,
        told.then(() => shared?.()?.end(runId)),
      );
  }

  /** Whoever waits is told; its record has no end, so it goes on with the next start of its node. */
  #interrupted({ runId, outcome }: Run, reason: string): void {
    this.#forget(runId);
    outcome.reject(new SkeinException(skeinError('RUN_INTERRUPTED', { runId, reason })));
  }

  #park(run: Run, { wakeAtMs, isPaused, isRested }: Parked): void {
    if (this.#isClosing) return this.#interrupted(run, 'its node ended');
    const { runId } = run;
    const isNudged = this.#nudged.delete(runId);
    const isHeld = isPaused && !this.#released.has(runId);
    if (this.#leaving.has(runId)) return void this.#moved(run);
    if (this.#isResting) {
      // Whoever waits for it hears the rest where it goes on.
      this.#rested.push(runId);
      this.#interrupted(run, 'its node rests');
    }
    // Somebody has decided, or sent something, while it was on its way here; or it was to rest, and need not any more.
    else if (!isHeld && (isNudged || isRested)) this.resume([runId]);
    else {
      if (run.listeners.size === 0) this.#interrupted(run, 'it waits, and nobody for it');
      if (!isHeld) this.#wakeTimer.fireBy(wakeAtMs);
    }
  }

  /** Goes on with runs whose time has come, some at once, and sees to the next. */
  async wakeDue(): Promise<void> {
    const { index, system, knowsOthers } = this.#parts;
    this.#wakeTimer.reset();
    if (knowsOthers?.() === false) return;
    const due = await index.due(system.clock.wallMs());
    if (!due.ok) return this.#wakeTimer.fireBy(system.clock.wallMs() + AGAIN_MS);
    this.resume(due.value.runs);
    // Where the gate is closed they wait in the queue.
    const waitMs = this.#queue.size > 0 ? AGAIN_MS : WAKE_MS;
    const { runs, nextMs } = due.value;
    this.#wakeTimer.fireBy(runs.length > 0 ? system.clock.wallMs() + waitMs : nextMs);
  }

  #next(): void {
    if (this.#parts.knowsOthers?.() === false) return;
    for (const runId of this.#queue) {
      if (this.#isClosing || this.#isResting || this.#parts.gate.enter()) return;
      this.#queue.delete(runId);
      this.#starting.add(runId);
      void this.#goOn(runId);
    }
  }

  /** From what the journal has of it. */
  async #goOn(runId: RunId): Promise<void> {
    const { gate, journal, halted, system, approvals } = this.#parts;
    const recalled = await recallRun(runId, journal);
    this.#starting.delete(runId);
    const found = recalled.ok ? recalled.value : undefined;
    const isHalted = found && halted?.({ tenant: found.definition.tenant }) !== undefined;
    const isHeld = found?.past.record.paused && !this.#released.has(runId);
    if (found && !isHalted && !isHeld) {
      this.#released.delete(runId);
      const { past, context } = found;
      const { undoing } = past.record;
      const definition = undoing ? undoOf(found.definition, past) : found.definition;
      await tellApprovals(past.record.approvals, { approvals, journal, system });
      return this.#carry(this.take(runId, definition.tenant), definition, { past, context });
    }
    gate.leave(runId);
    // What was not running when the kill switch was thrown goes on when it is released.
    if (isHalted) system.timers.after(AGAIN_MS, () => this.resume([runId]));
    if (!recalled.ok) await this.giveUp(runId, recalled.error);
    this.#next();
  }

  /** What the journal has lost of them nobody knows. */
  async giveUpAll(runs: readonly { readonly run: RunId }[], damage: SkeinError): Promise<void> {
    for (const { run } of runs) await this.giveUp(run, damage);
    await resolveDamage(this.#parts.journal);
  }

  /** Ends a run that nobody carries out now: what it did stays on the record. Failures: those of the journal. */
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
    if (run) this.#over(run, outcome);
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

export interface RunCounter {
  readonly event: (event: RunEvent) => void;
  readonly outcome: (outcome: StructuredOutcome) => void;
}
