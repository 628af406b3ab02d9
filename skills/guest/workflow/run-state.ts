/**
 * Holds the runtime's variables apart for each run, because the runs of a deployment with `reuseContext`
 * share one copy of the runtime. A top-level variable or collection would let them affect each other.
 */

/** The values of one run, by the order of the `perRun` calls. */
type RunState = unknown[];

let current: RunState = [];
let slots = 0;

/** Returns a function that yields the executing run's own value, which `create` makes on first use. */
export function perRun<Value>(create: () => Value): () => Value {
  const slot = slots++;
  return () => {
    current[slot] ??= create();
    return current[slot] as Value;
  };
}

/** Switches to the values of another run. Those of a new run are an empty array. */
export function enterRun(state: RunState): void {
  current = state;
}
