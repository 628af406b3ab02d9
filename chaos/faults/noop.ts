import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const noop: Fault = {
  name: 'noop',
  title: 'Does nothing: a control for the schedule, the workload and the checkers',
  target: 'cluster',
  ...NO_ATTRIBUTES,
  lastsMs: [1_000, 5_000],
  inject: () => undefined,
};
