/** Executes the commands of a workflow as steps of its run, from their start or their recorded state. */
import {
  type CallSite,
  failure,
  isOutage,
  type Json,
  LIMITS,
  logIdsOf,
  type Result,
  type SkeinError,
  type SkillPackage,
  skeinError,
  success,
} from '../../contracts/index.ts';
import { callSiteOf } from '../../sandbox/index.ts';
import { callSitesIn } from '../code/call-sites.ts';
import { suppliedOutput } from '../engine/calls/attempt.ts';
import { type CallTarget, LiveStep } from '../engine/calls/live-step.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import type { CommandRoute, WorkflowRecord } from '../history/workflow-record.ts';
import type { CallTargets } from './call-targets.ts';
import { codeOf } from './definition.ts';
import { resultOfReply } from './endings.ts';
import { EventSteps } from './event-steps.ts';
import { isEventWait } from './event-wait-requests.ts';
import {
  type Command,
  type CommandOptions,
  type IssuedCommand,
  optionsOf,
  readReply,
} from './guest-output.ts';
import { HttpSteps, isHttpRequest } from './http-steps.ts';
import { RequestOrder } from './request-order.ts';
import { TimerQueue } from './timer-queue.ts';
import { warn } from './warnings.ts';

interface OpenStep {
  readonly seq: number;
  via: CommandRoute;
  readonly command: Command;
  readonly options: Result<CommandOptions>;
  readonly live: LiveStep;
}

const DATE_MS_MAX = 8.64e15;
const NO_SKILLS: ReadonlyMap<string, SkillPackage> = new Map();
/** The code must not take what its node lacks, perhaps only since a restart, for a failure of the call. */
const LACKS_OF_NODE: Readonly<Record<string, string>> = {
  TOOL_MISSING: 'a missing tool',
  PUBLIC_URL_MISSING: 'a missing public URL',
};
const CANCELLED = skeinError('RUN_CANCELLED', { reason: 'its workflow no longer needs it' });

/** Returns a step ID such as `charge-3`. The sequence number makes it unique. */
function stepIdOf(target: string, seq: number): string {
  const name = target.replace(/@.*|\.m?[jt]s$/, '').replace(/[^\w-]+/g, '_');
  return `${name.replace(/^[^A-Za-z]+/, '').slice(0, 50) || 'call'}-${seq}`;
}

export class CommandSteps {
  /** The outputs of steps that the code has not been given yet. */
  readonly outputs = new Map<string, Json>();
  readonly #run: RunContext;
  readonly #history: WorkflowRecord;
  readonly #targets: CallTargets;
  readonly #http: HttpSteps;
  readonly #events: EventSteps;
  readonly #order: RequestOrder;
  readonly #open = new Map<number, OpenStep>();
  /** The steps that have not been started in this incarnation. */
  readonly #queued = new Set<OpenStep>();
  readonly #inFlight = new Set<OpenStep>();
  readonly #retriedFetches = new Set<OpenStep>();
  readonly #timers = new TimerQueue<OpenStep>();
  /** Tells for each cancelled command whether the code has aborted its signal. */
  readonly #cancelled = new Map<number, boolean>();
  readonly #siteOf: (callers: string) => CallSite | undefined;

  constructor(run: RunContext, targets: CallTargets) {
    this.#run = run;
    this.#history = run.record.workflow as WorkflowRecord;
    this.#targets = targets;
    this.#http = new HttpSteps(run);
    this.#events = new EventSteps(run, (live, result) => this.complete(live, result));
    this.#order = new RequestOrder(run.record);
    const code = codeOf(run.args);
    this.#siteOf = code.manifest.workflow?.sealed
      ? callSitesIn(run.args.input)
      : (callers) => callSiteOf(code, callers);
  }

  /** Whether a call is queued or in flight. Timers and children are not calls. */
  get hasOpenCalls(): boolean {
    return this.#queued.size > 0 || this.#inFlight.size > 0;
  }

  get hasCallsInFlight(): boolean {
    return this.#inFlight.size > 0;
  }

  /** The deadline of the next timer. */
  get nextTimerMs(): number | undefined {
    return this.#nextTimer?.untilMs;
  }

