/**
 * One incarnation of a run. It makes its decisions in actor turns, and the decisions of a turn are
 * journaled before anything acts on them. `state-machine.ts` decides how a turn ends and how the
 * incarnation stops, and this class performs those actions.
 */
import { ATTEMPT_MS, type OfAttempt, type skillPoolActor } from '../../../actors/index.ts';
import {
  assertNever,
  errorOf,
  invariant,
  type ResponsePart,
  type SkeinError,
  skeinError,
} from '../../../contracts/index.ts';
import type { ActorContext, ActorSystem, RefOf } from '../../../kernel/index.ts';
import type { Demand } from '../../../sandbox/index.ts';
import type { RunEvent, RunFailure } from '../../history/events.ts';
import type { RunLog } from '../../history/run-log.ts';
import {
  applyEvent,
  type CallRecord,
  newRecord,
  type RunRecord,
  waitsIn,
} from '../../history/run-record.ts';
import { StreamWriter } from '../../streams/stream-writer.ts';
import { WorkflowDriver } from '../../workflow/workflow-driver.ts';
import { RunCalls } from '../calls/run-calls.ts';
import { answerToRepeat, refusalOfSignal, type Signal } from '../control/signals.ts';
import { PlanDriver } from '../plans/plan-driver.ts';
import { earliest } from '../plans/plan-waits.ts';
import { continuingError } from '../start/run-request.ts';
import { type AwakeParts, whyAwake } from './awake-reasons.ts';
import { isCancelDuringUndo, isResolvingOpenCalls, pendingCompensation } from './compensation.ts';
import { type RunArgs, runStarted } from './run-args.ts';
import { RunBudget } from './run-budget.ts';
import { RUN_STOPPED, type RunContext, type RunDriver } from './run-context.ts';
import { completedEvent, factsOf, outcomeOf } from './run-outcome.ts';
import { RunPacing } from './run-pacing.ts';
import { expiryOf, startDeadlineOf } from './start-deadline.ts';
import {
  ACTIVE,
  type DrainCause,
  hasOutcome,
  isLive,
  type RunAction,
  type RunEnd,
  type RunInput,
  type RunState,
  type TurnFacts,
  transition,
} from './state-machine.ts';
import { UnwrittenEvents, type Written } from './unwritten-events.ts';

export class Run implements RunContext {
  readonly args: RunArgs;
  readonly system: ActorSystem;
  readonly record: RunRecord;
  readonly log: RunLog;
  readonly budget: RunBudget;
  readonly calls: RunCalls;
  readonly stream: StreamWriter = new StreamWriter(this);
  readonly #ctx: ActorContext;
  readonly #driver: RunDriver;
  readonly #pacing: RunPacing;
  readonly #unwritten: UnwrittenEvents;
  /** Counts the asynchronous operations that will report back with `settled`. */
  readonly #operations = { pending: 0 };
  readonly #awakeParts: AwakeParts;
  readonly #ended = Promise.withResolvers<RunEnd>();
  #state: RunState = ACTIVE;

