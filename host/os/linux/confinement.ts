/**
 * Builds the command-line arguments for operating system confinement of a host process.
 * `sandbox/hosts/host-starter.ts` tries each confinement, strongest first, and `own-process.ts` verifies the
 * result from inside the host.
 *
 * bubblewrap provides separate namespaces, a read-only view of the required files and the system
 * call filter. `unshare` provides only the namespaces.
 * `setpriv` from util-linux 2.40 or later restricts file access with
 * Landlock. A node that runs as root runs its hosts as `nobody`.
 */
import {
  type Confinement,
  type HostFile,
  type LaunchTools,
  NO_CONFINEMENT,
} from '../host-launcher.ts';
import { HOST_CALLS, PARSER_CALLS, USER_CHANGE_CALLS } from './allowed-calls.ts';
import { compileFilter, whyUnfiltered } from './seccomp.ts';

/** The descriptor of `ProcessSpec.extraInput`. */
const FILTER_FD = '4';
export const NOBODY = 65_534;
const SCRATCH_RIGHTS =
  'read-file,read-dir,write-file,truncate,make-reg,make-dir,make-sym,remove-file,remove-dir';
const DEVICES = ['/dev/null', '/dev/urandom'];
const fileOf = (path: string, isFolder = false): HostFile => ({ real: path, at: path, isFolder });
const PSEUDO_FILES = [fileOf('/proc', true), ...DEVICES.map((device) => fileOf(device))];

/**
 * Lists every confinement that these tools might provide, strongest first. The last needs no tools.
 */
export function confinementsOf(
  tools: LaunchTools,
  isRoot: boolean,
  canFilter: boolean = whyUnfiltered() === undefined,
): readonly Confinement[] {
  const { bwrap, unshare, setpriv } = tools;
  const users = isRoot && setpriv ? [true, false] : [false];
  const restrictions = setpriv ? [true, false] : [false];
  const ownFiles = users.flatMap((isNobody): Confinement[] => {
    const unfiltered = { enclosure: 'bubblewrap', isNobody, landlock: false, isRoot } as const;
    return canFilter ? [{ ...unfiltered, isFiltered: true }, unfiltered] : [unfiltered];
  });
  const allFiles = (enclosure: 'unshare' | 'none'): Confinement[] =>
    users.flatMap((isNobody) =>
      restrictions.map((landlock) => ({ enclosure, isNobody, landlock, isRoot })),
    );
  return [
    ...(bwrap ? ownFiles : []),
    ...(unshare ? allFiles('unshare') : []),
    ...(unshare ? allFiles('unshare').map((each) => ({ ...each, keepsMounts: true })) : []),
    ...(setpriv ? allFiles('none') : []),
    NO_CONFINEMENT,
  ];
}

/**
 * Returns the command prefix that applies the confinement. `files` lists what the process may read,
 * and it can write only in `scratchFolder`.
 */
export function confinementArgs(
  confinement: Confinement,
  tools: LaunchTools,
  files: readonly HostFile[],
  scratchFolder?: string,
): readonly string[] {
  if (confinement.enclosure === 'bubblewrap' && tools.bwrap) {
    const own = confinement.isNobody && tools.setpriv ? [fileOf(tools.setpriv)] : [];
    return [
      ...bubblewrapArgs(tools.bwrap, confinement, [...files, ...own], scratchFolder),
      ...(confinement.isNobody ? privilegeArgs(confinement, tools, files) : []),
    ];
  }
  const enclosure =
    confinement.enclosure === 'unshare' && tools.unshare
      ? unshareArgs(tools.unshare, confinement)
      : [];
  return [
    ...enclosure,
    ...(confinement === NO_CONFINEMENT
      ? []
      : privilegeArgs(confinement, tools, files, scratchFolder)),
  ];
}

/** Returns the system call filter that `confinementArgs` makes bubblewrap read, in Base64. */
export const filterFor = (
  { isFiltered, isNobody }: Confinement,
  isParser: boolean,
): string | undefined =>
  isFiltered
    ? compileFilter({
        ...HOST_CALLS,
        ...(isNobody && USER_CHANGE_CALLS),
        ...(isParser && PARSER_CALLS),
      }).toString('base64')
    : undefined;

