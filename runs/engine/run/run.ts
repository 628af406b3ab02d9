import type { Granted, OfAttempt, skillPoolActor } from '../../../actors/index.ts';
import {
  ATTEMPT_MS,
  contractOf,
  type Execution,
  failedWith,
  hasSideEffects,
  isOnce,
  replicasOf,
} from '../../../actors/index.ts';
import {
  errorOf,
  failure,
  isOutage,
  type Json,
  type OutcomeFacts,
  type ResponsePart,
  type Result,
  type SkeinError,
  type StructuredOutcome,
  skeinError,
  sortsKeys,
  success,
} from '../../../contracts/index.ts';
import type { ActorContext, RefOf } from '../../../kernel/index.ts';
import { type Demand, hasSentNothing } from '../../../sandbox/index.ts';
import type { StoredValue } from '../../../store/index.ts';
import type { RecordedOutcome, RunEvent, RunFailure } from '../../history/events.ts';
import { withCodeCpu } from '../../history/metered-events.ts';
import type { RunLog } from '../../history/run-log.ts';
import {
  applyEvent,
  type CallRecord,
  isLost,
  missingActorCodeIn,
  newRecord,
  type RunRecord,
  waitsIn,
} from '../../history/run-record.ts';
import { StreamWriter } from '../../streams/stream-writer.ts';
import { WorkflowDriver } from '../../workflow/workflow-driver.ts';
import { awaitedApproval, decisionOn, withdrawApproval } from '../calls/approval-waits.ts';
import {
  durableBeforeEffect,
  execute,
  executionDetails,
  interruptedExecution,
  invocationOf,
  isOwnHalt,
  nameOf,
  nextAttempt,
  packageOf,
  placeOf,
  attemptStarted as startOfAttempt,
  storeReplayData,
  suppliedOutput,
} from '../calls/attempt.ts';
import { CallNotes } from '../calls/call-notes.ts';
import { CallPermits } from '../calls/call-permits.ts';
import { CallWaits } from '../calls/call-waits.ts';
import { Backoffs } from '../calls/calls-awaiting-retry.ts';
import { isUnwanted, loadCheckpoints, mayRecover } from '../calls/checkpoints.ts';
import { ChildCalls } from '../calls/child-calls.ts';
import { ConnectedCalls, isConnected } from '../calls/connected-calls.ts';
import { loadHeld, mayWait, storeHeld } from '../calls/held-calls.ts';
import { LimitedCalls } from '../calls/limited-calls.ts';
import { linkedInvocation } from '../calls/linked-invocation.ts';
import type { CallTarget, LiveCall, LiveStep } from '../calls/live-step.ts';
import { DETACHED } from '../calls/long-tools.ts';
import { delayOf } from '../calls/outage-delays.ts';
import { Forwarding } from '../calls/peer-cluster-calls.ts';
import { classifyFailure, decideRetry, type RetryDecision } from '../calls/retry-policy.ts';
import { resumeVerification, verifyCall } from '../calls/verify-call.ts';
import { isLong, refuseLongCall } from '../calls/workflow-call-options.ts';
import { answerToRepeat, refusalOfSignal, type Signal } from '../control/signals.ts';
import { PlanDriver } from '../plans/plan-driver.ts';
import {
  CLOCK_CHECK_MS,
  earliest,
  SUSPEND_MIN_MS,
  type Wait,
  waitOf,
} from '../plans/plan-waits.ts';
import { continuingError } from '../start/run-request.ts';
import {
  finalFailure,
  isCancelDuringUndo,
  isResolvingOpenCalls,
  pendingCompensation,
} from './compensation.ts';
import { isMidwayFailure } from './midway-failures.ts';
import { type RunArgs, type RunEnd, runStarted, termsNow } from './run-args.ts';
import { RunBudget } from './run-budget.ts';
import type { RunContext, RunDriver } from './run-context.ts';
import { RunPacing } from './run-pacing.ts';
import { expiryOf, startDeadlineOf } from './start-deadline.ts';

/** The polling interval for a call that awaits approval while the run is otherwise active. */
const APPROVAL_POLL_MS = 500;
const RUN_STOPPED = skeinError('RUN_CANCELLED', { reason: 'the run has finished' });
const NO_TERMS = { grants: {}, ceilings: [] };

/** An incarnation only moves down this list. */
type Phase =
  | { readonly kind: 'active' }
  /** It starts nothing more, and is suspended once its calls have ended. */
  | { readonly kind: 'resting' }
  /** Its outcome is decided. The turn that decided it is its last. */
  | { readonly kind: 'decided'; readonly outcome: StructuredOutcome }
  /** It writes nothing more, not even an outcome that it had decided. */
  | { readonly kind: 'interrupted'; readonly outcome: StructuredOutcome | undefined };

