/** What a run is told: by whoever began it, by its calls, by people, and by itself. */

import type { Cost, Granted, OfAttempt } from '../../actors/index.ts';
import { type Json, type Result, type SkeinError, skeinError } from '../../contracts/index.ts';
import { type ActorContext, defineActor } from '../../kernel/index.ts';
import type { LiveCall } from './live-step.ts';
import { Run } from './run.ts';
import type { RunArgs } from './run-args.ts';

/** Carries out one plan. */
export const runActor = defineActor({
  kind: 'run',
  initial: (args: RunArgs, ctx: ActorContext) => new Run(args, ctx),
  receive: {
    start: (run, _none: void, ctx) => ctx.replyLater(run.begin()),
    /** Something that the run has begun is done. */
    settled: (run, next: () => void) => run.turn(next),
    /** A call is about to send something, or to ask a model. */
    spend: (run, asked: { readonly call: string; readonly wanted: Cost }, ctx) => {
      const { promise, resolve: go } = Promise.withResolvers<Result<Granted>>();
      run.turn(() => run.budget.take({ ...asked, go }), false);
      return ctx.replyLater(promise);
    },
    /** A call is about to do what may be done once only. @returns why it is not on record */
    reach: (run, attempt: OfAttempt, ctx) => {
      const { attempt: now, state } = run.recordOf(attempt.step, attempt.call) ?? {};
      // It was given up, though it still goes on somewhere.
      if (now !== attempt.attempt || state !== 'running')
        return skeinError('RUN_CANCELLED', { reason: 'the call is not waited for any more' });
      const noted = run.noted(() => run.emit({ type: 'attempt.reached', ...attempt }));
      return ctx.replyLater(noted.then((lost) => lost ?? run.log.shared()));
    },
    /** It has. */
    giveBack: (run, spent: { readonly call: string; readonly taken: Cost; readonly used: Cost }) =>
      run.turn(() => run.budget.giveBack(spent.call, spent.taken, spent.used), false),
    lookAgain: (run) => run.turn(() => run.lookAgain(), false),
    /** @returns when it is on the record */
    signal: (
      run,
      { value, ...sent }: { readonly name: string; readonly by: string; readonly value: Json },
      ctx,
    ) =>
      ctx.replyLater(
        run.noted(() => {
          run.emit({ type: 'run.signalled', ...sent, value: run.log.store(value) });
          run.lookAgain();
        }),
      ),
    /** People were asked for an approval, or have said something to one. */
    approval: (run, { approval, event }: { readonly approval: string; readonly event: Json }) =>
      run.turn(
        () => run.emit({ type: 'run.approval', approval, event: run.log.store(event) }),
        false,
      ),
    /** Nothing more is begun, by this life of the run or the next. @returns when it is on the record */
    pause: (run, by: string, ctx) => ctx.replyLater(run.noted(() => run.pause(by))),
    /** A call may have been approved. */
    look: (run, call: LiveCall) => run.turn(() => run.look(call), false),
    /** The run ends now, and what its steps still bring is nobody's: the kill switch was thrown, or somebody cancelled it. */
    halt: (run, error: SkeinError) => run.turn(() => run.end({ error }), false),
    /** Its node halted itself. */
    interrupt: (run, error: SkeinError) => run.interrupt(error),
    /** Nothing more is begun; what is under way is waited for and written down. Then the run parks. */
    rest: (run) => run.turn(() => run.rest(), false),
  },
  signals: {
    /** The caller is notified at once, and the run resumes from its event history. */
    stopped: (run, reason) => {
      // There is no state if the constructor threw.
      if (reason.kind === 'failed') run?.interrupt(reason.error);
    },
  },
});