/** Node aborts if its OpenSSL configuration is unreadable, although it tolerates a missing one. */
export const nodeFlagsFor = ({ landlock }: Confinement): readonly string[] =>
  landlock ? ['--openssl-config=/dev/null'] : [];

/** bubblewrap sets no_new_privs itself, and drops all capabilities unless it runs as root. */
function bubblewrapArgs(
  bwrap: string,
  { isRoot, isNobody, isFiltered }: Confinement,
  files: readonly HostFile[],
  scratchFolder: string | undefined,
): readonly string[] {
  const scratch = scratchFolder === undefined ? [] : [scratchFolder];
  return [
    bwrap,
    '--die-with-parent',
    '--new-session',
    ...(isRoot ? [] : ['--unshare-user']),
    '--unshare-net',
    '--unshare-pid',
    '--unshare-ipc',
    '--unshare-uts',
    ...(isRoot && !isNobody ? ['--cap-drop', 'ALL'] : []),
    ...(isFiltered ? ['--seccomp', FILTER_FD] : []),
    '--hostname',
    'sandbox',
    '--chdir',
    scratchFolder ?? '/',
    '--proc',
    '/proc',
    ...foldersAbove([...DEVICES, ...scratch, ...files.map(({ at }) => at)]).flatMap((path) => [
      '--dir',
      path,
    ]),
    ...DEVICES.flatMap((device) => ['--dev-bind', device, device]),
    ...files.flatMap(({ real, at }) => ['--ro-bind', real, at]),
    ...scratch.flatMap((folder) => ['--bind', folder, folder]),
    '--remount-ro',
    '/',
  ];
}

/**
 * Lists the parent folders to create explicitly, because those that bubblewrap creates implicitly
 * are accessible only to root.
 */
function foldersAbove(paths: readonly string[]): readonly string[] {
  const folders = new Set<string>();
  for (const path of paths) {
    for (let at = path.lastIndexOf('/'); at > 0; at = path.lastIndexOf('/', at - 1))
      folders.add(path.slice(0, at));
  }
  return [...folders].sort();
}

/**
 * The host becomes PID 1 of its namespace, so the kernel kills every process in it when the host or
 * `unshare` exits.
 */
const unshareArgs = (unshare: string, { isRoot, keepsMounts }: Confinement): readonly string[] => [
  unshare,
  ...(isRoot ? [] : ['--user', '--map-current-user']),
  '--net',
  '--pid',
  '--ipc',
  '--uts',
  '--fork',
  '--kill-child',
  ...(keepsMounts ? [] : ['--mount', '--mount-proc']),
];

function privilegeArgs(
  { isRoot, isNobody, landlock }: Confinement,
  { setpriv }: LaunchTools,
  files: readonly HostFile[],
  scratchFolder?: string,
): readonly string[] {
  if (!setpriv) return [];
  const rules = [...PSEUDO_FILES, ...files].flatMap(({ real, isFolder }) => {
    const rights = isFolder ? 'read-file,read-dir,execute' : 'read-file,execute';
    return ['--landlock-rule', `path-beneath:${rights}:${real}`];
  });
  if (scratchFolder !== undefined)
    rules.push(
      ...['--landlock-rule', `path-beneath:${SCRATCH_RIGHTS}:${scratchFolder}`],
      ...['--landlock-rule', 'path-beneath:write-file:/dev/null'],
    );
  return [
    setpriv,
    ...(isNobody ? ['--reuid', `${NOBODY}`, '--regid', `${NOBODY}`, '--clear-groups'] : []),
    // A process that is not root has no capabilities to drop and may not change these sets.
    ...(isRoot ? ['--bounding-set=-all', '--inh-caps=-all', '--ambient-caps=-all'] : []),
    '--no-new-privs',
    // Changing the user clears the parent-death signal, so it is set last.
    '--pdeathsig',
    'KILL',
    ...(landlock ? ['--landlock-access', 'fs', ...rules] : []),
  ];
}
