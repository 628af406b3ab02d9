/** Limits the garbage that a long-running process keeps between full collections. */
import { setFlagsFromString } from 'node:v8';

/**
 * Lets each heap of the process double between collections, where V8 would let a busy one grow fourfold. Call it only in a process
 * that Skein owns, and after its start: V8 rejects cached code that was compiled under other flags.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=100');
}
