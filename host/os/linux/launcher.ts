/**
 * Wraps a host process in the Linux tools. From the outside in:
 *
 *     setpriv --pdeathsig KILL  sh (enters a memory cgroup)  prlimit --core=0 --data=N  nice -n 10
 *       bwrap … | unshare …  setpriv (drops privileges)  node --no-node-snapshot --permission … host-main
 *
 * Each wrapper is used if it is installed and works; `SandboxLevel` reports which. All exec the
 * next one, except bwrap and unshare. Those stay outside the host's namespaces, own the PID that
 * the node sees, and take every process inside with them when killed.
 *
 * bubblewrap uses its own option to die with the node, which it sets once its child is running. If
 * setpriv killed it earlier, the child would wait for it forever. The node kills the whole process
 * group, which includes that child.
 */
import { chownSync } from 'node:fs';
import {
  type HostLaunch,
  type HostLauncher,
  type HostWrapper,
  NO_CONFINEMENT,
} from '../host-launcher.ts';
import { confinementArgs, confinementsOf, filterFor, NOBODY, nodeFlagsFor } from './confinement.ts';
import { findLaunchTools } from './launch-tools.ts';
import { layersOf } from './layers.ts';
import { openMemoryCgroups } from './memory-cgroup.ts';
import { readNamespaces } from './own-process.ts';

/** The shell would otherwise add its working directory to the environment. */
const ENTER_CGROUP = 'unset PWD OLDPWD; echo 0 >"$0" && exec "$@"';

export const linuxLauncher: HostLauncher = {
  findTools: findLaunchTools,
  candidates: (tools, timers) => {
    const confinements = confinementsOf(tools, process.geteuid?.() === 0);
    const cgroups = tools.sh ? openMemoryCgroups(timers) : undefined;
    return (cgroups ? [cgroups, undefined] : [undefined]).flatMap((each) =>
      confinements.map((confinement) => ({ confinement, cgroups: each })),
    );
  },
  confine,
  dieWithParent: ({ setpriv }, signal) => ({
    args: setpriv ? [setpriv, '--pdeathsig', signal] : [],
  }),
  namespaces: readNamespaces,
  layersOf,
};

function confine(launch: HostLaunch): HostWrapper {
  const { tools, confinement, cgroupProcsFile, scratchFolder, dataLimitBytes } = launch;
  const { setpriv, sh, prlimit, nice } = tools;
  const dataLimit = dataLimitBytes === undefined ? [] : [`--data=${dataLimitBytes}`];
  if (scratchFolder && confinement.isNobody) giveToNobody(scratchFolder);
  const args = [
    ...(setpriv && confinement.enclosure !== 'bubblewrap' ? [setpriv, '--pdeathsig', 'KILL'] : []),
    ...(sh && cgroupProcsFile ? [sh, '-c', ENTER_CGROUP, cgroupProcsFile] : []),
    ...(prlimit ? [prlimit, '--core=0', ...dataLimit] : []),
    ...(nice ? [nice, '-n', String(launch.nice)] : []),
    ...(confinement === NO_CONFINEMENT
      ? []
      : confinementArgs(confinement, tools, launch.files(), scratchFolder)),
  ];
  return {
    args,
    nodeFlags: nodeFlagsFor(confinement),
    env: {},
    isDataLimited: Boolean(prlimit) && dataLimit.length > 0,
    extraInput: filterFor(confinement, scratchFolder !== undefined),
  };
}

function giveToNobody(folder: string): void {
  try {
    chownSync(folder, NOBODY, NOBODY);
  } catch {
    // The process then cannot enter the folder and fails to start, so the next confinement is tried.
  }
}
