/**
 * The parent of all top-level actors. It stops an actor that fails. If an actor escalates a
 * failure, the system ends with that reason.
 */
import { defineActor } from './actor.ts';

export const rootGuardian = defineActor({
  kind: 'root',
  initial: () => ({}),
  receive: {},
  signals: {
    childFailed: (_state, exit, ctx) => {
      if (exit.escalated) return ctx.escalate(exit.reason);
      ctx.system.logExit('top-level actor failed and was stopped', exit);
      ctx.stop(exit.child);
    },
  },
});
