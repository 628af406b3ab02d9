/** Translates a rendered pod or Compose service into a container, as the kubelet or Docker would. */
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type ComposeService,
  DEPLOY,
  environmentOf,
  type Pod,
  secretFilesOf,
} from '../../support/deployments.ts';
import type { Host } from '../network/bridge.ts';
import type { Image } from './build.ts';
import { type ContainerSpec, DEFAULT_CAPABILITIES } from './runtime.ts';

export interface Placement {
  readonly image: Image;
  readonly host: Host;
  /** Holds this container's volumes. */
  readonly folder: string;
  readonly hostsFile: string;
  readonly joinSecret: string;
}

interface SeccompProfile {
  readonly syscalls: readonly { readonly names: readonly string[] }[];
}

const FIRST_POD_ID = 1_000_000;
const NAMESPACE_FLAGS = 0x7e020000;

const readProfile = (file: string): SeccompProfile =>
  JSON.parse(readFileSync(join(DEPLOY, file), 'utf8'));

/** Stands in for an engine's default profile, which allows neither namespaces nor mounts. */
export function profileWithoutNamespaces(): object {
  const profile = readProfile('seccomp.json');
  const others = profile.syscalls.filter(
    ({ names }) => !names.includes('mount') && !names.includes('clone'),
  );
  const args = [{ index: 0, value: NAMESPACE_FLAGS, valueTwo: 0, op: 'SCMP_CMP_MASKED_EQ' }];
  const clone = { names: ['clone'], action: 'SCMP_ACT_ALLOW', args };
  return { ...profile, syscalls: [...others, clone] };
}

interface Ownership {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** Creates a folder, or a file if there is content. */
function create(path: string, { uid, gid, mode }: Ownership, content?: string): string {
  if (content === undefined) mkdirSync(path, { recursive: true });
  else writeFileSync(path, content);
  chownSync(path, uid, gid);
  chmodSync(path, mode);
  return path;
}

export function podContainer(pod: Pod, placement: Placement): ContainerSpec {
  const { image, host, folder, hostsFile, joinSecret } = placement;
  const [container] = pod.containers;
  const security = container.securityContext;
  const uid = pod.hostUsers === false ? FIRST_POD_ID : 0;
  const gid = uid + pod.securityContext.fsGroup;
  const binds = Object.fromEntries(
    container.volumeMounts.map(({ name, mountPath }) => [
      mountPath,
      create(join(folder, name), { uid, gid, mode: 0o2775 }),
    ]),
  );
  const secrets = secretFilesOf(pod).map(({ path, key, mode }) => [
    path,
    create(join(folder, key), { uid, gid, mode }, joinSecret),
  ]);
  return {
    rootfs: image.rootfs,
    hostname: host.name,
    args: [...image.entrypoint, ...container.args],
    env: { ...image.env, ...environmentOf(container, { name: host.name, ip: host.address }) },
    cwd: image.cwd,
    uid: pod.securityContext.runAsUser,
    gid: pod.securityContext.runAsGroup,
    binds,
    readOnlyBinds: { '/etc/hosts': hostsFile, ...Object.fromEntries(secrets) },
    capabilities: security.capabilities.drop.includes('ALL') ? [] : DEFAULT_CAPABILITIES,
    isReadOnly: security.readOnlyRootFilesystem,
    noNewPrivileges: !security.allowPrivilegeEscalation,
    masksProc: security.procMount !== 'Unmasked',
    seccomp:
      security.seccompProfile.type === 'Localhost'
        ? readProfile('seccomp.json')
        : profileWithoutNamespaces(),
    network: host.namespace,
    firstHostId: uid,
  };
}

/** The init containers have the user and the volumes of `main`, and the engine's default restrictions. */
export const initContainers = (pod: Pod, main: ContainerSpec): readonly ContainerSpec[] =>
  (pod.initContainers ?? []).map(({ command }) => ({
    ...main,
    args: command,
    masksProc: true,
    seccomp: profileWithoutNamespaces(),
  }));

export function serviceContainer(service: ComposeService, placement: Placement): ContainerSpec {
  const { image, host, folder, hostsFile, joinSecret } = placement;
  const { security_opt: options = [], tmpfs = [], secrets = [] } = service;
  const { uid, gid } = image;
  const profile = options.find((option) => option.startsWith('seccomp='))?.split('=')[1];
  const volumes = service.volumes.map(({ source, target }) => [
    target,
    create(join(folder, source), { uid, gid, mode: 0o700 }),
  ]);
  const temporary = tmpfs.map((target) => [
    target,
    create(join(folder, target), { uid: 0, gid: 0, mode: 0o1777 }),
  ]);
  // Compose mounts the file as it is, with the mode that the guide gives it.
  const secret = create(join(folder, 'join-secret'), { uid: 0, gid: 0, mode: 0o444 }, joinSecret);
  return {
    rootfs: image.rootfs,
    hostname: host.name,
    args: [...image.entrypoint, ...service.command],
    env: { ...image.env, ...service.environment },
    cwd: image.cwd,
    uid,
    gid,
    binds: Object.fromEntries([...volumes, ...temporary]),
    readOnlyBinds: {
      '/etc/hosts': hostsFile,
      ...Object.fromEntries(secrets.map(({ target }) => [target, secret])),
    },
    capabilities: service.cap_drop?.includes('ALL') ? [] : DEFAULT_CAPABILITIES,
    isReadOnly: service.read_only === true,
    noNewPrivileges: options.includes('no-new-privileges:true'),
    masksProc: !options.includes('systempaths=unconfined'),
    seccomp: profile === undefined ? profileWithoutNamespaces() : readProfile(profile),
    network: host.namespace,
  };
}