  /** Timers wait for a retried `fetch`, whose timeout would otherwise abort it as soon as it is sent. */
  get #nextTimer(): TimerQueue<OpenStep>['next'] {
    for (const { live } of this.#retriedFetches)
      if (this.#run.recordOf(live.step.id, 0)?.state !== 'waiting') return undefined;
    return this.#timers.next;
  }

  /** Records a new command as a step. Fails with SKILL_OUTPUT_INVALID. */
  add(issued: IssuedCommand): Result<void> {
    if (issued.command.kind === 'reply') return this.#addReply(issued);
    this.#enqueue(this.#record(issued), issued.command);
    return success(undefined);
  }

  /** A reply has nothing to execute. The sender of the update reads it from the history. */
  #addReply({ command, digest }: IssuedCommand): Result<void> {
    const { args } = this.#run;
    const { workflow = '' } = args;
    const reply = readReply(command, workflow);
    if (!reply.ok) return reply;
    const { update, ending } = reply.value;
    const result = resultOfReply(
      ending,
      { workflow, update: command.target },
      { code: codeOf(args), history: this.#history },
    );
    const answered = { ...command, options: result as unknown as Json };
    const step = this.#record(
      { command: answered, digest, callers: '' },
      { update, ...(!result.ok && { code: result.error.code }) },
    );
    this.#run.emit({ type: 'step.succeeded', step, elapsedMs: 0 });
    return success(undefined);
  }

