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
    file: 'runs/engine/calls/run-calls.ts',
    from: 'return this.#results.onCutOff(call, interruptedExecution(call));',
    to: 'return this.#attempt(call);',
  },
  {
    name: 'a trim purges on every server (needs nats-server 2.9.17 or older)',
    file: 'store/jetstream/purge.ts',
    from: 'if (!connection.info?.cluster) return true;',
    to: 'if (connection) return true;',
  },
  {
    name: 'an uncommitted chunk counts as stored (needs nats-server 2.11 or newer)',
    file: 'store/log/log-objects.ts',
    from: 'if (written.ok) return success(undefined);',
    to: 'if (written.ok || /in flight/.test(written.error.message)) return success(undefined);',
  },
];
