import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const diskLie: Fault = {
  name: 'disk-lie',
  title: 'Makes a disk acknowledge flushes without performing them',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [5_000, 20_000],
  isSimulatedOnly: true,
  inject: ({ simulated }, { node }) => {
    const faults = simulated?.disk(node).faults;
    if (!faults) return undefined;
    faults.isLying = true;
    return () => {
      faults.isLying = false;
    };
  },
};
