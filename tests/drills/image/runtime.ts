/** Runs a process in a root file system with runc, the OCI runtime of Docker and containerd. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { outputOf } from '../../support/deployments.ts';

export interface ContainerSpec {
  readonly rootfs: string;
  readonly hostname: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  readonly uid: number;
  readonly gid: number;
  /** Files and folders of this machine, by their paths in the container. */
  readonly binds: Readonly<Record<string, string>>;
  readonly readOnlyBinds: Readonly<Record<string, string>>;
  readonly capabilities: readonly string[];
  readonly isReadOnly: boolean;
  readonly noNewPrivileges: boolean;
  /** Hides parts of /proc, as engines do by default. */
  readonly masksProc: boolean;
  readonly seccomp?: object;
  /** The name of a network namespace. Default: the network of this machine. */
  readonly network?: string;
  /** Gives the container a user namespace, whose IDs start at this one. */
  readonly firstHostId?: number;
}

/** The capabilities that Docker grants by default, as far as a package installation needs them. */
export const DEFAULT_CAPABILITIES = [
  'CAP_CHOWN',
  'CAP_DAC_OVERRIDE',
  'CAP_FOWNER',
  'CAP_FSETID',
  'CAP_SETGID',
  'CAP_SETUID',
];
const PROC_MASKS = {
  maskedPaths: ['/proc/kcore', '/proc/keys', '/proc/timer_list'],
  readonlyPaths: ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys'],
};

function ociConfigOf(spec: ContainerSpec): object {
  const { capabilities, network, firstHostId } = spec;
  const binds = (paths: ContainerSpec['binds'], access: string) =>
    Object.entries(paths).map(([destination, source]) => ({
      destination,
      source,
      type: 'bind',
      options: ['bind', access],
    }));
  const ids = [{ containerID: 0, hostID: firstHostId, size: 65_536 }];
  return {
    ociVersion: '1.0.2',
    hostname: spec.hostname,
    root: { path: spec.rootfs, readonly: spec.isReadOnly },
    process: {
      args: spec.args,
      env: Object.entries(spec.env).map(([name, value]) => `${name}=${value}`),
      cwd: spec.cwd,
      user: { uid: spec.uid, gid: spec.gid },
      noNewPrivileges: spec.noNewPrivileges,
      capabilities: { bounding: capabilities, effective: capabilities, permitted: capabilities },
    },
    mounts: [
      { destination: '/proc', type: 'proc', source: 'proc' },
      { destination: '/dev', type: 'tmpfs', source: 'tmpfs', options: ['nosuid', 'mode=755'] },
      { destination: '/dev/pts', type: 'devpts', source: 'devpts', options: ['newinstance'] },
      ...binds(spec.binds, 'rw'),
      ...binds(spec.readOnlyBinds, 'ro'),
    ],
    linux: {
      namespaces: [
        ...['pid', 'ipc', 'uts', 'mount'].map((type) => ({ type })),
        ...(network ? [{ type: 'network', path: `/run/netns/${network}` }] : []),
        ...(firstHostId ? [{ type: 'user' }] : []),
      ],
      ...(firstHostId ? { uidMappings: ids, gidMappings: ids } : {}),
      ...(spec.masksProc ? PROC_MASKS : {}),
      seccomp: spec.seccomp,
    },
  };
}

/** runc cannot create mount points from inside a user namespace. */
function createMountPoints({ rootfs, binds, readOnlyBinds }: ContainerSpec): void {
  for (const [path, source] of Object.entries({ ...binds, ...readOnlyBinds })) {
    const target = join(rootfs, path);
    const isFolder = statSync(source).isDirectory();
    mkdirSync(isFolder ? target : dirname(target), { recursive: true });
    if (!isFolder) writeFileSync(target, '', { flag: 'a' });
  }
}

function writeBundle(spec: ContainerSpec, folder: string): string {
  const bundle = mkdtempSync(join(folder, 'bundle-'));
  createMountPoints(spec);
  writeFileSync(join(bundle, 'config.json'), JSON.stringify(ociConfigOf(spec)));
  return bundle;
}

let containers = 0;
const nextId = (): string => `skein-drill-${process.pid}-${containers++}`;

export class Container {
  readonly #id = nextId();
  readonly #spec: ContainerSpec;
  readonly #folder: string;
  readonly #runc: ChildProcess;
  readonly exitCode: Promise<number | null>;
  output = '';

  /** @param folder receives the OCI bundle */
  constructor(spec: ContainerSpec, folder: string) {
    this.#spec = spec;
    this.#folder = folder;
    const bundle = writeBundle(spec, folder);
    this.#runc = spawn('runc', ['run', '--bundle', bundle, this.#id]);
    this.#runc.stdin?.end();
    for (const stream of [this.#runc.stdout, this.#runc.stderr])
      stream?.on('data', (chunk) => {
        this.output += chunk;
      });
    this.exitCode = new Promise((resolve) => this.#runc.once('close', resolve));
  }

  get hasExited(): boolean {
    return this.#runc.exitCode !== null;
  }

  /**
   * Returns the stdout of a command, and throws if it fails. The command gets a second container
   * with the same volumes and network, because `runc exec` cannot join a network namespace that was
   * created outside the container's user namespace.
   */
  exec(args: readonly string[]): string {
    const bundle = writeBundle({ ...this.#spec, args }, this.#folder);
    return outputOf('runc', ['run', '--bundle', bundle, nextId()]);
  }

  terminate(): Promise<number | null> {
    outputOf('runc', ['kill', this.#id, 'TERM']);
    return this.exitCode;
  }

  remove(): void {
    spawnSync('runc', ['delete', '--force', this.#id]);
  }
}
