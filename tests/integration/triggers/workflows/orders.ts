import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';

export const sync = workflow('sync', async (ctx, input) => ({ input, event: ctx.event }), {
  on: ['order.paid'],
});

export const strict = workflow('strict', async () => 'done', {
  on: ['order.paid'],
  input: {
    '~standard': {
      version: 1,
      vendor: 'test',
      validate: () => ({ issues: [{ message: 'never valid' }] }),
    },
  },
});

export const held = workflow('held', (ctx) => ctx.signal('go'));

export const counter = defineDurableActor({
  kind: 'counter',
  state: () => ({ count: 0 }),
  methods: { add: (state) => ++state.count },
});
