/** A node stands still at the moment in which a write of its own to the shared state is done, before it hears of that. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const pauseAtWrite: Fault = {
  name: 'pause-at-write',
  title:
    'A node stands still when a write of its own to the shared state is done, before the answer',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [2_000, 9_000],
  isRare: true,
  isSimulatedOnly: true,
  inject: ({ simulated, node, loss }, { node: id }) => {
    let wake: (() => void) | undefined;
    const end = simulated?.state.onWrite(({ text }) => {
      const found = text?.includes(`"${id}"`) ? node(id) : undefined;
      if (!found) return;
      end?.();
      loss(`${id} hangs as a whole`);
      wake = found.pause();
    });
    return () => {
      end?.();
      wake?.();
    };
  },
};
