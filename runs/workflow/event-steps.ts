/**
 * Executes the steps of `ctx.waitForEvent`. Such a step asks the tenant's events actor when it starts, when a notice says
 * that its event has arrived, and at its deadline. In between it holds nothing, so the run can be suspended.
 */
import { resourcesOf } from '../../actors/index.ts';
import {
  EVENT_WAIT,
  encodedJsonOf,
  failure,
  type Json,
  LIMITS,
  type ReceivedEvent,
  type Result,
  success,
} from '../../contracts/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import { suppliedOutput } from '../engine/calls/attempt.ts';
import type { LiveStep } from '../engine/calls/live-step.ts';
import { termsNow } from '../engine/run/run-args.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import { isDelay } from '../requests/send-request.ts';
import type { WaitAnswer } from '../triggers/waits/messages.ts';
import { withinLimit } from './call-results.ts';
import { codeOf } from './definition.ts';
import {
  type EventWait,
  readEventWait,
  waitOwnerOf,
  waitRequestOf,
} from './event-wait-requests.ts';
import type { Command } from './guest-output.ts';
import { warn } from './warnings.ts';

interface OpenWait {
  readonly live: LiveStep;
  readonly wait: EventWait;
  failures: number;
  isAsking: boolean;
  /** Something has happened since the current request was sent. */
  isOutdated: boolean;
}

const ASKS_AT_ONCE = 32;
const BACKOFF = { minMs: 50, maxMs: 1_500, jitterRatio: 0.3 };

export class EventSteps {
  readonly #run: RunContext;
  readonly #complete: (live: LiveStep, result: Result<Json>) => void;
  readonly #open = new Map<string, OpenWait>();
  /** The waits that have to ask, in order. */
  readonly #due = new Set<OpenWait>();
  readonly #unregistered = new Set<OpenWait>();
  /** The steps that have had a notice, also in earlier incarnations. */
  readonly #notified = new Set<string>();
  #asking = 0;
  #noticesSeen = 0;

  constructor(run: RunContext, complete: (live: LiveStep, result: Result<Json>) => void) {
    this.#run = run;
    this.#complete = complete;
  }

  /** Whether the events actor may not know a wait yet. Later calls must not start, because they could cause its event. */
  get isRegistering(): boolean {
    return this.#unregistered.size > 0;
  }

