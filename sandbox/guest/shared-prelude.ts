/**
 * Guest source text: the prelude of the context that the runs of a deployment with `reuseContext` share.
 * The built-in objects and the runtime exist once and are frozen. Each run has the same entry function as in a
 * context of its own, and evaluates its own modules.
 *
 * An entry ends with an empty microtask queue, so all code between two entries belongs to one run. The
 * clock, the random numbers, the globals and the runtime's variables are switched as an entry begins.
 *
 * There is one exception: isolated-vm reads an unhandled rejection after that, and its getters can queue more
 * microtasks. The empty operation `leave` therefore follows the entries of each run, and executes those.
 */
import { RUNTIME_GLOBAL } from '../isolate/shared-runtime.ts';
import { GUEST_BUFFERS } from './buffers.ts';
import { REALM_DIAGNOSTICS } from './diagnostics.ts';
import { GUEST_ENCODE } from './encode.ts';
import { GUEST_FREEZE } from './frozen-built-ins.ts';
import { GUEST_GLOBALS } from './globals.ts';
import { GUEST_RUN_GLOBALS } from './run-globals.ts';
import { guestWorkflow } from './workflow-prelude.ts';

const GUEST_RUNS = `
const entryOf = ($0, diagnostics) => {${guestWorkflow('')}};
const withFrozenAdvice = { __proto__: diagnostics, describe: describeWithAdvice };

const newRun = () => ({
  global: newGlobal(), variables: [], entry: undefined,
  nowMs: 0, s0: 0, s1: 0, s2: 0, s3: 1, wasRefusedMemory: false, stackTraceLimit: STACK_TRACE_LIMIT,
});
const runs = new Map();
const NO_RUN = newRun();
let run = NO_RUN;
let enterRun = null;

const switchTo = (next) => {
  run.nowMs = nowMs; run.s0 = s0; run.s1 = s1; run.s2 = s2; run.s3 = s3;
  run.wasRefusedMemory = wasRefusedMemory;
  run.stackTraceLimit = RealError.stackTraceLimit;
  run = next;
  ({ nowMs, s0, s1, s2, s3, wasRefusedMemory } = run);
  RealError.stackTraceLimit = run.stackTraceLimit;
  enterRun(run.variables);
};

/* The runtime is not trusted, so it is evaluated in the first entry, to which the limits apply. */
const prepare = () => {
  /* The first read replaces the getter of this global. */
  void realGlobal.Temporal;
  hideRealError();
  const builtIns = reachableFrom([realGlobal, ...hiddenBuiltIns()]);
  const runtime = evaluateRuntime();
  runtime.installSharedPromiseHooks();
  hide(realGlobal, '${RUNTIME_GLOBAL}', runtime.exports);
  separateGlobals();
  freezeAll(realGlobal, builtIns, [runtime.variables, withFrozenAdvice]);
  ({ enterRun } = runtime);
};

const enter = (id, operation, first, second, untilMs) => {
  if (enterRun === null) prepare();
  const next = runs.getOrInsertComputed(id, newRun);
  if (next !== run) switchTo(next);
  run.entry ??= entryOf((kind, text) => $0(id, kind, text), withFrozenAdvice);
  forgetLastMatch();
  return run.entry(operation, first, second, untilMs);
};

return (id, operation, first, second, untilMs) => {
  if (operation === 'release') for (const each of first) runs.delete(each);
  else if (operation !== 'leave') return enter(id, operation, first, second, untilMs);
};
`;

/**
 * Evaluates to a function that takes `$0` and the function of the runtime, and returns the entry function. That and
 * `$0` take the ID of a run before their usual arguments. The operation `release` takes a list of IDs.
 */
export const SHARED_PRELUDE = `(function ($0, evaluateRuntime) {'use strict';const RealProxy = Proxy;${GUEST_ENCODE}${GUEST_GLOBALS}${GUEST_BUFFERS}${REALM_DIAGNOSTICS}${GUEST_FREEZE}${GUEST_RUN_GLOBALS}${GUEST_RUNS}})`;
