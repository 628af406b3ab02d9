import { defineDurableActor, typed } from 'skein/actor';

export default defineDurableActor({
  kind: 'room',
  identity: typed<{ readonly id: number; readonly name: string }>(),
  events: { said: typed<number>() },
  transientEvents: { typing: typed<number>() },
  clientEvents: ['typing'],
  readOnly: ['type'],
  passivateAfterIdleMs: 1_000,
  methods: {
    say: (_state, number: number, ctx) => ctx.publish('said', number),
    type: (_state, number: number, ctx) => ctx.connections.broadcast('typing', number),
  },
});
