/** Bugs to plant in delegation. They are searched for with the fault profile `cluster`. */
import type { Mutant } from './mutant.ts';

const BUGS: readonly Omit<Mutant, 'profile'>[] = [
  {
    name: "delegation: a task's idempotency key changes with the node",
    file: 'actors/delegation/delegation.ts',
    from: 'const message = taskMessage(task);',
    to: 'const message = taskMessage({ ...task, request: { ...task.request, task: `${task.task}@${node}` } });',
  },
  {
    name: 'delegation: an at-most-once call is retried on the next node',
    file: 'actors/delegation/delegation.ts',
    from: "answer.kind === 'unknown' && isOnce(invocation.skill)",
    to: "answer.kind === 'unknown' && !invocation.skill",
  },
  {
    name: 'delegation: the caller keeps waiting for a lost node',
    file: 'actors/delegation/node-loss-watcher.ts',
    from: 'for (const lose of [...(this.#waiting.get(node) ?? [])]) lose(reason);',
    to: 'void reason;\n    this.#waiting.delete(node);',
  },
  {
    name: 'delegation: a duplicate task is executed twice',
    file: 'actors/delegation/delegate-actor.ts',
    from: 'const known = task.request.tape ? undefined : state.answers.get(key);',
    to: 'const known = undefined as Promise<string> | undefined;',
  },
  {
    name: 'delegation: capacity reserved for a task is never released',
    file: 'actors/delegation/delegate-actor.ts',
    from: 'state.reserved.delete(Object(received).task)',
    to: 'state.reserved.has(Object(received).task)',
  },
  {
    name: "delegation: a step uses the worker's key-value store",
    file: 'actors/delegation/delegate-actor.ts',
    from: 'skill, tenant, kv, isDelegated',
    to: 'skill, tenant, isDelegated',
  },
];

export const DELEGATION: readonly Mutant[] = BUGS.map((bug) => ({ ...bug, profile: 'cluster' }));
