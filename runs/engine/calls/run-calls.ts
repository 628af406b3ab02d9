/** The calls of one incarnation of a run: it starts them, resumes them from the history, and executes their attempts. */
import {
  contractOf,
  type Execution,
  type Granted,
  hasSideEffects,
  isOnce,
  type OfAttempt,
} from '../../../actors/index.ts';
import {
  type Json,
  type Result,
  type SkeinError,
  sortsKeys,
  success,
  type ToolProgress,
} from '../../../contracts/index.ts';
import type { ActorContext } from '../../../kernel/index.ts';
import { type CallRecord, missingActorCodeIn } from '../../history/run-record.ts';
import { codeOf } from '../../workflow/definition.ts';
import { type Wait, waitOf } from '../plans/plan-waits.ts';
import { termsNow } from '../run/run-args.ts';
import {
  type CallControl,
  RUN_STOPPED,
  type RunContext,
  type RunDriver,
} from '../run/run-context.ts';
import type { RunEnd } from '../run/state-machine.ts';
import type { UnwrittenEvents } from '../run/unwritten-events.ts';
import { awaitedApproval, withdrawApproval } from './approval-waits.ts';
import {
  durableBeforeEffect,
  execute,
  interruptedExecution,
  nameOf,
  nextAttempt,
  placeOf,
  attemptStarted as startOfAttempt,
} from './attempt.ts';
import { AttemptResults } from './attempt-results.ts';
import { endIfCancelled } from './call-endings.ts';
import { CallNotes } from './call-notes.ts';
import { CallPermits } from './call-permits.ts';
import { CallWaits } from './call-waits.ts';
import { CallsAwaitingApproval } from './calls-awaiting-approval.ts';
import { Backoffs } from './calls-awaiting-retry.ts';
import { loadCheckpoints } from './checkpoints.ts';
import { ChildCalls } from './child-calls.ts';
import { ConnectedCalls, isConnected } from './connected-calls.ts';
import { LimitedCalls } from './limited-calls.ts';
import { linkedInvocation } from './linked-invocation.ts';
import type { CallTarget, LiveCall, LiveStep } from './live-step.ts';
import type { NotingRun } from './noted-call.ts';
import { Forwarding } from './peer-cluster-calls.ts';
import { TimedWaits } from './timed-waits.ts';
import { resumeVerification } from './verify-call.ts';
import { isLong, refuseLongCall } from './workflow-call-options.ts';

const NO_TERMS = { grants: {}, ceilings: [] };

export class RunCalls implements CallControl {
  readonly children: ChildCalls;
  readonly notes: CallNotes;
  readonly timedWaits: TimedWaits;
  readonly approvals: CallsAwaitingApproval;
  readonly backoffs: Backoffs;
  readonly #run: RunContext;
  readonly #ctx: ActorContext;
  readonly #unwritten: UnwrittenEvents;
  readonly #driverOf: () => RunDriver;
  readonly #results: AttemptResults;
  readonly #waits: CallWaits;
  readonly #permits: CallPermits;
  readonly #limited: LimitedCalls;
  readonly #connected: ConnectedCalls | undefined;
  readonly #forwarding: Forwarding;
  readonly #detach = new AbortController();
  /** The attempts that execute once the events of this turn are durable. */
  #scheduled: LiveCall[] = [];

