/**
 * Guest source text: `ctx`, its host calls, and the settlement of a run. It shares a closure with
 * the preceding parts of the prelude. The only way out is `$0`, a callback that takes strings and
 * returns nothing. It posts:
 *
 *     call   name, arguments (JSON), sequence      log     line (JSON)
 *     value  output (JSON), limitTouched           failed  failure (JSON), limitTouched
 *     loaded (if requested)                        assembly (a WebAssembly instance or memory exists)
 *     stale  (the `ctx` of an earlier turn was used) abort   sequence
 *     item   value (JSON)
 *
 * The first settlement wins. After it, every `ctx` call is refused here and ignored by the host and
 * the node. Thrown values leave as bounded strings, and a thrown proxy is never inspected.
 *
 * Some lines hold several statements, because line numbers must not move; see `prelude.ts`.
 */

import { CALLS, STORAGE_READ, WAIT } from '../capabilities/call-table.ts';
import { spanning } from './diagnostics.ts';
import { GUEST_EMIT } from './emit.ts';
import { GUEST_REPORTING } from './reporting.ts';
import { GUEST_START_FETCH } from './start-fetch.ts';
import { GUEST_NEXT_TURN } from './turn-batch.ts';
import { GUEST_TURN_CONTEXT } from './turn-context.ts';

