/** Groups runs by the flow control limit that they share. */
import type { History, Report } from './history.ts';
import { type Limits, limitsOf } from './releases.ts';

export const queueOf = ({ run, input }: Report): string => `${run.tenant}/${run.plan}/${input.key}`;

/** Returns the runs of each limit of a kind, in the order of their acceptance. */
export function queuesOf(history: History, kind: keyof Limits): Report[][] {
  const runs = history.runs.filter(({ run }) => limitsOf(run.plan)[kind]);
  runs.sort((a, b) => a.run.startedAtMs - b.run.startedAtMs);
  return [...Map.groupBy(runs, queueOf).values()];
}
