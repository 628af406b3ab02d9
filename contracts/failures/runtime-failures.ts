/** The failures that Skein raises itself, and whose usual cause the error code does not tell. */
import type { CatalogPart } from './catalog-entry.ts';

export const RUNTIME_FAILURES: CatalogPart = {
  'budget-exhausted': {
    triage: 'limit',
    cause: 'The run has spent its budget. An agent pays for its whole conversation in every round.',
    retry: 'no',
    next: 'See in `skein trace ID` what has spent it. If no loop did, raise `budget`, or grant the same budget again with `skein runs retry ID`.',
    codes: ['BUDGET_EXCEEDED'],
    mast: ['FM-1.3', 'FM-2.3'],
  },
  'cpu-exhausted': {
    triage: 'limit',
    cause:
      'The code computed for too long, as an endless loop or a backtracking regular expression does.',
    retry: 'no',
    next: 'Run it with the same input on your machine. If it does end, split the work or raise `cpuMs`.',
    codes: ['SKILL_CPU_EXCEEDED'],
  },
  'promise-never-settled': {
    triage: 'code',
    cause: 'The code awaits a promise that nothing can resolve any more.',
    retry: 'no',
    next: 'Look for a `new Promise` with a path that calls neither `resolve` nor `reject`.',
    codes: ['SKILL_NEVER_SETTLED'],
  },
  'tool-too-slow': {
    triage: 'limit',
    cause: 'The tool did not finish in time, and may still be running.',
    retry: 'if-idempotent',
    next: 'Pass `ctx.signal` to what the tool waits for. For long work, raise `timeout`, or set `heartbeatTimeout` and call `ctx.heartbeat`.',
    codes: ['TOOL_TIMEOUT'],
  },
  'effect-in-doubt': {
    triage: 'in-doubt',
    cause: 'A call that may run only once was cut off, so its effect may or may not have happened.',
    retry: 'if-idempotent',
    next: 'Look for the effect in the external system. If it is absent, run `skein runs retry ID`. If it is there, add `--output JSON` to record its result.',
    codes: ['EFFECT_UNKNOWN', 'DELEGATION_UNKNOWN'],
  },
  'capability-missing': {
    triage: 'access',
    cause: 'Sandboxed code may only compute, and this code did something that it was not granted.',
    retry: 'no',
    next: 'Add what the message names to the `capabilities` of the code, and have the caller or the tenant’s `offers` grant it.',
    codes: ['CAPABILITY_DENIED'],
    isBroad: true,
    mast: ['FM-1.2'],
  },
};
