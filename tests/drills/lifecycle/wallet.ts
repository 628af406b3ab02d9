/** The actor of the step `credit`. Each call that takes effect gets a different balance. */
import { defineDurableActor } from '../../../entry/actor.ts';

export const wallet = defineDurableActor({
  kind: 'wallet',
  state: () => ({ balance: 0 }),
  methods: { credit: (state: { balance: number }): number => ++state.balance },
});
