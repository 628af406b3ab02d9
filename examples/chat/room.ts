import { defineDurableActor } from 'skein/actor';
import { z } from 'zod';

const Message = z.object({ name: z.string().min(1).max(40), text: z.string().min(1).max(500) });

export default defineDurableActor({
  kind: 'room',
  state: () => ({ count: 0 }),
  input: { say: Message },
  events: { said: Message },
  methods: {
    async say(state, message, ctx) {
      state.count++;
      await ctx.storage.put(String(state.count).padStart(12, '0'), message);
      ctx.publish('said', message);
    },
    // Each message is one event, so the count is also the sequence of the latest event.
    async recent(state, _input, ctx) {
      const entries = await ctx.storage.range({ reverse: true, limit: 50 });
      return { messages: entries.map(([, message]) => message).reverse(), after: state.count };
    },
  },
});
