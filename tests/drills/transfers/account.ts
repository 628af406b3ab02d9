/** An account, which runs in the sandbox. A transfer debits it, and credits the other with a durable message. */
import { defineDurableActor } from 'skein/actor';

export default defineDurableActor({
  kind: 'account',
  state: () => ({ balance: 100 }),
  methods: {
    transfer(state, { to, amount }: { to: string; amount: number }, ctx) {
      if (amount > state.balance) return false;
      state.balance -= amount;
      ctx.send('account', to, 'credit', amount);
      return true;
    },
    credit(state, amount: number) {
      state.balance += amount;
    },
    balance: (state) => state.balance,
  },
});
