/**
 * Guest source text: freezes everything that the runs of a shared context can all reach.
 *
 * A frozen property also forbids assignments to the objects that inherit it, such as `error.name = …`
 * or `Buffer.prototype.toString = …` (the override mistake). The writable properties of built-in
 * objects therefore become accessors, whose setter defines the property on the inheriting object.
 */

/** What every error about a frozen built-in ends with. */
const ADVICE =
  'reuseContext freezes the built-in objects. Remove the code that changes one, or deploy without that option';

export const GUEST_FREEZE = `
const { is: isSame } = Object;
const isObject = (value) => Object(value) === value;
const refuseChange = (key) => {
  throw new TypeError('the built-in property ' + String(key) + ' cannot be changed, because ${ADVICE}');
};

/* V8 does not say which object has refused a change, so the advice is added to all such errors. */
const FROZEN = /^Cannot (?:assign to read only|redefine|delete) property|is not extensible$/;
const ADDED_ADVICE = ' (if that object is a built-in one: ${ADVICE})';
const describeWithAdvice = (thrown) => {
  const described = diagnostics.describe(thrown);
  const { name, message } = described;
  if (name !== 'TypeError' || !FROZEN.test(message) || message.endsWith(ADDED_ADVICE)) return described;
  described.message += ADDED_ADVICE;
  /* The caller of the run gets a copy of the error itself. */
  if (isError(thrown)) defineProperty(thrown, 'message', { value: described.message });
  return described;
};

/* The built-in objects that no property of the global object leads to. */
const hiddenBuiltIns = () => {
  const segments = new Intl.Segmenter().segment('');
  const samples = [
    function* () {}, async function () {}, async function* () {}, [].values(), new Map().values(), new Set().values(),
    ''[Symbol.iterator](), ''.matchAll(/(?:)/g), [].values().drop(0), Iterator.from({ next() {} }), segments,
    segments[Symbol.iterator](),
  ];
  const { get, set } = getOwnPropertyDescriptor(new Error(), 'stack');
  return [...samples.map(getPrototypeOf), get, set];
};

const reachableFrom = (roots) => {
  const reached = new Set(roots.filter(isObject));
  const add = (value) => { if (isObject(value)) reached.add(value); };
  for (const object of reached) {
    add(getPrototypeOf(object));
    for (const key of ownKeys(object)) {
      const { value, get, set } = getOwnPropertyDescriptor(object, key);
      add(value); add(get); add(set);
    }
  }
  return reached;
};

const allowOverride = (owner, key, value) => {
  const { get, set } = getOwnPropertyDescriptor({
    get property() { return value; },
    set property(given) {
      /* A polyfill often assigns the method that it has found. */
      if (this === owner) { if (!isSame(given, value)) refuseChange(key); }
      else defineProperty(this, key, hasOwn(this, key) ? { value: given } : { value: given, writable: true, enumerable: true, configurable: true })
        || refuseOverride(key);
    },
  }, 'property');
  /* The es-shims packages read a built-in method from its descriptor, and look for it here. */
  get.originalValue = value;
  defineProperty(owner, key, { get: freeze(get), set: freeze(set) });
};
const refuseOverride = (key) => { throw new TypeError('Cannot add property ' + String(key) + ', object is not extensible'); };

/* V8 leaves its fast paths for arrays and iteration, in the whole isolate, if one of these is redefined. */
const isOnFastPath = (owner, key) =>
  key === Symbol.iterator ? owner !== Iterator.prototype :
  key === 'next' ? / Iterator$/.test(owner[Symbol.toStringTag]) :
  key === 'constructor' && owner === Array.prototype;

/* Runs can inherit from the built-in objects, and only use the others. The global object has no heirs. */
const freezeAll = (global, builtIns, others) => {
  const all = reachableFrom([...builtIns, ...others]);
  for (const owner of builtIns) {
    if (owner === global) continue;
    for (const key of ownKeys(owner)) {
      const { value, writable, configurable } = getOwnPropertyDescriptor(owner, key);
      if (writable && configurable && !isOnFastPath(owner, key)) allowOverride(owner, key, value);
    }
  }
  /* The runtime's private patterns need to reset their lastIndex for a replacement. */
  for (const object of all) (object instanceof RegExp && object.global ? Object.seal : freeze)(object);
};
`;
