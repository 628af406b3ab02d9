import { defineDurableActor } from 'skein/actor';

export default defineDurableActor({
  kind: 'limiter',
  state: () => ({ taken: 0 }),
  methods: {
    take(state, { perMinute }: { perMinute: number }, ctx) {
      if (state.taken >= perMinute) return false;
      // The first call starts a one-minute window. The reminder fires even if the actor is
      // passivated or its node fails.
      if (state.taken === 0) ctx.remind('refill', { afterMs: 60_000 });
      state.taken++;
      return true;
    },
  },
  reminders: { refill: (_state, _fired, ctx) => ctx.erase() },
});
