/** Changes the built-in objects of a workflow's context, so that the tasks learn of every subscription. */
import { intercept, type Method, replace, replaceWhile } from './built-ins.ts';
import { isResolver, watchedExecutor } from './own-promises.ts';
import { perRun } from './run-state.ts';
import { isQuiet, noteSubscription, peek, quietly, type Role, Task } from './tasks.ts';

const EMPTY_FUNCTION = /^[\w$ ]*\(\)\s*(?:=>\s*)?(?:\{\s*\}|void 0|null)$/;
const sourceOf = Function.prototype.toString;
let isInstalled = false;
const tracking = perRun(() => ({ hasBegun: false }));
const isTracking = (): boolean => tracking().hasBegun;

/** Begins to track the promises of the executing run, whose modules have been evaluated. */
export function installPromiseHooks(): void {
  tracking().hasBegun = true;
  if (!isInstalled) install(replace);
}

/** Prepares a context that is about to be frozen. The top level of each run still gets the native methods. */
export const installSharedPromiseHooks = (): void =>
  install((owner, key, wrap) => replaceWhile(isTracking, owner, key, wrap));

function install(put: typeof replace): void {
  isInstalled = true;
  // `await` calls no method of a native promise, but it reads this property.
  intercept(Promise.prototype, 'constructor', (it) => isTracking() && noteSubscription(it));
  put(Promise.prototype, 'then', () => then);
  put(Promise.prototype, 'finally', trackedFinally);
  put(Promise, 'resolve', trackedResolve);
  put(Promise, 'withResolvers', watchedResolvers);
  for (const name of ['all', 'allSettled', 'race', 'any'])
    put(Promise, name, (native) => combinator(native, name === 'race' || name === 'any'));
}

type Handler = (value: unknown) => unknown;

function roleOf(onValue: Handler | undefined, onError: Handler | undefined): Role {
  if (isResolver(onValue)) return 'resolver';
  if (typeof onValue !== 'function') return 'guard';
  const ignoresValue =
    onValue.length === 0 && (onValue === onError || EMPTY_FUNCTION.test(sourceOf.call(onValue)));
  return ignoresValue ? 'guard' : 'callback';
}

function then(this: unknown, onValue?: Handler, onError?: Handler): Promise<unknown> {
  if (isQuiet()) return peek(this, onValue, onError);
  const task = new Task(roleOf(onValue, onError));
  if (Task.of(this)?.subscribe(task) === false) return peek(this, onValue, onError);
  const followed = (handler?: Handler): Handler | undefined =>
    typeof handler === 'function'
      ? (value) => task.awaits(handler(task.resumed(value)))
      : undefined;
  return task.returns(peek(this, followed(onValue), followed(onError)));
}

/** The native method reads `constructor` before it calls `then`, which is not a second subscription. */
const trackedFinally = (native: Method): Method =>
  function (onSettled: unknown) {
    const task = new Task('guard');
    Task.of(this)?.addConsumer(task);
    const scoped = typeof onSettled === 'function' ? () => task.resumed(onSettled)?.() : onSettled;
    return task.returns(quietly(() => Reflect.apply(native, this, [scoped])));
  };

const watchedResolvers = (native: Method): Method =>
  function () {
    const made = native.call(this) as PromiseWithResolvers<unknown>;
    if (isQuiet()) return made;
    watchedExecutor(this, (resolve, reject) => Object.assign(made, { resolve, reject }))(
      made.resolve,
      made.reject,
    );
    return made;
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
      for (const source of sources) source?.leaveRace(task);
    };
    if (isRace) void peek(result, leave, leave);
    return task.returns(result);
  };