export const GUEST_CONTEXT = `
const post = $0;
const PromiseClass = Promise;
const ErrorClass = Error;

const weakGet = WeakMap.prototype.get;
const weakSet = WeakMap.prototype.set;
const promiseThen = Promise.prototype.then;
const PLATFORM = Symbol.for('skein.platform');
const hostErrors = new WeakMap();

let config = null;
let ctx = null;
let settled = false;
let issued = 0;
let answered = 0;
let logUnits = 0;
let argumentUnits = 0;
let tokens = 0;
let filledAtMs = 0;
const pending = create(null);

/* Host errors, as the skill sees them. */
const hostError = (facts, message) => {
  const error = new ErrorClass(message);
  hide(error, 'name', 'HostError');
  hide(error, 'code', facts.code);
  hide(error, 'retryable', facts.retryable); if (facts.details !== undefined) hide(error, 'details', facts.details);
  apply(weakSet, hostErrors, [error, facts]);
  return error;
};
const refused = (code, capability, reason) =>
  hostError({ __proto__: null, kind: 'call-refused', code, capability, reason, retryable: false },
    code + ': ' + capability + ': ' + reason);
const refusalText = (thrown) => {
  if (!isRefusal(thrown)) return 'an argument cannot be read';
  if (thrown.kind === 'large') return thrown.unit === 'bytes' ? 'the arguments exceed ' + config.argumentCap.bytes + ' bytes' : 'the arguments have too many ' + thrown.unit;
  return (thrown.pointer || '/') + ': found ' + thrown.found + ', expected ' + thrown.expected;
};
const overLimit = (code, capability, reason) => { limitTouched = true; return refused(code, capability, reason); };

/* Host calls. The node checks grants, and denies and audits what is not granted. */
const whyNot = (capability) => {
  if (settled) return refused('CAPABILITY_DENIED', capability, 'the run has ended');
  if (issued >= config.hostCalls) return overLimit('HOST_CALLS_EXCEEDED', capability, config.hostCalls + ' calls');
  if (issued - answered >= config.hostCallsInFlight)
    return overLimit('HOST_CALLS_EXCEEDED', capability, config.hostCallsInFlight + ' calls in flight');
  /* This is the token bucket described in run/call-rate.ts. */
  const rate = config.hostCallsPerSecond;
  const refilled = tokens + ((nowMs - filledAtMs) * rate) / 1000;
  tokens = refilled < rate ? refilled : rate;
  filledAtMs = nowMs;
  if (tokens < 1) return overLimit('HOST_CALLS_EXCEEDED', capability, rate + ' calls a second');
  return null;
};
const call = (capability, name, args) => new PromiseClass((resolve, reject) => {
  let no = whyNot(capability);
  if (no !== null) return reject(no);
  let text;
  try { text = encode(args, config.argumentCap); }
  catch (thrown) { return reject(refused('HOST_CALL_INVALID', capability, refusalText(thrown))); }
  no = whyNot(capability);
  if (no === null && argumentUnits + text.length > config.argumentCap.totalBytes)
    no = overLimit('HOST_CALLS_EXCEEDED', capability, config.argumentCap.totalBytes + ' bytes of arguments');
  if (no !== null) return reject(no);
  argumentUnits += text.length;
  /* The call is posted before it is counted, so a stack overflow here leaves no gap in the sequence. */
  const seq = issued + 1;
  const waiting = { __proto__: null, resolve, reject };
  post('call', name, text, '' + seq);
  issued = seq;
  tokens--;
  pending[seq] = waiting;
});
/* Timers. One that is still pending when the skill returns does not delay the result. */
let waits = 0, hasFetched = false;
const wait = (ms) => {
  const over = () => { waits--; };
  const waiting = call('timer', '${WAIT}', [ms]);
  waits++;
  apply(promiseThen, waiting, [over, over]);
  return waiting;
};
/* Each call takes [min, max] arguments. Trailing undefined arguments are not sent. */
const CALLS = ${JSON.stringify(CALLS)};
const callOf = (capability, name) => {
  const least = CALLS[capability][name][0];
  const most = CALLS[capability][name][1];
  const whole = capability + '.' + name;
  return freeze((first, second, third, fourth, fifth) => {
    const given = [first, second, third, fourth, fifth];
    let count = most;
    while (count > least && given[count - 1] === undefined) count--;
    const args = [];
    for (let i = 0; i < count; i++) defineProperty(args, i,
      { __proto__: null, value: given[i], writable: true, enumerable: true, configurable: true });
    return call(capability, whole, args);
  });
};
/* To follow a redirect, the node builds the next request and checks it like the first. */
const ownValue = (object, key) => {
  const isObject = typeof object === 'object' && object !== null;
  const descriptor = isObject ? getOwnPropertyDescriptor(object, key) : undefined;
  return descriptor === undefined ? undefined : descriptor.value;
};
const requestHttp = freeze(async (given) => {
  let reply = await call('http', 'http.request', [given]);
  for (let next = ownValue(reply, 'next'); next !== undefined; next = ownValue(reply, 'next')) {
    const request = next.request;
    if (next.hasBody) defineProperty(request, 'body',
      { __proto__: null, value: ownValue(given, 'body'), writable: true, enumerable: true, configurable: true });
    reply = await call('http', 'http.request', [request]);
  }
  return reply;
});
const deliver = (json) => {
  const answer = parse(json);
  const waiting = pending[answer.seq];
  if (waiting === undefined) return; if (ownValue(answer, 'isPart')) return receivePart(waiting, answer);
  delete pending[answer.seq];
  answered++;
  if (answer.atMs > nowMs) nowMs = answer.atMs;
  if (answer.ok) return waiting.resolve(answer.value);
  waiting.reject(hostError({ __proto__: null, kind: 'call-failed', seq: answer.seq, code: answer.code,
    retryable: answer.retryable, details: ownValue(answer, 'details') }, answer.message));
};

${spanning(78, GUEST_REPORTING)}
/* The run ends once nothing is in flight, including calls that the skill did not await. */
let ended = null, loadedHandler = null, sharedCtx = null;
const settle = (kind, text) => { emitAbandoned(true); post(kind, text, limitTouched ? '1' : '0'); };
const fail = (thrown) => { settled = true; settle('failed', stringify(failureOf(thrown))); };
const succeed = (value) => {
  settled = true;
  let text;
  try { text = encode(value, config.outputCap); }
  catch (thrown) {
    const facts = isRefusal(thrown) ? thrown
      : { __proto__: null, kind: 'invalid', pointer: '', found: 'a value that cannot be read', expected: 'plain JSON data' };
    facts.kind = facts.kind === 'large' ? 'output-too-large' : 'output-invalid';
    return settle('failed', stringify(facts));
  }
  settle('value', text);
};
const run = async (load, input) => {
  let value;
  try {
    const handler = await load(); loadedHandler = handler; if (config.handlerSeed !== null) seedWith(config.handlerSeed);
    if (typeof handler !== 'function') {
      settled = true;
      return settle('failed', stringify({ __proto__: null, kind: 'refused', reason: config.missing }));
    }
    if (config.saysLoaded) post('loaded'); if (config.isActor) ctx = turnContext();
    hide(globalThis, PLATFORM, freeze({ __proto__: null, ctx, wait, startFetch, startMs: config.startWallMs }));
    value = await (config.isActor ? handler(parse(input), ctx, (reads) => call('storage', '${STORAGE_READ}', [reads])) : handler(parse(input), ctx));
  } catch (thrown) { ended = { __proto__: null, finish: fail, value: thrown }; return; }
  ended = { __proto__: null, finish: succeed, value };
};
const seedWith = (seed) => { s0 = seed[0]; s1 = seed[1]; s2 = seed[2]; s3 = seed[3] | 1; };
const configure = (json) => {
  config = parse(json);
  nowMs = config.startWallMs;
  if (config.webAssembly) allowWebAssembly();
  tokens = config.hostCallsPerSecond;
  filledAtMs = nowMs;
  seedWith(config.seed);
  const logger = create(null);
  const output = {};
  for (const level of LEVELS) {
    logger[level] = freeze((message, fields) => log(level, asMessage(message), fields));
    output[level] = consoleLine(level);
  }
  output.log = output.info;
  for (const name of ['dir', 'table', 'trace', 'group']) output[name] = output.info;
  for (const name of ['groupEnd', 'time', 'timeEnd', 'count', 'assert']) output[name] = () => undefined;
  hide(globalThis, 'console', output);
  const offered = {};
  for (const capability in CALLS) {
    const calls = {};
    for (const name in CALLS[capability]) calls[name] = callOf(capability, name);
    if (capability === 'http') calls.request = requestHttp;
    offered[capability] = freeze(calls);
  }
  offered.log = freeze({ debug: logger.debug, info: logger.info, warn: logger.warn, error: logger.error });
  hide(offered, 'emit', freeze(emit)); ctx = freeze(offered);
};

return {
  configure,
  deliver,
  start: (load, input) => { run(load, input); },
  /* Entered when the guest is idle. A run that hit a limit might diverge if re-executed, so it is never suspended. */
  status: () => {
    if (!settled && ended !== null && issued === answered + waits) ended.finish(ended.value);
    if (settled) { issued = answered = argumentUnits = 0; return 'settled'; }
    if (issued === answered) return 'stuck'; if (ended !== null && hasFetched) { hasFetched = false; post('abort', '0'); }
    return limitTouched ? 'waits here' : 'waits';
  },
  /* Starts the next run in a resident realm, which has no host call pending and touched no limit. Skill code has already
     run here, so unlike configure, this uses nothing that it could have replaced. */
  startAgain: (configJson, input) => {
    config = parse(configJson);
    nowMs = filledAtMs = config.startWallMs;
    tokens = config.hostCallsPerSecond;
    seedWith(config.seed);
    logUnits = argumentUnits = issued = answered = 0;
    ended = null;
    settled = false;
    run(() => loadedHandler, input);
  },
  nextTurn: ${GUEST_NEXT_TURN},
};
${GUEST_TURN_CONTEXT}
${GUEST_START_FETCH}
${GUEST_EMIT}
`;
