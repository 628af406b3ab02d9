// A virtual actor is activated by its first message, keeps its state across passivation, and is
// woken by reminders.
import assert from 'node:assert/strict';
import { defineVirtualActor, startNode } from 'skein';

const cart = defineVirtualActor({
  kind: 'cart',
  initial: () => ({ items: [] as string[], isExpired: false }),
  receive: {
    add: (state, item: string, ctx) => {
      state.items.push(item);
      ctx.remind('expire', { afterMs: 300 });
      return state.items.length;
    },
    read: (state) => state,
    passivate: (_state, _: undefined, ctx) => ctx.passivate(),
  },
  reminders: {
    expire: (state) => {
      state.items = [];
      state.isExpired = true;
    },
  },
});

// This node keeps everything in memory. With `cluster: { name: 'shop' }`, all nodes of that cluster
// share the actors.
const node = await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0 });
assert(node.ok, 'the node starts');
const { virtual } = node.value;
const registered = await virtual.register(cart);
assert(registered.ok, 'the actor type is registered');

const mine = virtual.get(cart, 'customer/7');
assert.equal(mine.address, 'skein://cart/customer%2F7');
assert.deepEqual(await mine.ask('add', 'tea'), { kind: 'answered', value: 1 });
assert.deepEqual(await mine.ask('passivate'), { kind: 'answered', value: undefined });
assert.deepEqual(await mine.ask('add', 'milk'), { kind: 'answered', value: 2 });

for (;;) {
  const answer = await mine.ask('read');
  assert(answer.kind === 'answered');
  if (answer.value.isExpired) break;
  await new Promise((resolve) => setTimeout(resolve, 20));
}
console.log(`${mine.address} kept its state across passivation, and a reminder then emptied it`);
await node.value.close();
