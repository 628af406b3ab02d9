/** Derives what a node's sandbox hosts may use from its options and its machine. */
import type { Capacity } from '../../actors/index.ts';
import { defaultHostMemoryMiB, type Machine } from '../../host/index.ts';
import type { NodeOptions } from '../node-options.ts';

const MIB = 1024 * 1024;
/** The processes and threads of one host, with a margin for the node's own and for warm hosts. */
const TASKS_PER_HOST = 20;
/** A simulation must not depend on the machine that runs it. */
const SIMULATED: Machine = { cores: 2, memoryBytes: 8_192 * MIB, tasks: Infinity };

export function hostCapacityOf(options: NodeOptions, machine: Machine = SIMULATED): Capacity {
  const { hostMemoryMiB = defaultHostMemoryMiB(machine), slotsPerThread = Infinity } = options;
  return {
    cores: machine.cores,
    memoryBytes: hostMemoryMiB * MIB,
    slotsPerThread,
    hosts: Math.floor(machine.tasks / TASKS_PER_HOST),
  };
}