  constructor(args: RunArgs, ctx: ActorContext) {
    this.args = args;
    this.system = ctx.system;
    this.log = args.log;
    this.#ctx = ctx;
    this.#pacing = new RunPacing(this, ctx);
    this.#unwritten = new UnwrittenEvents(args.log, ctx.system.timers, (written) =>
      this.#pacing.watchWrite(written),
    );
    this.record = args.past?.record ?? this.#start();
    this.budget = new RunBudget(args.plan, this.record, ctx.clock);
    this.calls = new RunCalls(this, ctx, this.#unwritten, () => this.#driver);
    this.#driver = this.record.workflow ? new WorkflowDriver(this) : new PlanDriver(this);
    this.#awakeParts = {
      operations: this.#operations,
      calls: this.calls,
      pacing: this.#pacing,
      driver: this.#driver,
    };
  }

  get nowMs(): number {
    return this.#ctx.clock.wallMs();
  }

  get isOver(): boolean {
    return !isLive(this.#state);
  }

  get isDraining(): boolean {
    return this.#state.phase !== 'active';
  }

  get isHandingOver(): boolean {
    return this.#state.phase === 'draining' && this.#state.isHandover;
  }

  get isWaiting(): boolean {
    if (hasOutcome(this.#state)) return false;
    return (whyAwake(this.#awakeParts, this.isDraining) ?? 'cache') === 'cache';
  }

  // --- inputs

  /** Takes the first turn, and settles when the incarnation has stopped. */
  begin(): Promise<RunEnd> {
    const { past, queuedMs, staysPaused } = this.args;
    this.turn(() => {
      const facts = { ...(queuedMs && { queuedMs }), ...(staysPaused && { isPaused: true }) };
      if (past) this.emit({ type: 'run.resumed', node: this.system.node, ...facts });
      if (staysPaused) this.drain('pause');
      this.#pacing.watchBudget();
      this.#driver.begin();
    });
    return this.#ended.promise;
  }

  /**
   * Handles one message. Its events are appended at the end of the turn, and the calls that it
   * scheduled start after that.
   */
  turn(decide: () => void): void {
    if (this.isOver) return;
    try {
      decide();
      const expiry = !this.isDraining && expiryOf(this.record, this.nowMs);
      if (expiry) this.end({ error: expiry });
      // A result needs no place to be recorded. Only what follows from it waits for one.
      if (this.isDraining || this.#driver.isComputing || this.#pacing.takePlace())
        this.#driver.advance();
    } catch (thrown) {
      // This is a bug in Skein. The run fails with it instead of hanging.
      this.end({ error: errorOf(thrown) });
    }
    this.#apply({ kind: 'endTurn', facts: this.#turnFacts() });
  }

  /** Takes the turn in which an operation that `after` has started reports back. */
  settle(decide: () => void): void {
    invariant(this.#operations.pending > 0, 'an operation of a run has settled twice');
    this.#operations.pending--;
    this.turn(decide);
  }

  /** Takes a turn, and settles when its events are durable. Returns an error if they are not. */
  commit(decide: () => void): Written {
    if (this.isOver) return Promise.resolve(RUN_STOPPED);
    this.turn(decide);
    return this.#written();
  }

  /** Records a signal unless it is a repeat. Settles as `commit` does. */
  signal(signal: Signal): Written {
    // The first delivery may have timed out for its sender while it was still in the mailbox.
    const repeat =
      answerToRepeat(this.record, signal) ??
      refusalOfSignal(signal, this.record, this.args, this.nowMs);
    if (repeat) return repeat.ok ? this.#unwritten.written : Promise.resolve(repeat.error);
    return this.commit(() => {
      this.emit({ type: 'run.signalled', ...signal, value: this.log.store(signal.value) });
      this.calls.timedWaits.check();
    });
  }

  /** Lets workflow code handle a first cancellation. Otherwise the run ends at once. */
  cancel(error: SkeinError): Written {
    const { workflow } = this.record;
    if (workflow?.continued) return Promise.resolve(continuingError(this.args.runId));
    const isHandled = workflow && !workflow.cancellation && error.code === 'RUN_CANCELLED';
    return this.commit(() =>
      isHandled ? this.emit({ type: 'run.cancelling', error }) : this.end({ error }),
    );
  }

  /** Passes on a part of a response that is still arriving. */
  receive(attempt: OfAttempt, part: ResponsePart): Demand | undefined {
    let demand: Demand | undefined;
    this.turn(() => {
      demand = this.#driver.receive?.(attempt, part);
    });
    return demand;
  }

  // --- ways to stop

  drain(cause: DrainCause): void {
    this.#apply({ kind: 'drain', cause });
  }

  pause(by: string, why?: { readonly spent: SkeinError }): void {
    this.emit({ type: 'run.paused', by, ...why });
    this.drain('pause');
  }

  interrupt(error: SkeinError): void {
    this.#apply({ kind: 'interrupt', error });
  }

  end(failed: RunFailure | undefined): void {
    if (this.isOver || isCancelDuringUndo(this.record, failed)) return;
    this.record.failed ??= failed;
    const { runId, pool, plan } = this.args;
    if (this.#driver.hasOpenCalls)
      this.#ctx.tell(pool as RefOf<typeof skillPoolActor>, 'giveUp', runId);
    this.#driver.stop?.();
    const undoing = pendingCompensation(plan, this.record);
    if (undoing) {
      this.#apply({ kind: 'decide', end: { kind: 'compensating' } });
      return this.emit({ type: 'run.undoing', ...undoing });
    }
    const outcome = outcomeOf(this, this.#driver);
    const completed = completedEvent(this, outcome);
    this.#apply({ kind: 'decide', end: { kind: 'finished', outcome } });
    this.emit(completed);
  }

  halt(error: SkeinError): void {
    this.system.tell(this.#ctx.self, 'halt', error);
  }

  whyStopped(isNew = false): SkeinError | undefined {
    const isLast = isNew && isResolvingOpenCalls(this.args.plan, this.record);
    const isStopped = isLast || this.record.failed !== undefined || hasOutcome(this.#state);
    return isStopped ? skeinError('RUN_CANCELLED', { reason: 'another step failed' }) : undefined;
  }

  // --- event history

  recordOf(step: string, call: number): CallRecord | undefined {
    return this.record.steps.get(step)?.called.get(call);
  }

  emit(event: RunEvent): void {
    this.stream.before(event);
    applyEvent(this.record, event, this.nowMs);
    if (!this.calls.notes.withholds(event)) this.addToHistory(event);
    const { countAttempt, tenant } = this.args;
    // A supplied output, such as that of a child, has no hash and was no attempt.
    if (event.type === 'attempt.succeeded' && event.outputHash !== '')
      countAttempt?.(tenant, event.skill, event.usage.wallMs);
    else if (event.type === 'attempt.failed' && !event.isChild)
      countAttempt?.(tenant, event.skill, event.usage.wallMs, event.error);
  }

  addToHistory(event: RunEvent): void {
    this.#unwritten.add(event);
  }

  addCodeCpu(cpuMs: number): void {
    this.#unwritten.addCodeCpu(cpuMs);
  }

  async durable(): Written {
    // Lets the current turn end first.
    await undefined;
    return this.#written();
  }

  async eventuallyDurable(): Written {
    await undefined;
    return this.isOver ? this.#written() : this.#unwritten.eventually();
  }

  #written(): Written {
    if (!this.isOver) return this.#unwritten.append();
    // The turn that interrupts a run is not written.
    return this.#unwritten.isEmpty ? this.#unwritten.written : Promise.resolve(RUN_STOPPED);
  }

  writeAside(record: () => void): Written {
    if (this.isOver) return Promise.resolve(RUN_STOPPED);
    record();
    return this.#unwritten.append();
  }

  // --- later turns

  after<T>(work: Promise<T>, act: (value: T) => void): void {
    this.#operations.pending++;
    const next = work.then(
      (value) => () => act(value),
      // This is a bug in Skein.
      (thrown) => () => this.end({ error: errorOf(thrown) }),
    );
    this.#ctx.pipeToSelf(next, 'settled');
  }

  afterDelay(name: string, delayMs: number, act: () => void): void {
    this.#operations.pending++;
    this.#ctx.after(name, delayMs, 'settled', act);
  }

  wakeIn(name: string, delayMs: number): void {
    this.#ctx.after(name, Math.min(delayMs, ATTEMPT_MS), 'lookAgain');
  }

  // --- the state machine

  #start(): RunRecord {
    const started = runStarted(this.args, this.system);
    this.#unwritten.add(started);
    return newRecord(started, this.nowMs);
  }

  #turnFacts(): TurnFacts {
    const { paused, workflow } = this.record;
    const mayStop = !this.isOver && !whyAwake(this.#awakeParts, this.isDraining);
    return {
      isPaused: paused !== undefined,
      isCancelling: workflow?.cancellation !== undefined,
      mayDefer: this.#unwritten.isDeferrable && (this.#driver.isComputing || this.#pacing.isQueued),
      suspension: mayStop ? this.#suspension() : undefined,
    };
  }

  #suspension(): NonNullable<TurnFacts['suspension']> {
    const { queuedUntilMs, nextTimerMs = null } = this.#driver;
    const { children, waitCode: code } = this.calls;
    const nextWakeMs =
      queuedUntilMs ??
      earliest([
        ...waitsIn(this.record),
        { untilMs: children.nextCheckMs },
        { untilMs: nextTimerMs },
      ]);
    const wakeAtMs = earliest([
      { untilMs: nextWakeMs },
      { untilMs: startDeadlineOf(this.record) ?? null },
    ]);
    return { wakeAtMs, ...(code && { code }) };
  }

  #apply(input: RunInput): void {
    const { state, actions } = transition(this.#state, input);
    this.#state = state;
    for (const action of actions) this.#perform(action);
  }

  #perform(action: RunAction): void {
    switch (action.kind) {
      case 'record':
        return this.emit(action.event);
      case 'recordNotes':
        return this.calls.notes.release();
      case 'suspendDriver':
        return this.#driver.suspend?.();
      case 'stopPollingPeers':
        return this.calls.stopPollingPeers();
      case 'handOverLongCalls':
        return this.args.longTools.drain(this.args.runId);
      case 'detachLongCalls':
        return this.calls.detachLongCalls();
      case 'append':
        return this.#pacing.endTurn(this.#unwritten.append(), this.#driver.isComputing);
      case 'defer':
        this.#unwritten.defer(this.nowMs);
        return this.#pacing.endTurn(this.#unwritten.written, this.#driver.isComputing);
      case 'appendDeferred':
        return this.#unwritten.appendDeferred();
      case 'executeCalls':
        return this.calls.executeScheduled();
      case 'appendLast':
        this.calls.dropScheduled();
        return void this.#unwritten
          .append()
          .then((error) => this.#apply({ kind: 'written', error }));
      case 'stopActor':
        return this.#ctx.stop();
      case 'close':
        return this.#close(action.end, action.writeError);
      default:
        return assertNever(action, 'a run');
    }
  }

  #close(end: RunEnd, writeError: SkeinError | undefined): void {
    this.stream.close();
    this.calls.close(end.kind);
    this.#driver.release?.();
    if (end.kind === 'finished') this.args.related.ended(this.record);
    if (!writeError || this.log.isBegun) return this.#ended.resolve(end);
    // A run whose start was not recorded cannot resume, so its caller gets the error.
    const outcome = { ok: false, error: writeError, ...factsOf(this) } as const;
    this.#ended.resolve({ kind: 'finished', outcome });
  }
}
