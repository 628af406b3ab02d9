// An actor that runs on a worker thread needs its own module, which that thread imports.
import { defineActor } from 'skein';

export const counter = defineActor({
  kind: 'counter',
  initial: (args: { from: number }) => ({ count: args.from }),
  receive: {
    add: (state, by: number) => {
      state.count += by;
      return state.count;
    },
    fail: () => {
      throw new Error('deliberate failure');
    },
  },
});