  constructor(
    run: NotingRun,
    ctx: ActorContext,
    unwritten: UnwrittenEvents,
    driverOf: () => RunDriver,
  ) {
    const { workflow, workflows } = run.args;
    this.#run = run;
    this.#ctx = ctx;
    this.#unwritten = unwritten;
    this.#driverOf = driverOf;
    this.children = new ChildCalls(run);
    this.notes = new CallNotes(run);
    this.timedWaits = new TimedWaits(run, (call) => this.#forwarding.poll(call));
    this.approvals = new CallsAwaitingApproval(run, ctx, {
      schedule: (call) => this.schedule(call),
      onRefused: (call, execution) => this.#results.onFailed(call, execution, false),
    });
    this.backoffs = new Backoffs(run, ctx, (call) => this.#afterBackoff(call));
    this.#results = new AttemptResults(run, this);
    this.#forwarding = new Forwarding(run);
    this.#waits = new CallWaits(run, ctx);
    this.#permits = new CallPermits(run, workflows.limiter);
    this.#limited = new LimitedCalls(run, this.#waits, this.#permits);
    const connected = workflow === undefined ? undefined : workflows.connected;
    this.#connected = connected && new ConnectedCalls(run, connected, this.#waits, this.#permits);
  }

  get detached(): AbortSignal {
    return this.#detach.signal;
  }

  get hasScheduled(): boolean {
    return this.#scheduled.length > 0;
  }

  get awaitsPermit(): boolean {
    return this.#waits.keepsAwake;
  }

  get awaitsRetry(): boolean {
    return this.backoffs.keepsAwake;
  }

  get awaitsChildStart(): boolean {
    return this.children.starts.keepsAwake;
  }

  /** The code of a suspended run whose calls wait. A node that acquires such a run queues its calls again. */
  get waitCode(): CallWaits['code'] {
    return missingActorCodeIn(this.#run.record) ? 'TOOL_MISSING' : this.#waits.code;
  }

  start(live: LiveStep, index: number, target: CallTarget): void {
    const { step } = live;
    const { runId, tenant } = this.#run.args;
    const { skill, input } = target;
    const isRefused = skill.manifest.workflow
      ? step.heartbeatTimeoutMs
      : isLong(step) && !target.isTool;
    if (isRefused) return this.complete(live, index, refuseLongCall(step));
    if (this.notes.restore(step.id, () => this.start(live, index, target))) return;
    // The peer cluster sets the grants and limits of its own skills.
    const contract = target.contract
      ? success(target.contract)
      : contractOf(skill.manifest, skill.peer ? NO_TERMS : termsNow(this.#run.args));
    if (!contract.ok) return this.complete(live, index, contract);
    const before = this.#run.recordOf(step.id, index);
    const asked =
      skill.peer || target.perform || target.isTool
        ? undefined
        : waitOf(skill, input, this.#run.nowMs);
    // A recorded wait keeps its deadline, even if its input is not valid in this release.
    const wait = asked && before?.waitsFor ? success(before.waitsFor) : asked;
    if (wait?.ok === false) return this.complete(live, index, wait);
    const call: LiveCall = {
      ...target,
      live,
      runId,
      seed: this.#run.record.started.seed,
      tenant,
      step,
      contract: contract.value,
      call: index,
      trace: this.#run.args.context,
      attempt: before?.attempt ?? 0,
      startWallMs: before?.startWallMs ?? 0,
      ...(sortsKeys(this.#run.record.started.behaviour) && { sortsKeys: true }),
    };
    if (skill.manifest.workflow) this.children.start(call);
    else if (wait) this.timedWaits.start(call, wait.value, !before?.waitsFor);
    else if (before) this.#resume(call, before);
    else this.#attempt(call);
  }

  /** Resumes a call from its recorded state. */
  #resume(call: LiveCall, before: CallRecord): void {
    if (call.skill.peer && before.state !== 'retrying') return this.#forwarding.poll(call);
    switch (before.state) {
      case 'waiting':
        return before.waitsFor?.kind === 'tool' ? this.schedule(call) : this.approvals.check(call);
      case 'checking':
        return resumeVerification(this.#run, call, () => {
          if (!endIfCancelled(this, call)) this.#attempt(call);
        });
      case 'running':
        if (before.delivery && isConnected(call))
          return this.#connected?.recover(call, before.delivery);
        if (isLong(call.step) && this.#run.args.longTools.has(call))
          return void this.#scheduled.push(call);
        return this.#results.onCutOff(call, interruptedExecution(call));
      default:
        if (!this.awaitsHost(call, false)) this.backoffs.resume(call);
    }
  }

  complete(live: LiveStep, index: number, result: Result<Json>): void {
    live.interruptWait = undefined;
    const approval = awaitedApproval(this.#run.recordOf(live.step.id, index));
    if (approval)
      this.#run.after(
        withdrawApproval(approval, this.#run.args.approvals, this.#run.system),
        () => undefined,
      );
    this.#driverOf().completeCall(live, index, result);
  }

  /**
   * Reserves budget for an attempt and records its start. The skill is called once that is durable.
   */
  #attempt(call: LiveCall): void {
    if (this.#run.isDraining) return;
    const go = (granted: Result<Granted>): void => this.#begin(call, granted);
    const reservation = { call: nameOf(call, call.attempt + 1), go };
    // A tool is charged no CPU time, and other calls would wait for days for what it has reserved.
    const wanted = { attempts: 1, cpuMs: isLong(call.step) ? 0 : call.contract.resources.cpuMs };
    if (call.skill.peer) this.#run.budget.reserveAll(reservation);
    else this.#run.budget.reserve({ ...reservation, wanted });
  }

  #begin(before: LiveCall, granted: Result<Granted>): void {
    // The next incarnation starts the attempt.
    if (this.#run.isDraining) return;
    const error = this.#run.whyStopped() ?? (granted.ok ? undefined : granted.error);
    if (error) return this.cannotStart(before, error);
    const trace = this.notes.omits(before) ? undefined : this.#run.args.context;
    const call = nextAttempt({ ...before, trace }, granted, this.#run.nowMs);
    this.#run.emit(startOfAttempt(call, granted.ok ? granted.value : {}));
    if (call.skill.peer) this.#forwarding.poll(call);
    else this.schedule(call);
  }

  /** Executes an attempt once this turn's events are durable. */
  schedule(call: LiveCall): void {
    if (isConnected(call)) this.#connected?.dispatch(call);
    else if (!call.embedded) this.#scheduled.push(this.withClearance(call));
    else
      this.#limited.admit(call, call.embedded, (admitted) =>
        this.#scheduled.push(this.withClearance(admitted)),
      );
  }

  /** Returns whether a host's limits have delayed a call, which then resumes when its turn comes. */
  awaitsHost(call: LiveCall, isNew: boolean): boolean {
    return this.#limited.awaitHost(call, isNew, () => this.#afterBackoff(call));
  }

  withClearance<Call extends LiveCall>(call: Call): Call {
    if (!call.clear) return call;
    // An attempt that the history omits has no append that could carry its audit record.
    if (this.notes.omits(call) || this.#unwritten.isEmpty) return { ...call, clearance: undefined };
    const { args, log } = this.#run;
    const { tenant, correlationId } = args;
    const carrier = log.carriesAudit ? this.#ctx.self.path : undefined;
    const { grants } = call.contract;
    const clearance = call.clear({ caller: codeOf(args), tenant, correlationId, grants, carrier });
    if (clearance?.record) this.#unwritten.addAudit(clearance.record as unknown as Json);
    return { ...call, clearance };
  }

  async beforeEffect(call: LiveCall): Promise<SkeinError | undefined> {
    const run = this.#run;
    // Lets the current turn end first.
    await undefined;
    const unsaved = this.notes.omits(call) && (await this.notes.save(call));
    if (unsaved) return unsaved;
    const refused = await (hasSideEffects(call.skill)
      ? durableBeforeEffect(call, run.durable(), run.system.clock)
      : run.durable());
    await call.clearance?.written;
    // The run may have stopped since the call was scheduled.
    return refused ?? (run.isOver ? RUN_STOPPED : undefined);
  }

  /**
   * Handles a call that cannot start: it fails, or the run pauses until an operator grants more
   * budget.
   */
  cannotStart({ live, call }: LiveCall, error: SkeinError): void {
    const isPause = error.code === 'BUDGET_EXCEEDED' && this.#run.budget.pausesWhenSpent;
    if (!isPause) this.complete(live, call, { ok: false, error });
    else if (!this.#run.isDraining) this.#run.pause('its budget', { spent: error });
  }

  /** Makes the next attempt of a call, or resumes the one that an outage has delayed. */
  #afterBackoff(call: LiveCall): void {
    const record = this.#run.recordOf(call.step.id, call.call);
    if (!record?.isDelayed) return this.#attempt(call);
    this.#run.after(loadCheckpoints(this.#run, record), (resumes) => {
      if (!resumes.ok) return this.#run.interrupt(resumes.error);
      if (this.#run.isDraining || (isOnce(call.skill) && endIfCancelled(this, call))) return;
      const error = this.#run.whyStopped(isOnce(call.skill));
      if (error) return this.complete(call.live, call.call, { ok: false, error });
      this.#run.emit({ type: 'attempt.recovered', ...placeOf(call) });
      if (!resumes.value) return this.#results.onFailed(call, interruptedExecution(call), true);
      const hasProgress = resumes.value.effects.length > 0;
      this.schedule({ ...call, resumes: hasProgress ? resumes.value : undefined });
    });
  }

  onAttemptDone(call: LiveCall, answer: Execution | SkeinError): void {
    this.#results.onDone(call, answer);
  }

  waitFor(call: LiveCall, wait: Wait): void {
    this.timedWaits.start(call, wait, true);
  }

  setProgress(attempt: OfAttempt, progress: ToolProgress): void {
    this.notes.setProgress(attempt, progress);
  }

  /** Executes the attempts of the turn that has just ended, each once its start is durable. */
  executeScheduled(): void {
    const scheduled = this.#scheduled;
    this.#scheduled = [];
    for (const call of scheduled)
      this.#run.after(this.#execute(call), (answer) => this.onAttemptDone(call, answer));
  }

  /** Forgets the attempts of a run that stops, which never execute. */
  dropScheduled(): void {
    for (const { permit } of this.#scheduled.splice(0)) permit?.release();
  }

  stopPollingPeers(): void {
    this.#forwarding.stop();
  }

  detachLongCalls(): void {
    this.#detach.abort();
  }

  /** Frees what the calls hold, at the end of the incarnation. */
  close(end: RunEnd['kind']): void {
    this.#forwarding.stop();
    this.notes.close();
    this.dropScheduled();
    this.#connected?.release(end);
    this.#permits.release(end);
  }

  async #execute(call: LiveCall): Promise<Execution | SkeinError> {
    const perform = call.perform ?? this.#sender(call);
    const prepared = this.#driverOf().prepareAttempt?.(call);
    if (prepared) await prepared;
    const refused = await this.beforeEffect(call);
    if (refused) call.permit?.release();
    return refused ?? perform(call);
  }

  /** Returns a function that sends an attempt to the skill pool, as soon as that has capacity. */
  #sender(call: LiveCall): () => Promise<Execution | SkeinError> {
    const run = this.#run;
    const { pool, lease } = run.args;
    const link = { run: this.#ctx.self, isOmitted: this.notes.omits(call) };
    const invocation = linkedInvocation(call, run, link);
    const send = async (): Promise<Execution | SkeinError> =>
      run.isOver
        ? RUN_STOPPED
        : execute(call, invocation, { system: run.system, pool }, run.budget.callLeftMs);
    return () => lease.callPool(send);
  }
}
