/**
 * Guest source text: records when the memory limit refuses a buffer. V8 throws a RangeError, which
 * a skill can catch and turn into a result. That result depends on a limit, so the run must report
 * `limitTouched`. Constructors are wrapped in proxies that only trap `construct`; species and
 * `from` lead back to them, and other allocating methods are wrapped by name. If the error is not
 * caught, the run fails with the memory limit.
 */
export const GUEST_BUFFERS = `
const { isError } = Error;
const REFUSALS = ['Array buffer allocation failed', 'WebAssembly.Memory(): could not allocate memory',
  'WebAssembly.Instance(): Out of memory: Cannot allocate Wasm memory for new instance'];
const isAllocationFailure = (thrown) => {
  if (!isError(thrown)) return false;
  const message = getOwnPropertyDescriptor(thrown, 'message');
  if (message === undefined || !hasOwn(message, 'value')) return false;
  for (let i = 0; i < REFUSALS.length; i++) if (message.value === REFUSALS[i]) return true;
  return false;
};
let wasRefusedMemory = false;
const note = (thrown) => { if (isAllocationFailure(thrown)) limitTouched = wasRefusedMemory = true; };
const wrapConstructor = (owner, name, told) => {
  const Real = owner[name];
  const Watched = new Proxy(Real, freeze({
    __proto__: null,
    construct(target, args, newTarget) {
      if (told !== undefined) told();
      try { return construct(target, args, newTarget === Watched ? target : newTarget); }
      catch (thrown) { note(thrown); throw thrown; }
    },
  }));
  hide(Real.prototype, 'constructor', Watched);
  hide(owner, name, Watched);
};
const wrapMethods = (prototype, names) => {
  for (const name of names) {
    const real = prototype[name];
    if (typeof real !== 'function') continue;
    hide(prototype, name, { [name](...args) {
      try { return apply(real, this, args); }
      catch (thrown) { note(thrown); if (name === 'resize' || name === 'grow') limitTouched = true; throw thrown; }
    } }[name]);
  }
};
const TypedArrayPrototype = getPrototypeOf(Uint8Array.prototype);
for (const name of ['ArrayBuffer', 'Uint8Array', 'Int8Array', 'Uint16Array', 'Int16Array', 'Uint32Array', 'Int32Array',
  'BigUint64Array', 'BigInt64Array', 'Uint8ClampedArray', 'Float16Array', 'Float32Array', 'Float64Array']) {
  wrapConstructor(globalThis, name);
}
wrapMethods(ArrayBuffer.prototype, ['resize', 'transfer', 'transferToFixedLength']);
wrapMethods(TypedArrayPrototype, ['toReversed', 'toSorted', 'with']);
`;
