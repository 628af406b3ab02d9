// workflows/stock.ts
import { defineDurableActor } from 'skein/actor';

export default defineDurableActor({
  kind: 'stock',
  state: () => ({ left: 0 }),
  methods: {
    add: (stock, amount: number) => (stock.left += amount),
    take(stock) {
      if (stock.left === 0) throw new Error('sold out');
      return --stock.left;
    },
  },
});
