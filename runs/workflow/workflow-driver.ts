/**
 * Drives a run with workflow code. Results, timers, signals and cancellation become inputs in the
 * order of the event history. The code gets them in activations, one at a time, and the commands that
 * it issues become steps.
 */
import type { OfAttempt } from '../../actors/index.ts';
import {
  isOutage,
  type Json,
  LIMITS,
  logIdsOf,
  PATCHES_MAX,
  type ResponsePart,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  sleep,
  success,
  type WorkflowEnding,
} from '../../contracts/index.ts';
import { type Demand, printable, withSourcePositions } from '../../sandbox/index.ts';
import type { StoredValue } from '../../store/index.ts';
import { isOwnHalt } from '../engine/calls/attempt.ts';
import type { LiveCall, LiveStep } from '../engine/calls/live-step.ts';
import { CLOCK_CHECK_MS, SUSPEND_MIN_MS } from '../engine/plans/plan-waits.ts';
import { type Signalled, termsNow } from '../engine/run/run-args.ts';
import type { RunContext, RunDriver } from '../engine/run/run-context.ts';
import { refuseBeforeUpgrade } from '../engine/run/start-deadline.ts';
import { heapBytesOf } from '../engine/scheduling/run-memory.ts';
import { onServingCode } from '../engine/start/serving-code.ts';
import { RunAdmission } from '../flow/pass-gates.ts';
import { readGates } from '../flow/read-gates.ts';
import { FLOW_SENDER, isGateSignal } from '../history/admission-record.ts';
import type { WorkflowRecord } from '../history/workflow-record.ts';
import { handOverUnread } from '../requests/signal-handover.ts';
import { CallTargets } from './call-targets.ts';
import { isCallbackSignal } from './callbacks.ts';
import { CommandSteps } from './command-steps.ts';
import { codeOf, continuationOf, SUCCESSOR_LABEL } from './definition.ts';
import { resultOfEnding } from './endings.ts';
import { cursorsAfter } from './event-wait-requests.ts';
import { type Command, isReplyLine, readCommand, readLogLine } from './guest-output.ts';
import { LiveResponses } from './live-responses.ts';
import { SealedRun } from './submitted-code-rules.ts';
import { upgraded } from './upgraded-continuation.ts';
import { warn, warnOfHandover, warnOfOptions, warnOfUnread } from './warnings.ts';
import { isInstanceLost, type Progress, WorkflowInstance } from './workflow-instance.ts';
import { recordItems } from './workflow-items.ts';

/** A replay takes time, so a run with this many inputs stays in memory for a moment after each. */
const LINGER_INPUTS = 32;
const LINGER_MS_PER_INPUT = 2;
/** This much data takes as long to replay as a further input. */
const BYTES_PER_INPUT = 4_096;
/** How often an activation is tried in one incarnation of the run. */
const ACTIVATION_TRIES = 6;
const ACTIVATION_RETRY_MS = 100;
/** A run that is handed over waits this long for its code. The other runs of its partition wait with it. */
const HANDOVER_MS = 1_000;

export class WorkflowDriver implements RunDriver {
  readonly #run: RunContext;
  readonly #name: string;
  readonly #history: WorkflowRecord;
  /** Set if the run executes submitted code. */
  readonly #sealed: SealedRun | undefined;
  readonly #targets: CallTargets;
  readonly #steps: CommandSteps;
  readonly #responses: LiveResponses;
  #instance: WorkflowInstance;
  /** Set if the run must pass flow control in this incarnation. */
  readonly #admission: RunAdmission | undefined;
  /** The steps that earlier incarnations left open. */
  #inherited: readonly (readonly [id: string, command: Command])[] = [];
  /** The signals that the code waits for. Undefined until it is known to have handled its inputs. */
  #awaited: readonly string[] | undefined;
  #unread: readonly string[];
  #handedOver: readonly Signalled[] = [];
  #isBusy = false;
  /** Ends the current wait for the sandbox. */
  #abandon: (() => void) | undefined;
  #hasSentAdmission = false;
  /** Whether the code has handled the inputs with which this incarnation began. */
  #hasCaughtUp = false;
  #lingersUntilMs = 0;
  /** The deadline that the run wakes for, and the monotonic time at which it does. */
  #watched: { readonly untilMs: number; readonly checkAtMs: number } | undefined;
  #output: ReturnType<RunDriver['output']> = success(null);

