/** Reports which Linux layers confine a host, with the command that enables each missing one. */
import {
  type LaunchOutcome,
  type MissingLayer,
  type Namespace,
  type OsFacts,
  type OsLayers,
  SYSTEM_CALL_FILTER,
} from '../host-launcher.ts';
import { NAMESPACES } from './own-process.ts';
import { whyUnfiltered } from './seccomp.ts';

export function layersOf(os: OsFacts | undefined, outcome: LaunchOutcome): OsLayers {
  const { tools, confinement, memoryCgroup, nodeNamespaces } = outcome;
  const level = {
    diesWithParent: tools.setpriv !== undefined,
    memoryCapped: tools.prlimit !== undefined,
    lowPriority: tools.nice !== undefined,
    enclosure: confinement.enclosure,
    namespaces: ownNamespaces(os, nodeNamespaces),
    ownFiles: os !== undefined && !os.seesAllFiles,
    noNewPrivileges: os?.noNewPrivileges === true,
    unprivileged: os !== undefined && os.user > 0 && os.capabilityless,
    systemCallFilter: os?.isFiltered === true,
    memoryCgroup,
  };
  return { ...level, missing: missingOf(level, outcome) };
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
const NOT_ASKED_FOR = 'start the node with --sandbox-level best';

function missingOf(
  level: Omit<OsLayers, 'missing'>,
  outcome: LaunchOutcome,
): readonly MissingLayer[] {
  const {
    wanted,
    tools: { bwrap, setpriv },
  } = outcome;
  const enclosing = bwrap ? USER_NAMESPACES : BUBBLEWRAP;
  const layers: readonly (readonly [boolean, string, string])[] = [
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
  const instead = wanted === 'process' ? NOT_ASKED_FOR : undefined;
  const required = layers.flatMap(([isThere, layer, how]) =>
    isThere ? [] : [{ layer, how: instead ?? how }],
  );
  if (level.systemCallFilter) return required;
  // Some machines that have every other layer cannot have the filter, and `strict` works on them.
  const how = instead ?? whyUnfiltered() ?? filterAdvice(outcome) ?? enclosing;
  return [...required, { layer: SYSTEM_CALL_FILTER, how, isOptional: true }];
}

/** Returns undefined if the filter is missing only because bubblewrap is not in use. */
function filterAdvice({ confinement, filterFailure }: LaunchOutcome): string | undefined {
  if (confinement.enclosure !== 'bubblewrap') return undefined;
  return filterFailure === undefined
    ? 'a host found that the filter was not in force; check that bwrap is the program of the bubblewrap package'
    : `a host starts only without the filter, so report this failure with the versions of Node and glibc: ${filterFailure}`;
}
