/** Changes properties of the built-in objects of a workflow's context. */

export type Method = (this: unknown, ...args: never[]) => unknown;

export function replace(owner: object, key: PropertyKey, wrap: (native: Method) => Method): void {
  Object.defineProperty(owner, key, { value: wrap(Reflect.get(owner, key)), configurable: true });
}

/** Like `replace`, but a reader gets the native method unless `isActive` returns true. */
export function replaceWhile(
  isActive: () => boolean,
  owner: object,
  key: PropertyKey,
  wrap: (native: Method) => Method,
): void {
  const native: Method = Reflect.get(owner, key);
  const wrapped = wrap(native);
  Object.defineProperty(owner, key, {
    // The sandbox freezes what it can reach through properties, which must include both methods.
    get: Object.assign(() => (isActive() ? wrapped : native), { methods: [native, wrapped] }),
    set(value: unknown) {
      const field = { value, enumerable: true, writable: true, configurable: true };
      Object.defineProperty(this, key, field);
    },
  });
}

/** Calls `onRead` whenever an inherited property is read. A truthy result replaces the property's value. */
export function intercept(
  prototype: object,
  key: PropertyKey,
  onRead: (of: unknown) => unknown,
): void {
  const original: unknown = Reflect.get(prototype, key);
  Object.defineProperty(prototype, key, {
    configurable: true,
    get() {
      return onRead(this) || original;
    },
    set(value: unknown) {
      Object.defineProperty(this, key, { value, writable: true, configurable: true });
    },
  });
}
