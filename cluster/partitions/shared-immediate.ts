import type { Timers } from '../../contracts/index.ts';

/**
 * Returns an `immediate` whose callbacks run in one task, with no microtasks between them. The appends
 * of a node's partitions then share a write to the socket, and NATS replicates them together.
 */
export function sharedImmediate(timers: Timers): Timers['immediate'] {
  const due: (() => void)[] = [];
  const fireAll = (): void => {
    for (const fire of due.splice(0)) fire();
  };
  return (fire) => {
    if (due.push(fire) === 1) timers.immediate(fireAll);
  };
}
