/**
 * Builds the command line of a host process: the operating system's wrapper, then Node with its
 * permission model. Without any wrapper, a host still exits when its pipe closes and enforces its own limits.
 */

import { fileURLToPath } from 'node:url';
import gte from 'semver/functions/gte.js';
import type { ProcessSpec } from '../../contracts/index.ts';
import {
  type Confinement,
  type HostWrapper,
  type LaunchTools,
  NO_CONFINEMENT,
  operatingSystem,
  programBeside,
} from '../../host/index.ts';
import { dataLimitBytes } from '../hosts/host-limits.ts';
import type { ReadyFrame } from '../protocol/frames.ts';
import type { Tier } from '../settings.ts';
import { COMPACT_HEAP, FAST_HEAP } from './heap-settings.ts';
import { hostFiles } from './host-files.ts';

/** Older versions have known sandbox escapes. */
const ISOLATED_VM_MIN = '7.0.1';
/** The `nice` value of a host process and its session. */
export const HOST_PRIORITY = 10;
/** WebAssembly pages per MiB, used to cap each WebAssembly memory at the host's memory class. */
const PAGES_PER_MIB = 16;

export interface LaunchOptions {
  readonly tools: LaunchTools;
  readonly memoryClassMiB: number;
  /** The Node binary. Defaults to the running one. */
  readonly node?: string;
  /** Defaults to no confinement. */
  readonly confinement?: Confinement;
  /** The file through which the process joins its memory cgroup. */
  readonly cgroupProcsFile?: string;
  /**
   * Disables V8's JIT compilers, which is slower but removes a common source of sandbox escapes.
   */
  readonly isJitless?: boolean;
  /** Collects garbage early, which suits the many resident hosts of workflows. */
  readonly isCompact?: boolean;
  /** The number of compartments for which the data limit has room. Default: 1. */
  readonly compartments?: number | undefined;
  /** The host's entry point. Defaults to this installation's `host-main`. */
  readonly hostMain?: string;
}

export function launchSpec(options: LaunchOptions): ProcessSpec {
  const { memoryClassMiB, isJitless = false, compartments } = options;
  const wrapper = wrapperOf(options);
  const heap = options.isCompact ? COMPACT_HEAP : FAST_HEAP;
  const [file = '', ...args] = [
    ...wrapper.args,
    options.node ?? process.execPath,
    ...wrapper.nodeFlags,
    '--no-node-snapshot',
    ...heap.flags,
    ...(isJitless ? ['--jitless'] : [`--wasm-max-mem-pages=${memoryClassMiB * PAGES_PER_MIB}`]),
    '--permission',
    '--allow-addons',
    '--allow-fs-read=*',
    '--allow-net',
    '--no-warnings',
    hostMainOf(options),
    ...(wrapper.isDataLimited ? [String(dataLimitBytes(memoryClassMiB, compartments))] : []),
    ...(wrapper.isDataLimited && compartments ? [String(compartments)] : []),
  ];
  const env = { ...HOST_ENVIRONMENT, ...heap.env, ...wrapper.env };
  const { holdsStdin, extraInput } = wrapper;
  return { file, args, env, isGroup: true, holdsStdin, extraInput };
}

/**
 * Builds the command for an unsandboxed process. It inherits the node's environment except
 * `SKEIN_*` variables, which can hold secrets.
 */
export function plainSpec({ tools, memoryClassMiB, node }: LaunchOptions): ProcessSpec {
  const wrapper = operatingSystem.launcher.dieWithParent(tools, 'KILL');
  const [file = '', ...args] = [
    ...wrapper.args,
    node ?? process.execPath,
    `--max-old-space-size=${memoryClassMiB}`,
    mainFile('plain-main'),
  ];
  const own = Object.entries(process.env).filter(([name]) => !name.startsWith('SKEIN_'));
  const env = Object.fromEntries(own) as Readonly<Record<string, string>>;
  return { file, args, env, isGroup: true, holdsStdin: wrapper.holdsStdin };
}

/**
 * A host's entire environment, apart from its heap settings. The time zone and locale are fixed so
 * that all hosts compute the same results.
 */
export const HOST_ENVIRONMENT = { TZ: 'UTC', LC_ALL: 'en_US.UTF-8' } as const;

/** Returns the part of the command line that precedes Node. */
export const wrapperOf = (options: LaunchOptions): HostWrapper =>
  operatingSystem.launcher.confine({
    tools: options.tools,
    confinement: options.confinement ?? NO_CONFINEMENT,
    files: () => hostFiles(options.node ?? process.execPath, hostMainOf(options)),
    dataLimitBytes: dataLimitBytes(options.memoryClassMiB, options.compartments),
    nice: HOST_PRIORITY,
    cgroupProcsFile: options.cgroupProcsFile,
  });

/** Returns why this installation cannot start hosts of that tier, or undefined if it can. */
export function tierRefusal(
  tier: Tier,
  hostMain: string = mainFile('host-main'),
): string | undefined {
  return tier === 'jitless' && hostMain.endsWith('.ts')
    ? 'Node needs WebAssembly to strip types, and --jitless disables it; install the built package (npm pack)'
    : undefined;
}

const hostMainOf = ({ hostMain }: LaunchOptions): string => hostMain ?? mainFile('host-main');

/**
 * Resolves an entry point in the parent folder: a .ts file in the repository, and a bundle in the
 * package. That of a host is CommonJS, so that it need not compile Node's loader of ES modules.
 */
function mainFile(name: 'host-main' | 'plain-main'): string {
  const file = fileURLToPath(programBeside(import.meta.url, `../${name}`));
  return name === 'host-main' ? file.replace(/\.js$/, '.cjs') : file;
}

/** Returns why a host that sent this `ready` frame must not run skills, or undefined if it may. */
export function unfitReason(ready: ReadyFrame): string | undefined {
  if (!isAtLeast(ready.isolatedVm, ISOLATED_VM_MIN)) {
    return `isolated-vm is version ${ready.isolatedVm}, but at least ${ISOLATED_VM_MIN} is required`;
  }
  if (ready.missing.length > 0) return `host processes lack ${ready.missing.join(', ')}`;
  return undefined;
}

function isAtLeast(version: string, minimum: string): boolean {
  try {
    return gte(version, minimum);
  } catch {
    return false;
  }
}
