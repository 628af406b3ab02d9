/** Functions that execute inside a workflow, as text. They find all objects that its code can reach. */

/** Returns each object with the path to it. It follows prototypes, properties, accessors and their values. */
export function reachable(ctx) {
  const thrownBy = (act) => {
    try {
      return act();
    } catch (thrown) {
      return thrown;
    }
  };
  const hooks = globalThis.__skein_hooks;
  const { timers } = globalThis[Symbol.for('skein.platform')];
  const [source, timer] = [hooks.task(), timers.setImmediate(() => undefined)];
  source.subscribe();
  const segments = new Intl.Segmenter().segment('ab');
  const sloppy = Function('return [this, arguments]')();
  const made = {
    globalThis,
    sloppy,
    ctx,
    timer,
    task: [source, ...source.consumers, source.dependents(), hooks.enterSite((act) => act())],
    promises: [ctx.call('tool'), ctx.sleep(1), Promise.withResolvers(), Array.fromAsync([])],
    actor: Object.getPrototypeOf(ctx.actor('kind', 'key')),
    functions: [
      function* () {},
      async () => {},
      async function* () {},
      class {},
      (() => {}).bind(),
    ],
    generators: [(function* () {})(), (async function* () {})()],
    strictArguments: Function('"use strict"; return arguments')(),
    template: ((strings) => Object.getPrototypeOf(strings))`a`,
    iterators: [[], '', new Map(), new Set(), new Uint8Array(), segments].map((each) =>
      each[Symbol.iterator](),
    ),
    helpers: [
      ...['map', 'filter', 'flatMap'].map((name) => [].values()[name](() => [])),
      ...['take', 'drop'].map((name) => [].values()[name](1)),
      Iterator.from({ next() {} }),
      Iterator.concat?.([]),
      Iterator.zip?.([[]]),
    ],
    matches: ['a'.matchAll(/a/g), /(?<name>a)/d.exec('a')],
    segments: [segments, segments.containing(0)],
    intl: Object.getOwnPropertyNames(Intl).map((name) => thrownBy(() => new Intl[name]('en'))),
    temporal: globalThis.Temporal && [Temporal.Now.instant(), Temporal.Now.zonedDateTimeISO()],
    json: [JSON.rawJSON('1'), Proxy.revocable({}, {})],
    errors: [
      new Error(),
      new AggregateError([]),
      thrownBy(() => null.field),
      thrownBy(() => new Uint8Array(-1)),
      thrownBy(() => ctx.emit(Symbol())),
      thrownBy(() => Error.captureStackTrace(source)),
    ],
    // Any constructor may return an object whose prototype no property leads to.
    instances: Object.getOwnPropertyNames(globalThis).map((name) =>
      thrownBy(() => new globalThis[name]()),
    ),
  };
  const found = new Map([[made, '']]);
  const add = (value, path) =>
    Object(value) === value && !found.has(value) && found.set(value, path);
  for (const [object, path] of found) {
    if (path.length > 400) continue;
    add(
      thrownBy(() => Object.getPrototypeOf(object)),
      `${path}.__proto__`,
    );
    for (const key of Reflect.ownKeys(object)) {
      const { value, get, set } = Object.getOwnPropertyDescriptor(object, key);
      const here = `${path}.${String(key)}`;
      add(value, here);
      add(get, `${here}[get]`);
      add(set, `${here}[set]`);
      try {
        add(get?.call(object), here);
      } catch {
        // The getter of a prototype needs an instance.
      }
    }
  }
  return found;
}

/** Leaves a mark in everything that accepts one, also in the internal state of a frozen object. */
export function mark(found) {
  const marks = [
    (it) => Reflect.defineProperty(it, 'leaked', { value: true }),
    (it) => it instanceof RegExp && Reflect.set(it, 'lastIndex', 77),
    (it) => Map.prototype.set.call(it, 'leaked', true),
    (it) => Set.prototype.add.call(it, 'leaked'),
    (it) => WeakMap.prototype.set.call(it, Math, true),
    (it) => WeakSet.prototype.add.call(it, Math),
  ];
  for (const object of found.keys())
    for (const each of marks)
      try {
        each(object);
      } catch {
        // The object is of another type.
      }
  return found.size;
}

/** Returns the paths of the objects that have a mark. */
export function marked(found) {
  const checks = [
    (it) => Object.hasOwn(it, 'leaked'),
    (it) => it instanceof RegExp && it.lastIndex === 77,
    (it) => Map.prototype.has.call(it, 'leaked'),
    (it) => Set.prototype.has.call(it, 'leaked'),
    (it) => WeakMap.prototype.has.call(it, Math),
    (it) => WeakSet.prototype.has.call(it, Math),
  ];
  const holds = (check, object) => {
    try {
      return check(object);
    } catch {
      return false;
    }
  };
  return [...found].flatMap(([it, path]) => (checks.some((each) => holds(each, it)) ? path : []));
}

/** Returns the paths of the unfrozen objects that properties and prototypes lead to from the real global object. */
export function unfrozen() {
  const real = Function('return this')();
  const found = new Map([[real, 'global']]);
  const add = (value, path) =>
    Object(value) === value && !found.has(value) && found.set(value, path);
  for (const [object, path] of found) {
    add(Object.getPrototypeOf(object), `${path}.__proto__`);
    for (const key of Reflect.ownKeys(object))
      for (const part of Object.values(Object.getOwnPropertyDescriptor(object, key)))
        add(part, `${path}.${String(key)}`);
  }
  return [...found].flatMap(([object, path]) => (Object.isFrozen(object) ? [] : path));
}
