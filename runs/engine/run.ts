import type { Granted, skillPoolActor } from '../../actors/index.ts';
import {
  ATTEMPT_MS,
  contractOf,
  type Execution,
  failedWith,
  hasSideEffects,
  isOnce,
  replicasOf,
} from '../../actors/index.ts';
import {
  errorOf,
  failure,
  type Json,
  type OutcomeFacts,
  type Result,
  type SkeinError,
  type SkillPackage,
  type Step,
  type StructuredOutcome,
  skeinError,
  success,
} from '../../contracts/index.ts';
import type { ActorContext, RefOf } from '../../kernel/index.ts';
import type { StoredValue } from '../../store/index.ts';
import type { RecordedOutcome, RunEvent, RunFailure } from '../history/events.ts';
import type { RunLog } from '../history/run-log.ts';
import {
  applyEvent,
  type CallRecord,
  newRecord,
  type RunRecord,
  waitsIn,
} from '../history/run-record.ts';
import { WaitingSteps } from '../plan/plan-graph.ts';
import { outputOf } from '../plan/references.ts';
import { decisionOn } from './approvals.ts';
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
  reachOf,
  attemptStarted as startOfAttempt,
  storeReplayData,
  suppliedOutput,
} from './attempt.ts';
import {
  finalFailure,
  isCancelDuringUndo,
  isResolvingOpenCalls,
  outputOfStep,
  pendingCompensation,
} from './compensation.ts';
import { Forwarding } from './forwarding.ts';
import { type LiveCall, LiveStep } from './live-step.ts';
import { heldOutputsOf, OutputsOfRun } from './output-memory.ts';
import { classifyFailure, decideRetry } from './retry-policy.ts';
import { type RunArgs, type RunEnd, runStarted, termsNow } from './run-args.ts';
import { RunBudget } from './run-budget.ts';
import type { RunContext } from './run-context.ts';
import { answerToRepeat, type Signal } from './signals.ts';
import { chunksOf, type Item, itemsOf, readItem, readsFiles } from './step-items.ts';
import { verifyCall } from './verify-call.ts';
import { earliest, type Wait, waitOf } from './waits.ts';

/** The polling interval for a call that awaits approval while the run is otherwise active. */
const APPROVAL_POLL_MS = 500;
/** A run is not suspended for a wait shorter than this. */
const SUSPEND_MIN_MS = 2_000;
const NO_TERMS = { grants: {}, ceilings: [] };

/**
 * One incarnation of a run. It makes its decisions in actor turns, and the decisions of a turn are
 * journaled before anything acts on them.
 */
export class Run implements RunContext {
  readonly args: RunArgs;
  readonly #ctx: ActorContext;
  readonly #record: RunRecord;
  readonly log: RunLog;
  readonly budget: RunBudget;
  readonly #outputs: Record<string, Json> = {};
  readonly #waiting: WaitingSteps;
  readonly #live = new Set<LiveStep>();
  readonly #held: OutputsOfRun;
  readonly #forwarding = new Forwarding(this);
  readonly #finished = Promise.withResolvers<RunEnd>();
  #events: RunEvent[] = [];
  #scheduled: LiveCall[] = [];
  /**
   * The number of asynchronous operations that will report back with `settled`. At zero, the run
   * can be suspended.
   */
  #pending = 0;
  /** How many of the pending operations are retry timers. */
  #retries = 0;
  #isResting = false;
  #isInterrupted = false;
  /** The result of the latest append. */
  #written: Promise<SkeinError | undefined> = Promise.resolve(undefined);
  /** The calls that wait for a time or a signal. */
  readonly #waitingCalls = new Set<() => void>();
  #outcome: StructuredOutcome | undefined;

