/** Renders the Helm chart and the Compose file with the real tools, and reads what they would run. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { findProgram } from '../../host/index.ts';
import { root } from './skein-command.ts';

export const DEPLOY = join(root, 'deploy');
const CHART = join(DEPLOY, 'helm/skein');

export const isInstalled = async (program: string): Promise<boolean> =>
  (await findProgram({ program, debianPackage: program, isFetched: false })).ok;

export interface Probe {
  readonly httpGet?: { readonly path: string; readonly port: string };
  readonly tcpSocket?: { readonly port: string };
}

export interface PodContainer {
  readonly image: string;
  readonly args: readonly string[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: {
      readonly fieldRef?: { readonly fieldPath: string };
      readonly secretKeyRef?: { readonly name: string; readonly key: string };
    };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly lifecycle?: { readonly preStop: { readonly sleep: { readonly seconds: number } } };
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly securityContext: {
    readonly allowPrivilegeEscalation: boolean;
    readonly readOnlyRootFilesystem: boolean;
    readonly capabilities: { readonly drop: readonly string[] };
    readonly procMount?: string;
    readonly seccompProfile: { readonly type: string };
  };
}

interface SecretProjection {
  readonly secret?: {
    readonly name: string;
    readonly items: readonly { readonly key: string; readonly path: string }[];
  };
}

export interface Pod {
  readonly containers: readonly [PodContainer];
  readonly initContainers?: readonly (Pick<
    PodContainer,
    'image' | 'securityContext' | 'volumeMounts'
  > & { readonly command: readonly string[] })[];
  readonly hostUsers?: boolean;
  readonly terminationGracePeriodSeconds: number;
  readonly securityContext: Readonly<Record<'runAsUser' | 'runAsGroup' | 'fsGroup', number>>;
  readonly volumes: readonly {
    readonly name: string;
    readonly projected?: {
      readonly defaultMode: number;
      readonly sources: readonly SecretProjection[];
    };
  }[];
}

export interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: Readonly<Record<string, unknown>>;
}

/** Runs a program and returns its stdout. Throws with its output if it fails. */
export function outputOf(program: string, args: readonly string[], input?: string): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: 'utf8', input });
  if (status === 0) return stdout;
  throw new Error(`${program} ${args.join(' ')}: ${error?.message ?? `${stdout}${stderr}`}`);
}

export const lintChart = (values: object): string =>
  outputOf('helm', ['lint', '--strict', CHART, '--values', '-'], JSON.stringify(values));

export function renderChart(
  values: object,
  release = 'skein',
  kubernetes = '1.33.0',
): readonly Manifest[] {
  const args = [
    'template',
    release,
    CHART,
    '--namespace=shop',
    `--kube-version=${kubernetes}`,
    '--values=-',
  ];
  return parseAllDocuments(outputOf('helm', args, JSON.stringify(values))).map((document) => {
    if (document.errors.length > 0) throw document.errors[0];
    return document.toJS();
  });
}

/** Returns the text that `helm install` prints. */
export function notesOf(values: object): string {
  const args = ['install', 'skein', CHART, '--dry-run=client', '--output', 'json', '--values', '-'];
  return JSON.parse(outputOf('helm', args, JSON.stringify(values))).info.notes;
}

export function podOf(manifests: readonly Manifest[]): Pod {
  const set = manifests.find(({ kind }) => kind === 'StatefulSet');
  if (!set) throw new Error('the chart has no StatefulSet');
  return (set.spec.template as { readonly spec: Pod }).spec;
}

export interface PodFacts {
  readonly name: string;
  readonly ip: string;
  /** The values of Secrets, by `NAME/KEY`. */
  readonly secrets?: Readonly<Record<string, string>>;
}

/** Resolves the container's variables as the kubelet does, including references to earlier ones. */
export function environmentOf({ env }: PodContainer, pod: PodFacts): Record<string, string> {
  const fields: Record<string, string> = { 'metadata.name': pod.name, 'status.podIP': pod.ip };
  const resolved: Record<string, string> = {};
  for (const { name, value, valueFrom: { fieldRef, secretKeyRef } = {} } of env) {
    const found =
      value?.replace(/\$\((\w+)\)/g, (reference, earlier) => resolved[earlier] ?? reference) ??
      (fieldRef && fields[fieldRef.fieldPath]) ??
      (secretKeyRef && pod.secrets?.[`${secretKeyRef.name}/${secretKeyRef.key}`]);
    if (found === undefined)
      throw new Error(`${name} has neither a string value nor a known source`);
    resolved[name] = found;
  }
  return resolved;
}

/** Changes the modes in a volume as a storage driver does that applies `fsGroup` at every mount. */
export function openToGroup(volume: string): void {
  outputOf('chmod', ['-R', 'g+rwX', volume]);
  outputOf('find', [volume, '-type', 'd', '-exec', 'chmod', 'g+s', '{}', '+']);
}

export function portOf({ ports }: PodContainer, name: string | undefined): number {
  const port = ports.find((each) => each.name === name);
  if (!port) throw new Error(`the container has no port named ${name}`);
  return port.containerPort;
}

export interface SecretFile {
  /** The path in the container. */
  readonly path: string;
  readonly secret: string;
  readonly key: string;
  readonly mode: number;
}

/** Lists the files that the kubelet would create from Secrets. */
export const secretFilesOf = ({ containers: [container], volumes }: Pod): readonly SecretFile[] =>
  container.volumeMounts.flatMap(({ name, mountPath }) => {
    const { sources = [], defaultMode: mode = 0 } =
      volumes.find((volume) => volume.name === name)?.projected ?? {};
    return sources.flatMap(({ secret }) =>
      (secret?.items ?? []).map(({ key, path }) => ({
        path: join(mountPath, path),
        secret: secret?.name ?? '',
        key,
        mode,
      })),
    );
  });

export interface ComposeService {
  readonly image: string;
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly ports?: readonly { readonly host_ip: string; readonly target: number }[];
  readonly volumes: readonly { readonly source: string; readonly target: string }[];
  readonly secrets?: readonly { readonly target: string }[];
  readonly tmpfs?: readonly string[];
  readonly mem_limit?: string;
  readonly read_only?: boolean;
  readonly cap_drop?: readonly string[];
  readonly security_opt?: readonly string[];
  readonly stop_grace_period?: string;
  readonly healthcheck?: { readonly test: readonly string[] };
}

export function renderCompose(): Readonly<Record<string, ComposeService>> {
  const args = ['--file', join(DEPLOY, 'compose.yaml'), 'config', '--format', 'json'];
  return JSON.parse(outputOf('docker-compose', args)).services;
}
