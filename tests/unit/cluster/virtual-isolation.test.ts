/** A virtual actor's state shares no object with another key, the module or a caller. */
import { expect, it } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { answer, world } from '../../support/virtual-world.ts';

async function carts() {
  const empty: string[] = [];
  const cart = defineVirtualActor({
    kind: 'cart',
    initial: () => ({ items: empty, saved: empty }),
    receive: {
      add: (state, item: string) => {
        state.items.push(item);
        return state;
      },
      clear: (state) => {
        state.items = empty;
      },
      set: (state, items: string[]) => {
        state.items = items;
        state.saved = items;
        return state;
      },
      erase: (_state, _none: undefined, ctx) => ctx.erase(),
    },
  });
  const { actors, ask, run } = await world({ isStandalone: true });
  valueIn(await run(actors.register(cart)));
  return { ask, cartOf: (key: string) => actors.get(cart, key) };
}

it.each(['clear', 'erase'] as const)(
  'keys do not share a constant that %s has put into their states',
  async (type) => {
    const { ask, cartOf } = await carts();
    for (const key of ['a', 'b']) {
      cartOf(key).tell(type);
      expect(answer(await ask(cartOf(key).ask('add', key)))).toEqual({ items: [key], saved: [] });
    }
  },
);

it('a state shares no object with a payload, a reply or another of its own fields', async () => {
  const { ask, cartOf } = await carts();
  const items = ['tea'];
  const reply = answer(await ask(cartOf('a').ask('set', items)));
  for (const list of [items, reply.items]) list.push('from the caller');
  const state = answer(await ask(cartOf('a').ask('add', 'milk')));
  expect(state).toEqual({ items: ['tea', 'milk'], saved: ['tea'] });
});
