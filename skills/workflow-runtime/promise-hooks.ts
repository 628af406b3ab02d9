/** Changes the built-in objects of a workflow's context, so that the tasks learn of every subscription. */
import { isQuiet, peek, quietly, Task } from './tasks.ts';

/** The global with which a rewritten async function gets its task. */
export const NEW_TASK = '__skein_task';
/** The last parameter of such a function, by which it is recognised. */
export const REST = '__skein_rest';
const REWRITTEN = new RegExp(`^[^({]*\\([^(){]*${REST}\\)`);
const AsyncFunction = (async () => undefined).constructor;

type Method = (this: unknown, ...args: never[]) => unknown;
let isInstalled = false;

export function defineNewTask(): void {
  Object.defineProperty(globalThis, NEW_TASK, { value: () => new Task(), configurable: true });
}

export function installPromiseHooks(): void {
  if (isInstalled) return;
  isInstalled = true;
  // `await` calls no method of a native promise, but it reads this property.
  intercept(Promise.prototype, 'constructor', (promise) => void Task.of(promise)?.subscribe());
  replace(Promise.prototype, 'then', () => then);
  replace(Promise.prototype, 'finally', trackedFinally);
  replace(Promise, 'resolve', trackedResolve);
  for (const name of ['all', 'allSettled', 'race', 'any'])
    replace(Promise, name, (native) => combinator(native, name === 'race' || name === 'any'));
  // Libraries tell an async function from one that takes a callback by these two properties.
  intercept(Function.prototype, 'constructor', (it) => isRewritten(it) && AsyncFunction);
  intercept(Function.prototype, Symbol.toStringTag, (it) => isRewritten(it) && 'AsyncFunction');
}

const isRewritten = (value: unknown): boolean =>
  typeof value === 'function' && REWRITTEN.test(Function.prototype.toString.call(value));

function replace(owner: object, name: string, wrap: (native: Method) => Method): void {
  Object.defineProperty(owner, name, { value: wrap(Reflect.get(owner, name)) });
}

/** Calls `onRead` whenever an inherited property is read. A truthy result replaces the property's value. */
function intercept(prototype: object, key: PropertyKey, onRead: (of: unknown) => unknown): void {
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

type Handler = (value: unknown) => unknown;

function then(this: unknown, onValue?: Handler, onError?: Handler): Promise<unknown> {
  const task = new Task();
  if (isQuiet() || Task.of(this)?.subscribe(task) === false) return peek(this, onValue, onError);
  const followed = (handler?: Handler): Handler | undefined =>
    typeof handler === 'function' ? (value) => task.awaits(handler(value)) : undefined;
  return task.returns(peek(this, followed(onValue), followed(onError)));
}

/** The native method reads `constructor` before it calls `then`, which is not a second subscription. */
const trackedFinally = (native: Method): Method =>
  function (...args) {
    const task = new Task();
    Task.of(this)?.addConsumer(task);
    return task.returns(quietly(() => native.apply(this, args)) as Promise<unknown>);
  };

const trackedResolve = (native: Method): Method =>
  function (...args) {
    return quietly(() => native.apply(this, args));
  };

const combinator = (native: Method, isRace: boolean): Method =>
  function (values: Iterable<unknown>) {
    const task = new Task();
    let entrants: readonly unknown[];
    try {
      entrants = [...values];
    } catch (thrown) {
      return task.returns(Promise.reject(thrown));
    }
    const sources = entrants.map(Task.of);
    for (const source of sources) source?.addConsumer(task);
    const result = quietly(() => Reflect.apply(native, this, [entrants]));
    const leave = (): void => {
      for (const source of sources) source?.removeConsumer(task);
    };
    if (isRace) void peek(result, leave, leave);
    return task.returns(result);
  };
