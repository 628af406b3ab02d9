/**
 * Guest source text: gives each run of a shared context its own copy of the state that JavaScript
 * keeps for a whole context. It expects the variable `run`, which is the executing run.
 *
 * - `globalThis` is an object of the run, which also shows the built-in globals. The real global object is
 *   frozen, and inherits from a proxy, so that a plain name finds a global that the run has defined.
 * - V8 reads `stackTraceLimit` from the real `Error`, which must stay writable. The code gets a stand-in.
 */
export const GUEST_RUN_GLOBALS = `
const realGlobal = globalThis;
const isBuiltIn = (key) => hasOwn(realGlobal, key);
const keepBuiltIn = (key, value) => isSame(value, realGlobal[key]) || refuseChange(key);

const OWN_GLOBAL = {
  __proto__: null,
  has: (own, key) => isBuiltIn(key) || key in own,
  get: (own, key, receiver) => (isBuiltIn(key) ? realGlobal[key] : Reflect.get(own, key, receiver)),
  set: (own, key, value, receiver) => (isBuiltIn(key) ? keepBuiltIn(key, value) : Reflect.set(own, key, value, receiver)),
  defineProperty: (own, key, descriptor) => (isBuiltIn(key) ? keepBuiltIn(key, descriptor.value) : defineProperty(own, key, descriptor)),
  deleteProperty: (own, key) => (isBuiltIn(key) ? refuseChange(key) : Reflect.deleteProperty(own, key)),
  getOwnPropertyDescriptor: (own, key) =>
    isBuiltIn(key) ? { value: realGlobal[key], writable: true, enumerable: false, configurable: true } : getOwnPropertyDescriptor(own, key),
  ownKeys: (own) => [...ownKeys(realGlobal), ...ownKeys(own)],
  preventExtensions: () => refuseChange('globalThis'),
};
const newGlobal = () => new RealProxy({}, OWN_GLOBAL);

const separateGlobals = () => {
  defineProperty(realGlobal, 'globalThis', { get: () => run.global, set: undefined });
  Object.setPrototypeOf(realGlobal, new RealProxy({}, {
    __proto__: null,
    has: (_, key) => key in run.global,
    get: (_, key) => run.global[key],
    set: (_, key, value) => Reflect.set(run.global, key, value),
  }));
};

const RealError = Error;
const STACK_TRACE_LIMIT = RealError.stackTraceLimit;
/* A bound function adds no frame to a stack trace. */
const hideRealError = () => {
  const StandIn = RealError.bind();
  for (const key of ownKeys(RealError)) defineProperty(StandIn, key, getOwnPropertyDescriptor(RealError, key));
  defineProperty(StandIn, 'stackTraceLimit', {
    get: () => RealError.stackTraceLimit,
    set: (limit) => { RealError.stackTraceLimit = limit; },
  });
  for (const object of reachableFrom([realGlobal]))
    if (getPrototypeOf(object) === RealError) Object.setPrototypeOf(object, StandIn);
  hide(RealError.prototype, 'constructor', StandIn);
  hide(realGlobal, 'Error', StandIn);
};

/* RegExp.$1 and its kin show the last match in the context, and cannot be restored. */
const EMPTY_PATTERN = /(?:)/;
const forgetLastMatch = () => void EMPTY_PATTERN.test('');
`;
