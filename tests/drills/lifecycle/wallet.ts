/** The actor of the steps `credit` and `listen`. Each credit that takes effect gets a different balance. */
import { defineDurableActor } from '../../../entry/actor.ts';

export const wallet = defineDurableActor({
  kind: 'wallet',
  state: () => ({ balance: 0 }),
  methods: {
    credit: (state: { balance: number }): number => ++state.balance,
    echo: (_, path: string, ctx): void => ctx.runs.publish('echo', { path, from: 'actor' }),
  },
});
