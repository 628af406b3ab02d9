import { defineDurableActor } from 'skein/actor';
import { z } from 'zod';

const Message = z.object({ name: z.string().min(1).max(40), text: z.string().min(1).max(500) });
type Message = z.infer<typeof Message>;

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
    // A client that subscribes after the latest event gets exactly the messages that follow these.
    async recent(_state, _input, ctx) {
      const entries = await ctx.storage.range<Message>({ reverse: true, limit: 50 });
      const messages = entries.map(([, message]) => message).reverse();
      return { messages, after: await ctx.lastEvent() };
    },
  },
});
