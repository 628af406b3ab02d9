/**
 * Guest source text: what `contracts/values/actor-values.ts` defines, which a host process cannot import in its
 * confinement. It is part of `ACTOR_TURN`, whose helpers it uses, and must not contain line comments.
 *
 * Unlike a workflow, an actor refuses `NaN` and `Infinity`. They nearly always come from a mistake, and would stay in
 * its state for good.
 */

const DEPTH_MAX = 60;
/** No output within the limits has more parts, so a search for a rich value gives up there. */
const PARTS_MAX = 20_000_000;

export const ACTOR_VALUES = `
const isPlain = (value) => { const prototype = Object.getPrototypeOf(value); return prototype === Object.prototype || prototype === null; };
const isPacked = (json) => isObject(json) && own(json, '$skein') === 'Value' && Object.hasOwn(json, 'value') && Object.keys(json).length === 2;
const isRichObject = (value) => [Date, Map, Set, Uint8Array, ArrayBuffer, Error].some((each) => value instanceof each);

/* A value that is too deep may have a cycle, so the search ends there. It calls no getter. */
const isRich = (root) => {
  let parts = 0, isFound = false;
  const endsSearch = (value, depth) => {
    if (typeof value === 'bigint') return (isFound = true);
    if (!isObject(value)) return false;
    if (depth === ${DEPTH_MAX}) return true;
    if (!Array.isArray(value) && !isPlain(value)) return (isFound = isRichObject(value));
    for (const name of Object.keys(value))
      if (++parts > ${PARTS_MAX} || endsSearch(Object.getOwnPropertyDescriptor(value, name).value, depth + 1)) return true;
    return false;
  };
  endsSearch(root, 0);
  return isFound;
};

const tagged = (type, value) => ({ $skein: type, value });

const formOf = (value, pointer, depth = 0) => {
  if (typeof value === 'bigint') return tagged('BigInt', String(value));
  if (value === undefined) return tagged('undefined', null);
  if (Object.is(value, -0)) return tagged('Number', '-0');
  if (!isObject(value)) return copyOf(value, pointer);
  if (depth >= ${DEPTH_MAX}) throw new InvalidValue(pointer, 'a cycle or too many levels', 'plain JSON data');
  const listOf = (items) => Array.from(items, (item, at) => formOf(item, pointer + '/' + at, depth + 1));
  const fieldsOf = (names) => names.filter((name) => value[name] !== undefined).map((name) => [name, formOf(value[name], pointer + '/' + name, depth + 1)]);
  const prototype = Object.getPrototypeOf(value);
  if (Array.isArray(value)) return listOf(value);
  if (prototype === Date.prototype) return tagged('Date', value.toJSON());
  if (prototype === Map.prototype) return tagged('Map', listOf(value));
  if (prototype === Set.prototype) return tagged('Set', listOf(value));
  if (value instanceof Uint8Array) return tagged('Uint8Array', value.toBase64());
  if (value instanceof ArrayBuffer) return tagged('ArrayBuffer', new Uint8Array(value).toBase64());
  if (value instanceof Error) {
    const names = new Set(['name', 'message', 'cause', 'errors', ...Object.keys(value)]).difference(new Set(['stack', '$skein']));
    return tagged('Error', Object.fromEntries(fieldsOf([...names])));
  }
  if (!isPlain(value)) return copyOf(value, pointer);
  const fields = fieldsOf(Object.keys(value));
  return Object.hasOwn(value, '$skein') ? tagged('Object', fields) : Object.fromEntries(fields);
};

const errorOfForm = ({ name = 'Error', message = '', ...fields }) => {
  const known = [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError].find((each) => each.name === name);
  const error = name === 'AggregateError' ? new AggregateError([], String(message)) : new (known ?? Error)(String(message));
  for (const [field, value] of Object.entries({ name, ...fields }))
    Object.defineProperty(error, field, { value, enumerable: !['name', 'cause', 'errors'].includes(field), writable: true, configurable: true });
  return error;
};

const readTagged = (type, form) => {
  if (type === 'undefined') return undefined;
  if (type === 'Date' && (form === null || !Number.isNaN(Date.parse(form)))) return new Date(form ?? NaN);
  if (type === 'Number' && form === '-0') return -0;
  if (type === 'BigInt' && typeof form === 'string' && form !== '') return BigInt(form);
  if (type === 'Uint8Array') return Uint8Array.fromBase64(form);
  if (type === 'ArrayBuffer') return Uint8Array.fromBase64(form).buffer;
  if (type === 'Map' && Array.isArray(form)) return new Map(valueOfForm(form));
  if (type === 'Set' && Array.isArray(form)) return new Set(valueOfForm(form));
  if (type === 'Object' && Array.isArray(form)) return Object.fromEntries(valueOfForm(form));
  if (type === 'Error' && isObject(form)) return errorOfForm(valueOfForm(form));
  throw new TypeError('unknown form');
};

const valueOfForm = (form) => {
  if (!isObject(form)) return form;
  if (Array.isArray(form)) return form.map(valueOfForm);
  if (!Object.hasOwn(form, '$skein')) return Object.fromEntries(Object.entries(form).map(([name, field]) => [name, valueOfForm(field)]));
  try {
    return readTagged(form.$skein, form.value);
  } catch (thrown) {
    if (isInvalidValue(thrown)) throw thrown;
    if (form.$skein === 'Number') throw new InvalidValue('/', String(form.value), 'a finite number');
    throw new InvalidValue('/', JSON.stringify(form), 'the JSON form of a Date, Map, Set, BigInt, Uint8Array, ArrayBuffer or error');
  }
};

/* Returns any other value itself, which must still be checked as JSON. */
const pack = (value, pointer) => (isRich(value) || isPacked(value) ? tagged('Value', formOf(value, pointer)) : value);
const unpack = (json) => (isPacked(json) ? valueOfForm(json.value) : json);

/* The actor of a package with a manifest takes only JSON, because its schemas describe JSON. */
const RICH_VALUES = { pack, unpack, formOf: (value, pointer, isExact) => (isExact || isRich(value) ? formOf(value, pointer) : value) };
const JSON_VALUES = { pack: (value) => value, unpack: (json) => json, formOf: (value) => value };
`;
