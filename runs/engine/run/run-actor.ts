/** The messages that a run receives from its node, its calls, operators and itself. */

import type { CallOutput, Cost, Granted, GuardRequest, OfAttempt } from '../../../actors/index.ts';
import {
  type ResponsePart,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
} from '../../../contracts/index.ts';
import { type ActorContext, defineActor } from '../../../kernel/index.ts';
import type { Checkpoint } from '../../../sandbox/index.ts';
import { serveGuardsOfRun } from '../../guards/run-guards.ts';
import type { RunEvent } from '../../history/events.ts';
import { encodedOutput } from '../../workflow/call-results.ts';
import { refusalOfAnswer } from '../../workflow/callbacks.ts';
import { checkpointEvent } from '../calls/checkpoints.ts';
import type { Signal } from '../control/signals.ts';
import { continuingError } from '../start/run-request.ts';
import { Run } from './run.ts';
import type { RunArgs } from './run-args.ts';
import type { DrainCause } from './state-machine.ts';

/** Records an event of an attempt, unless that was abandoned although it is still executing somewhere. */
function recordFor(
  run: Run,
  { step, call, attempt }: OfAttempt,
  eventOf: () => RunEvent,
): Promise<SkeinError | undefined> {
  const { attempt: now, state } = run.recordOf(step, call) ?? {};
  if (now === attempt && state === 'running') return run.commit(() => run.emit(eventOf()));
  return Promise.resolve(skeinError('RUN_CANCELLED', { reason: 'the call was abandoned' }));
}

/** Executes one incarnation of a run. */
export const runActor = defineActor({
  kind: 'run',
  // Each pending operation reports back with a message, and the run would hang if one were refused. Its
  // own limits bound their number, and signals arrive one at a time.
  mailbox: { capacity: Number.MAX_SAFE_INTEGER },
  initial: (args: RunArgs, ctx: ActorContext) => new Run(args, ctx),
  receive: {
    start: (run, _none: void, ctx) => ctx.replyLater(run.begin()),
    /** Asynchronous work that the run started has finished. */
    settled: (run, next: () => void) => run.settle(next),
    /** A timer that its owner accounts for has fired. */
    due: (run, next: () => void) => run.turn(next),
    /** A child run has finished. */
    childEnded: (run, child: RunId) => run.turn(() => run.calls.children.onEnded(child)),
    /** A call reserves budget before it sends a request or calls a model. */
    spend: (run, asked: { readonly call: string; readonly wanted: Cost }, ctx) => {
      const { promise, resolve: go } = Promise.withResolvers<Result<Granted>>();
      run.turn(() => run.budget.reserve({ ...asked, go }));
      return ctx.replyLater(promise);
    },
    /**
     * An at-most-once call is about to cause its side effect. Replies with an error if that could
     * not be recorded.
     */
    reach: (run, attempt: OfAttempt, ctx) =>
      ctx.replyLater(recordFor(run, attempt, () => ({ type: 'attempt.reached', ...attempt }))),
    /** A call has completed further effects. Replies as `reach` does. */
    checkpoint: (run, checkpoint: OfAttempt & Checkpoint, ctx) =>
      ctx.replyLater(recordFor(run, checkpoint, () => checkpointEvent(checkpoint, run.log))),
    /** A skill or a model adds to the run's stream. */
    output: (run, { output, ...attempt }: OfAttempt & { readonly output: CallOutput }) => {
      if ('restart' in output) run.turn(() => run.stream.restart(attempt, output.restart));
      else if ('text' in output) void run.stream.addText(attempt, output.text, output.at);
      else
        void run.stream.add(
          attempt,
          output.from,
          output.items.map((item) => encodedOutput('skill', item)),
        );
    },
    /** A call that reaches a model consults its guards. */
    guard: (run, asked: OfAttempt & { readonly request: GuardRequest }, ctx) =>
      ctx.replyLater(serveGuardsOfRun(run, ctx.self, asked)),
    /** A part of a response has arrived for the workflow's code. */
    part: (run, { part, ...attempt }: OfAttempt & { readonly part: ResponsePart }) =>
      run.receive(attempt, part),
    /** A call releases the unused part of a reservation. */
    giveBack: (run, spent: { readonly call: string; readonly taken: Cost; readonly used: Cost }) =>
      run.turn(() => run.budget.release(spent.call, spent.taken, spent.used)),
    lookAgain: (run) =>
      run.turn(() => {
        run.calls.timedWaits.check();
        run.calls.children.starts.retry();
      }),
    /** Delivers a signal. Replies when it is recorded. */
    signal: (run, signal: Signal, ctx) => ctx.replyLater(run.signal(signal)),
    /** Records an event that comes from outside the run. Replies when it is recorded. */
    append: (run, event: RunEvent, ctx) => {
      if (run.record.workflow?.continued && event.type !== 'run.approval')
        return continuingError(run.args.runId);
      const closed =
        event.type === 'run.signalled' && refusalOfAnswer(event.name, run.record, run.nowMs);
      if (closed) return closed.error;
      return ctx.replyLater(
        run.commit(() => {
          if (event.type === 'run.paused') return run.pause(event.by);
          run.emit(event);
          if (event.type === 'run.signalled') run.calls.timedWaits.check();
        }),
      );
    },
    /** Cancels the run, and replies when that is recorded. */
    cancel: (run, error: SkeinError, ctx) => ctx.replyLater(run.cancel(error)),
    /**
     * Ends the run at once and discards the results of in-flight calls. Sent by the kill switch and
     * on cancellation.
     */
    halt: (run, error: SkeinError) => run.turn(() => run.end({ error })),
    /** Interrupts the run because its node has halted itself. */
    interrupt: (run, error: SkeinError) => run.interrupt(error),
    /** Starts no more calls, records the results of in-flight calls, and then stops the incarnation. */
    drain: (run, cause: DrainCause) => run.turn(() => run.drain(cause)),
  },
  signals: {
    /** The caller is notified at once, and the run resumes from its event history. */
    stopped: (run, reason) => {
      // There is no state if the constructor threw.
      if (reason.kind === 'failed') run?.interrupt(reason.error);
    },
  },
});
