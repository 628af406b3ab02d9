import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const pauseAtWrite: Fault = {
  name: 'pause-at-write',
  title: 'Pauses a node after its write to the shared state is applied, before the reply',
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