  constructor(run: RunContext) {
    const { args, record } = run;
    this.#run = run;
    this.#name = args.workflow ?? '';
    this.#history = record.workflow as WorkflowRecord;
    this.#awaited = this.#history.awaited;
    this.#unread = this.#history.unread;
    this.#admission = RunAdmission.of(run);
    this.#targets = new CallTargets(run);
    this.#steps = new CommandSteps(run, this.#targets);
    this.#sealed = codeOf(args).manifest.workflow?.sealed && new SealedRun(run, this.#steps);
    this.#responses = new LiveResponses(run);
    this.#instance = this.#instanceOf(this.#history);
  }

  #instanceOf(workflow: WorkflowRecord): WorkflowInstance {
    const run = this.#run;
    const { args, record } = run;
    return new WorkflowInstance({
      sandbox: args.workflows.sandbox,
      definition: args,
      terms: termsNow(args),
      record: { workflow, steps: record.steps },
      emits: workflow === this.#history && !this.#sealed,
      // A call in flight uses the run's time, whatever the code waits for.
      onQueued: (isQueued) => run.budget.setQueued(isQueued && !this.#steps.hasCallsInFlight),
      onCpu: (cpuMs) => run.addCodeCpu(cpuMs),
      load: (stored, step) => this.#load(stored, step),
    });
  }

  get hasOpenCalls(): boolean {
    return this.#steps.hasCallsInFlight;
  }

  get isComputing(): boolean {
    return this.#isBusy;
  }

  get queuedUntilMs(): number | undefined {
    return this.#admission?.claimsAtMs;
  }

  get nextTimerMs(): number | undefined {
    return this.#steps.nextTimerMs;
  }

