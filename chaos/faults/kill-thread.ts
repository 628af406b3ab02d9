import { MAIN_THREAD } from '../../contracts/index.ts';
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const killThread: Fault = {
  name: 'kill-thread',
  title: 'Kills a worker thread',
  target: 'thread',
  ...NO_ATTRIBUTES,
  inject: ({ node, loss }, { node: id, thread }) => {
    const found = node(id);
    if (!found?.lifeOf(thread)?.isAlive || thread === MAIN_THREAD) return undefined;
    loss(`${id}/${thread} is killed`);
    found.killThread(thread);
    return undefined;
  },
};
