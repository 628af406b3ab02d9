import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const hangThread: Fault = {
  name: 'hang-thread',
  title: 'Blocks a thread',
  target: 'thread',
  ...NO_ATTRIBUTES,
  lastsMs: [100, 8_000],
  inject: ({ node, loss }, { node: id, thread }, _none, forMs) => {
    const life = node(id)?.lifeOf(thread);
    if (!life) return undefined;
    loss(`${id}/${thread} hangs`);
    life.hang(forMs);
    return () => life.wake();
  },
};
