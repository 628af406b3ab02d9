/**
 * Guest source text: describes any value that code logs or throws as bounded, well-formed text. The
 * sandbox, unsandboxed skills, workflows, trusted actors and tools all evaluate this text, so they
 * describe a value alike. It is put on few lines, so it must not contain line comments.
 *
 * Unlike `encode`, it refuses nothing and never throws. What JSON cannot express becomes a string
 * such as `[Circular]`. JSON is written as text with captured builtins, so it stays valid whatever
 * the code has replaced. Getters are called only for the standard properties of an error.
 */

/** A confined host cannot import `contracts/text/credentials.ts`, so a test keeps this copy equal. */
const CREDENTIAL_NAME =
  /authorization|cookie|passw(or)?d|passphrase|secret|(?<!(?:pag(?:e|ing|ination)|next|prev(?:ious)?|continuation|continue|cursor|marker|starting|forward|backward|scroll|skip|delta|sync|resum(?:e|ption)|idempotency|fencing)[_-]?)token$|credentials?$|(api|private|access|account|subscription).?key|^x-.*(key|auth)$|^(auth|pass|pwd|pfx|jwt|_header|rawHeaders)$/i;

/** The most characters of JSON that the properties of a thrown value can take. */
export const PROPERTIES_LENGTH_MAX = 16_000;

