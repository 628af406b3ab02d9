/**
 * Reports which sandbox layers are active on this machine, with the command that enables each
 * missing one. Operating system facts come from a host process's inspection of itself.
 */
import { failure, type Result, type SandboxLevelSetting } from '../../contracts/index.ts';
import type { ReadyFrame } from '../protocol/frames.ts';
import type { Confinement } from './confinement.ts';
import type { LaunchTools } from './launch-tools.ts';
import { NAMESPACES, type Namespace, type OsFacts } from './os-facts.ts';

export interface MissingLayer {
  readonly layer: string;
  /** The command that enables the layer, or an instruction if no command does. */
  readonly how: string;
}

/** The defences in force around every skill, for `skein status`. */
export interface SandboxLevel {
  readonly wanted: SandboxLevelSetting;
  readonly isolatedVm: string;
  readonly node: string;
  /** Node's permission model: no network, no processes, no files, no addons once loaded. */
  readonly permissions: boolean;
  /** The kernel ends a host when the thread that started it ends. */
  readonly diesWithParent: boolean;
  /** The kernel limits a host's memory. */
  readonly memoryCapped: boolean;
  /** Hosts run at a lower CPU priority than the node. */
  readonly lowPriority: boolean;
  readonly enclosure: Confinement['enclosure'];
  /** Namespaces that a host does not share with the node. */
  readonly namespaces: readonly Namespace[];
  /** A host sees only the files that it needs, read-only. */
  readonly ownFiles: boolean;
  readonly noNewPrivileges: boolean;
  /** A host is not root and holds no Linux capability. */
  readonly unprivileged: boolean;
  readonly memoryCgroup: 'v1' | 'v2' | 'none';
  /** Layers that are not in force. */
  readonly missing: readonly MissingLayer[];
}

export interface LaunchOutcome {
  readonly wanted: SandboxLevelSetting;
  readonly tools: LaunchTools;
  readonly confinement: Confinement;
  readonly memoryCgroup: 'v1' | 'v2' | 'none';
  /** The node's own namespaces, in the order of `NAMESPACES`. */
  readonly nodeNamespaces: readonly string[];
}

export function levelOf(ready: ReadyFrame, outcome: LaunchOutcome): SandboxLevel {
  const { wanted, tools, confinement, memoryCgroup, nodeNamespaces } = outcome;
  const { os } = ready;
  const level = {
    wanted,
    isolatedVm: ready.isolatedVm,
    node: ready.node,
    permissions: ready.missing.length === 0,
    diesWithParent: tools.setpriv !== undefined,
    memoryCapped: tools.prlimit !== undefined,
    lowPriority: tools.nice !== undefined,
    enclosure: confinement.enclosure,
    namespaces: ownNamespaces(os, nodeNamespaces),
    ownFiles: os !== undefined && !os.seesAllFiles,
    noNewPrivileges: os?.noNewPrivileges === true,
    unprivileged: os !== undefined && os.user > 0 && os.capabilityless,
    memoryCgroup,
  };
  return { ...level, missing: missingOf(level, tools) };
}

/** A namespace that cannot be read on either side counts as shared. */
const ownNamespaces = (os: OsFacts | undefined, nodes: readonly string[]): readonly Namespace[] =>
  NAMESPACES.filter((_, at) => {
    const [its, ours] = [os?.namespaces[at], nodes[at]];
    return Boolean(its) && Boolean(ours) && its !== ours;
  });

const UTIL_LINUX = 'apt-get install -y util-linux';
const BUBBLEWRAP = 'apt-get install -y bubblewrap';
/**
 * If bubblewrap is installed, the obstacle is the kernel's restriction on user namespaces. Ubuntu
 * adds a second one.
 */
const USER_NAMESPACES =
  'sysctl -w kernel.unprivileged_userns_clone=1 kernel.apparmor_restrict_unprivileged_userns=0 user.max_user_namespaces=10000';
const DELEGATION =
  'systemd-run --pty -p Delegate=memory -p DelegateSubgroup=node skein up (or let the node write its memory cgroup)';
const LINUX = 'run the node on Linux';
const NOT_ASKED_FOR = 'start the node with --sandbox-level best';

function missingOf(
  level: Omit<SandboxLevel, 'missing'>,
  { bwrap, setpriv }: LaunchTools,
): readonly MissingLayer[] {
  const enclosing = bwrap ? USER_NAMESPACES : BUBBLEWRAP;
  const layers: readonly (readonly [boolean, string, string])[] = [
    [level.permissions, 'permissions', 'use Node 26 or later'],
    [level.diesWithParent, 'death with the parent', UTIL_LINUX],
    [level.memoryCapped, 'memory limit', UTIL_LINUX],
    [level.namespaces.includes('net'), 'network namespace', enclosing],
    [level.namespaces.includes('pid'), 'process namespace', enclosing],
    [level.ownFiles, 'own files', enclosing],
    [level.noNewPrivileges, 'no new privileges', UTIL_LINUX],
    [
      level.unprivileged,
      'unprivileged user',
      setpriv ? 'start the node as a user other than root' : UTIL_LINUX,
    ],
    [level.memoryCgroup !== 'none', 'memory cgroup', DELEGATION],
  ];
  const instead =
    process.platform !== 'linux' ? LINUX : level.wanted === 'process' ? NOT_ASKED_FOR : undefined;
  return layers.flatMap(([isThere, layer, how]) =>
    isThere ? [] : [{ layer, how: instead ?? how }],
  );
}

/** Fails if level `strict` was requested and any layer is missing. */
export function refuseLevel({ wanted, missing }: SandboxLevel): Result<never> | undefined {
  const [first] = missing;
  if (wanted !== 'strict' || first === undefined) return undefined;
  return failure('SANDBOX_LEVEL_UNREACHED', {
    missing: missing.map(({ layer }) => layer),
    ...first,
  });
}
