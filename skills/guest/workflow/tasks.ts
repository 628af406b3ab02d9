/**
 * Records which promises depend on which. The loser of `Promise.race` would otherwise consume a later
 * signal, and a failure that nothing awaits would go unnoticed. The promises stay native and get no
 * extra steps, so they settle in the order that JavaScript prescribes.
 */
import { executingPromise, type OwnPromise } from './own-promises.ts';
import { perRun } from './run-state.ts';
import { currentScope, enterScope, ROOT_SCOPE, type Scope } from './scope.ts';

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

/** What the runtime knows about the promises of one run. */
class Graph {
  readonly tasks = new WeakMap<object, Task>();
  /** The promises without a subscriber that are not watched yet. */
  readonly unwatched = new Map<Task, Promise<unknown>>();
  /** The promises without a task that may have a subscriber. */
  readonly subscribed = new WeakSet<object>();
  /** Stands for a subscriber about which nothing is known. */
  readonly unknown = new Task('function', ROOT_SCOPE, null);
  onFailure: FailureListener | undefined;
  isWatchingAll = false;
  quietDepth = 0;
  subscriptions = 0;
}

const graph = perRun(() => new Graph());

/** Returns a number that rises with every subscription. */
export const subscriptionCount = (): number => graph().subscriptions;

/** The bookkeeping of one promise. A rewritten async function has one for each call. */
export class Task {
  readonly role: Role;
  /** The promise in whose executor the task began. */
  readonly creator: OwnPromise | null;
  /** The promise has been in a race that is decided. */
  hasRaced = false;
  /** The code has not kept the promise, so it cannot await it later. */
  isDropped = false;
  readonly scope: Scope;
  /** Undefined until the first subscriber. Only a race that has been decided leaves again. */
  #consumers: Set<Task> | undefined;
  /** The subscriptions that `awaits` has recorded, and that the language has yet to make. */
  #announced = 0;
  /** The listeners for the next subscriber. */
  #listeners: (() => void)[] | undefined;

  constructor(
    role: Role = 'function',
    scope = currentScope(),
    creator = executingPromise() ?? null,
  ) {
    this.role = role;
    this.scope = scope;
    this.creator = creator;
  }

  /** Returns the task of a promise, unless the runtime itself is subscribing to it. */
  static of(value: unknown): Task | undefined {
    const { quietDepth, tasks } = graph();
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
    const { tasks, unwatched, isWatchingAll } = graph();
    tasks.set(promise, this);
    unwatched.set(this, promise);
    if (isWatchingAll) watchFailures();
    return promise;
  }

  /** Passes on a value that is about to be awaited, or returned as this task's result. */
  awaits<Value>(value: Value): Value {
    const source = graph().tasks.get(value as object);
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
  subscribe(consumer: Task = graph().unknown): boolean {
    const isNew = this.#announced === 0;
    if (isNew) this.addConsumer(consumer);
    else this.#announced--;
    return isNew;
  }

  addConsumer(consumer: Task): void {
    graph().subscriptions++;
    graph().unwatched.delete(this);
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
  if (graph().tasks.has(promise as object)) Task.of(promise)?.subscribe();
  else if (promise instanceof NativePromise) graph().subscribed.add(promise);
}

/** Passes on a value that the code ignores. */
export function drop<Value>(value: Value): Value {
  const { tasks, subscribed } = graph();
  // The results of `new Promise` and `Promise.reject` have no task yet.
  if (value instanceof NativePromise && !tasks.has(value) && !subscribed.has(value))
    void new Task().returns(value);
  const task = tasks.get(value as object);
  if (task) task.isDropped = true;
  return value;
}

/** Returns whether a promise may have been rejected unnoticed. A source waits for an input. */
export const hasUnwatchedCode = (): boolean =>
  graph()
    .unwatched.keys()
    .some(({ role }) => role !== 'source');

export const isQuiet = (): boolean => graph().quietDepth > 0;

/** Subscriptions that `act` makes are not recorded. */
export function quietly<T>(act: () => T): T {
  const own = graph();
  own.quietDepth++;
  try {
    return act();
  } finally {
    own.quietDepth--;
  }
}

type Reaction = ((value: never) => unknown) | null | undefined;

/** Like `then`, but does not count as a subscriber. */
export const peek = (promise: unknown, onValue: Reaction, onError: Reaction): Promise<unknown> =>
  quietly(() => Reflect.apply(nativeThen, promise, [onValue, onError]));

/** Starts the bookkeeping for a run. */
export function observeFailures(listener: FailureListener): void {
  graph().onFailure = listener;
  graph().isWatchingAll = false;
  graph().unwatched.clear();
}

/**
 * Reports from now on when a promise that has no subscriber yet is rejected. Watching each promise
 * from its start would cost its async stack trace, which V8 builds only along single reactions.
 */
export function watchFailures({ isFinal = false } = {}): void {
  const own = graph();
  own.isWatchingAll ||= isFinal;
  for (const [task, promise] of own.unwatched)
    void peek(promise, undefined, (reason) => own.onFailure?.(task, reason));
  own.unwatched.clear();
}