/** Defines `diagnosticsOf`, which takes a function that recognizes a proxy, and one that redacts the texts of errors. */
export const GUEST_DIAGNOSTICS = `
const diagnosticsOf = (isProxy, redact = (text) => text) => {
  const { apply, getOwnPropertyDescriptor, getPrototypeOf, ownKeys } = Reflect;
  const { stringify } = JSON;
  const { fromEntries, hasOwn } = Object;
  const { isArray } = Array;
  const { isView } = ArrayBuffer;
  const { slice, toWellFormed } = String.prototype;
  const [ErrorClass, isNativeError, textOf] = [Error, Error.isError, String];
  const DEPTH = 10, VALUES = 1000;
  const LOGGED = { __proto__: null, room: 32000, text: 1900, items: VALUES, isThrown: false };
  const THROWN = { __proto__: null, room: 8000, text: 1000, items: 20, isThrown: true };
  const CREDENTIAL = ${CREDENTIAL_NAME};
  const STANDARD = ['name', 'message', 'code', 'cause', 'errors', 'issues'];
  const SEPARATE = ['name', 'message', 'stack', 'retryable'];
  const SEPARATE_WITH_STATUS = [...SEPARATE, 'status'];

  const cut = (text, length) => apply(toWellFormed, apply(slice, text, [0, length]), []);
  const shorten = (text, length) => cut(text, length) + (text.length > length ? '… (' + text.length + ' characters)' : '');
  const isObject = (value) => typeof value === 'object' && value !== null;
  const isError = (value) => isNativeError(value) || value instanceof ErrorClass;
  /* Libraries define message and cause as getters, also on a prototype. */
  const read = (object, key) => {
    try {
      for (let up = object, hops = 0; up !== null && hops < 8 && !isProxy(up); up = getPrototypeOf(up), hops++) {
        const descriptor = getOwnPropertyDescriptor(up, key);
        if (descriptor === undefined) continue;
        if (hasOwn(descriptor, 'value')) return descriptor.value;
        return descriptor.get === undefined ? undefined : apply(descriptor.get, object, []);
      }
    } catch {}
    return undefined;
  };
  const hasMethod = (object, key) => typeof read(object, key) === 'function';
  const readText = (object, key, length, otherwise) => {
    const value = read(object, key);
    return typeof value === 'string' ? cut(redact(value), length) : otherwise;
  };

  const jsonOf = (root, limits, omitted) => {
    let room = limits.room, values = VALUES;
    const isFull = () => room <= 0 || values <= 0;
    const spend = (json) => { room -= json.length + 2; return json; };
    const quote = (text) => spend(stringify(shorten(text, room < limits.text ? (room < 40 ? 40 : room) : limits.text)));
    const listOf = (items, count, here) => {
      let json = '', done = 0;
      for (const item of items) {
        if (isFull() || done === limits.items) break;
        json += (done++ === 0 ? '' : ',') + visit(item, here);
      }
      if (done < count) json += (done === 0 ? '' : ',') + quote('… ' + (count - done) + ' more');
      return '[' + json + ']';
    };
    const recordOf = (record, here, skipped) => {
      let json = '';
      const put = (key, value) => {
        if (value === undefined || (skipped !== undefined && skipped.includes(key))) return;
        const isHidden = here.isInError && (typeof value === 'string' || isObject(value)) && CREDENTIAL.test(key);
        const name = spend(stringify(key === '__proto__' ? '[__proto__]' : shorten(key, 100)));
        json += (json === '' ? '' : ',') + name + ':' + visit(isHidden ? '[secret]' : value, here);
      };
      const first = isError(record) ? STANDARD : [];
      for (let i = 0; i < first.length && room > -1000; i++) put(first[i], read(record, first[i]));
      const keys = ownKeys(record);
      for (let i = 0; i < keys.length; i++) {
        const key = keys[i];
        /* The private fields that a client attaches to its error hold sockets and raw request headers. */
        if (typeof key !== 'string' || first.includes(key) || (here.isInError && (key === 'stack' || /^_(?!id$)/.test(key)))) continue;
        const descriptor = getOwnPropertyDescriptor(record, key);
        if (descriptor === undefined || !descriptor.enumerable) continue;
        if (isFull()) { put('…', (keys.length - i) + ' more'); break; }
        put(key, hasOwn(descriptor, 'value') ? descriptor.value : '[Getter]');
      }
      return '{' + json + '}';
    };
    const objectOf = (value, parent) => {
      if (limits.isThrown && isProxy(value)) return quote('[Proxy]');
      for (let up = parent; up !== null; up = up.parent) if (up.value === value) return quote('[Circular]');
      const depth = parent === null ? 1 : parent.depth + 1;
      if (depth > DEPTH) return quote('[Nested too deeply]');
      const isInError = limits.isThrown || isError(value) || (parent !== null && parent.isInError);
      const here = { __proto__: null, value, parent, depth, isInError };
      if (isArray(value)) return listOf(value, value.length, here);
      if (isView(value) || value instanceof ArrayBuffer) return quote('[' + value.byteLength + ' bytes]');
      if (value instanceof Map || value instanceof Set) return listOf(value, value.size, here);
      if (value instanceof RegExp) return quote(textOf(value));
      /* A socket or a request holds credentials under many names. */
      if (isInError && hasMethod(value, 'emit')) return recordOf({ statusCode: read(value, 'statusCode'), body: read(value, 'body') }, here);
      if (isInError && hasMethod(value, 'getSetCookie') && hasMethod(value, 'entries')) return recordOf(fromEntries(value.entries()), here);
      const toJSON = isError(value) ? undefined : read(value, 'toJSON');
      const replaced = typeof toJSON === 'function' ? apply(toJSON, value, []) : value;
      return replaced === value ? recordOf(value, here, parent === null ? omitted : undefined) : visit(replaced, here);
    };
    const visit = (value, parent) => {
      values--;
      try {
        if (value === undefined || value === null) return spend('null');
        if (typeof value === 'object') return objectOf(value, parent);
        if (typeof value === 'function') return quote('[Function ' + readText(value, 'name', 100, '') + ']');
        const isPlain = typeof value === 'boolean' || (typeof value === 'number' && value - value === 0);
        return isPlain ? spend('' + value) : quote(parent !== null && parent.isInError ? redact(textOf(value)) : textOf(value));
      } catch { return quote('[Unreadable]'); }
    };
    return visit(root, null);
  };

  const propertiesOf = (object, omitted) => {
    const json = jsonOf(object, THROWN, omitted);
    return json[0] === '{' && json !== '{}' && json.length <= ${PROPERTIES_LENGTH_MAX} ? json : undefined;
  };
  const plainText = (value, limits) => {
    if (!isObject(value) && typeof value !== 'function') return textOf(value);
    const json = jsonOf(value, limits);
    return json[0] === '"' ? apply(slice, json, [1, -1]) : json;
  };

  /* Returns the name, message and stack of a thrown value, and its other properties as JSON. */
  const describe = (thrown) => {
    const told = { __proto__: null, name: typeof thrown, message: '[Unreadable]' };
    try {
      const isOpen = isObject(thrown) && !isProxy(thrown);
      if (isOpen && isError(thrown)) {
        told.name = readText(thrown, 'name', 100, 'Error');
        told.message = readText(thrown, 'message', 2000, '');
        told.stack = readText(thrown, 'stack', 4000);
        const status = read(thrown, 'status');
        told.properties = propertiesOf(thrown, typeof status === 'number' && status >= 100 && status < 600 ? SEPARATE_WITH_STATUS : SEPARATE);
      } else if (isOpen && typeof read(thrown, 'message') === 'string') {
        told.message = readText(thrown, 'message', 2000, '');
        told.properties = propertiesOf(thrown, ['message']);
      } else {
        told.properties = isOpen ? propertiesOf(thrown) : undefined;
        told.message = told.properties === undefined ? cut(redact(plainText(thrown, THROWN)), 2000) : '';
      }
    } catch {}
    return told;
  };
  /* Returns a value as the text of a log line. */
  const text = (value, isNamed) => {
    try {
      if (!isNativeError(value)) return shorten(plainText(value, LOGGED), 7900);
      const { name, message, properties } = describe(value);
      return shorten((isNamed ? name + ': ' : '') + message + (properties === undefined ? '' : ' ' + properties), 7900);
    } catch { return '[Unreadable]'; }
  };
  const join = (values, isNamed) => {
    let line = '';
    for (let i = 0; i < values.length && line.length < 7900; i++) line += (i === 0 ? '' : ' ') + text(values[i], isNamed);
    return line;
  };
  return { __proto__: null, describe, text, join, read, json: (value) => jsonOf(value, LOGGED) };
};
`;

/**
 * Defines `diagnostics` in a prelude. The language cannot recognize a proxy, so every proxy is
 * recorded when it is created. The traps of a thrown one then never run.
 */
export const REALM_DIAGNOSTICS = `${GUEST_DIAGNOSTICS}
const diagnostics = (() => {
  const proxies = new WeakSet();
  const { add, has } = WeakSet.prototype;
  const record = (proxy) => { apply(add, proxies, [proxy]); return proxy; };
  const { revocable } = Proxy;
  hide(Proxy, 'revocable', { revocable(target, handler) {
    const made = revocable(target, handler);
    record(made.proxy);
    return made;
  } }.revocable);
  hide(globalThis, 'Proxy', new Proxy(Proxy, freeze({ __proto__: null, construct: (target, args) => record(construct(target, args)) })));
  return diagnosticsOf((value) => apply(has, proxies, [value]));
})();
`;

/**
 * Makes a part of a prelude span a fixed number of lines. Code can read the line numbers of the
 * parts after it in a stack trace, so they must stay as they were when a run was recorded.
 */
export const spanning = (lines: number, text: string): string =>
  text.replaceAll('\n', ' ') + '\n'.repeat(lines);