/**
 * One incarnation of a run. It makes its decisions in actor turns, and the decisions of a turn are
 * journaled before anything acts on them.
 */
export class Run implements RunContext {
  readonly args: RunArgs;
  readonly #ctx: ActorContext;
  readonly record: RunRecord;
  readonly log: RunLog;
  readonly budget: RunBudget;
  readonly children: ChildCalls = new ChildCalls(this);
  readonly stream: StreamWriter = new StreamWriter(this);
  readonly notes: CallNotes = new CallNotes(this);
  isLeaving = false;
  readonly #restarting = new AbortController();
  readonly #driver: RunDriver;
  readonly #backoffs: Backoffs;
  readonly #pacing: RunPacing;
  readonly #waits: CallWaits;
  readonly #permits: CallPermits;
  readonly #limited: LimitedCalls;
  readonly #connected: ConnectedCalls | undefined;
  readonly #forwarding = new Forwarding(this);
  readonly #finished = Promise.withResolvers<RunEnd>();
  readonly #events: RunEvent[] = [];
  #codeCpuMs = 0;
  #scheduled: LiveCall[] = [];
  /**
   * The number of asynchronous operations that will report back with `settled`. At zero, the run
   * can be suspended.
   */
  #pending = 0;
  #phase: Phase = { kind: 'active' };
  #isParked = false;
  /** The result of the latest append. */
  #written: Promise<SkeinError | undefined> = Promise.resolve(undefined);
  /** The calls that wait for a time or a signal. */
  readonly #waitingCalls = new Set<() => void>();

  constructor(args: RunArgs, ctx: ActorContext) {
    const { plan, past } = args;
    this.args = args;
    this.log = args.log;
    this.#ctx = ctx;
    this.#backoffs = new Backoffs(this, ctx, (call) => this.#afterBackoff(call));
    this.#pacing = new RunPacing(this, ctx);
    this.#waits = new CallWaits(this, ctx);
    this.#permits = new CallPermits(this, args.workflows.limiter);
    this.#limited = new LimitedCalls(this, this.#waits, this.#permits);
    const connected = args.workflow === undefined ? undefined : args.workflows.connected;
    this.#connected = connected && new ConnectedCalls(this, connected, this.#waits, this.#permits);
    this.record = past?.record ?? this.#started();
    this.budget = new RunBudget(plan, this.record, ctx.clock);
    this.#driver = this.record.workflow ? new WorkflowDriver(this) : new PlanDriver(this);
  }

  get system() {
    return this.#ctx.system;
  }

  get nowMs(): number {
    return this.#ctx.clock.wallMs();
  }

  get isOver(): boolean {
    return this.#phase.kind === 'decided' || this.#phase.kind === 'interrupted';
  }

