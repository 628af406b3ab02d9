/** The part of `OperatingSystem` that confines sandbox host processes. */
import type { SandboxLevelSetting, Timers } from '../../contracts/index.ts';

export interface HostLauncher {
  /** Finds the installed wrapper programs. */
  readonly findTools: () => LaunchTools;
  /** Lists the confinements that the tools might provide, strongest first. */
  readonly candidates: (tools: LaunchTools, timers: Timers) => readonly LaunchCandidate[];
  /** Returns the wrapper that confines a host and limits its resources. */
  readonly confine: (launch: HostLaunch) => HostWrapper;
  /** Returns a wrapper that only sends `signal` to the program when its parent exits. */
  readonly dieWithParent: (tools: LaunchTools, signal: 'KILL' | 'TERM') => Wrapper;
  /** Returns this process's namespaces, in the order of `OsFacts.namespaces`. */
  readonly namespaces: () => readonly string[];
  /** Returns the layers in force around a host that has reported these facts about itself. */
  readonly layersOf: (facts: OsFacts | undefined, outcome: LaunchOutcome) => OsLayers;
}

/** The paths of the installed wrapper programs, by name. */
export type LaunchTools = Readonly<Partial<Record<string, string>>>;

/** A command prefix. The command that follows it keeps the pipe, stderr and its exit status. */
export interface Wrapper {
  readonly args: readonly string[];
  /** The wrapper needs `ProcessSpec.holdsStdin`. */
  readonly holdsStdin?: true;
}

/** The wrapper of a sandbox host, and what Node needs to run inside it. */
export interface HostWrapper extends Wrapper {
  readonly nodeFlags: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The kernel enforces `HostLaunch.dataLimitBytes`. */
  readonly isDataLimited: boolean;
  /** The wrapper needs this as `ProcessSpec.extraInput`. */
  readonly extraInput?: string | undefined;
}

export interface HostLaunch {
  readonly tools: LaunchTools;
  readonly confinement: Confinement;
  /** Lists what the host may read. It is called only if the confinement needs the list. */
  readonly files: () => readonly HostFile[];
  /**
   * An empty folder in which the process starts, and the only one that it can write. Such a process is
   * a parser, which may also start programs. If it runs as another user, the folder is given to that user.
   */
  readonly scratchFolder?: string | undefined;
  readonly dataLimitBytes?: number;
  readonly nice: number;
  /** The `procsFile` of the host's memory cgroup. */
  readonly cgroupProcsFile?: string | undefined;
}

/** One way to start hosts, which may or may not work on this machine. */
export interface LaunchCandidate {
  readonly confinement: Confinement;
  readonly cgroups?: MemoryCgroups | undefined;
}

/** What separates a host from the rest of the machine. */
export interface Confinement {
  readonly enclosure: 'bubblewrap' | 'unshare' | 'none';
  /** Hosts run as user and group 65534 (`nobody`), with no supplementary groups. */
  readonly isNobody: boolean;
  /**
   * Landlock restricts file access. Otherwise a host without its own file system view sees all
   * files.
   */
  readonly landlock: boolean;
  /** Without root, the namespaces are created inside a user namespace. */
  readonly isRoot: boolean;
  /** `unshare` mounts nothing, because a container forbids that. The host then sees the container's `/proc`. */
  readonly keepsMounts?: boolean;
  /** A seccomp filter allows only the system calls that a host needs. */
  readonly isFiltered?: boolean;
}

/** No operating system confinement beyond resource limits and dying with the parent. */
export const NO_CONFINEMENT: Confinement = {
  enclosure: 'none',
  isNobody: false,
  landlock: false,
  isRoot: false,
};

/** A file or folder that stays visible to a confined host. */
export interface HostFile {
  /** The real path of the file or folder. */
  readonly real: string;
  /** The path at which the host sees it. */
  readonly at: string;
  readonly isFolder: boolean;
}

export interface MemoryCgroup {
  /** A process joins the group by writing 0 to this file. */
  readonly procsFile: string;
  /** Whether the OOM killer has killed a process in the group. */
  readonly wasOutOfMemory: () => boolean;
  /**
   * Removes the group after its processes have exited. The kernel may need a few more milliseconds
   * to release it.
   */
  readonly remove: () => void;
}

/** Creates a memory cgroup for each host. */
export interface MemoryCgroups {
  readonly version: 'v1' | 'v2';
  /** Returns undefined if the kernel refuses to create another group. */
  readonly make: (limitBytes: number) => MemoryCgroup | undefined;
}

/** What a host observes about its own confinement. */
export interface OsFacts {
  /** Namespace identities in a fixed order. An unreadable one is the empty string. */
  readonly namespaces: readonly string[];
  /** The effective user ID, or -1 on platforms without one. */
  readonly user: number;
  readonly noNewPrivileges: boolean;
  /** The process holds no Linux capability and cannot gain one. */
  readonly capabilityless: boolean;
  /** The process can read a file that should be hidden from it, `/etc/passwd`. */
  readonly seesAllFiles: boolean;
  /** A seccomp filter is in force, and has refused a call that only Skein's filter refuses. */
  readonly isFiltered?: boolean;
}

/** How the first host was started. */
export interface LaunchOutcome {
  readonly wanted: SandboxLevelSetting;
  readonly tools: LaunchTools;
  readonly confinement: Confinement;
  readonly memoryCgroup: 'v1' | 'v2' | 'none';
  /** The node's own namespaces, in the order of `OsFacts.namespaces`. */
  readonly nodeNamespaces: readonly string[];
  /** Why a host did not start in the same confinement with the system call filter. */
  readonly filterFailure?: string | undefined;
}

export type Namespace = 'net' | 'pid' | 'ipc' | 'uts' | 'mnt' | 'user';

export interface MissingLayer {
  readonly layer: string;
  /** The command that enables the layer, or an instruction if no command does. */
  readonly how: string;
  /** The level `strict` does not require this layer. */
  readonly isOptional?: true;
}

export const SYSTEM_CALL_FILTER = 'system call filter';

/** The defences that the operating system provides around a host. */
export interface OsLayers {
  /** A host is killed when the thread that started it ends. */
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
  /** A host can make only the system calls of an allow-list. Nodes of earlier releases do not report this. */
  readonly systemCallFilter?: boolean;
  readonly memoryCgroup: 'v1' | 'v2' | 'none';
  /** Layers that are not in force. */
  readonly missing: readonly MissingLayer[];
}
