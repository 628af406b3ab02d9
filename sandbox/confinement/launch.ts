/**
 * Builds the command line of a host process. From the outside in:
 *
 *     setpriv --pdeathsig KILL  sh (enters a memory cgroup)  prlimit --core=0 --data=N  nice -n 10
 *       bwrap … | unshare …  setpriv (drops privileges)  node --no-node-snapshot --permission … host-main
 *
 * Each wrapper is used if it is installed and works; `SandboxLevel` reports which. All exec the
 * next one, except bwrap and unshare. Those stay outside the host's namespaces, own the PID that
 * the node sees, and take every process inside with them when killed. Without any wrapper, a host
 * still exits when its pipe closes and enforces its own limits.
 *
 * bubblewrap uses its own option to die with the node, which it sets once its child is running. If
 * setpriv killed it earlier, the child would wait for it forever. The node kills the whole process
 * group, which includes that child.
 */

import { fileURLToPath } from 'node:url';
import gte from 'semver/functions/gte.js';
import type { ProcessSpec } from '../../contracts/index.ts';
import { moduleBeside } from '../../host/index.ts';
import { dataLimitBytes } from '../hosts/host-limits.ts';
import type { ReadyFrame } from '../protocol/frames.ts';
import type { Tier } from '../settings.ts';
import { type Confinement, confinementArgs, NO_CONFINEMENT, nodeFlagsFor } from './confinement.ts';
import { COMPACT_HEAP, FAST_HEAP } from './heap-settings.ts';
import { hostFiles } from './host-files.ts';
import type { LaunchTools } from './launch-tools.ts';

/** Older versions have known sandbox escapes. */
const ISOLATED_VM_MIN = '7.0.1';
/** The `nice` value of a host process and its session. */
export const HOST_PRIORITY = 10;
/** WebAssembly pages per MiB, used to cap each WebAssembly memory at the host's memory class. */
const PAGES_PER_MIB = 16;
/** Node 24 has no network scope in its permission model, and refuses the flag. */
const HAS_NETWORK_PERMISSION: boolean = process.allowedNodeEnvironmentFlags.has('--allow-net');
/** The shell would otherwise add its working directory to the environment. */
const ENTER_CGROUP = 'unset PWD OLDPWD; echo 0 >"$0" && exec "$@"';

export interface LaunchOptions {
  readonly tools: LaunchTools;
  readonly memoryClassMiB: number;
  /** The Node binary. Defaults to the running one. */
  readonly node?: string;
  /** Defaults to no confinement. */
  readonly confinement?: Confinement;
  /** The `cgroup.procs` file through which the process joins its memory cgroup. */
  readonly cgroupProcsFile?: string;
  /**
   * Disables V8's JIT compilers, which is slower but removes a common source of sandbox escapes.
   */
  readonly isJitless?: boolean;
  /** Collects garbage early, which suits the many resident hosts of workflows. */
  readonly isCompact?: boolean;
  /** The host's entry point. Defaults to this installation's `host-main`. */
  readonly hostMain?: string;
}

export function launchSpec(options: LaunchOptions): ProcessSpec {
  const { tools, memoryClassMiB, confinement = NO_CONFINEMENT, isJitless = false } = options;
  const heap = options.isCompact ? COMPACT_HEAP : FAST_HEAP;
  const [file = '', ...args] = [
    ...wrapperArgs(options),
    options.node ?? process.execPath,
    ...nodeFlagsFor(confinement),
    '--no-node-snapshot',
    ...heap.flags,
    ...(isJitless ? ['--jitless'] : [`--wasm-max-mem-pages=${memoryClassMiB * PAGES_PER_MIB}`]),
    '--permission',
    '--allow-addons',
    '--allow-fs-read=*',
    ...(HAS_NETWORK_PERMISSION ? ['--allow-net'] : []),
    '--no-warnings',
    options.hostMain ?? mainFile('host-main'),
    ...(tools.prlimit ? [String(dataLimitBytes(memoryClassMiB))] : []),
  ];
  return { file, args, env: { ...HOST_ENVIRONMENT, ...heap.env }, isGroup: true };
}

/**
 * Builds the command for an unsandboxed process. It inherits the node's environment except
 * `SKEIN_*` variables, which can hold secrets.
 */
export function plainSpec({ tools, memoryClassMiB, node }: LaunchOptions): ProcessSpec {
  const [file = '', ...args] = [
    ...(tools.setpriv ? [tools.setpriv, '--pdeathsig', 'KILL'] : []),
    node ?? process.execPath,
    `--max-old-space-size=${memoryClassMiB}`,
    mainFile('plain-main'),
  ];
  const own = Object.entries(process.env).filter(([name]) => !name.startsWith('SKEIN_'));
  const env = Object.fromEntries(own) as Readonly<Record<string, string>>;
  return { file, args, env, isGroup: true };
}

/**
 * A host's entire environment, apart from its heap settings. The time zone and locale are fixed so
 * that all hosts compute the same results.
 */
export const HOST_ENVIRONMENT = { TZ: 'UTC', LC_ALL: 'en_US.UTF-8' } as const;

/** Returns the part of the command line that precedes Node. */
export function wrapperArgs(options: LaunchOptions): readonly string[] {
  const { tools, memoryClassMiB, confinement = NO_CONFINEMENT, cgroupProcsFile } = options;
  const { setpriv, sh, prlimit, nice } = tools;
  return [
    ...(setpriv && confinement.enclosure !== 'bubblewrap' ? [setpriv, '--pdeathsig', 'KILL'] : []),
    ...(sh && cgroupProcsFile ? [sh, '-c', ENTER_CGROUP, cgroupProcsFile] : []),
    ...(prlimit ? [prlimit, '--core=0', `--data=${dataLimitBytes(memoryClassMiB)}`] : []),
    ...(nice ? [nice, '-n', String(HOST_PRIORITY)] : []),
    ...(confinement === NO_CONFINEMENT
      ? []
      : confinementArgs(
          confinement,
          tools,
          hostFiles(options.node ?? process.execPath, options.hostMain),
        )),
  ];
}

/** Returns why this installation cannot start hosts of that tier, or undefined if it can. */
export function tierRefusal(
  tier: Tier,
  hostMain: string = mainFile('host-main'),
): string | undefined {
  return tier === 'jitless' && hostMain.endsWith('.ts')
    ? 'Node needs WebAssembly to strip types, and --jitless disables it; install the built package (npm pack)'
    : undefined;
}

/**
 * Resolves an entry point in the parent folder: a .ts file in the repository, a .js file in the
 * package.
 */
function mainFile(name: 'host-main' | 'plain-main'): string {
  return fileURLToPath(moduleBeside(import.meta.url, `../${name}`));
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
