/**
 * Promises that know whether anything still waits for them. The loser of `Promise.race` would
 * otherwise consume a later signal, and a failure that nothing awaits would go unnoticed.
 */

/** Passes on a value that an async function or a combinator waits for, and records that it does. */
export type Await = <Value>(value: Value) => Value;
type Executor<T> = ConstructorParameters<typeof Promise<T>>[0];
type Combinator = (values: readonly unknown[]) => Promise<unknown>;

const ignore = (): void => undefined;
const nativeThen = Promise.prototype.then;
const COMBINATORS = (['all', 'allSettled', 'race', 'any'] as const).map(
  (name) => [name, Promise[name] as Combinator] as const,
);

/** What has happened to the promises of the run. */
export const tracking = {
  /** Rises whenever a tracked promise is resolved or rejected. */
  progress: 0,
  /** The reasons of the rejected promises that have no subscriber. */
  unobserved: new Map<Promise<unknown>, unknown>(),
  /** Called when a promise that may have lost a race gets another subscriber. */
  onResubscribe: ignore,
};

export class TrackedPromise<T> extends Promise<T> {
  /** The unsettled promises that depend on this one. */
  readonly #consumers = new Set<TrackedPromise<unknown>>();
  /** The promise from which this one is derived. */
  #source: TrackedPromise<unknown> | undefined;
  #hasSubscriber = false;
  /** A link stands for one wait of its only consumer, whatever subscribes to it. */
  #isLink = false;

  constructor(executor: Executor<T>) {
    let settlers!: Parameters<Executor<T>>;
    super((...given) => {
      settlers = given;
    });
    const [resolve, reject] = settlers;
    executor(
      (value) => resolve(this.#resolving(value)),
      (reason) => reject(this.#rejecting(reason)),
    );
  }

  /** Creates a promise whose rejection may be handled at any later time. */
  static pending<T>(): PromiseWithResolvers<T> & { readonly promise: TrackedPromise<T> } {
    const made = TrackedPromise.withResolvers<T>();
    void nativeThen.call(made.promise, undefined, ignore);
    return made as PromiseWithResolvers<T> & { readonly promise: TrackedPromise<T> };
  }

  /** Returns the result of `work`. What it waits for through its argument is wanted only while that result is. */
  static of<T>(work: (awaiting: Await) => Promise<T>): TrackedPromise<T> {
    const { promise, resolve, reject } = TrackedPromise.withResolvers<T>();
    const result = promise as TrackedPromise<T>;
    try {
      resolve(work((value) => result.#link(value)));
    } catch (thrown) {
      reject(thrown);
    }
    return result;
  }

  /** False if every chain of subscribers ends in a race that another promise has won. */
  get isWanted(): boolean {
    const reached = new Set<TrackedPromise<unknown>>([this]);
    for (const promise of reached) {
      if (!promise.#hasSubscriber) return true;
      for (const consumer of promise.#consumers) reached.add(consumer);
    }
    return false;
  }

  /** Stops counting as a consumer of the promise from which this one is derived. */
  detach(): void {
    if (this.#source) this.#source.#consumers.delete(this);
    this.#source = undefined;
  }

  // biome-ignore lint/suspicious/noThenProperty: The class is a promise.
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): TrackedPromise<A | B> {
    const next = super.then(onValue, onError) as TrackedPromise<A | B>;
    if (this.#isLink) return next;
    next.#source = this;
    this.#consumers.add(next);
    tracking.unobserved.delete(this);
    if (this.#hasSubscriber) tracking.onResubscribe();
    this.#hasSubscriber = true;
    return next;
  }

  #link<Value>(value: Value): Value {
    if (!(value instanceof TrackedPromise)) return value;
    const link = value.then();
    link.#isLink = true;
    link.#hasSubscriber = true;
    link.#consumers.add(this);
    return link as Value;
  }

  /**
   * A promise that follows another is not rejected through the constructor's function, so the
   * rejection is noted on its way. A single chain of reactions lets V8 build async stack traces.
   */
  #resolving(value: T | PromiseLike<T>): T | PromiseLike<T> {
    tracking.progress++;
    this.detach();
    if (!(value instanceof Promise)) return value;
    return Promise.resolve(this.#link(value)).then(undefined, (reason) => {
      throw this.#rejecting(reason);
    });
  }

  #rejecting(reason: unknown): unknown {
    tracking.progress++;
    this.detach();
    if (!this.#hasSubscriber) tracking.unobserved.set(this, reason);
    return reason;
  }
}

/** Starts the tracking for a run. `Promise.race` and `Promise.any` detach from their losers from now on. */
export function trackPromises(onResubscribe: () => void): void {
  Object.assign(tracking, { unobserved: new Map(), onResubscribe });
  for (const [name, combine] of COMBINATORS) {
    const tracked = function (this: unknown, values: Iterable<unknown>): Promise<unknown> {
      return TrackedPromise.of((awaiting) => {
        const entrants = [...values].map(awaiting);
        const result = combine.call(this, entrants);
        if (name !== 'race' && name !== 'any') return result;
        return result.finally(() => {
          for (const each of entrants) if (each instanceof TrackedPromise) each.detach();
        });
      });
    };
    Object.defineProperty(Promise, name, { value: tracked });
  }
}
