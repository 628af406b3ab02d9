/**
 * Reads the host process's memory use from the kernel. The file is opened before permissions are
 * dropped, and the descriptor keeps working afterwards. On platforms other than Linux, only
 * resident memory is available.
 */
import { openSync, readSync } from 'node:fs';

const PAGE_BYTES = 4_096;

export interface ProcessMemory {
  readonly residentBytes: () => number;
  /** Private writable address space, which `prlimit --data` limits. It is 0 if unknown. */
  readonly dataBytes: () => number;
}

export function openProcessMemory(): ProcessMemory {
  const file = openStatm();
  if (file === undefined) {
    return { residentBytes: () => process.memoryUsage.rss(), dataBytes: () => 0 };
  }
  const buffer = Buffer.alloc(256);
  /** statm: size resident shared text lib data dt, in pages. */
  const field = (index: number): number => {
    const length = readSync(file, buffer, 0, buffer.length, 0);
    return Number(buffer.toString('latin1', 0, length).split(' ')[index]) * PAGE_BYTES;
  };
  return { residentBytes: () => field(1), dataBytes: () => field(5) };
}

function openStatm(): number | undefined {
  try {
    return openSync('/proc/self/statm', 'r');
  } catch {
    return undefined;
  }
}
