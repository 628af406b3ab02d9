/** A group of node processes on this machine: a NATS that somebody runs or one of their own, and a supervisor over them. */

import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import type { ClusterMembers } from '../../cluster/index.ts';
import {
  commandLineOf,
  failure,
  type LogLevel,
  type Ports,
  type ProcessHandle,
  type ProcessSpec,
  settingsOf as pickSettings,
  type Result,
  reasonOf,
  type Settings,
  success,
  valueIn,
  withLegacyFields,
} from '../../contracts/index.ts';
import {
  notedIn,
  noteProcess,
  packageFile,
  realPorts,
  realProcesses,
  SUPERVISOR_FILE,
} from '../../host/index.ts';
import {
  type FeatureEntry,
  type JoinedCluster,
  joinGuardReader,
  joinOrCreateCluster,
  KEY_FILE,
  keySeedOf,
  makeDataDir,
  memberEntryOf,
  membershipOf,
  nodeDirsIn,
  persistentSettingsOf,
  prepareDataDir,
  SIGNERS_FILE,
  underLock,
  writeLastStart,
} from '../../runtime/index.ts';
import { isInUse } from '../../store/index.ts';
import {
  lineOf as messageLine,
  NodeGroup,
  type NodeSettings,
  type ShownNode,
} from '../../supervisor/index.ts';
import { createLog, LOG_FOLDER } from '../../telemetry/index.ts';
import { type MemberLine, type SlowConsumerCount, withoutPassword } from '../../transport/index.ts';
import { makeFirstOfGroup } from './first-node.ts';
import {
  type GivenGroupNode,
  readGroupOptions,
  type StartGroupOptions,
  type WantedNode,
  wantedNodesOf,
} from './group-options.ts';

/** Node processes under a supervisor. */
export interface RunningGroup {
  readonly supervisor: NodeGroup;
  readonly cluster: string;
  /** Without its password. */
  readonly nats: string;
  /** Null: it is none of the group's. */
  readonly isNatsAnswering: () => boolean | null;
  readonly slowConsumers: () => SlowConsumerCount | null;
  readonly dataDir: string;
  readonly ports: Ports;
  /** The nodes, or one node, as this group would start them. @throws SkeinException ARGUMENT_INVALID for unknown or conflicting options */
  readonly settingsOf: {
    (wanted: GivenGroupNode): ShownNode;
    (wanted: readonly GivenGroupNode[]): readonly ShownNode[];
  };
  /** By name: the nodes that were taken over, with the settings of their start. */
  readonly takenOver: readonly string[];
  /** The name of the node that had the directory to itself before. */
  readonly nodeBefore: string | undefined;
  /** Ends the nodes, then the nats-server when it is the group's own. */
  readonly stop: () => Promise<void>;
  /** Ends all but the nodes: once this process is gone the next supervisor can take them over. */
  readonly leave: () => Promise<void>;
}

const LOG_LEVEL = 'warn';

/** What a node may find in its environment; everything else it is told by flags. */
const PASSED_ON =
  /^(SKEIN_SECRET_\w+|OTEL_\w+|SKEIN_HIDDEN_PROGRAMS|PATH|HOME|TMPDIR|LANG|LC_\w+|TZ|XDG_\w+|SSL_CERT_\w+|NODE_EXTRA_CA_CERTS)$/;