  /** Starts or resumes a step, and returns its deadline. Fails with the error of the step. */
  start(live: LiveStep, command: Command): Result<number | undefined> {
    const run = this.#run;
    const { id } = live.step;
    if (live.cancellation) {
      this.#release(id);
      return { ok: false, error: live.cancellation };
    }
    if (codeOf(run.args).manifest.workflow?.sealed)
      return failure('CAPABILITY_DENIED', {
        capability: 'runs',
        reason: 'this code cannot receive events',
      });
    const read = readEventWait(command, run.args.tenant);
    if (!read.ok) return read;
    const wait = read.value;
    const open = { live, wait, failures: 0, isAsking: false, isOutdated: false };
    this.#open.set(id, open);
    live.interruptWait = () => {
      if (live.cancellation) this.#end(open, { ok: false, error: live.cancellation }, true);
    };
    const { waitsFor } = run.recordOf(id, 0) ?? {};
    // The end of a run releases its waits, so a retry has to register them again.
    if (waitsFor?.kind !== 'event' || waitsFor.epoch !== waitOwnerOf(run.record).epoch)
      this.#unregistered.add(open);
    if (this.#unregistered.has(open) || this.#notified.has(id)) this.#due.add(open);
    return success(wait.untilMs);
  }

  /** Asks once more at the deadline, because the event may have come in time although its notice has not. */
  expire({ step }: LiveStep): void {
    const open = this.#open.get(step.id);
    if (open) this.#makeDue(open);
  }

  /** Sends the requests that are due. */
  advance(): void {
    const notices = this.#run.record.workflow?.eventNotices ?? [];
    for (const step of notices.slice(this.#noticesSeen)) {
      this.#notified.add(step);
      const open = this.#open.get(step);
      if (open) this.#makeDue(open);
    }
    this.#noticesSeen = notices.length;
    for (const open of this.#due) {
      if (this.#run.isDraining || this.#asking >= ASKS_AT_ONCE) return;
      this.#due.delete(open);
      this.#ask(open);
    }
  }

  #makeDue(open: OpenWait): void {
    if (open.isAsking) open.isOutdated = true;
    else this.#due.add(open);
  }

  #ask(open: OpenWait): void {
    const run = this.#run;
    const { tenant, workflows } = run.args;
    const send = async (): Promise<readonly [Result<WaitAnswer>, sentAtMs: number]> => {
      // A step that is not recorded could be issued again with another filter, if the code is upgraded meanwhile.
      const error = await run.durable();
      const request = waitRequestOf(open.wait, open.live.step.id, run.record, run.nowMs);
      const answer = error ? { ok: false as const, error } : workflows.events.wait(tenant, request);
      return [await answer, request.nowMs];
    };
    this.#asking++;
    open.isAsking = true;
    open.isOutdated = false;
    run.after(send(), ([answer, sentAtMs]) => {
      this.#asking--;
      open.isAsking = false;
      // The wait was cancelled meanwhile, and its release may have overtaken this request.
      if (!this.#open.has(open.live.step.id)) this.#release(open.live.step.id);
      else if (answer.ok) this.#onAnswer(open, answer.value, sentAtMs);
      else if (isDelay(answer.error)) this.#askLater(open);
      else this.#end(open, answer, true);
    });
  }

  /** An outage only delays a wait. A run that is draining leaves the request to its next incarnation. */
  #askLater(open: OpenWait): void {
    const run = this.#run;
    const { id } = open.live.step;
    if (run.isDraining) return;
    const delayMs = backoffDelayMs(BACKOFF, ++open.failures, run.system.random);
    this.#asking++;
    open.isAsking = true;
    run.afterDelay(`event ${id}`, delayMs, () => {
      this.#asking--;
      open.isAsking = false;
      if (this.#open.has(id)) this.#makeDue(open);
    });
  }

  #onAnswer(open: OpenWait, { event, isRegistered, hasGap }: WaitAnswer, sentAtMs: number): void {
    const run = this.#run;
    const { name, match, untilMs = null } = open.wait;
    if (hasGap)
      warn(
        run,
        `ctx.waitForEvent may have missed an event ${name} from before the wait, because the tenant keeps only its latest ${LIMITS.recentEvents} events, up to ${LIMITS.recentEventBytes} bytes; start the wait before the call that causes the event`,
      );
    if (event) return this.#end(open, success(this.#deliverable(event)), isRegistered);
    if (untilMs !== null && untilMs <= sentAtMs)
      return this.#end(open, success(null), isRegistered);
    open.failures = 0;
    if (open.isOutdated) this.#due.add(open);
    if (!this.#unregistered.delete(open)) return;
    const { epoch } = waitOwnerOf(run.record);
    const wait = { kind: 'event', name, match, epoch, untilMs } as const;
    run.emit({ type: 'step.paused', step: open.live.step.id, call: 0, wait });
  }

  /** Leaves out a payload that the sandbox cannot take. The code learns of the event anyway, so its next wait gets the next one. */
  #deliverable(event: ReceivedEvent): Json {
    const { args } = this.#run;
    const { inputBytes } = resourcesOf(codeOf(args).manifest, termsNow(args).ceilings);
    const whole = { ...event };
    if (withinLimit(success(whole), { via: 'runs', target: EVENT_WAIT }, inputBytes).ok)
      return whole;
    return { ...event, payload: null, omittedBytes: encodedJsonOf(event.payload).bytes };
  }

  #end(open: OpenWait, result: Result<Json>, isRegistered: boolean): void {
    const run = this.#run;
    const { live } = open;
    const { step } = live;
    if (!this.#open.delete(step.id)) return;
    this.#due.delete(open);
    this.#unregistered.delete(open);
    if (result.ok)
      run.emit(
        suppliedOutput({ step, call: 0, skill: EVENT_WAIT }, 1, run.log.store(result.value)),
      );
    this.#complete(live, result);
    if (isRegistered) this.#release(step.id);
  }

  /** The actor holds the event until the result is durable. If this request is lost, the end of the run releases the wait. */
  #release(step: string): void {
    const run = this.#run;
    const { tenant, workflows } = run.args;
    const release = { ...waitOwnerOf(run.record), step };
    void run.eventuallyDurable().then((error) => {
      if (!error) void workflows.events.release(tenant, release);
    });
  }
}
