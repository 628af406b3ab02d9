/** The virtual actor of one flow control gate: one kind of limit, of one workflow and tenant, for one key. */
import { defineVirtualActor } from '../../cluster/index.ts';
import { Gate, type GateRuns, type GateState } from './gate.ts';
import type { Arrival, Claim } from './gate-messages.ts';

/** The actor type of all gates. */
export const GATE_KIND = 'workflow-gate';

export const gateActor = (runs: GateRuns) =>
  defineVirtualActor({
    kind: GATE_KIND,
    pipelined: true,
    mailboxCapacity: 10_000,
    initial: (): GateState => ({
      gate: null,
      admissions: 0,
      waiting: 0,
      admitted: 0,
      quietAtMs: 0,
      expiresAtMs: 0,
      cursor: '',
    }),
    receive: {
      claim: (state, claim: Claim, ctx) => new Gate(state, ctx).claim(claim),
      superseder: (state, arrival: Arrival, ctx) => new Gate(state, ctx).supersederOf(arrival),
      confirm: (state, start: number, ctx) => new Gate(state, ctx).confirm(start),
      leave: (state, { run, retries }: Pick<Claim, 'run' | 'retries'>, ctx) =>
        new Gate(state, ctx).leave(run, retries),
    },
    reminders: {
      settle: (state, _, ctx) => new Gate(state, ctx).settle(),
      check: (state, _, ctx) => new Gate(state, ctx).checkAdmitted(runs),
      notify: async (state, _, ctx) => {
        await ctx.committed?.();
        await new Gate(state, ctx).sendNotices(runs);
      },
    },
  });
