/**
 * Guest source text: makes a skill's globals deterministic. Anything that exposes the real clock,
 * randomness, the garbage collector or uncounted memory is removed or replaced. SharedArrayBuffer,
 * Atomics, WeakRef and FinalizationRegistry are removed, as is WebAssembly unless the manifest
 * requests it. `Date`, `Temporal.Now` and `Intl.DateTimeFormat` read the virtual clock, which
 * advances only when a host call is answered. `Math.random` is seeded (xoshiro128**).
 *
 * Prototypes are deliberately left writable. A realm serves one package, and the prelude looks nothing
 * up in it after start-up, so freezing would add no protection. It would also break legitimate
 * programs through the override mistake: `this.name = 'MyError'` throws once Error.prototype is
 * frozen.
 */
export const GUEST_GLOBALS = `
const Assembly = globalThis.WebAssembly;
/* A shared WebAssembly memory would otherwise expose the SharedArrayBuffer constructor. */
delete SharedArrayBuffer.prototype.constructor;
for (const name of ['SharedArrayBuffer', 'Atomics', 'WebAssembly', 'WeakRef', 'FinalizationRegistry', 'console']) {
  delete globalThis[name];
}

let nowMs = 0;
let limitTouched = false;
const hidden = { __proto__: null, value: undefined, writable: true, enumerable: false, configurable: true };
const hide = (object, key, value) => { hidden.value = value; return defineProperty(object, key, hidden); };

const RealDate = Date;
const dateToString = RealDate.prototype.toString;
const VirtualDate = { Date: function (...parts) {
  if (new.target === undefined) return apply(dateToString, construct(RealDate, [nowMs]), []);
  return construct(RealDate, parts.length === 0 ? [nowMs] : parts, new.target);
} }.Date;
defineProperty(VirtualDate, 'length', { __proto__: null, value: 7, configurable: true });
defineProperty(VirtualDate, 'prototype', { __proto__: null, value: RealDate.prototype, writable: false });
hide(VirtualDate, 'now', { now: () => nowMs }.now);
hide(VirtualDate, 'parse', RealDate.parse);
hide(VirtualDate, 'UTC', RealDate.UTC);
hide(RealDate.prototype, 'constructor', VirtualDate);
hide(globalThis, 'Date', VirtualDate);

const dateFormat = Intl.DateTimeFormat.prototype;
const formatOf = getOwnPropertyDescriptor(dateFormat, 'format').get;
const formatToParts = dateFormat.formatToParts;
const orNow = (date) => (date === undefined ? nowMs : date);
defineProperty(dateFormat, 'format', {
  __proto__: null, configurable: true, enumerable: false,
  get() { const format = apply(formatOf, this, []); return (date) => format(orNow(date)); },
});
hide(dateFormat, 'formatToParts', { formatToParts(date) { return apply(formatToParts, this, [orNow(date)]); } }.formatToParts);

/* V8 creates Temporal on first access, which costs a tenth of a short run, so the global is never read here. A replacement is
   built on first use from the constructors of Temporal values. The real \`Now\` stays unreachable. */
if ('Temporal' in globalThis) {
  const { toStringTag } = Symbol;
  const named = (object, name) => {
    defineProperty(object, toStringTag, { __proto__: null, value: name, writable: false, enumerable: false, configurable: true });
    return object;
  };
  const make = () => {
    const instantAt = () => new VirtualDate(nowMs).toTemporalInstant();
    const zoned = (zone) => instantAt().toZonedDateTimeISO(zone === undefined ? 'UTC' : zone);
    const first = zoned();
    const date = first.toPlainDate();
    const now = named({}, 'Temporal.Now');
    hide(now, 'timeZoneId', () => 'UTC');
    hide(now, 'instant', instantAt);
    hide(now, 'plainDateTimeISO', (zone) => zoned(zone).toPlainDateTime());
    hide(now, 'zonedDateTimeISO', zoned);
    hide(now, 'plainDateISO', (zone) => zoned(zone).toPlainDate());
    hide(now, 'plainTimeISO', (zone) => zoned(zone).toPlainTime());
    const temporal = named({}, 'Temporal');
    hide(temporal, 'Now', now);
    for (const value of [date, first.toPlainTime(), first.toPlainDateTime(), first, date.since(date), instantAt(),
      date.toPlainYearMonth(), date.toPlainMonthDay()]) hide(temporal, value.constructor.name, value.constructor);
    return temporal;
  };
  const put = (value) => hide(globalThis, 'Temporal', value);
  /* Assigning to the property would make V8 create it first. */
  delete globalThis.Temporal;
  defineProperty(globalThis, 'Temporal', { __proto__: null, configurable: true, enumerable: false,
    get() { const made = make(); put(made); return made; }, set: put });
}

/* Asynchronous compilation is made synchronous, because a run ends as soon as its microtask queue is empty. */
const allowWebAssembly = () => {
  if (Assembly === undefined) return;
  for (const name of ['Memory', 'Instance']) wrapConstructor(Assembly, name, () => post('assembly'));
  wrapMethods(Assembly.Memory.prototype, ['grow']);
  const { Module, Instance } = Assembly;
  for (const name of ['compileStreaming', 'instantiateStreaming', 'promising', 'Suspending', 'SuspendError']) delete Assembly[name];
  hide(Assembly, 'compile', async (bytes) => construct(Module, [bytes]));
  hide(Assembly, 'instantiate', async (source, imports) => {
    const isModule = source instanceof Module;
    const module = isModule ? source : construct(Module, [source]);
    const instance = construct(Instance, [module, imports]);
    return isModule ? instance : { module, instance };
  });
  hide(globalThis, 'WebAssembly', Assembly);
};

const { imul } = Math;
let s0 = 0, s1 = 0, s2 = 0, s3 = 1;
const rotate = (word, by) => (word << by) | (word >>> (32 - by));
const nextWord = () => {
  const word = imul(rotate(imul(s1, 5), 7), 9) >>> 0;
  const shifted = s1 << 9;
  s2 ^= s0; s3 ^= s1; s1 ^= s2; s0 ^= s3; s2 ^= shifted;
  s3 = rotate(s3, 11);
  return word;
};
hide(Math, 'random', { random: () => ((nextWord() >>> 5) * 67108864 + (nextWord() >>> 6)) / 9007199254740992 }.random);
`;