  constructor(args: RunArgs, ctx: ActorContext) {
    const { plan, past } = args;
    this.args = args;
    this.log = args.log;
    this.#ctx = ctx;
    this.#held = new OutputsOfRun(heldOutputsOf(ctx.system));
    this.#record = past?.record ?? this.#started();
    this.budget = new RunBudget(plan, this.#record, ctx.clock);
    this.#waiting = new WaitingSteps(plan.steps);
  }

  get system() {
    return this.#ctx.system;
  }

  get nowMs(): number {
    return this.#ctx.clock.wallMs();
  }

  /**
   * Handles one message. Its events are appended at the end of the turn, and the calls that it
   * scheduled start after that.
   */
  turn(decide: () => void, wasPending = true): void {
    if (wasPending) this.#pending--;
    if (this.#outcome || this.#isInterrupted) return;
    try {
      decide();
      this.#advance();
    } catch (thrown) {
      // This is a bug in Skein. The run fails with it instead of hanging.
      this.end({ error: errorOf(thrown) });
    }
    if (!this.#isInterrupted) this.#write();
  }

  /**
   * Ends this incarnation without finishing the run. The next incarnation resumes from the event
   * history.
   */
  interrupt(error: SkeinError): void {
    this.#isInterrupted = true;
    this.#finish({ kind: 'cut', error }, undefined);
    this.#ctx.stop();
  }

  rest(): void {
    this.#isResting = true;
    this.#forwarding.stop();
  }

  pause(by: string, why?: { readonly spent: SkeinError }): void {
    this.emit({ type: 'run.paused', by, ...why });
    this.rest();
  }

  /** Records a signal unless it is a repeat. Settles as `commit` does. */
  signal(signal: Signal): Promise<SkeinError | undefined> {
    // The first delivery may have timed out for its sender while it was still in the mailbox.
    const repeat = answerToRepeat(this.#record, signal);
    if (repeat) return repeat.ok ? this.#written : Promise.resolve(repeat.error);
    return this.commit(() => {
      this.emit({ type: 'run.signalled', ...signal, value: this.log.store(signal.value) });
      this.checkWaits();
    });
  }

  /** Runs a turn and settles when its events are durable. Returns an error if they are not. */
  commit(decide: () => void): Promise<SkeinError | undefined> {
    if (this.#outcome) return Promise.resolve(this.#ending());
    this.turn(decide, false);
    return this.#written;
  }

  begin(): Promise<RunEnd> {
    const { plan, past } = this.args;
    this.turn(() => {
      if (past) this.emit({ type: 'run.resumed', node: this.#ctx.system.node });
      this.#ctx.after('time', this.budget.leftMs, 'halt', this.budget.outOfTime());
      for (const step of plan.steps) this.#restore(step);
    }, false);
    return this.#finished.promise;
  }

  // --- steps

  /** Restores a step that succeeded in an earlier incarnation. */
  #restore(step: Step): void {
    const { record, values } = this.args.past ?? {};
    const { state, calls = 0 } = record?.steps.get(step.id) ?? {};
    if (state !== 'succeeded') return;
    const output = outputOfStep(step, calls, values?.get(step.id));
    const refused = this.#held.hold(output);
    if (refused) return this.end({ error: refused });
    this.#outputs[step.id] = output;
    this.#waiting.done(step.id);
  }

  #advance(): void {
    while (!this.#outcome && !this.#record.failed) {
      const step = this.#waiting.take();
      if (!step) break;
      this.#open(step);
    }
    // After a failure, the run does not wait for the approvals or signals of its other steps.
    const isIdle = this.#live.size === 0 || (this.#record.failed !== undefined && this.#mayPark());
    if (!this.#outcome && isIdle) this.end(this.#record.failed);
  }

  #open(step: Step): void {
    const { skills, input } = this.args;
    const scope = { input, steps: this.#outputs };
    const live = new LiveStep(step, skills, scope, this.#ctx.clock);
    this.#live.add(live);
    const items = itemsOf(step, scope);
    if (!items.ok || !items.value || !readsFiles(step)) return this.#opened(live, items);
    const files = chunksOf(step, items.value, () => this.#stopped());
    this.after(files, (read) => this.#opened(live, read));
  }

  #opened(live: LiveStep, items: Result<readonly Item[] | undefined>): void {
    const { step } = live;
    if (!items.ok) {
      live.fail(items.error);
      return this.#close(live);
    }
    live.items = items.value;
    const before = this.#record.steps.get(step.id);
    if (!before) this.emit({ type: 'step.started', step: step.id, calls: live.calls });
    else if (before.calls !== live.calls) live.failAsChanged(before.calls);
    this.#fill(live);
  }

  /**
   * Starts as many calls as the step's concurrency limit allows. Each item is read only when its
   * call starts.
   */
  #fill(live: LiveStep): void {
    for (let index = live.take(); index !== undefined; index = live.take())
      this.#beginCall(live, index);
    if (live.isOver) this.#close(live);
  }

  #beginCall(live: LiveStep, index: number): void {
    const { step, items } = live;
    const before = this.recordOf(step.id, index);
    if (before?.state === 'done') {
      const value = this.args.past?.values.get(step.id)?.get(index) ?? null;
      const error = this.#held.hold(value);
      return live.end(index, error ? { ok: false, error } : success(value));
    }
    const error = before?.state === 'failed' ? before.error : this.#stopped(!before);
    if (error) return live.end(index, { ok: false, error });
    const item = items?.[index];
    if (items && readsFiles(step))
      this.after(readItem(item as Item), (read) =>
        read.ok ? this.#callWith(live, index, read.value) : this.completeCall(live, index, read),
      );
    else this.#callWith(live, index, item as Json);
  }

  #callWith(live: LiveStep, index: number, item: Json): void {
    const { step } = live;
    const { runId, tenant, skills } = this.args;
    const wanted = live.targetOf(index, item);
    if (!wanted.ok) return this.completeCall(live, index, wanted);
    const { input, skill: name } = wanted.value;
    const skill = skills.get(name) as SkillPackage;
    // The peer cluster sets the grants and limits of its own skills.
    const contract = contractOf(skill.manifest, skill.peer ? NO_TERMS : termsNow(this.args));
    if (!contract.ok) return this.completeCall(live, index, contract);
    const before = this.recordOf(step.id, index);
    const wait = skill.peer ? undefined : waitOf(skill, input, this.nowMs);
    if (wait?.ok === false) return this.completeCall(live, index, wait);
    const call: LiveCall = {
      live,
      runId,
      tenant,
      step,
      skill,
      contract: contract.value,
      call: index,
      input,
      wanted: name,
      trace: this.args.context,
      attempt: before?.attempt ?? 0,
      startWallMs: before?.startWallMs ?? 0,
    };
    if (wait) this.waitFor(call, before?.waitsFor ?? wait.value, !before?.waitsFor);
    else if (before) this.#resume(call, before);
    else this.#attempt(call);
  }

  /** Resumes a call from its recorded state. */
  #resume(call: LiveCall, before: CallRecord): void {
    if (call.skill.peer && before.state !== 'retrying') return this.#forwarding.poll(call);
    switch (before.state) {
      case 'waiting':
        return this.checkApproval(call);
      case 'checking':
        return verifyCall(this, call);
      case 'running':
        return this.#failed(call, interruptedExecution(call), before.hasReached !== false);
      default:
        return this.#attempt(call);
    }
  }

  completeCall(live: LiveStep, index: number, result: Result<Json>): void {
    const report = result.ok ? undefined : live.failureReportOf(index, result.error);
    const { attempt } = this.recordOf(live.step.id, index) ?? {};
    const place = { step: live.step, call: index };
    if (report)
      this.emit(
        suppliedOutput({ ...place, ...report }, attempt, this.args.log.store(report.value)),
      );
    live.end(index, report ? success(report.value) : result);
    this.#fill(live);
  }

  #close(live: LiveStep): void {
    if (!this.#live.delete(live)) return;
    const { failed, elapsedMs, output } = live;
    const { id: step } = live.step;
    if (failed) return this.emit({ type: 'step.failed', step, ...failed });
    this.emit({ type: 'step.succeeded', step, elapsedMs });
    this.#outputs[step] = output;
    this.#waiting.done(step);
  }

  // --- calls

  /**
   * Reserves budget for an attempt and records its start. The skill is called once that is durable.
   */
  #attempt(call: LiveCall): void {
    if (this.#isResting) return;
    const go = (granted: Result<Granted>): void => this.#begin(call, granted);
    const reservation = { call: nameOf(call, call.attempt + 1), go };
    const wanted = { attempts: 1, cpuMs: call.contract.resources.cpuMs };
    if (call.skill.peer) this.budget.reserveAll(reservation);
    else this.budget.reserve({ ...reservation, wanted });
  }

  #begin(before: LiveCall, granted: Result<Granted>): void {
    // The next incarnation starts the attempt.
    if (this.#isResting) return;
    const error = this.#stopped() ?? (granted.ok ? undefined : granted.error);
    if (error) return this.cannotStart(before, error);
    const call = nextAttempt(before, granted, this.nowMs);
    this.emit(startOfAttempt(call, granted.ok ? granted.value : {}));
    if (call.skill.peer) this.#forwarding.poll(call);
    else this.#scheduled.push(call);
  }

  /**
   * Settles when this turn's events are durable.
   * Returns an error if the call must not be made.
   */
  async beforeEffect(call: LiveCall): Promise<SkeinError | undefined> {
    // Lets the current turn end first.
    await undefined;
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
    else if (!this.#isResting) this.pause('its budget', { spent: error });
  }

  onAttemptDone(call: LiveCall, answer: Execution | SkeinError): void {
    this.#onAnswer(call, answer);
    this.budget.settle(nameOf(call, call.attempt));
  }

  #onAnswer(call: LiveCall, answer: Execution | SkeinError): void {
    if ('result' in answer) {
      const { result } = answer;
      if (result.ok) return this.#succeeded(call, answer, result.value);
      if (isOwnHalt(result.error)) return this.interrupt(result.error);
      const isHeld = result.error.code === 'APPROVAL_REQUIRED' && !isOnce(call.skill);
      if (isHeld && this.args.approvals) return this.#awaitApproval(call, answer, result.error);
      // A lost attempt cannot report its side effects, so the event history decides.
      const { hasReached = true } = this.recordOf(call.step.id, call.call) ?? {};
      return this.#failed(call, answer, hasReached || answer.usage.hostCalls > 0);
    }
    // The attempt's start was not recorded, so it never ran.
    this.#record.attempts--;
    this.completeCall(call.live, call.call, { ok: false, error: answer });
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
    const refused = this.#held.hold(value);
    if (refused) this.completeCall(live, call.call, { ok: false, error: refused });
    else if (replicasOf(step)) verifyCall(this, call, execution);
    else this.completeCall(live, call.call, success(value));
  }

  /** `hasReachedOutside`: the attempt may have caused a side effect. */
  #failed(call: LiveCall, execution: Execution, hasReachedOutside: boolean): void {
    const { step, skill, attempt, live } = call;
    const { result, thread, usage } = execution;
    if (result.ok) return;
    const error = classifyFailure(result.error, call, this.budget, hasReachedOutside);
    const before = this.recordOf(step.id, call.call) ?? {};
    const terms = { system: this.#ctx.system, args: this.args, budget: this.budget };
    const { retryInMs, pausedBy, instead, ...by } = decideRetry(call, error, before, terms);
    const place = { step: step.id, call: call.call, attempt, ...packageOf(skill), thread };
    const tape = storeReplayData(execution, step, this.args.log);
    this.emit({ type: 'attempt.failed', ...place, usage, error, retryInMs, ...tape, ...by });
    // The call is retried when the run is resumed.
    if (pausedBy) return this.#isResting ? undefined : this.pause(pausedBy, { spent: error });
    if (instead !== undefined) return this.#completeWith(call, this.args.log.store(instead), by);
    if (retryInMs === null) return this.completeCall(live, call.call, { ok: false, error });
    this.#pending++;
    this.#retries++;
    const again = (): void => {
      this.#retries--;
      this.#attempt(call);
    };
    this.#ctx.after(`retry ${step.id}/${call.call}`, retryInMs, 'settled', again);
  }

  // --- waiting

  /** Makes a call wait for a time, a signal or a peer cluster. */
  waitFor(call: LiveCall, wait: Wait, isNew: boolean): void {
    const { step, call: index } = call;
    if (isNew) this.emit({ type: 'step.paused', step: step.id, call: index, wait });
    const leftMs = (wait.untilMs ?? Number.POSITIVE_INFINITY) - this.nowMs;
    const [signal] = wait.kind === 'signal' ? (this.#record.signals.get(wait.name) ?? []) : [];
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
      const lookInMs = Math.min(leftMs, ATTEMPT_MS);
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
    this.after(this.args.log.load(output), (value) => this.completeCall(live, call, value));
  }

  /** Checks all waiting calls, because a timer has fired or a signal has arrived. */
  checkWaits(): void {
    const paused = [...this.#waitingCalls];
    this.#waitingCalls.clear();
    for (const look of paused) look();
  }

  // --- approvals

  /** Makes a call wait for approval. The skill does not keep running in the meantime. */
  #awaitApproval(call: LiveCall, { usage }: Execution, error: SkeinError): void {
    const { approval, action, risk, expiresAtMs } = (error as SkeinError<'APPROVAL_REQUIRED'>)
      .details;
    const place = { step: call.step.id, call: call.call };
    const held = { approval, action, risk, expiresAtMs, usage };
    this.emit({ type: 'step.waiting', ...place, ...held });
    this.checkApproval(call);
  }

  checkApproval(call: LiveCall): void {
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
    const stopped = this.#stopped();
    if (stopped) return this.completeCall(live, index, { ok: false, error: stopped });
    if (!decision.ok)
      return this.#failed(call, failedWith(decision.error, invocationOf(call)), false);
    if (decision.value === 'wait')
      return this.#ctx.after(`look ${step.id}/${index}`, APPROVAL_POLL_MS, 'look', call);
    const approval = this.#approvalOf(call);
    this.emit({ type: 'step.resumed', step: step.id, call: index, approval });
    // The call is re-executed with exactly the same request.
    this.#scheduled.push(call);
  }

  // --- stopping

  /** Returns the reason why no new call may start, if there is one. */
  #stopped(isNew = false): SkeinError | undefined {
    const isLast = isNew && isResolvingOpenCalls(this.args.plan, this.#record);
    const isStopped = isLast || (this.#record.failed ?? this.#outcome);
    return isStopped && skeinError('RUN_CANCELLED', { reason: 'another step failed' });
  }

  /** The run may have finished since the call was scheduled. */
  #ending(): SkeinError | undefined {
    return this.#outcome && skeinError('RUN_CANCELLED', { reason: 'the run has finished' });
  }

  // --- event history

  #started(): RunRecord {
    const started = runStarted(this.args, this.#ctx.system.node);
    this.#events.push(started);
    return newRecord(started, this.nowMs);
  }

  recordOf(step: string, call: number): CallRecord | undefined {
    return this.#record.steps.get(step)?.called.get(call);
  }

  emit(event: RunEvent): void {
    applyEvent(this.#record, event, this.nowMs);
    this.#events.push(event);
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

  /** Returns whether the run is only waiting, and so can be suspended. */
  #mayPark(): boolean {
    const retries = this.#isResting ? this.#retries : 0;
    return !this.#outcome && this.#scheduled.length === 0 && this.#pending <= retries;
  }

  #write(): void {
    const mayPark = this.#mayPark();
    const wakeAtMs = earliest(mayPark ? waitsIn(this.#record) : []);
    if (mayPark && !this.#isResting) this.emit({ type: 'run.parked', wakeAtMs });
    const [events, begun] = [this.#events, this.#scheduled];
    this.#events = [];
    this.#scheduled = [];
    const { log, pool } = this.args;
    const [system, outcome] = [this.#ctx.system, this.#outcome];
    if (events.length > 0) this.#written = log.append(events);
    const written = this.#written;
    if (outcome) {
      const isOver = this.#record.outcome !== undefined;
      const end: RunEnd = isOver ? { kind: 'over', outcome } : { kind: 'undo' };
      void written.then((writeError) => this.#finish(end, writeError));
      return this.#ctx.stop();
    }
    for (const call of begun) {
      const purse = { run: this.#ctx.self, call: nameOf(call, call.attempt) };
      const spends = this.budget.boundsCalls(call.step.id) ? { purse } : {};
      const reach = reachOf(call, this.#ctx.self);
      const invocation = { ...invocationOf(call), ...spends, ...reach };
      const { callLeftMs } = this.budget;
      const answer = async (): Promise<Execution | SkeinError> =>
        (await this.beforeEffect(call)) ?? execute(call, invocation, { system, pool }, callLeftMs);
      this.after(answer(), (execution) => this.onAttemptDone(call, execution));
    }
    if (!mayPark) return;
    const state = { isPaused: this.#record.paused !== undefined, isRested: this.#isResting };
    void written.then((writeError) =>
      this.#finish({ kind: 'parked', wakeAtMs, ...state }, writeError),
    );
    this.#ctx.stop();
  }

  /** Finishes the run with a failure, or with its output if `failed` is undefined. */
  end(failed: RunFailure | undefined): void {
    if (this.#outcome || isCancelDuringUndo(this.#record, failed)) return;
    this.#record.failed ??= failed;
    const { runId, pool } = this.args;
    if (this.#live.size > 0) this.#ctx.tell(pool as RefOf<typeof skillPoolActor>, 'giveUp', runId);
    const { step } = this.#record.failed ?? {};
    const because = step === undefined ? 'the run ended' : `step ${step} failed`;
    for (const id of this.#waiting.ids) this.emit({ type: 'step.skipped', step: id, because });
    const outcome = this.#result();
    this.#outcome = outcome;
    const undoing = pendingCompensation(this.args.plan, this.#record);
    if (undoing) return this.emit({ type: 'run.undoing', ...undoing });
    const recorded: RecordedOutcome = outcome.ok
      ? { ...outcome, value: this.args.log.store(outcome.value as Json) }
      : outcome;
    this.emit({ type: 'run.completed', outcome: recorded });
  }

  #finish(end: RunEnd, writeError: SkeinError | undefined): void {
    this.#held.release();
    this.#forwarding.stop();
    if (!writeError) this.#finished.resolve(end);
    else if (this.args.log.isBegun) this.#finished.resolve({ kind: 'cut', error: writeError });
    else {
      const outcome = { ok: false, error: writeError, ...this.#facts() } as const;
      this.#finished.resolve({ kind: 'over', outcome });
    }
  }

  #facts(): OutcomeFacts {
    const { runId, correlationId } = this.args;
    const { attempts, usage } = this.#record;
    return { runId, correlationId, attempts, usage, elapsedMs: Math.max(0, this.budget.workedMs) };
  }

  #result(): StructuredOutcome {
    const failed = finalFailure(this.#record);
    const facts = this.#facts();
    if (failed) return { ok: false, ...failed, ...facts };
    const output = outputOf(this.args.plan, { input: this.args.input, steps: this.#outputs });
    return { ...output, ...facts };
  }
}