  get awaitsTimer(): boolean {
    return (this.#steps.nextTimerMs ?? Infinity) - this.#run.nowMs < SUSPEND_MIN_MS;
  }

  get isCostlyToReplay(): boolean {
    return this.#run.system.clock.monotonicMs() < this.#lingersUntilMs;
  }

  begin(): void {
    if (this.#history.activated === 0) return;
    this.#work(this.#restore(), (restored) => {
      if (!restored.ok) this.#fail(restored.error);
      else if (this.#run.args.staysPaused) this.#steps.followDeliveries(this.#inherited);
    });
  }

  advance(): void {
    const run = this.#run;
    if (!this.#isBusy) this.#rewind();
    if (run.isHandingOver && this.#abandon) run.system.timers.after(HANDOVER_MS, this.#abandon);
    if (run.isDraining || !this.#passFlowControl()) return;
    if (this.#history.continued) return this.#isBusy ? undefined : this.#continue();
    // Inherited steps resume once the code has seen its inputs, because it may cancel them.
    if (this.#isBusy && this.#inherited.length > 0) return;
    if (this.#inherited.length > 0 && this.#mayInherit) {
      this.#steps.inherit(this.#inherited);
      this.#inherited = [];
    }
    this.#sealed?.cancelIfStopped();
    this.#steps.advance();
    // A call that has just failed may stop the run too.
    this.#sealed?.cancelIfStopped();
    if (run.isDraining) return;
    if (!this.#isBusy) this.#signalAdmission();
    if (run.record.admission.stage === 'started') void this.#admission?.confirmStart();
    if (!this.#isBusy && this.#hasWork) this.#activate();
    // A cancellation does not wait for code that is computing.
    const failed = (!this.#isBusy || this.#history.cancellation) && this.#sealed?.failure();
    if (failed) return run.end(failed);
    this.#watchNextTimer();
    const lingerMs = this.#lingersUntilMs - run.system.clock.monotonicMs();
    if (lingerMs > 0 && run.isWaiting) run.wakeIn('linger', lingerMs + 1);
  }

  completeCall(live: LiveStep, _index: number, result: Result<Json>): void {
    this.#steps.complete(live, result);
  }

  receive(attempt: OfAttempt, part: ResponsePart): Demand | undefined {
    return this.#responses.receive(attempt, part);
  }

  prepareAttempt({ step }: LiveCall): Promise<undefined> | undefined {
    const held = this.#responses.hold(step.id);
    if (held) this.#run.wakeIn('rewind', 0);
    return held;
  }

  /** Takes the code back to the start of a response that was cut off, if there is one. */
  #rewind(): void {
    const request = this.#responses.next;
    if (request === undefined) return;
    const find = () => this.#responses.findRewind(request, (history) => this.#instanceOf(history));
    this.#work(this.#withRetries(find), (found) => {
      if (!found.ok) return this.#run.interrupt(found.error);
      this.#responses.release(request);
      if (!found.value) return;
      this.#run.emit(found.value);
      this.#steps.forgetDropped();
      this.#instance.close();
      this.#instance = this.#instanceOf(this.#history);
      this.#awaited = undefined;
    });
  }

  suspend(): void {
    if (!this.#awaited || this.#history.awaited) return;
    const unread = this.#unread.length > 0 ? { unread: this.#unread } : {};
    this.#run.emit({ type: 'workflow.waiting', signals: this.#awaited, ...unread });
  }

  /** A retried run lists its unread signals while it is queued, before its code can report them again. */
  stop(): void {
    const { inputs, activated, continued } = this.#history;
    const late = inputs
      .slice(activated)
      .flatMap(({ cause }) =>
        cause.type === 'run.signalled' && !cause.isUpdate && !this.#handedOver.includes(cause)
          ? cause.name
          : [],
      );
    const unread = [...this.#unread, ...late];
    if (continued) return warnOfUnread(this.#run, unread.filter(isCallbackSignal));
    if (this.#unread.length > 0)
      this.#run.emit({ type: 'workflow.waiting', signals: [], unread: this.#unread });
    warnOfUnread(this.#run, unread);
  }

  output(): ReturnType<RunDriver['output']> {
    return this.#output;
  }

  release(): void {
    void this.#admission?.confirmStart();
    this.#instance.close();
    this.#targets.abort();
    this.#steps.release();
  }

  /** Returns whether the code may execute. */
  #passFlowControl(): boolean {
    const run = this.#run;
    const admission = this.#admission;
    if (!admission || admission.isAdmitted) return true;
    if (this.#isBusy) return false;
    if (admission.needsGates) {
      this.#compute(
        this.#withRetries(() => readGates(run)),
        (gates) => (gates.ok ? admission.setGates(gates.value) : this.#fail(gates.error)),
      );
      return false;
    }
    admission.advance();
    return admission.isAdmitted;
  }

  /** A run that was queued in data format 4 awaits its admission as a signal. */
  #signalAdmission(): void {
    const name = this.#admission && !this.#hasWork && this.#awaited?.find(isGateSignal);
    if (!name || this.#hasSentAdmission) return;
    this.#hasSentAdmission = true;
    this.#run.emit({ type: 'run.signalled', name, by: FLOW_SENDER, value: { value: null } });
  }

  #watchNextTimer(): void {
    const run = this.#run;
    const untilMs = this.#steps.nextTimerMs;
    if (untilMs === undefined) return;
    const nowMs = run.system.clock.monotonicMs();
    const isWatched = untilMs === this.#watched?.untilMs && nowMs + 1 < this.#watched.checkAtMs;
    if (isWatched && !run.isWaiting) return;
    const delayMs = Math.min(Math.max(1, untilMs - run.nowMs), CLOCK_CHECK_MS);
    this.#watched = { untilMs, checkAtMs: nowMs + delayMs };
    run.wakeIn('timer', delayMs);
  }

  /** Signals may never stop arriving, so later inputs hold back no timer or call, unless they cancel the run. */
  get #mayInherit(): boolean {
    if (!this.#hasWork) return true;
    const { inputs, activated } = this.#history;
    const unhandled = inputs.slice(activated);
    return this.#hasCaughtUp && unhandled.every(({ cause }) => cause.type !== 'run.cancelling');
  }

  get #hasWork(): boolean {
    if (this.#sealed?.isStopped) return false;
    return !this.#awaited || this.#history.activated < this.#history.inputs.length;
  }

  /** Awaits one piece of the driver's own work at a time. */
  #work<T>(work: Promise<T>, act: (value: T) => void): void {
    this.#isBusy = true;
    this.#run.after(work, (value) => {
      this.#isBusy = false;
      act(value);
    });
  }

  /**
   * Awaits workflow code, which may be queued behind the backlog of its tenant. The code has no effects, so a run that
   * leaves can abandon it, and its next incarnation executes it again.
   */
  #compute<T extends object>(work: Promise<T>, act: (value: T) => void): void {
    const { promise, resolve, reject } = Promise.withResolvers<T | undefined>();
    work.then(resolve, reject);
    this.#abandon = () => resolve(undefined);
    this.#work(promise, (value) => {
      this.#abandon = undefined;
      if (value) act(value);
    });
  }

  async #restore(): Promise<Result<void>> {
    const { record, log } = this.#run;
    const tools = await log.load(this.#history.tools ?? { value: [] });
    if (!tools.ok) return tools;
    await this.#targets.restoreTools(tools.value as readonly string[]);
    const names = await this.#targets.connected.load();
    if (names?.ok === false) return names;
    const inherited: (readonly [string, Command])[] = [];
    for (const [id, { stored }] of this.#history.commands) {
      if (record.steps.get(id)?.state !== 'running') continue;
      const command = await log.load(stored);
      if (!command.ok) return command;
      inherited.push([id, command.value as unknown as Command]);
    }
    this.#inherited = inherited;
    return success(undefined);
  }

  async #load(stored: StoredValue, step = ''): Promise<Result<Json>> {
    const { outputs } = this.#steps;
    const known = outputs.get(step);
    outputs.delete(step);
    // The instance keeps each input as JSON, for a replay.
    this.#run.args.lease.hold('value' in stored ? heapBytesOf(stored.value) : stored.bytes);
    if ('value' in stored) return success(stored.value);
    if (known !== undefined) return success(known);
    const error = await this.#run.durable();
    return error ? { ok: false, error } : this.#run.log.load(stored);
  }

  #activate(): void {
    const run = this.#run;
    const { inputs, activated } = this.#history;
    const { length } = inputs;
    if (activated < length) {
      const nowMs = Math.max(Math.floor(run.nowMs), inputs[activated - 1]?.nowMs ?? 0);
      const names = activated === 0 ? run.args.workflows.tools.names(run.args.runId) : [];
      const tools = names.length > 0 ? { tools: run.log.store(names) } : {};
      if (activated === 0) this.#targets.knownTools = new Set(names);
      run.emit({ type: 'workflow.activated', inputs: length, nowMs, ...tools });
      if (activated === 0) warnOfOptions(run);
    }
    const advance = () => this.#withRetries(() => this.#instance.advance(length));
    const names = this.#targets.connected.load();
    this.#compute(
      names?.then(async (loaded) => (loaded.ok ? advance() : loaded)) ?? advance(),
      (progress) => (progress.ok ? this.#apply(progress.value) : this.#fail(progress.error)),
    );
  }

  async #withRetries<T>(activate: () => Promise<Result<T>>): Promise<Result<T>> {
    for (let tries = 1; ; tries++) {
      const progress = await activate();
      const isFinal = progress.ok || !progress.error.retryable || progress.error.code === 'HALTED';
      if (isFinal || tries === ACTIVATION_TRIES || this.#run.isDraining) return progress;
      await sleep(this.#run.system.timers, ACTIVATION_RETRY_MS * 2 ** tries);
    }
  }

  /** Only a fault of the code fails the run. After any other, its history is still good. */
  #fail(error: SkeinError): void {
    const run = this.#run;
    const needsOperator = error.code === 'WORKFLOW_DIVERGED' || error.retryable;
    if (isOwnHalt(error) || (isOutage(error) && !isInstanceLost(error))) run.interrupt(error);
    else if (!needsOperator || error.code === 'HALTED') run.end({ error });
    else if (!run.isDraining) run.pause('an error', { spent: error });
  }

  #apply({ commands, logs, items, status }: Progress): void {
    const run = this.#run;
    this.#hasCaughtUp = true;
    for (const line of logs) this.#log(line);
    this.#unread = Object.keys(status.unread ?? {}).map((name) =>
      name.slice(0, 200).toWellFormed(),
    );
    if (!this.#sealed) this.#recordMarkers(status);
    const emitted = recordItems(run, items);
    if (!emitted.ok) return run.end({ error: emitted.error });
    // The timers of a run that ends are left out, unless they count towards the number of a reply.
    const kept = status.ending
      ? commands.slice(0, commands.findLastIndex(isReplyLine) + 1)
      : commands;
    if (this.#history.commands.size + kept.length > LIMITS.workflowEvents) {
      const limit = { limit: LIMITS.workflowEvents, unit: 'calls and timers' };
      return run.end({
        error: skeinError('WORKFLOW_LIMIT_EXCEEDED', { workflow: this.#name, ...limit }),
      });
    }
    for (const line of kept) {
      const read = readCommand(line, this.#name);
      const added = read.ok ? this.#steps.add(read.value) : read;
      if (!added.ok) return run.end({ error: added.error });
    }
    if (status.ending) return this.#handOver(status, status.ending);
    const unwanted = [...status.cancelling, ...(status.aborted ?? [])];
    this.#steps.cancel(status.cancelling);
    this.#steps.cancel(status.aborted ?? [], { bySignal: true });
    this.#steps.leaveBehind(status.leftBehind ?? []);
    this.#awaited = status.signals;
    // Operators see the awaited signals at once. A resumed run must replay to learn what is cancelled.
    if (status.signals.length > 0 && unwanted.length === 0) this.suspend();
    const inputs = this.#history.inputs.length + Math.floor(this.#instance.bytes / BYTES_PER_INPUT);
    const lingerMs = Math.min(SUSPEND_MIN_MS, inputs * LINGER_MS_PER_INPUT);
    if (inputs >= LINGER_INPUTS) this.#lingersUntilMs = run.system.clock.monotonicMs() + lingerMs;
  }

  #recordMarkers({ patches: passed = [], warnings = [] }: Progress['status']): void {
    const known = new Set(this.#history.patches);
    const patches = passed.filter((name) => !known.has(name)).slice(0, PATCHES_MAX - known.size);
    if (patches.length > 0) this.#run.emit({ type: 'workflow.patched', patches });
    for (const message of warnings) warn(this.#run, message);
  }

  #log(json: string): void {
    const line = readLogLine(json);
    if (!line) return;
    const { runId: run, tenant, publish } = this.#run.args;
    const { level, fields } = line;
    const text = withSourcePositions(line.message, codeOf(this.#run.args));
    const message = printable(text, LIMITS.skillLogBytes);
    const own = fields === undefined ? {} : { fields };
    const ids = logIdsOf(this.#run.args);
    this.#run.system.log[level](message, { run, ...ids, tenant, skill: this.#name, ...own });
    publish({ type: 'skill.logged', step: 'workflow', call: 0, level, message, ...own });
  }

  #handOver(status: Progress['status'], ending: WorkflowEnding): void {
    const handover = handOverUnread(this.#run, status);
    if (!handover) return this.#end(ending);
    this.#work(handover, (passed) => {
      if (!passed.ok) return this.#run.interrupt(passed.error);
      this.#handedOver = passed.value.signals;
      this.#unread = this.#unread.filter((name) => passed.value.kept.includes(name));
      warnOfHandover(this.#run, passed.value);
      if (ending.kind !== 'value') {
        const labels = { ...this.#run.record.labels, [SUCCESSOR_LABEL]: passed.value.next };
        this.#run.emit({ type: 'run.labelled', labels });
      }
      this.#end(ending);
    });
  }

  #end(ending: WorkflowEnding): void {
    const run = this.#run;
    const history = this.#history;
    const code = codeOf(run.args);
    if (ending.kind === 'continued' && !this.#sealed) {
      if (history.cancellation) return run.end({ error: history.cancellation });
      const as = run.args.related.newRunId(run.args.runId);
      const input = run.log.store(ending.input);
      const { inputs, activated } = history;
      const late = inputs.slice(activated).map((_, at) => activated + at);
      // Before the upgrade is finalised, no wait has received anything, and older nodes do not know cursors.
      const isEarly = refuseBeforeUpgrade('cursors', run.args.startRules?.format());
      const cursors = isEarly ? undefined : cursorsAfter(run.record, ending.events);
      return run.emit({
        type: 'workflow.continued',
        as,
        input,
        signals: [...ending.signals, ...late],
        ...(ending.upgrade && { upgrade: true }),
        ...(cursors && { cursors }),
      });
    }
    const { step, ...result } = resultOfEnding(ending, this.#name, { code, history });
    if (!result.ok) return run.end({ error: result.error, ...(step && { step }) });
    this.#output = result;
    run.end(undefined);
  }

  #continue(): void {
    this.#work(this.#startContinuation(), (started) => {
      if (!started.ok) return this.#run.interrupt(started.error);
      this.#output = { ...success(null), continuedAs: started.value };
      this.#run.end(undefined);
    });
  }

  async #startContinuation(): Promise<Result<RunId>> {
    const { args } = this.#run;
    const {
      as,
      input: stored,
      signals,
      upgrade,
      cursors,
    } = this.#history.continued as NonNullable<WorkflowRecord['continued']>;
    const error = await this.#run.durable();
    const input = error ? ({ ok: false, error } as const) : await this.#load(stored);
    if (!input.ok) return input;
    const passedOn = [...new Set(signals)].flatMap((position) => {
      const { cause } = this.#history.inputs[position] ?? {};
      return cause?.type === 'run.signalled' && !isCallbackSignal(cause.name) ? [cause] : [];
    });
    const same = continuationOf(args, as, input.value);
    const created = await args.related.create(
      upgrade
        ? await upgraded(same, this.#run)
        : await onServingCode(same, args.lookup.deployments),
      this.#run.record,
      cursors ? [{ type: 'workflow.listening', cursors }, ...passedOn] : passedOn,
    );
    return created.ok ? success(as) : created;
  }
}
