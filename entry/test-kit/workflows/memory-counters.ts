/** Counts the permits of tools in memory, with the rules of a node. */
import { type Clock, success } from '../../../contracts/index.ts';
import {
  type CallLimiterParts,
  type CounterRows,
  newCounterState,
  PermitCounter,
} from '../../../runs/index.ts';

function memoryRows(): CounterRows {
  const rows = new Map<string, unknown>();
  return {
    get: (key) => rows.get(key),
    put: (key, value) => void rows.set(key, value),
    delete: (key) => rows.delete(key),
    range: ({ prefix = '', start = '', limit }) =>
      [...rows]
        .filter(([key]) => key.startsWith(prefix) && key >= start)
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .slice(0, limit),
  };
}

/** The counters outlive a restart of the engine, as those of a node do. */
export function memoryCounters(clock: Clock): CallLimiterParts['report'] {
  const newCounter = () => ({ state: newCounterState(), rows: memoryRows() });
  const counters = new Map<string, ReturnType<typeof newCounter>>();
  return async ({ owner, name }, report) => {
    const counter = counters.get(`${owner} ${name}`) ?? newCounter();
    counters.set(`${owner} ${name}`, counter);
    return success(new PermitCounter(counter.state, counter.rows, clock.wallMs(), report).decide());
  };
}
