/** Bugs that `npm run drill -- durability --bug NAME` plants to show that its checker can fail. */
import type { Mutant } from '../mutants/mutant.ts';

export const DURABILITY_BUGS: readonly Mutant[] = [
  {
    name: 'a new owner ignores the log after the last snapshot',
    file: 'cluster/partitions/partition.ts',
    from: 'this.#apply((body.writes ?? []).map(decodeWrite), bytes);',
    to: 'this.#apply([], bytes);',
  },
  {
    name: 'a new owner repeats the calls that were in flight',
    file: 'runs/engine/run.ts',
    from: 'return this.#failed(call, interruptedExecution(call), before.hasReached !== false);',
    to: 'return this.#attempt(call);',
  },
];
