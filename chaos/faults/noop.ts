/** Nothing: shows that the schedule, the workload and the checkers work without faults. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const noop: Fault = {
  name: 'noop',
  title: 'Nothing: shows that the schedule, the workload and the checkers work without faults',
  target: 'cluster',
  ...NO_ATTRIBUTES,
  lastsMs: [1_000, 5_000],
  inject: () => undefined,
};
