/**
 * Records which promises depend on which. The loser of `Promise.race` would otherwise consume a later
 * signal, and a failure that nothing awaits would go unnoticed. The promises stay native and get no
 * extra steps, so they settle in the order that JavaScript prescribes.
 */
import { executingPromise } from './own-promises.ts';
import { currentScope, enterScope } from './scope.ts';

/**
 * A `source` is settled by the runtime. A `function` is an async function or a combinator. The others come
 * from `then`: a `guard` does not use the value, and a `resolver` passes it to a promise of the code's own.
 */
export type Role = 'source' | 'function' | 'callback' | 'guard' | 'resolver';

/** Is told that a promise which had no subscriber has been rejected. It may still get one. */
type FailureListener = (task: Task, reason: unknown) => void;

const NativePromise = Promise;
const nativeThen = Promise.prototype.then;
const withResolvers = Promise.withResolvers.bind(Promise);
const tasks = new WeakMap<object, Task>();
/** The promises without a subscriber that are not watched yet. */
const unwatched = new Map<Task, Promise<unknown>>();
/** The promises without a task that may have a subscriber. */
const subscribed = new WeakSet<object>();
let onFailure: FailureListener | undefined;
let isWatchingAll = false;
let quietDepth = 0;

/** The bookkeeping of one promise. A rewritten async function has one for each call. */
export class Task {
  /** Rises with every subscription. */
  static progress = 0;
  /** Stands for a subscriber about which nothing is known. */
  static readonly #unknown = new Task();
  readonly role: Role;
  readonly creator = executingPromise();
  /** The promise has been in a race that is decided. */
  hasRaced = false;
  /** The code has not kept the promise, so it cannot await it later. */
  isDropped = false;
  readonly scope = currentScope();
  /** Undefined until the first subscriber. Only a race that has been decided leaves again. */
  #consumers: Set<Task> | undefined;
  /** The subscriptions that `awaits` has recorded, and that the language has yet to make. */
  #announced = 0;
  /** The listeners for the next subscriber. */
  #listeners: (() => void)[] | undefined;

  constructor(role: Role = 'function') {
    this.role = role;
  }

  /** Returns the task of a promise, unless the runtime itself is subscribing to it. */
  static of(value: unknown): Task | undefined {
    return quietDepth > 0 ? undefined : tasks.get(value as object);
  }

  get hasSubscriber(): boolean {
    return this.#consumers !== undefined;
  }

  get consumers(): Iterable<Task> {
    return this.#consumers ?? [];
  }

  /** False if every chain of subscribers ends in a race that another promise has won. */
  get isWanted(): boolean {
    for (const task of this.dependents()) if (!task.hasSubscriber) return true;
    return false;
  }

  /** Yields this task and all that depend on it. */
  *dependents(): Generator<Task> {
    const reached = new Set<Task>([this]);
    for (const task of reached) {
      yield task;
      for (const consumer of task.consumers) reached.add(consumer);
    }
  }

  /** Calls `listener` when a task that is not wanted may have become so again, possibly more than once. */
  onWanted(listener: () => void): void {
    for (const task of this.dependents()) {
      task.#listeners ??= [];
      task.#listeners.push(listener);
    }
  }

  /** Makes this the task of a promise. */
  returns<Result extends Promise<unknown>>(promise: Result): Result {
    tasks.set(promise, this);
    unwatched.set(this, promise);
    if (isWatchingAll) watchFailures();
    return promise;
  }

  /** Passes on a value that is about to be awaited, or returned as this task's result. */
  awaits<Value>(value: Value): Value {
    const source = tasks.get(value as object);
    if (!source) return value;
    source.addConsumer(this);
    source.#announced++;
    return value;
  }

  /** Enters the scope in which the task began, and passes on the value with which it continues. */
  resumed<Value>(value?: Value): Value | undefined {
    enterScope(this.scope);
    return value;
  }

  /** Records a subscription, and returns false if `awaits` has announced it. */
  subscribe(consumer: Task = Task.#unknown): boolean {
    const isNew = this.#announced === 0;
    if (isNew) this.addConsumer(consumer);
    else this.#announced--;
    return isNew;
  }

  addConsumer(consumer: Task): void {
    Task.progress++;
    unwatched.delete(this);
    this.#consumers ??= new Set();
    this.#consumers.add(consumer);
    for (const listener of this.#listeners?.splice(0) ?? []) listener();
  }

  leaveRace(race: Task): void {
    this.hasRaced = true;
    this.#consumers?.delete(race);
  }
}

/** A promise that the runtime settles. */
export interface Pending<T = unknown> extends PromiseWithResolvers<T> {
  readonly task: Task;
}

export function pending<T = unknown>(): Pending<T> {
  const { promise, resolve, reject } = withResolvers<T>();
  const task = new Task('source');
  return { promise: task.returns(promise), resolve, reject, task };
}

export const rejected = (reason: unknown): Promise<never> =>
  new Task().returns(Promise.reject(reason));

/** Records that the language or a method may be subscribing to a promise. */
export function noteSubscription(promise: unknown): void {
  if (tasks.has(promise as object)) Task.of(promise)?.subscribe();
  else if (promise instanceof NativePromise) subscribed.add(promise);
}

/** Passes on a value that the code ignores. */
export function drop<Value>(value: Value): Value {
  // The results of `new Promise` and `Promise.reject` have no task yet.
  if (value instanceof NativePromise && !tasks.has(value) && !subscribed.has(value))
    // biome-ignore lint/nursery/noFloatingPromises: The task tracks the outcome of the promise.
    new Task().returns(value);
  const task = tasks.get(value as object);
  if (task) task.isDropped = true;
  return value;
}

/** Returns whether a promise may have been rejected unnoticed. A source waits for an input. */
export const hasUnwatchedCode = (): boolean =>
  unwatched.keys().some(({ role }) => role !== 'source');

export const isQuiet = (): boolean => quietDepth > 0;

/** Subscriptions that `act` makes are not recorded. */
export function quietly<T>(act: () => T): T {
  quietDepth++;
  try {
    return act();
  } finally {
    quietDepth--;
  }
}

type Reaction = ((value: never) => unknown) | null | undefined;

/** Like `then`, but does not count as a subscriber. */
export const peek = (promise: unknown, onValue: Reaction, onError: Reaction): Promise<unknown> =>
  quietly(() => Reflect.apply(nativeThen, promise, [onValue, onError]));

/** Starts the bookkeeping for a run. */
export function observeFailures(listener: FailureListener): void {
  onFailure = listener;
  isWatchingAll = false;
  unwatched.clear();
}

/**
 * Reports from now on when a promise that has no subscriber yet is rejected. Watching each promise
 * from its start would cost its async stack trace, which V8 builds only along single reactions.
 */
export function watchFailures({ isFinal = false } = {}): void {
  isWatchingAll ||= isFinal;
  for (const [task, promise] of unwatched)
    void peek(promise, undefined, (reason) => onFailure?.(task, reason));
  unwatched.clear();
}
