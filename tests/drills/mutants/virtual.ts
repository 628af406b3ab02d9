/** Bugs to plant in virtual actors. They are searched for with the fault profile `cluster`. */
import type { Mutant } from './mutant.ts';

const BUGS: readonly Omit<Mutant, 'profile'>[] = [
  {
    name: 'virtual actors: a change is acknowledged before it is written',
    file: 'cluster/virtual-actors/storage/actor-partition.ts',
    from: 'return this.#open.done.promise;',
    to: 'return DURABLE;',
  },
  {
    name: 'virtual actors: a stale route is not looked up again',
    file: 'cluster/virtual-actors/router.ts',
    from: 'if (tries >= TRIES_MAX ||',
    to: 'if (tries >= 1 ||',
  },
  {
    name: 'virtual actors: a message that may have been processed is resent',
    file: 'cluster/virtual-actors/router.ts',
    from: "if (answer.kind === 'unknown') return unknown(answer.error);",
    to: "if (answer.kind === 'unknown') continue;",
  },
  {
    name: 'virtual actors: a hand-over does not drain the mailbox',
    file: 'cluster/virtual-actors/placement/type-partitions.ts',
    from: 'await this.#host.drain(slot.number);',
    to: '',
  },
  {
    name: 'virtual actors: passivation loses the state',
    file: 'cluster/virtual-actors/hosted-partition.ts',
    from: 'migrated ?? stored.state ?? this.#initial(key, actor)',
    to: 'migrated ?? this.#initial(key, actor)',
  },
  {
    name: 'virtual actors: the changes of a failed turn are kept',
    file: 'cluster/virtual-actors/live-actor.ts',
    from: 'this.#state = JSON.parse(text);\n    if (postpone',
    to: 'void text;\n    if (postpone',
  },
  {
    name: 'virtual actors: reminders of an inactive actor never fire',
    file: 'cluster/virtual-actors/hosted-partition.ts',
    from: 'if (before === undefined) return true;',
    to: 'if (!this.#activations.has(key)) return true;',
  },
  {
    name: 'virtual actors: a durable message that is sent again is processed again',
    file: 'cluster/virtual-actors/turn-causes.ts',
    from: 'if (once.number <= last) return undefined;',
    to: 'void last;',
  },
];

export const VIRTUAL: readonly Mutant[] = BUGS.map((bug) => ({ ...bug, profile: 'cluster' }));
