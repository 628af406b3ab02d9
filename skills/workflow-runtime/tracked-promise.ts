/**
 * Promises that know whether anything still waits for them. The loser of `Promise.race` would
 * otherwise consume a later signal, which the code then never sees.
 */

const ignore = (): void => undefined;

export class TrackedPromise<T> extends Promise<T> {
  /** Called whenever this promise, or one derived from it, gets a new subscriber. */
  onSubscribe: () => void = ignore;
  /** Set on the subscription of a race that has been decided. */
  isAbandoned = false;
  readonly #derived: TrackedPromise<unknown>[] = [];

  /** Creates a promise whose rejection may be handled at any later time. */
  static pending<T>(): PromiseWithResolvers<T> & { readonly promise: TrackedPromise<T> } {
    const made = TrackedPromise.withResolvers<T>();
    void Promise.prototype.then.call(made.promise, undefined, ignore);
    return made as PromiseWithResolvers<T> & { readonly promise: TrackedPromise<T> };
  }

  get hasSubscriber(): boolean {
    return this.#derived.length > 0;
  }

  /** False if all subscribers are races that another promise has won. */
  get isWanted(): boolean {
    if (this.isAbandoned) return false;
    return !this.hasSubscriber || this.#derived.some((each) => each.isWanted);
  }

  // biome-ignore lint/suspicious/noThenProperty: The class is a promise.
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): TrackedPromise<A | B> {
    const next = super.then(onValue, onError) as TrackedPromise<A | B>;
    next.onSubscribe = this.onSubscribe;
    this.#derived.push(next);
    this.onSubscribe();
    return next;
  }
}

/** Makes `Promise.race` and `Promise.any` abandon their tracked promises once they are decided. */
export function trackRaces(): void {
  for (const name of ['race', 'any'] as const) {
    const decide = Promise[name] as (values: readonly unknown[]) => Promise<unknown>;
    const tracked = function (this: unknown, values: Iterable<unknown>): Promise<unknown> {
      const entrants = [...values].map((each) =>
        each instanceof TrackedPromise ? each.then() : each,
      );
      return decide.call(this, entrants).finally(() => {
        for (const each of entrants) if (each instanceof TrackedPromise) each.isAbandoned = true;
      });
    };
    Object.defineProperty(Promise, name, { value: tracked });
  }
}
