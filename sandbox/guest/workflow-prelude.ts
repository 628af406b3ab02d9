/**
 * Guest source text: the prelude of a workflow's context. It makes the globals deterministic, as for
 * a skill, but offers no host calls. It evaluates to the one function through which the guest is
 * entered. The only way out is `$0`, which takes a kind and a string.
 *
 * The runtime behind this prelude is part of the workflow's bundle, and is not trusted.
 */

import { GUEST_BUFFERS } from './buffers.ts';
import { REALM_DIAGNOSTICS, spanning } from './diagnostics.ts';
import { ITEM_CAP } from './emit.ts';
import { GUEST_ENCODE } from './encode.ts';
import { GUEST_GLOBALS } from './globals.ts';

/** Returns the position of the input at which an item was posted, or -1 for a post of another kind. */
export const inputOfItem = (kind: string): number =>
  kind.startsWith('item ') ? Number(kind.slice('item '.length)) : -1;

/** Returns the part that serves one run. `diagnostics` is the text that defines that variable, if any must. */
export const guestWorkflow = (diagnostics: string): string => `
const promiseThen = Promise.prototype.then;
let guest = null;
let loadFailure = { __proto__: null, kind: 'stuck' };
let caps = null;
let logUnits = 0;

const post = (kind, text) => {
  if (typeof text !== 'string') throw new TypeError('the sandbox takes only strings');
  /* Nothing could catch an error about the status, so the host gets enough of it to report the limit. */
  if (text.length > caps.bytes && kind === 'status') return $0(kind, cut(text, caps.bytes + 1));
  if (text.length > caps.bytes) throw new RangeError('the value is larger than ' + caps.bytes + ' bytes');
  $0(kind, text);
};
${spanning(9, diagnostics)}/* A log line never fails the workflow. Lines over the limit are dropped. */
const log = (level, message, fields) => {
  if (logUnits > caps.logBytes) return;
  const text = stringify([level, diagnostics.text(message, true), fields === undefined ? null : diagnostics.json(fields)]);
  logUnits += text.length;
  $0('log', logUnits > caps.logBytes ? '["warn","further log lines were dropped: the limit is ' + caps.logBytes + ' bytes between two waits",null]' : text);
};
const output = {};
for (const name of ['debug', 'info', 'warn', 'error']) output[name] = (...values) => log(name, diagnostics.join(values, true));
for (const name of ['log', 'dir', 'table', 'trace', 'group']) output[name] = output.info;
for (const name of ['groupEnd', 'time', 'timeEnd', 'count', 'assert']) output[name] = () => undefined;
hide(globalThis, 'console', output);

/* Appends the positions of its callers to a command that the history does not have yet. A stack trace costs more than the rest of a command, so a large fan-out gets only some. */
const StackError = Error;
const { indexOf } = String.prototype;
const TRACES_MAX = 2000;
let commands = 0, position = -1;
let traces = 0;
const withCallers = (text) => {
  if (typeof text !== 'string' || !(commands >= caps.recorded) || ++traces > TRACES_MAX) return text;
  /* A hook of the guest would notice that a replay takes no trace. */
  if ('prepareStackTrace' in StackError) return text;
  let callers = '';
  try {
    const stack = cut(new StackError().stack, 4000) + '\\n';
    /* Submitted code is not part of the bundle, and only its innermost frame counts. */
    const own = apply(indexOf, stack, ['code.ts:']);
    if (own >= 0) callers = apply(stringSlice, stack, [own, apply(indexOf, stack, ['\\n', own])]);
    else for (let at = 0; (at = apply(indexOf, stack, ['skill.js:', at]) + 9) > 8; )
      callers += apply(stringSlice, stack, [at, apply(indexOf, stack, ['\\n', at])]) + ' ';
  } catch {}
  return text + '\\t' + cut(callers, 200);
};
const command = (text) => {
  post('command', withCallers(text));
  commands++;
};

const failLoad = (thrown) => {
  loadFailure = diagnostics.describe(thrown);
  loadFailure.kind = 'threw';
};
const instantiate = (make) => {
  try { guest = make(freeze({ command, emit, log, describe: diagnostics.describe })); }
  catch (thrown) { failLoad(thrown); }
};

/* Only the end of an entry empties the microtask queue, so an entry runs one task or delivers one input. */
const backlog = { __proto__: null };
let queued = 0;
let taken = 0;
let mayHaveTask = false;
const step = (mayDeliver) => {
  if (mayHaveTask && guest.runTask()) return true;
  mayHaveTask = false;
  if (taken === queued || !mayDeliver) return false;
  const input = backlog[taken];
  delete backlog[taken++];
  logUnits = 0; position++;
  nowMs = input.atMs;
  if (guest === null) return true;
  mayHaveTask = guest.runTask !== undefined;
  guest.deliver(input.json);
  return true;
};

/* No input begins after untilMs, and the node sends those again. No guest code sees that clock. */
let isLate = false;
const report = (query, queryByMs, untilMs) => {
  /* The code may have caught a refused allocation, which another run in the isolate may have caused. */
  if (wasRefusedMemory) $0('limit', '');
  if (step(!(RealDate.now() > untilMs))) return $0('busy', '' + (queued - taken));
  if (isLate || taken < queued || RealDate.now() > queryByMs) {
    $0('late', '' + (queued - taken));
    while (taken < queued) delete backlog[taken++];
    isLate = false;
    return;
  }
  logUnits = traces = 0;
  post('status', guest !== null ? guest.status(query) : '{"signals":[],"cancelling":[],"ending":' + stringify(loadFailure) + '}');
};

/* Returns true if it has skipped the module or an input. */
return (operation, first, second, untilMs) => {
  if (operation === 'status') return void report(first, second, untilMs);
  if (operation === 'task') return void step(false);
  if (isLate || RealDate.now() > untilMs) return (isLate = true);
  if (operation === 'load') {
    caps = parse(second);
    nowMs = caps.atMs;
    s0 = caps.seed[0]; s1 = caps.seed[1]; s2 = caps.seed[2]; s3 = caps.seed[3] | 1;
    apply(promiseThen, first(), [instantiate, failLoad]);
  } else {
    backlog[queued++] = { __proto__: null, atMs: first, json: second };
    step(true);
  }
};
function emit(json) {
  if (typeof json === 'string' && json.length > ${ITEM_CAP.bytes}) throw new RangeError('ctx.emit takes at most ${ITEM_CAP.bytes} bytes');
  post('item ' + position, json);
}
`;

/** Evaluates to a function that takes `$0` and returns the entry function. */
export const WORKFLOW_PRELUDE = `(function ($0) {'use strict';${GUEST_ENCODE}${GUEST_GLOBALS}${GUEST_BUFFERS}${guestWorkflow(REALM_DIAGNOSTICS)}})`;
