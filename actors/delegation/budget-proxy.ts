/**
 * The proxy through which another node reaches a run's budget while it executes one call. It can
 * only reserve budget and release what it reserved.
 */
import Type from 'typebox';
import { fits, type Result } from '../../contracts/index.ts';
import { type ActorContext, type ActorRef, defineActor } from '../../kernel/index.ts';
import type { Cost, Granted, RunRef } from '../run-protocol.ts';

interface ProxyState {
  readonly run: ActorRef;
  readonly call: string;
  /** The amounts that are reserved and not yet released. */
  readonly open: Map<string, number>;
}

const amount = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const isCost = fits(
  Type.Object(
    {
      egressBytes: Type.Optional(amount),
      tokens: Type.Optional(amount),
      cost: Type.Optional(amount),
    },
    { additionalProperties: false },
  ),
);

export const budgetProxy = defineActor({
  kind: 'purse-gate',
  initial: ({ run, call }: Pick<ProxyState, 'run' | 'call'>): ProxyState => ({
    run,
    call,
    open: new Map(),
  }),
  receive: {
    /** Sent when the call has finished. */
    close: (_state, _none: undefined, ctx) => ctx.stop(),
    spend: ({ run, call, open }, asked: { readonly wanted: Cost }, ctx: ActorContext) => {
      const wanted = isCost(asked?.wanted) ? asked.wanted : {};
      const taking = ctx.detached().ask(run as RunRef, 'spend', { call, wanted });
      return ctx.replyLater(
        taking.then((answer): Result<Granted> => {
          if (answer.kind !== 'answered') return { ok: false, error: answer.error };
          const granted = answer.value;
          if (granted.ok)
            for (const [name, value] of Object.entries(granted.value))
              if (typeof value === 'number') open.set(name, (open.get(name) ?? 0) + value);
          return granted;
        }),
      );
    },
    giveBack: (
      { run, call, open },
      spent: { readonly taken: Cost; readonly used: Cost },
      ctx: ActorContext,
    ) => {
      if (!isCost(spent?.taken) || !isCost(spent.used)) return;
      const taken = Object.fromEntries(
        Object.entries(spent.taken).map(([name, value]) => {
          const given = Math.min(value, open.get(name) ?? 0);
          open.set(name, (open.get(name) ?? 0) - given);
          return [name, given];
        }),
      );
      ctx.tell(run as RunRef, 'giveBack', { call, taken, used: spent.used });
    },
  },
});
