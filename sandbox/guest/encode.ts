/**
 * Guest source text: serializes values that leave the isolate. It runs in a fresh realm before any
 * skill code, captures its builtins immediately, and never looks up anything that a skill could
 * replace.
 *
 * `encode(value, cap)` writes JSON from own data properties only. It never calls a getter, `toJSON`
 * or `toString`. Proxy traps do run, once per property, inside the isolate and its limits. Anything
 * that is not plain JSON data is refused with its type and location, not converted. `cap` limits
 * size (UTF-16 units here, exact bytes in the host), depth and the number of objects and arrays,
 * each checked before the work that it limits.
 *
 * As in JSON, `undefined` becomes null at the top level and in arrays, and is omitted from objects.
 */
export const GUEST_ENCODE = `
const { apply, construct, defineProperty, getOwnPropertyDescriptor, getPrototypeOf, ownKeys } = Reflect;
const { isArray } = Array;
const { create, freeze, hasOwn } = Object;
const { isFinite } = Number;
const { parse, stringify } = JSON;
const ObjectPrototype = Object.prototype;
const stringSlice = String.prototype.slice;
const { isWellFormed, toWellFormed } = String.prototype;
const cut = (text, length) => apply(toWellFormed, apply(stringSlice, text, [0, length]), []);

let refusal = null;
const refuse = (facts) => { refusal = facts; throw facts; };
const isRefusal = (thrown) => refusal !== null && thrown === refusal;
const invalid = (pointer, found, expected) =>
  refuse({ __proto__: null, kind: 'invalid', pointer: cut(pointer, 200), found, expected });
const tooLarge = (unit) => refuse({ __proto__: null, kind: 'large', unit });

const KINDS = [
  [Array.prototype, 'an array of another class'], [Date.prototype, 'a Date'], [Map.prototype, 'a Map'],
  [Set.prototype, 'a Set'], [RegExp.prototype, 'a RegExp'], [Promise.prototype, 'a Promise'],
  [Error.prototype, 'an Error'], [ArrayBuffer.prototype, 'an ArrayBuffer'], [DataView.prototype, 'a DataView'],
  [getPrototypeOf(Uint8Array.prototype), 'a typed array'], [Number.prototype, 'a Number object'],
  [String.prototype, 'a String object'], [Boolean.prototype, 'a Boolean object'],
  [BigInt.prototype, 'a BigInt object'], [Symbol.prototype, 'a Symbol object'],
];
const nameKind = (prototype) => {
  for (let up = prototype, hops = 0; up !== null && hops < 8; up = getPrototypeOf(up), hops++) {
    for (let i = 0; i < KINDS.length; i++) if (KINDS[i][0] === up) return KINDS[i][1];
  }
  return 'an instance of a class';
};

const encode = (root, cap) => {
  let text = '';
  let piece = '';
  let free = cap.bytes;
  let nodes = 0;
  const put = (part) => {
    if ((free -= part.length) < 0) tooLarge('bytes');
    piece += part;
    if (piece.length < 16384) return;
    // The round trip gives one flat string. Until then, each part takes 32 bytes besides its text, which is nothing beside copies of a huge one.
    text += part.length > 1e6 ? piece : parse(stringify(piece));
    piece = '';
  };
  const putString = (value, pointer) => {
    if (value.length + 2 > free) tooLarge('bytes');
    if (!apply(isWellFormed, value, [])) invalid(pointer, 'half of a character', 'well-formed text');
    put(stringify(value));
  };
  const dataOf = (descriptor, pointer) => {
    if (!hasOwn(descriptor, 'value')) invalid(pointer, 'an accessor property', 'a plain property');
    return descriptor.value;
  };
  const putList = (list, pointer, parents) => {
    const { value: length } = getOwnPropertyDescriptor(list, 'length');
    if (typeof length !== 'number' || !(2 * length <= free)) tooLarge('bytes');
    put('[');
    for (let i = 0; i < length; i++) {
      if (i > 0) put(',');
      const descriptor = getOwnPropertyDescriptor(list, i);
      visit(descriptor === undefined ? null : dataOf(descriptor, pointer + '/' + i), pointer + '/' + i, parents);
    }
    put(']');
  };
  const putRecord = (record, pointer, parents) => {
    const prototype = getPrototypeOf(record);
    if (prototype !== null && prototype !== ObjectPrototype) invalid(pointer, nameKind(prototype), 'plain JSON data');
    const keys = ownKeys(record);
    if (keys.length > cap.bytes) tooLarge('bytes');
    let first = true;
    put('{');
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i];
      if (typeof key !== 'string') continue;
      const descriptor = getOwnPropertyDescriptor(record, key);
      if (descriptor === undefined || !descriptor.enumerable) continue;
      if (key === '__proto__') invalid(pointer + '/__proto__', 'a key named __proto__', 'another name');
      const value = dataOf(descriptor, pointer + '/' + key);
      if (value === undefined) continue;
      if (!first) put(',');
      first = false;
      putString(key, pointer);
      put(':');
      visit(value, pointer + '/' + key, parents);
    }
    put('}');
  };
  const putObject = (value, pointer, parents) => {
    if (parents.depth >= cap.depth) tooLarge('levels');
    if (++nodes > cap.nodes) tooLarge('values');
    for (let up = parents; up !== null; up = up.parent) {
      if (up.value === value) invalid(pointer, 'a cycle', 'plain JSON data');
    }
    const here = { __proto__: null, value, parent: parents, depth: parents.depth + 1 };
    if (isArray(value)) putList(value, pointer, here);
    else putRecord(value, pointer, here);
  };
  const visit = (value, pointer, parents) => {
    switch (typeof value) {
      case 'string': return putString(value, pointer);
      case 'number':
        if (!isFinite(value)) invalid(pointer, '' + value, 'a finite number');
        return put('' + value);
      case 'boolean': return put(value ? 'true' : 'false');
      case 'undefined': return put('null');
      case 'object': return value === null ? put('null') : putObject(value, pointer, parents);
      default: return invalid(pointer, 'a ' + typeof value, 'plain JSON data');
    }
  };
  visit(root, '', { __proto__: null, value: undefined, parent: null, depth: 0 });
  return text + piece;
};
`;