  /** Returns the ID of the new step. */
  #record(
    { command, digest, callers }: IssuedCommand,
    reply?: { readonly update: string; readonly code?: string },
  ): string {
    const seq = this.#history.commands.size + 1;
    const { target } = command;
    const step = stepIdOf(target, seq);
    const via = this.#targets.routeOf(command);
    const stored = this.#run.log.store(command as unknown as Json);
    const site = this.#siteOf(callers);
    const isKnown = site && this.#history.lines.get(site.at) === site.line;
    this.#run.emit({
      type: 'step.started',
      step,
      calls: 1,
      command: { via, target, digest, stored, ...reply, ...(isKnown ? { at: site.at } : site) },
    });
    return step;
  }

  /** Queues the steps that earlier incarnations left open, ahead of those that were added since. */
  inherit(steps: readonly (readonly [id: string, command: Command])[]): void {
    const later = [...this.#queued];
    this.#queued.clear();
    for (const [id, command] of steps) {
      this.#reroute(id, command);
      this.#enqueue(id, command);
    }
    for (const step of later) this.#queued.add(step);
  }

  /** Resumes only the steps that a replica is executing. */
  followDeliveries(steps: readonly (readonly [id: string, command: Command])[]): void {
    this.inherit(steps.filter(([id]) => this.#run.recordOf(id, 0)?.delivery));
    for (const step of this.#queued) {
      this.#queued.delete(step);
      this.#inFlight.add(step);
      this.#start(step);
    }
  }

  /** An unknown name is recorded as a skill. By now it may have turned out to be a tool or a workflow. */
  #reroute(step: string, command: Command): void {
    if (this.#history.commands.get(step)?.via !== 'skill' || this.#run.recordOf(step, 0)) return;
    const via = this.#targets.routeOf(command);
    if (via !== 'skill') this.#run.emit({ type: 'workflow.routed', step, via });
  }

  /** Queues a recorded step that has not ended. */
  #enqueue(id: string, command: Command): void {
    const { seq = 0, via = 'skill' } = this.#history.commands.get(id) ?? {};
    const options = optionsOf(command, via === 'workflow');
    const {
      detached: _,
      inheritLabels: ___,
      withoutInput: __,
      fetch,
      ...settings
    } = options.ok ? options.value : {};
    const step = { id, skill: command.target, ...settings };
    const live = new LiveStep(step, NO_SKILLS, { input: null, steps: {} }, this.#run.system.clock);
    const open = { seq, via, command, options, live };
    if (this.#cancelled.has(seq)) this.#markCancelled(open);
    this.#open.set(seq, open);
    if (fetch && this.#http.isRetried(id)) this.#retriedFetches.add(open);
    if (via === 'timer') this.#addTimer(open);
    else this.#queued.add(open);
    if (via === 'workflow' && options.ok) this.#applyChildOptions(open, options.value);
  }

  /** The timeout of a child includes the time for which it is queued, and starts again with a retry. */
  #applyChildOptions(step: OpenStep, { timeoutMs, retry, detached }: CommandOptions): void {
    const { record } = this.#run;
    const { target } = step.command;
    if (retry)
      warn(
        this.#run,
        `the option retry has no effect on the child ${target}; retry its calls, or loop around it`,
      );
    if (timeoutMs === undefined) return;
    if (detached)
      return warn(this.#run, `the option timeout has no effect on the detached child ${target}`);
    if (this.#history.behaviour.engine === 1 && step.command.kind === 'call') return;
    const { startedAtMs = 0 } = record.steps.get(step.live.step.id) ?? {};
    const untilMs = Math.ceil(Math.max(startedAtMs, record.retriedAtMs ?? 0) + timeoutMs);
    this.#timers.add(step, Math.min(untilMs, DATE_MS_MAX));
  }

  #expire(step: OpenStep): void {
    const { live, via, command } = step;
    if (via === 'timer') {
      this.#run.emit(
        suppliedOutput({ step: live.step, call: 0, skill: 'sleep' }, 1, { value: null }),
      );
      return this.complete(live, success(null));
    }
    this.#timers.remove(step);
    if (isEventWait(command)) return this.#events.expire(live);
    if (live.cancellation) return;
    live.cancellation = skeinError('TOOL_TIMEOUT', {
      tool: `the child ${command.target}`,
      timeoutMs: live.step.timeoutMs ?? 0,
    });
    live.interruptWait?.();
  }

  /** Ends the waits of steps whose results the code no longer wants. An attempt in flight finishes. */
  cancel(seqs: readonly number[], { aborts = true, bySignal = false } = {}): void {
    for (const seq of seqs) {
      if (this.#cancelled.has(seq)) continue;
      this.#cancelled.set(seq, bySignal);
      const step = this.#open.get(seq);
      if (!step) continue;
      const { live } = step;
      this.#markCancelled(step);
      if (aborts) this.#targets.abort(live.step.id);
      live.interruptWait?.();
    }
  }

  /** Forgets the timers that a rewind has taken out of the history. */
  forgetDropped(): void {
    const { size } = this.#history.commands;
    for (const seq of this.#cancelled.keys()) if (seq > size) this.#cancelled.delete(seq);
    for (const [seq, step] of this.#open) {
      if (seq <= size) continue;
      this.#open.delete(seq);
      this.#timers.remove(step);
    }
  }

  /** Bounds the wait for the requests that the code has not awaited, such as the loser of a race. */
  leaveBehind(seqs: readonly number[]): void {
    for (const seq of seqs) {
      const step = this.#open.get(seq);
      if (step?.options.ok && step.options.value.fetch) this.#http.limit(step.live.step.id);
    }
  }

  #markCancelled({ live, command, seq }: OpenStep): void {
    live.cancellation = CANCELLED;
    if (isHttpRequest(command))
      this.#http.abandon(live.step.id, command, this.#cancelled.get(seq) === true);
  }

  release(): void {
    const requests = [...this.#inFlight].filter(({ command }) => isHttpRequest(command));
    this.#http.release(requests.map(({ live }) => live.step.id));
  }

  /** With `aborts`, the signals of the tools that are executing are aborted too. */
  cancelAll(options: { readonly aborts: boolean }): void {
    this.cancel([...this.#open.keys()], options);
  }

  /** Fires the timers that are due, and starts as many calls as may be in flight. */
  advance(): void {
    const run = this.#run;
    for (let due = this.#nextTimer; due && due.untilMs <= run.nowMs; due = this.#nextTimer)
      this.#expire(due.step);
    this.#startQueued();
    this.#events.advance();
  }

  #startQueued(): void {
    const run = this.#run;
    for (const step of this.#queued) {
      if (run.isDraining || this.#inFlight.size >= LIMITS.workflowCallsInFlight) return;
      if (isEventWait(step.command) && run.recordOf(step.live.step.id, 0)?.state !== 'done') {
        this.#queued.delete(step);
        this.#awaitEvent(step);
        continue;
      }
      if (this.#events.isRegistering) continue;
      if (!this.#order.admit(step.live.step.id, step.command)) continue;
      this.#queued.delete(step);
      if (step.via !== 'workflow') this.#inFlight.add(step);
      this.#start(step);
    }
  }

  /** Records the end of a step, which makes its result the next input of the code. */
  complete(live: LiveStep, given: Result<Json>): void {
    const { id } = live.step;
    const step = this.#open.get(this.#history.commands.get(id)?.seq ?? 0);
    if (!step) return;
    this.#open.delete(step.seq);
    this.#inFlight.delete(step);
    this.#retriedFetches.delete(step);
    this.#timers.remove(step);
    const isCut = this.#http.end(id, given);
    const result = this.#targets.deliverable(step, isCut ? { ok: false, error: CANCELLED } : given);
    if (!result.ok) return this.#run.emit({ type: 'step.failed', step: id, error: result.error });
    this.outputs.set(id, result.value);
    this.#run.emit({ type: 'step.succeeded', step: id, elapsedMs: live.elapsedMs });
  }

  #addTimer(step: OpenStep): void {
    const { live, command } = step;
    const untilMs = Math.max(0, Math.min(Number(command.input) || 0, DATE_MS_MAX));
    this.#timers.add(step, untilMs);
    const wait = { kind: 'time', untilMs } as const;
    if (!this.#run.recordOf(live.step.id, 0))
      this.#run.emit({ type: 'step.paused', step: live.step.id, call: 0, wait });
    live.interruptWait = () => this.complete(live, { ok: false, error: CANCELLED });
    if (live.cancellation) live.interruptWait();
  }

  #awaitEvent(step: OpenStep): void {
    const deadline = this.#events.start(step.live, step.command);
    if (!deadline.ok) return this.complete(step.live, deadline);
    if (deadline.value === undefined) return;
    if (deadline.value > this.#run.nowMs) this.#timers.add(step, deadline.value);
    else this.#events.expire(step.live);
  }

  #start(step: OpenStep): void {
    const run = this.#run;
    const { live, options, via, command } = step;
    const before = run.recordOf(live.step.id, 0);
    if (before?.state === 'done')
      return run.after(run.log.load(before.output ?? { value: null }), (output) =>
        output.ok ? this.complete(live, output) : run.interrupt(output.error),
      );
    const error = before ? before.state === 'failed' && before.error : live.cancellation;
    if (error) return this.complete(live, { ok: false, error });
    if (!options.ok) return this.complete(live, options);
    const target = this.#targets.of(via, command, options.value, live.step.id);
    if (!(target instanceof Promise)) {
      if (!target.ok || !isHttpRequest(command)) return this.#call(live, target);
      return this.#call(
        live,
        this.#http.prepare(live.step.id, command, options.value, target.value),
      );
    }
    run.after(target, (found) => {
      if (!found.ok)
        return isOutage(found.error) ? run.interrupt(found.error) : this.#call(live, found);
      if (found.value === 'tool') {
        step.via = 'tool';
        run.emit({ type: 'workflow.routed', step: live.step.id, via: step.via });
      } else {
        const { deployment, manifest } = found.value;
        this.#targets.pin(deployment ? manifest.name : command.target, found.value);
      }
      this.#start(step);
    });
  }

  #call(live: LiveStep, target: Result<CallTarget>): void {
    if (target.ok) return this.#run.calls.start(live, 0, target.value);
    const { error } = target;
    const lacking = LACKS_OF_NODE[error.code];
    if (!lacking) this.complete(live, target);
    else if (live.cancellation) this.complete(live, this.#cancelledWithoutTool(live, error));
    // An operator may have paused the run during the lookup, and that pause must stand.
    else if (!this.#run.isDraining) this.#pause(lacking, error);
  }

  /** The caller of an embedded node may only be awaiting the outcome, so the log says why none comes. */
  #pause(by: string, spent: SkeinError): void {
    const { args, system } = this.#run;
    system.log.error('the run is paused', {
      run: args.runId,
      ...logIdsOf(args),
      tenant: args.tenant,
      code: spent.code,
      error: spent.message,
    });
    this.#run.pause(by, { spent });
  }

  #cancelledWithoutTool({ step }: LiveStep, missing: SkeinError): Result<never> {
    return this.#run.recordOf(step.id, 0)?.state === 'running'
      ? failure('EFFECT_UNKNOWN', { skill: step.skill, reason: missing.message })
      : { ok: false, error: CANCELLED };
  }
}
