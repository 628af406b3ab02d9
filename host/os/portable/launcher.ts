/** Starts a host process at a low priority and ties it to its node. Nothing confines its native code. */
import { hasProgram } from '../../has-program.ts';
import { PORTABLE_ENV } from '../choice.ts';
import {
  type HostLauncher,
  type LaunchTools,
  NO_CONFINEMENT,
  SYSTEM_CALL_FILTER,
  type Wrapper,
} from '../host-launcher.ts';

const TOOLS = { sh: '/bin/sh', nice: '/usr/bin/nice' };
const MISSING_LAYERS = [
  'kernel memory limit',
  'network namespace',
  'process namespace',
  'own files',
  'no new privileges',
  SYSTEM_CALL_FILTER,
];

/**
 * A background shell waits for the end of stdin, which the kernel closes when the parent exits, and
 * then signals the program. That works even if the program is stuck. The shell keeps no other pipe
 * open, or the parent would not see the program exit. It reads a copy of stdin, because the stdin of a
 * background job is `/dev/null`.
 */
const WATCH_PARENT = `
exec 4<&0 </dev/null
{ read -r _ <&4; kill -s "$0" $$; } >/dev/null 2>&1 3<&- &
ulimit -c 0
unset PWD OLDPWD
exec "$@" 4<&-
`;

const dieWithParent = ({ sh }: LaunchTools, signal: 'KILL' | 'TERM'): Wrapper =>
  sh ? { args: [sh, '-c', WATCH_PARENT, signal], holdsStdin: true } : { args: [] };

export const portableLauncher: HostLauncher = {
  findTools: () => Object.fromEntries(Object.entries(TOOLS).filter(([, file]) => hasProgram(file))),
  candidates: () => [{ confinement: NO_CONFINEMENT }],
  confine: ({ tools, nice }) => {
    const { args, holdsStdin } = dieWithParent(tools, 'KILL');
    return {
      args: [...args, ...(tools.nice ? [tools.nice, '-n', String(nice)] : [])],
      holdsStdin,
      nodeFlags: [],
      env: PORTABLE_ENV,
      isDataLimited: false,
    };
  },
  dieWithParent,
  namespaces: () => [],
  layersOf: (_facts, { tools }) => {
    const unprivileged = process.geteuid?.() !== 0;
    const missing = [
      ...MISSING_LAYERS,
      ...(tools.sh ? [] : ['death with the parent']),
      ...(unprivileged ? [] : ['unprivileged user']),
      'the fs capability',
    ];
    return {
      diesWithParent: tools.sh !== undefined,
      memoryCapped: false,
      lowPriority: tools.nice !== undefined,
      enclosure: 'none',
      namespaces: [],
      ownFiles: false,
      noNewPrivileges: false,
      unprivileged,
      systemCallFilter: false,
      memoryCgroup: 'none',
      missing: missing.map((layer) => ({ layer, how: 'run the node on Linux' })),
    };
  },
};
