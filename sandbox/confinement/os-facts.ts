/**
 * Reads a host process's actual confinement from inside it, after start-up and before any skill
 * runs, instead of trusting its command line. Only Linux exposes this information.
 */
import { readFileSync, readlinkSync } from 'node:fs';

export const NAMESPACES = ['net', 'pid', 'ipc', 'uts', 'mnt', 'user'] as const;
export type Namespace = (typeof NAMESPACES)[number];

export interface OsFacts {
  /** Namespace identities in the order of `NAMESPACES`. An unreadable one is the empty string. */
  readonly namespaces: readonly string[];
  /** The effective user ID, or -1 on platforms without one. */
  readonly user: number;
  readonly noNewPrivileges: boolean;
  /** The process holds no Linux capability and cannot gain one. */
  readonly capabilityless: boolean;
  /** The process can read a file that should be hidden from it, `/etc/passwd`. */
  readonly seesAllFiles: boolean;
}

const NOT_FOR_HOSTS = '/etc/passwd';

export function readOsFacts(): OsFacts {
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
  };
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
