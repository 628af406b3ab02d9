/** Derives what a node's sandbox hosts may use from its options and its machine. */
import type { Capacity } from '../../actors/index.ts';
import { LIMITS } from '../../contracts/index.ts';
import { defaultHostMemoryMiB, type Machine } from '../../host/index.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodePorts } from '../node-ports.ts';

const MIB = 1024 * 1024;
/** The processes and threads of one host, with a margin for the node's own and for warm hosts. */
const TASKS_PER_HOST = 20;
/**
 * The hosts get at most this share of the memory that the node's own process leaves. The rest is for
 * warm and exiting hosts, and for copies of large values.
 */
const FREE_SHARE = 2 / 3;
const OVERFLOW_BYTES = 256 * MIB;
const SAMPLE_MS = 100;
/** A simulation must not depend on the machine that runs it. */
const SIMULATED: Machine = {
  cores: 2,
  memoryBytes: 8_192 * MIB,
  tasks: Infinity,
  ownBytes: () => 0,
};

/** Returns a function that reads the capacity, which shrinks if the node's process grows too large. */
export function hostCapacityOf(
  options: Pick<NodeOptions, 'hostMemoryMiB' | 'slotsPerThread'>,
  ports: Pick<NodePorts, 'clock' | 'machine'>,
): () => Capacity {
  const machine = ports.machine?.() ?? SIMULATED;
  const { hostMemoryMiB = defaultHostMemoryMiB(machine), slotsPerThread = Infinity } = options;
  const hosts = Math.floor(machine.tasks / TASKS_PER_HOST);
  const measure = (): Capacity => {
    const freeBytes = Math.floor(FREE_SHARE * (machine.memoryBytes - machine.ownBytes()));
    const safeBytes = Math.max(LIMITS.hostMemoryMiBMin * MIB, freeBytes);
    const memoryBytes = Math.min(hostMemoryMiB * MIB, safeBytes);
    const overflowBytes = Math.min(OVERFLOW_BYTES, safeBytes - memoryBytes);
    return { cores: machine.cores, memoryBytes, overflowBytes, slotsPerThread, hosts };
  };
  let sample: { readonly atMs: number; readonly capacity: Capacity } | undefined;
  return () => {
    const atMs = ports.clock.monotonicMs();
    if (!sample || atMs - sample.atMs >= SAMPLE_MS) sample = { atMs, capacity: measure() };
    return sample.capacity;
  };
}
