import { defineDurableActor } from 'skein/actor';

/** The points of one customer. */
export const loyalty = defineDurableActor({
  kind: 'loyalty',
  state: () => ({ points: 0 }),
  methods: {
    earn: (state, cents: number) => (state.points += Math.floor(cents / 100)),
    points: (state) => state.points,
  },
});
