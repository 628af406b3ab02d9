import { type Connections, defineDurableActor, typed } from 'skein/actor';
import { z } from 'zod';

type Message = { name: string; text: string };

/** Returns the ID and the user's name of each connection. */
const presentIn = async ({ list }: Pick<Connections<object, { name: string }>, 'list'>) =>
  new Map((await list()).map(({ id, identity }) => [id, identity.name]));

export default defineDurableActor({
  kind: 'room',
  state: () => ({ count: 0 }),
  identity: z.object({ name: z.string().min(1).max(40) }),
  input: { say: z.object({ text: z.string().min(1).max(500) }) },
  events: { said: typed<Message>(), present: typed<Map<string, string>>() },
  transientEvents: { typing: typed() },
  clientEvents: ['typing'],
  readOnly: ['recent'],
  onConnect: async (_state, _who, ctx) => ctx.publish('present', await presentIn(ctx.connections)),
  onDisconnect: async (_state, _who, ctx) =>
    ctx.publish('present', await presentIn(ctx.connections)),
  methods: {
    async say(state, { text }, ctx) {
      const message = { name: ctx.identity?.name ?? 'The server', text };
      await ctx.storage.put(String(++state.count).padStart(12, '0'), message);
      ctx.publish('said', message);
    },
    // A client that reads the events after `after` gets exactly what follows this snapshot.
    async recent(_state, _input, ctx) {
      const entries = await ctx.storage.range<Message>({ reverse: true, limit: 50 });
      const messages = entries.map(([, message]) => message).reverse();
      return { messages, present: await presentIn(ctx.connections), after: await ctx.lastEvent() };
    },
  },
});
