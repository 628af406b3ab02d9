/**
 * Reads a host process's memory use and actual confinement from inside it. The confinement is read
 * before any skill runs, instead of trusting the command line.
 */
import { openSync, readFileSync, readlinkSync, readSync, statfsSync } from 'node:fs';
import type { OsFacts } from '../host-launcher.ts';
import type { OwnProcess, ProcessMemory } from '../operating-system.ts';

export const NAMESPACES = ['net', 'pid', 'ipc', 'uts', 'mnt', 'user'] as const;

const NOT_FOR_HOSTS = '/etc/passwd';

const SECCOMP_MODE_FILTER = '2';

const PAGE_BYTES = 4_096;

export const linuxOwnProcess: OwnProcess = { openMemory, readFacts: readOsFacts };

/** The descriptor keeps working after the host has dropped its permissions. */
function openMemory(): ProcessMemory {
  const file = attempt(() => openSync('/proc/self/statm', 'r'));
  if (file === undefined) return { residentBytes: process.memoryUsage.rss, dataBytes: () => 0 };
  const buffer = Buffer.alloc(256);
  /** statm: size resident shared text lib data dt, in pages. */
  const field = (index: number): number => {
    const length = readSync(file, buffer, 0, buffer.length, 0);
    return Number(buffer.toString('latin1', 0, length).split(' ')[index]) * PAGE_BYTES;
  };
  return { residentBytes: () => field(1), dataBytes: () => field(5) };
}

function readOsFacts(): OsFacts {
  const status = attempt(() => readFileSync('/proc/self/status', 'utf8')) ?? '';
  const field = (name: string): string =>
    new RegExp(`^${name}:\\s*(\\S+)`, 'm').exec(status)?.[1] ?? '';
  return {
    namespaces: readNamespaces(),
    user: process.geteuid?.() ?? -1,
    noNewPrivileges: field('NoNewPrivs') === '1',
    capabilityless: ['CapInh', 'CapPrm', 'CapEff', 'CapAmb'].every((set) =>
      /^0+$/.test(field(set)),
    ),
    seesAllFiles: attempt(() => readFileSync(NOT_FOR_HOSTS)) !== undefined,
    isFiltered: field('Seccomp') === SECCOMP_MODE_FILTER && isStatfsRefused(),
  };
}

/**
 * A container's own filter sets the same mode. It allows `statfs`, which is harmless and which a host
 * does not need, so the refusal of that call identifies Skein's filter.
 */
function isStatfsRefused(): boolean {
  try {
    statfsSync('/proc');
    return false;
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code === 'ENOSYS';
  }
}

export const readNamespaces = (): readonly string[] =>
  NAMESPACES.map((name) => attempt(() => readlinkSync(`/proc/self/ns/${name}`)) ?? '');

function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
