/** A limiter for the engines of tests that call neither tools nor limited hosts. */
import { CallLimiter } from '../../runs/index.ts';
import { memoryKeyValue } from '../../store/index.ts';

export const idleLimiter = (system) =>
  new CallLimiter({
    system,
    values: memoryKeyValue(system.clock),
    report: () => Promise.reject(new Error('this engine has no counters')),
    wake: async () => false,
    announce: () => undefined,
    stopping: new AbortController().signal,
  });