  get #outcome(): StructuredOutcome | undefined {
    return 'outcome' in this.#phase ? this.#phase.outcome : undefined;
  }

  get isResting(): boolean {
    return this.#phase.kind !== 'active';
  }

  get restarting(): AbortSignal {
    return this.#restarting.signal;
  }

  get isWaiting(): boolean {
    if (this.#outcome || this.#scheduled.length > 0 || this.#pending > 0) return false;
    if (this.isResting) return true;
    if (this.#waits.keepsAwake) return false;
    return !this.#pacing.isQueued && !this.#backoffs.keepsAwake && !this.children.starts.keepsAwake;
  }

  /**
   * Handles one message. Its events are appended at the end of the turn, and the calls that it
   * scheduled start after that.
   */
  turn(decide: () => void, wasPending = true): void {
    if (wasPending) this.#pending--;
    if (this.isOver) return;
    try {
      decide();
      const expiry = !this.isResting && expiryOf(this.record, this.nowMs);
      if (expiry) this.end({ error: expiry });
      // Results are recorded at once. Only what follows from them waits for a place.
      if (this.isResting || this.#driver.isComputing || this.#pacing.takePlace())
        this.#driver.advance();
    } catch (thrown) {
      // This is a bug in Skein. The run fails with it instead of hanging.
      this.end({ error: errorOf(thrown) });
    }
    // A paused run follows its long calls until it is resumed or cancelled.
    const { paused, workflow } = this.record;
    if (this.#phase.kind === 'resting' && (!paused || workflow?.cancellation))
      this.#restarting.abort();
    if (this.#phase.kind !== 'interrupted') this.#write();
  }

  /**
   * Ends this incarnation without finishing the run. The next incarnation resumes from the event
   * history.
   */
  interrupt(error: SkeinError): void {
    this.#phase = { kind: 'interrupted', outcome: this.#outcome };
    this.#finish({ kind: 'cut', error }, undefined);
    this.#ctx.stop();
  }

  rest(): void {
    if (this.#phase.kind === 'active') this.#phase = { kind: 'resting' };
    this.#forwarding.stop();
  }

  /** Rests without waiting for long calls, even if the run is paused. */
  restart(): void {
    this.rest();
    this.#restarting.abort();
  }

  leave(): void {
    this.isLeaving = true;
    this.args.longTools.drain(this.args.runId);
    this.restart();
  }

  pause(by: string, why?: { readonly spent: SkeinError }): void {
    this.emit({ type: 'run.paused', by, ...why });
    this.rest();
  }

  /** Records a signal unless it is a repeat. Settles as `commit` does. */
  signal(signal: Signal): Promise<SkeinError | undefined> {
    // The first delivery may have timed out for its sender while it was still in the mailbox.
    const repeat =
      answerToRepeat(this.record, signal) ??
      refusalOfSignal(signal, this.record, this.args, this.nowMs);
    if (repeat) return repeat.ok ? this.#written : Promise.resolve(repeat.error);
    return this.commit(() => {
      this.emit({ type: 'run.signalled', ...signal, value: this.log.store(signal.value) });
      this.checkWaits();
    });
  }

  /** Lets workflow code handle a first cancellation. Otherwise the run ends at once. */
  cancel(error: SkeinError): Promise<SkeinError | undefined> {
    const { workflow } = this.record;
    if (workflow?.continued) return Promise.resolve(continuingError(this.args.runId));
    const isHandled = workflow && !workflow.cancellation && error.code === 'RUN_CANCELLED';
    return this.commit(() =>
      isHandled ? this.emit({ type: 'run.cancelling', error }) : this.end({ error }),
    );
  }

  /** Runs a turn and settles when its events are durable. Returns an error if they are not. */
  commit(decide: () => void): Promise<SkeinError | undefined> {
    if (this.#outcome) return Promise.resolve(this.#ending());
    this.turn(decide, false);
    return this.#written;
  }

  begin(): Promise<RunEnd> {
    const { past, queuedMs, staysPaused } = this.args;
    this.turn(() => {
      const facts = { ...(queuedMs && { queuedMs }), ...(staysPaused && { isPaused: true }) };
      if (past) this.emit({ type: 'run.resumed', node: this.system.node, ...facts });
      if (staysPaused) this.rest();
      this.#pacing.watchBudget();
      this.#driver.begin();
    }, false);
    return this.#finished.promise;
  }

  // --- calls

  startCall(live: LiveStep, index: number, target: CallTarget): void {
    const { step } = live;
    const { runId, tenant } = this.args;
    const { skill, input } = target;
    const isRefused = skill.manifest.workflow
      ? step.heartbeatTimeoutMs
      : isLong(step) && !target.isTool;
    if (isRefused) return this.completeCall(live, index, refuseLongCall(step));
    if (this.notes.restore(step.id, () => this.startCall(live, index, target))) return;
    // The peer cluster sets the grants and limits of its own skills.
    const contract = target.contract
      ? success(target.contract)
      : contractOf(skill.manifest, skill.peer ? NO_TERMS : termsNow(this.args));
    if (!contract.ok) return this.completeCall(live, index, contract);
    const before = this.recordOf(step.id, index);
    const asked =
      skill.peer || target.perform || target.isTool ? undefined : waitOf(skill, input, this.nowMs);
    // A recorded wait keeps its deadline, even if its input is not valid in this release.
    const wait = asked && before?.waitsFor ? success(before.waitsFor) : asked;
    if (wait?.ok === false) return this.completeCall(live, index, wait);
    const call: LiveCall = {
      ...target,
      live,
      runId,
      seed: this.record.started.seed,
      tenant,
      step,
      contract: contract.value,
      call: index,
      trace: this.args.context,
      attempt: before?.attempt ?? 0,
      startWallMs: before?.startWallMs ?? 0,
      ...(sortsKeys(this.record.started.behaviour) && { sortsKeys: true }),
    };
    if (skill.manifest.workflow) this.children.start(call);
    else if (wait) this.waitFor(call, wait.value, !before?.waitsFor);
    else if (before) this.#resume(call, before);
    else this.#attempt(call);
  }

  /** Resumes a call from its recorded state. */
  #resume(call: LiveCall, before: CallRecord): void {
    if (call.skill.peer && before.state !== 'retrying') return this.#forwarding.poll(call);
    switch (before.state) {
      case 'waiting':
        return before.waitsFor?.kind === 'tool' ? this.#schedule(call) : this.checkApproval(call);
      case 'checking':
        return resumeVerification(this, call, () => {
          if (!this.#endIfCancelled(call)) this.#attempt(call);
        });
      case 'running':
        if (before.delivery && isConnected(call))
          return this.#connected?.recover(call, before.delivery);
        if (isLong(call.step) && this.args.longTools.has(call))
          return void this.#scheduled.push(call);
        return this.#cutOff(call, interruptedExecution(call));
      default:
        if (!this.#awaitsHost(call, false)) this.#backoffs.resume(call);
    }
  }

  completeCall(live: LiveStep, index: number, result: Result<Json>): void {
    live.interruptWait = undefined;
    const approval = awaitedApproval(this.recordOf(live.step.id, index));
    if (approval)
      this.after(withdrawApproval(approval, this.args.approvals, this.system), () => undefined);
    this.#driver.completeCall(live, index, result);
  }

  /**
   * Reserves budget for an attempt and records its start. The skill is called once that is durable.
   */
  #attempt(call: LiveCall): void {
    if (this.isResting) return;
    const go = (granted: Result<Granted>): void => this.#begin(call, granted);
    const reservation = { call: nameOf(call, call.attempt + 1), go };
    // A tool is charged no CPU time, and other calls would wait for days for what it has reserved.
    const wanted = { attempts: 1, cpuMs: isLong(call.step) ? 0 : call.contract.resources.cpuMs };
    if (call.skill.peer) this.budget.reserveAll(reservation);
    else this.budget.reserve({ ...reservation, wanted });
  }

  #begin(before: LiveCall, granted: Result<Granted>): void {
    // The next incarnation starts the attempt.
    if (this.isResting) return;
    const error = this.whyStopped() ?? (granted.ok ? undefined : granted.error);
    if (error) return this.cannotStart(before, error);
    const trace = this.notes.omits(before) ? undefined : this.args.context;
    const call = nextAttempt({ ...before, trace }, granted, this.nowMs);
    this.emit(startOfAttempt(call, granted.ok ? granted.value : {}));
    if (call.skill.peer) this.#forwarding.poll(call);
    else this.#schedule(call);
  }

  /** Executes an attempt once this turn's events are durable. */
  #schedule(call: LiveCall): void {
    if (isConnected(call)) this.#connected?.dispatch(call);
    else if (!call.embedded) this.#scheduled.push(call);
    else this.#limited.admit(call, call.embedded, (admitted) => this.#scheduled.push(admitted));
  }

  /** Returns whether a host's limits have delayed a call, which then resumes when its turn comes. */
  #awaitsHost(call: LiveCall, isNew: boolean): boolean {
    return this.#limited.awaitHost(call, isNew, () => this.#afterBackoff(call));
  }

  /**
   * Settles when this turn's events are durable.
   * Returns an error if the call must not be made.
   */
  async beforeEffect(call: LiveCall): Promise<SkeinError | undefined> {
    // Lets the current turn end first.
    await undefined;
    const unsaved = this.notes.omits(call) && (await this.notes.save(call));
    if (unsaved) return unsaved;
    const refused = await (hasSideEffects(call.skill)
      ? durableBeforeEffect(call, this.#written, this.#ctx.clock)
      : this.#written);
    return refused ?? this.#ending();
  }

  /**
   * Handles a call that cannot start: it fails, or the run pauses until an operator grants more
   * budget.
   */
  cannotStart({ live, call }: LiveCall, error: SkeinError): void {
    const isPause = error.code === 'BUDGET_EXCEEDED' && this.budget.pausesWhenSpent;
    if (!isPause) this.completeCall(live, call, { ok: false, error });
    else if (!this.isResting) this.pause('its budget', { spent: error });
  }

  onAttemptDone(call: LiveCall, answer: Execution | SkeinError): void {
    this.#onAnswer(call, answer);
    this.budget.settle(nameOf(call, call.attempt));
  }

  #onAnswer(call: LiveCall, answer: Execution | SkeinError): void {
    if ('result' in answer) {
      const { result } = answer;
      if (result.ok) return this.#succeeded(call, answer, result.value);
      if (result.error === DETACHED.error) return;
      if (isOwnHalt(result.error)) return this.interrupt(result.error);
      const isHeld = result.error.code === 'APPROVAL_REQUIRED' && mayWait(call, answer);
      if (isHeld && this.args.approvals) return this.#awaitApproval(call, answer, result.error);
      if (result.error.code === 'THREAD_LOST') return this.#cutOff(call, answer);
      return this.#failedAsRecorded(call, answer);
    }
    // The attempt's start was not recorded, so it never ran.
    this.record.attempts--;
    this.completeCall(call.live, call.call, { ok: false, error: answer });
  }

  /** Resumes an attempt that was lost with its thread or its node, if it has recorded its effects. */
  #cutOff(call: LiveCall, execution: Execution): void {
    const record = this.recordOf(call.step.id, call.call);
    const isStopped = (): boolean => isUnwanted(call, this);
    if (!mayRecover(call, record) || isStopped()) return this.#failedAsRecorded(call, execution);
    if (this.isResting) return;
    this.after(loadCheckpoints(this, record), (resumes) => {
      if (!resumes.ok) return this.interrupt(resumes.error);
      if (!resumes.value || isStopped()) return this.#failedAsRecorded(call, execution);
      this.emit({ type: 'attempt.recovered', ...placeOf(call) });
      this.#schedule({ ...call, resumes: resumes.value });
    });
  }

  /** Makes the next attempt of a call, or resumes the one that an outage has delayed. */
  #afterBackoff(call: LiveCall): void {
    const record = this.recordOf(call.step.id, call.call);
    if (!record?.isDelayed) return this.#attempt(call);
    this.after(loadCheckpoints(this, record), (resumes) => {
      if (!resumes.ok) return this.interrupt(resumes.error);
      if (this.isResting || (isOnce(call.skill) && this.#endIfCancelled(call))) return;
      const error = this.whyStopped(isOnce(call.skill));
      if (error) return this.completeCall(call.live, call.call, { ok: false, error });
      this.emit({ type: 'attempt.recovered', ...placeOf(call) });
      if (!resumes.value) return this.#failed(call, interruptedExecution(call), true);
      const hasProgress = resumes.value.effects.length > 0;
      this.#schedule({ ...call, resumes: hasProgress ? resumes.value : undefined });
    });
  }

  /** A lost attempt cannot report its side effects, so the event history decides. */
  #failedAsRecorded(call: LiveCall, execution: Execution): void {
    const delayed = delayOf(this, call, execution);
    if (delayed) {
      this.emit(delayed);
      if (!this.#awaitsHost(call, true)) this.#backoffs.start(call, delayed.retryInMs);
      return;
    }
    const { hasReached = true } = this.recordOf(call.step.id, call.call) ?? {};
    const hasCalled = hasReached || execution.usage.hostCalls > 0;
    this.#failed(call, execution, hasCalled && !hasSentNothing(execution.tape));
  }

  #succeeded(call: LiveCall, execution: Execution, value: Json): void {
    const { step, skill, attempt, live } = call;
    const output = this.args.log.store(value);
    this.emit({
      type: 'attempt.succeeded',
      step: step.id,
      call: call.call,
      attempt,
      ...packageOf(skill),
      ...executionDetails(execution),
      output,
      ...storeReplayData(execution, step, this.args.log),
    });
    // The run continues from the queue when there is memory for it again.
    if (this.args.lease.isCrowdedOut) this.rest();
    if (replicasOf(step)) verifyCall(this, call, execution);
    else this.completeCall(live, call.call, success(value));
  }

  /** `hasReachedOutside`: the attempt may have caused a side effect. */
  #failed(made: LiveCall, execution: Execution, hasReachedOutside: boolean): void {
    const { result, thread, usage } = execution;
    if (result.ok) return;
    const call = made.afterFailure?.(made, result.error) ?? made;
    const { step, skill, attempt, live } = call;
    const error = classifyFailure(result.error, call, this.budget, hasReachedOutside);
    const before = this.recordOf(step.id, call.call) ?? {};
    const terms = { system: this.#ctx.system, args: this.args, budget: this.budget };
    // A cancelled call is repeated only if it was cut off, to learn whether it took effect.
    const wasLost = call.isTool && (this.recordOf(step.id, call.call)?.lost ?? 0) > 0;
    const mayCancel = !(isLost(error) || wasLost) || isLong(step);
    const decision: RetryDecision =
      live.cancellation && mayCancel
        ? { retryInMs: null }
        : decideRetry(call, error, before, terms);
    const { retryInMs, pausedBy, instead, ...by } = decision;
    const place = { step: step.id, call: call.call, attempt, ...packageOf(skill), thread };
    const isOmitted = retryInMs !== null && this.notes.omits(call);
    const tape = isOmitted ? {} : storeReplayData(execution, step, this.args.log);
    this.notes.beforeFailure(call);
    this.emit({ type: 'attempt.failed', ...place, usage, error, retryInMs, ...tape, ...by });
    // The call is retried when the run is resumed.
    if (pausedBy) return this.isResting ? undefined : this.pause(pausedBy, { spent: error });
    if (instead !== undefined) return this.#completeWith(call, this.args.log.store(instead), by);
    if (retryInMs === null) return this.completeCall(live, call.call, { ok: false, error });
    this.#backoffs.start(call, retryInMs);
  }

  #endIfCancelled({ live, call }: LiveCall): boolean {
    if (live.cancellation) this.completeCall(live, call, { ok: false, error: live.cancellation });
    return live.cancellation !== undefined;
  }

  // --- waiting

  /** Makes a call wait for a time, a signal or a peer cluster. */
  waitFor(call: LiveCall, wait: Wait, isNew: boolean): void {
    const { step, call: index } = call;
    if (isNew) this.emit({ type: 'step.paused', step: step.id, call: index, wait });
    const leftMs = (wait.untilMs ?? Number.POSITIVE_INFINITY) - this.nowMs;
    const [signal] = wait.kind === 'signal' ? (this.record.signals.get(wait.name) ?? []) : [];
    if (signal || (leftMs <= 0 && wait.kind === 'time')) {
      this.#completeWith(call, signal ?? { value: null });
    } else if (leftMs <= 0 && wait.kind === 'peer') {
      this.#forwarding.poll(call);
    } else if (leftMs <= 0) {
      const name = wait.kind === 'signal' ? wait.name : '';
      const missed = failure('SIGNAL_MISSED', { step: step.id, signal: name });
      this.completeCall(call.live, index, missed);
    } else if (leftMs < SUSPEND_MIN_MS) {
      this.#pending++;
      const again = (): void => this.waitFor(call, wait, false);
      this.#ctx.after(`wait ${step.id}/${index}`, leftMs, 'settled', again);
    } else {
      this.#waitingCalls.add(() => this.waitFor(call, wait, false));
      const lookInMs = Math.min(leftMs, wait.untilMs === null ? ATTEMPT_MS : CLOCK_CHECK_MS);
      this.#ctx.after(`wait ${step.id}/${index}`, lookInMs, 'lookAgain');
    }
  }

  /**
   * Completes a call with a supplied output. The event is emitted immediately, so that only one
   * step consumes a signal.
   */
  #completeWith(
    { step, skill, live, call, attempt }: LiveCall,
    output: StoredValue,
    by = {},
  ): void {
    const place = { step, call, skill: skill.manifest.name };
    this.emit({ ...suppliedOutput(place, attempt, output), ...by });
    this.after(this.args.log.load(output), (value) =>
      !value.ok && isOutage(value.error)
        ? this.interrupt(value.error)
        : this.completeCall(live, call, value),
    );
  }

  /** Checks all waiting calls, because a timer has fired or a signal has arrived. */
  checkWaits(): void {
    const paused = [...this.#waitingCalls];
    this.#waitingCalls.clear();
    for (const look of paused) look();
  }

  // --- approvals

  /** Makes a call wait for approval. The skill does not keep running in the meantime. */
  #awaitApproval(call: LiveCall, execution: Execution, error: SkeinError): void {
    const { approval, action, risk, expiresAtMs } = (error as SkeinError<'APPROVAL_REQUIRED'>)
      .details;
    const place = { step: call.step.id, call: call.call };
    const held = { approval, action, risk, expiresAtMs, usage: execution.usage };
    this.emit({ type: 'step.waiting', ...place, ...held, ...storeHeld(call, execution, this.log) });
    this.checkApproval(call);
  }

  checkApproval(call: LiveCall): void {
    if (this.#endIfCancelled(call)) return;
    call.live.interruptWait = () => this.#endIfCancelled(call);
    const approval = this.#approvalOf(call);
    const decision = decisionOn(approval, this.args.approvals, this.#ctx.system);
    this.after(decision, (decided) => this.#decided(call, decided));
  }

  #approvalOf({ step, call }: LiveCall): string {
    const { waitsFor } = this.recordOf(step.id, call) ?? {};
    return waitsFor?.kind === 'approval' ? waitsFor.approval : '';
  }

  #decided(call: LiveCall, decision: Result<'go' | 'wait'>): void {
    const { step, call: index, live } = call;
    const stopped = live.cancellation ?? this.whyStopped();
    if (stopped) return this.completeCall(live, index, { ok: false, error: stopped });
    if (!decision.ok && isOutage(decision.error)) return this.interrupt(decision.error);
    if (!decision.ok)
      return this.#failed(call, failedWith(decision.error, invocationOf(call)), false);
    if (decision.value === 'wait')
      return this.#ctx.after(`look ${step.id}/${index}`, APPROVAL_POLL_MS, 'look', call);
    live.interruptWait = undefined;
    this.after(loadHeld(this, this.recordOf(step.id, index)), (held) => {
      if (!held.ok) return this.interrupt(held.error);
      const error = live.cancellation ?? this.whyStopped();
      if (error) return this.completeCall(live, index, { ok: false, error });
      const approval = this.#approvalOf(call);
      this.emit({ type: 'step.resumed', step: step.id, call: index, approval });
      this.#schedule({ ...call, resumes: held.value });
    });
  }

  // --- stopping

  whyStopped(isNew = false): SkeinError | undefined {
    const isLast = isNew && isResolvingOpenCalls(this.args.plan, this.record);
    const isStopped = isLast || (this.record.failed ?? this.#outcome);
    return isStopped && skeinError('RUN_CANCELLED', { reason: 'another step failed' });
  }

  /** The run may have finished since the call was scheduled. */
  #ending(): SkeinError | undefined {
    return this.#outcome && RUN_STOPPED;
  }

  // --- event history

  #started(): RunRecord {
    const started = runStarted(this.args, this.#ctx.system);
    this.#events.push(started);
    return newRecord(started, this.nowMs);
  }

  recordOf(step: string, call: number): CallRecord | undefined {
    return this.record.steps.get(step)?.called.get(call);
  }

  emit(event: RunEvent): void {
    this.stream.before(event);
    applyEvent(this.record, event, this.nowMs);
    if (!this.notes.withholds(event)) this.addToHistory(event);
    const { countAttempt, tenant } = this.args;
    // A supplied output, such as that of a child, has no hash and was no attempt.
    if (event.type === 'attempt.succeeded' && event.outputHash !== '')
      countAttempt?.(tenant, event.skill, event.usage.wallMs);
    else if (event.type === 'attempt.failed' && !event.isChild)
      countAttempt?.(tenant, event.skill, event.usage.wallMs, event.error);
  }

  addToHistory(event: RunEvent): void {
    const metered = this.#codeCpuMs > 0 && withCodeCpu(event, this.#codeCpuMs);
    if (metered) this.#codeCpuMs = 0;
    this.#events.push(metered || event);
  }

  addCodeCpu(cpuMs: number): void {
    this.#codeCpuMs += cpuMs;
  }

  /** Handles the result of `work` in a turn of its own. */
  after<T>(work: Promise<T>, act: (value: T) => void): void {
    this.#pending++;
    const next = work.then(
      (value) => () => act(value),
      // This is a bug in Skein.
      (thrown) => () => this.end({ error: errorOf(thrown) }),
    );
    this.#ctx.pipeToSelf(next, 'settled');
  }

  async durable(): Promise<SkeinError | undefined> {
    // Lets the current turn end first.
    await undefined;
    // The turn that interrupts a run is not written.
    return this.isOver && this.#events.length > 0 ? RUN_STOPPED : this.#written;
  }

  wakeIn(name: string, delayMs: number): void {
    this.#ctx.after(name, Math.min(delayMs, ATTEMPT_MS), 'lookAgain');
  }

  writeAside(record: () => void): Promise<SkeinError | undefined> {
    if (this.isOver || this.#isParked) return Promise.resolve(RUN_STOPPED);
    record();
    return this.#append();
  }

  halt(error: SkeinError): void {
    this.system.tell(this.#ctx.self, 'halt', error);
  }

  /** Passes on a part of a response that is still arriving. */
  receive(attempt: OfAttempt, part: ResponsePart): Demand | undefined {
    let demand: Demand | undefined;
    this.turn(() => {
      demand = this.#driver.receive?.(attempt, part);
    }, false);
    return demand;
  }

  #append(): Promise<SkeinError | undefined> {
    if (this.#events.length > 0) {
      this.#written = this.log.appendTurn(this.#events.splice(0));
      this.#pacing.watchWrite(this.#written);
    }
    return this.#written;
  }

  #write(): void {
    const mayPark = this.isWaiting && (this.isResting || !this.#driver.keepsAwake);
    const nextCheck = { untilMs: this.children.nextCheckMs };
    const nextTimer = { untilMs: this.#driver.nextTimerMs ?? null };
    const nextWakeMs =
      this.#driver.queuedUntilMs ??
      earliest(mayPark ? [...waitsIn(this.record), nextCheck, nextTimer] : []);
    const wakeAtMs = earliest([
      { untilMs: nextWakeMs },
      { untilMs: startDeadlineOf(this.record) ?? null },
    ]);
    if (mayPark) this.notes.release();
    if (mayPark && !this.isResting) {
      this.#driver.suspend?.();
      const code = missingActorCodeIn(this.record) ? 'TOOL_MISSING' : this.#waits.code;
      this.emit({ type: 'run.parked', wakeAtMs, ...(code && { code }) });
    }
    this.#isParked = mayPark;
    const begun = this.#scheduled;
    this.#scheduled = [];
    const { pool, lease } = this.args;
    const [system, outcome] = [this.#ctx.system, this.#outcome];
    const written = this.#append();
    if (outcome) {
      for (const { permit } of begun) permit?.release();
      const isOver = this.record.outcome !== undefined;
      const end: RunEnd = isOver ? { kind: 'over', outcome } : { kind: 'undo' };
      void written.then((writeError) => this.#finish(end, writeError));
      return this.#ctx.stop();
    }
    for (const call of begun) {
      const link = { run: this.#ctx.self, isOmitted: this.notes.omits(call) };
      const invocation = linkedInvocation(call, this, link);
      const send = async (): Promise<Execution | SkeinError> =>
        this.isOver
          ? RUN_STOPPED
          : execute(call, invocation, { system, pool }, this.budget.callLeftMs);
      const prepared = this.#driver.prepareAttempt?.(call);
      const answer = async (): Promise<Execution | SkeinError> => {
        const refused = (prepared && (await prepared)) ?? (await this.beforeEffect(call));
        if (refused) call.permit?.release();
        return refused ?? call.perform?.(call) ?? lease.callPool(send);
      };
      this.after(answer(), (execution) => this.onAttemptDone(call, execution));
    }
    if (!mayPark) return this.#pacing.endTurn(written, this.#driver.isComputing);
    const state = { isPaused: this.record.paused !== undefined, isRested: this.isResting };
    void written.then((writeError) =>
      this.#finish({ kind: 'parked', wakeAtMs, ...state }, writeError),
    );
    this.#ctx.stop();
  }

  /** Finishes the run with a failure, or with its output if `failed` is undefined. */
  end(failed: RunFailure | undefined): void {
    if (this.isOver || isCancelDuringUndo(this.record, failed)) return;
    this.record.failed ??= failed;
    const { runId, pool } = this.args;
    if (this.#driver.hasOpenCalls)
      this.#ctx.tell(pool as RefOf<typeof skillPoolActor>, 'giveUp', runId);
    this.#driver.stop?.();
    const outcome = this.#result();
    this.#phase = { kind: 'decided', outcome };
    const undoing = pendingCompensation(this.args.plan, this.record);
    if (undoing) return this.emit({ type: 'run.undoing', ...undoing });
    const recorded: RecordedOutcome = outcome.ok
      ? { ...outcome, value: this.args.log.store(outcome.value as Json) }
      : outcome;
    const isMidway = !outcome.ok && isMidwayFailure(outcome.error, this.record);
    this.emit({ type: 'run.completed', outcome: recorded, ...(isMidway && { isMidway }) });
  }

  #finish(end: RunEnd, writeError: SkeinError | undefined): void {
    this.#forwarding.stop();
    this.stream.close();
    this.notes.close();
    for (const { permit } of this.#scheduled) permit?.release();
    this.#connected?.release(writeError ? 'cut' : end.kind);
    this.#permits.release(writeError ? 'cut' : end.kind);
    this.#driver.release?.();
    if (!writeError && end.kind === 'over') this.args.related.ended(this.record);
    if (!writeError) this.#finished.resolve(end);
    else if (this.args.log.isBegun) this.#finished.resolve({ kind: 'cut', error: writeError });
    else {
      const outcome = { ok: false, error: writeError, ...this.#facts() } as const;
      this.#finished.resolve({ kind: 'over', outcome });
    }
  }

  #facts(): OutcomeFacts {
    const { runId, correlationId } = this.args;
    const { attempts, usage } = this.record;
    return { runId, correlationId, attempts, usage, elapsedMs: Math.max(0, this.budget.workedMs) };
  }

  #result(): StructuredOutcome {
    const failed = finalFailure(this.record);
    const facts = this.#facts();
    if (failed) return { ok: false, ...failed, ...facts };
    return { ...this.#driver.output(), ...facts };
  }
}