/** For this process alone. Success gives the new name of the node that had it to itself. Failures: NODE_RUNNING, those of `makeFirstOfGroup`. */
async function takeDirectory(
  dataDir: string,
  names: readonly string[],
): Promise<Result<string | undefined>> {
  try {
    makeDataDir(dataDir);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
  // One that begins or ends there answers nobody, and its nats-server is not to be taken for a leftover.
  const noted = join(dataDir, SUPERVISOR_FILE);
  let pid = notedIn(noted);
  if (pid !== undefined || (await isInUse(join(dataDir, 'journal.db'))))
    return failure('NODE_RUNNING', { dataDir, pid: pid ?? 0 });
  // Without the lock, two processes that start at once could both find the directory free.
  const locked = await underLock(dataDir, { ports: realPorts }, async () => {
    pid = notedIn(noted);
    return success(pid === undefined ? noteProcess(noted) : undefined);
  });
  if (!locked.ok) return locked;
  if (pid !== undefined) return failure('NODE_RUNNING', { dataDir, pid });
  return makeFirstOfGroup(dataDir, names);
}

/** Settles once the nodes are being started; `supervisor.ready()` tells when they are. Failures: those of `readGroupOptions` and `joinOrCreateCluster`, and NODE_KEY_UNUSABLE. */
export async function startGroupWith(
  features: readonly FeatureEntry[],
  options: StartGroupOptions,
): Promise<Result<RunningGroup>> {
  const plan = readGroupOptions(options);
  if (!plan.ok) return plan;
  const { nodes, settings, logFormat: format = 'plain' } = plan.value;
  const dataDir = resolve(options.dataDir);
  const { log: level = LOG_LEVEL } = settings;
  const log = createLog({
    level,
    format,
    folder: join(dataDir, LOG_FOLDER),
    clock: realPorts.clock,
    bindings: { node: 'supervisor', thread: 'main' },
  });
  const names = nodes.map(({ name }) => name);
  const prepared = await prepareDataDir(dataDir, {
    ports: realPorts,
    recovers: settings.recoverJournal,
    onProgress: (line) => log.warn(line),
  });
  if (!prepared.ok) return prepared;
  const before = await takeDirectory(dataDir, names);
  if (!before.ok) return before;
  const keySeed = keySeedOf(dataDir, realPorts.random);
  if (!keySeed.ok) return keySeed;
  const settingsOf = placerOf(dataDir, settings, level);
  const lines = settingsOf(nodes).map(lineOf);
  const unusable = lines.find((line) => !line.ok);
  if (unusable?.ok === false)
    log.error('a node is not on the list of members', { error: unusable.error });
  const way = await joinOrCreateCluster({
    ...membershipOf(settings),
    cluster: settings.cluster,
    readGuard: joinGuardReader(features),
    dataDir,
    keySeed: keySeed.value,
    log,
    nodes: lines.flatMap((line) => (line.ok ? [line.value] : [])),
  });
  if (!way.ok) return way;
  const { cluster, access, server } = way.value;
  const started = writeLastStart(dataDir, {
    nodes: names,
    file: options.file,
    ...persistentSettingsOf(settings),
  });
  if (!started.ok) {
    await way.value.close();
    return started;
  }
  const atWork = await nodesAtWork(options);
  const takenOver = names.filter((name) => atWork.has(name));
  for (const [name, node] of atWork)
    if (!names.includes(name)) node.write(messageLine({ kind: 'stop' }));
  const { onEvent, onStderr, strategy, startMs, stopMs } = options;
  const supervisor = NodeGroup.start({
    ...realPorts,
    onEvent,
    onStderr,
    strategy,
    startMs,
    stopMs,
    log,
    nodes: settingsOf(nodes),
    start: starterOf({ dataDir, settings, way: way.value, atWork, readsStderr: !!onStderr }),
  });
  let stopping: Promise<void> | undefined;
  return success({
    supervisor,
    cluster,
    nats: withoutPassword(access.url),
    isNatsAnswering: () => server?.isAnswering() ?? null,
    slowConsumers: () => server?.slowConsumers() ?? null,
    dataDir,
    ports: realPorts,
    settingsOf,
    takenOver,
    nodeBefore: before.value,
    leave: () => way.value.close(),
    stop: () => {
      stopping ??= supervisor.stop().then(() => way.value.close());
      return stopping;
    },
  });
}

interface StarterParts {
  readonly dataDir: string;
  readonly settings: Settings;
  readonly way: JoinedCluster;
  /** The nodes that are taken over; each is removed when its first start uses it. */
  readonly atWork: Map<string, ProcessHandle>;
  /** Otherwise a node's log goes to this process's stderr, where it outlives the supervisor. */
  readonly readsStderr: boolean;
}

function starterOf({
  dataDir,
  settings,
  way,
  atWork,
  readsStderr,
}: StarterParts): (node: NodeSettings) => ProcessHandle {
  const { cluster, access, members } = way;
  const shared: Settings = {
    // The first three also hold for a node that a program starts again with settings of its own.
    signers: settings.signers ?? join(dataDir, SIGNERS_FILE),
    requireSigned: settings.requireSigned,
    log: settings.log ?? LOG_LEVEL,
    cluster,
    memberKeys: members.file,
    nats: access.url,
    natsCreds: access.credsFile,
    natsCa: access.caFile,
  };
  const recovers = recoversOnce(settings.recoverJournal === true);
  return (node) => {
    const recoverJournal = recovers(node);
    const running = atWork.get(node.name);
    if (atWork.delete(node.name) && running) return running;
    enlistAnew(node, members);
    const own = pickSettings(node.settings, 'rules', 'node', 'cluster', 'start');
    const spec = launchSpec(node.dataDir, { ...shared, ...own, recoverJournal });
    return realProcesses.start({ ...spec, sharesStderr: !readsStderr });
  };
}

/** Gives nodes their data directories and the settings that the group has for all. */
export function placerOf(
  dataDir: string,
  ofAll: Settings,
  log: LogLevel,
): RunningGroup['settingsOf'] {
  const place = ({ name, group, settings }: WantedNode): NodeSettings => ({
    name,
    group,
    dataDir: join(dataDir, 'nodes', name),
    settings: { log, ...settings, ...pickSettings(ofAll, 'rules', 'node') },
  });
  const placeAll = (given: readonly GivenGroupNode[]): readonly ShownNode[] =>
    withOwnPorts(valueIn(wantedNodesOf(given)).map(place)).map(withLegacyFields);
  const placeAny = (given: GivenGroupNode | readonly GivenGroupNode[]) =>
    'name' in given ? placeAll([given])[0] : placeAll(given);
  return placeAny as RunningGroup['settingsOf'];
}

/** Says whether a node is to start without its damaged data. Once: damage that comes later somebody has to look at anew. */
function recoversOnce(isForAll: boolean): (node: NodeSettings) => boolean {
  const [started, asked] = [new Set<string>(), new WeakSet<NodeSettings>()];
  return (node) => {
    const isFirst = isForAll && !started.has(node.name);
    const isAsked = node.settings.recoverJournal === true && !asked.has(node);
    started.add(node.name);
    asked.add(node);
    return isFirst || isAsked;
  };
}

/** By name: the nodes that work on since an earlier supervisor of the directory is gone. */
async function nodesAtWork({
  dataDir,
  takeOver = async () => undefined,
}: StartGroupOptions): Promise<Map<string, ProcessHandle>> {
  const [, ...folders] = nodeDirsIn(resolve(dataDir));
  const found = folders.map(async (each) => [basename(each), await takeOver(each)] as const);
  return new Map(
    (await Promise.all(found)).flatMap(([name, node]) => (node ? [[name, node]] : [])),
  );
}

/** The process of a node. What may hold a password goes by the environment, which only the same user can read. */
function launchSpec(dataDir: string, settings: Settings): ProcessSpec {
  const { args, env } = commandLineOf(settings);
  const passedOn = Object.entries(process.env).filter(([name]) => PASSED_ON.test(name));
  return {
    file: process.execPath,
    args: [
      '--disable-warning=ExperimentalWarning',
      packageFile('bin/skein.js'),
      'node',
      '--supervised',
      '--data',
      dataDir,
      ...args,
    ],
    env: { ...(Object.fromEntries(passedOn) as Record<string, string>), ...env },
  };
}

/** Two nodes cannot serve metrics on one port: the next free one is taken, in the order of the nodes. */
function withOwnPorts(nodes: readonly NodeSettings[]): readonly NodeSettings[] {
  const taken = new Set<number>();
  return nodes.map((node) => {
    let { metricsPort } = node.settings;
    if (!metricsPort) return node;
    while (taken.has(metricsPort)) metricsPort++;
    taken.add(metricsPort);
    return { ...node, settings: { ...node.settings, metricsPort } };
  });
}

/** A node whose data somebody has removed begins as another one. */
function enlistAnew(
  node: Pick<NodeSettings, 'dataDir' | 'name'>,
  members: Pick<ClusterMembers, 'enlist'>,
): void {
  const line = existsSync(join(node.dataDir, KEY_FILE)) ? undefined : lineOf(node);
  if (line?.ok) members.enlist([line.value]);
}

/** What the group's list has of a node, whose key is made where there is none yet. Failure: NODE_KEY_UNUSABLE. */
function lineOf({
  dataDir,
  name,
}: Pick<NodeSettings, 'dataDir' | 'name'>): Result<Pick<MemberLine, 'key' | 'name'>> {
  const seed = keySeedOf(dataDir, realPorts.random);
  return seed.ok ? success(memberEntryOf(seed.value, name)) : seed;
}
