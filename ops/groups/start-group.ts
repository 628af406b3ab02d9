/**
 * Starts a group of node processes on this machine under a supervisor, with an external NATS server
 * or a managed one.
 */

import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import type { ClusterMembers } from '../../cluster/index.ts';
import {
  commandLineOf,
  failure,
  type LogLevel,
  OLDEST_WRITABLE_FORMAT,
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
  defaultHostMemoryMiB,
  notedIn,
  noteProcess,
  packageFile,
  readMachine,
  realPorts,
  realProcesses,
  SUPERVISOR_FILE,
} from '../../host/index.ts';
import {
  dropRollbackCopy,
  KEY_FILE,
  keySeedOf,
  makeDataDir,
  markedFormat,
  nodeDirsIn,
  persistentSettingsOf,
  prepareDataDir,
  readLastStart,
  StartAttempt,
  underLock,
  undoMigration,
  writeLastStart,
} from '../../runtime/data-directory/index.ts';
import {
  type FeatureEntry,
  type JoinedCluster,
  joinGuardReader,
  joinOrCreateCluster,
  memberEntryOf,
  membershipOf,
  SIGNERS_FILE,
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
  /** The NATS URL without its password. */
  readonly nats: string;
  /** Returns null if the group does not manage the NATS server. */
  readonly isNatsAnswering: () => boolean | null;
  /** Returns the slow consumers that the NATS server has reported, or null if the group does not manage it. */
  readonly slowConsumers: () => SlowConsumerCount | null;
  readonly dataDir: string;
  readonly ports: Ports;
  /**
   * Returns the settings with which this group would start the given nodes.
   * @throws SkeinException ARGUMENT_INVALID for unknown or conflicting options
   */
  readonly settingsOf: {
    (wanted: GivenGroupNode): ShownNode;
    (wanted: readonly GivenGroupNode[]): readonly ShownNode[];
  };
  /** The names of the adopted nodes, which keep the settings that they were started with. */
  readonly takenOver: readonly string[];
  /** The new name of the single node that used the directory before the group. */
  readonly nodeBefore: string | undefined;
  /** Stops the nodes, and then the nats-server if the group manages it. */
  readonly stop: () => Promise<void>;
  /**
   * Stops everything except the nodes. Once this process exits, the next supervisor can adopt them.
   */
  readonly leave: () => Promise<void>;
}

const LOG_LEVEL = 'warn';

/** glibc would otherwise keep free memory for each of a node's threads. */
const ALLOCATOR_ENV = { MALLOC_ARENA_MAX: '2' };

/** The environment variables that nodes inherit. All other configuration is passed as flags. */
const INHERITED_ENV = [
  /^(PATH|HOME|TMPDIR|LANG|LC_\w+|TZ|XDG_\w+|MALLOC_ARENA_MAX)$/,
  /^(SKEIN_SECRET_\w+|SKEIN_HIDDEN_PROGRAMS|OTEL_\w+)$/,
  /^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|REGION)$/,
  /^(SSL_CERT_\w+|NODE_EXTRA_CA_CERTS|NODE_USE_SYSTEM_CA)$/,
  /^((HTTPS?|NO)_PROXY|(https?|no)_proxy|SKEIN_PROXY_RESOLVES)$/,
  // Without it, a node that starts after an edit during a test run first rebuilds the bundle.
  /^SKEIN_TEST_BUNDLE$/,
];

/**
 * Claims the directory for this process. Returns the new name of the single node that used it
 * before, if any. Fails with NODE_RUNNING, or as `makeFirstOfGroup` does.
 */
async function claimDirectory(
  dataDir: string,
  names: readonly string[],
): Promise<Result<string | undefined>> {
  try {
    makeDataDir(dataDir);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
  // A node that is starting or stopping answers no requests, and its nats-server must not be
  // mistaken for an orphan.
  const pidFile = join(dataDir, SUPERVISOR_FILE);
  let pid = notedIn(pidFile);
  if (pid !== undefined || (await isInUse(join(dataDir, 'journal.db'))))
    return failure('NODE_RUNNING', { dataDir, pid: pid ?? 0 });
  // Without the lock, two processes that start at once could both find the directory free.
  const locked = await underLock(dataDir, { ports: realPorts }, async () => {
    pid = notedIn(pidFile);
    return success(pid === undefined ? noteProcess(pidFile) : undefined);
  });
  if (!locked.ok) return locked;
  if (pid !== undefined) return failure('NODE_RUNNING', { dataDir, pid });
  return makeFirstOfGroup(dataDir, names);
}

/**
 * Resolves once the nodes are starting; `supervisor.ready()` resolves when they are ready. Fails
 * with NODE_KEY_UNUSABLE, or as `readGroupOptions` and `joinOrCreateCluster` do.
 */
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
  const migration = {
    ports: realPorts,
    defers: true,
    recovers: settings.recoverJournal,
    onProgress: (line: string) => log.warn(line),
  };
  const prepared = await prepareDataDir(dataDir, migration);
  if (!prepared.ok) return prepared;
  const undo = () => undoMigration(dataDir, migration);
  const before = await claimDirectory(dataDir, names);
  if (!before.ok) return undo().then(() => before);
  // The copy does not cover the move of a single node into the group.
  if (before.value !== undefined) dropRollbackCopy(dataDir);
  const keySeed = keySeedOf(dataDir, realPorts.random);
  if (!keySeed.ok) return undo().then(() => keySeed);
  const settingsOf = placerOf(dataDir, settings, level);
  const lines = settingsOf(nodes).map(memberLineOf);
  const unusable = lines.find((line) => !line.ok);
  if (unusable?.ok === false)
    log.error('node could not be added to the member list', { error: unusable.error });
  let nodePids = (): readonly number[] => [];
  const way = await joinOrCreateCluster({
    ...membershipOf(settings),
    cluster: settings.cluster,
    readGuard: joinGuardReader(features),
    dataDir,
    keySeed: keySeed.value,
    log,
    recovers: settings.recoverJournal,
    // Nodes that outlive their supervisor cannot work without NATS.
    dependents: settings.unsupervised === 0 ? undefined : () => nodePids(),
    nodes: lines.flatMap((line) => (line.ok ? [line.value] : [])),
  });
  if (!way.ok) {
    new StartAttempt(dataDir, realPorts.clock).failed(way.error.code);
    await undo();
    return way;
  }
  const { cluster, access, server } = way.value;
  const last = readLastStart(dataDir);
  const started = writeLastStart(dataDir, {
    nodes: names,
    file: options.file,
    ...persistentSettingsOf(settings),
  });
  if (!started.ok) {
    await way.value.close();
    await undo();
    return started;
  }
  const atWork = await adoptRunningNodes(options);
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
    start: starterOf({
      dataDir,
      settings,
      nodeCount: () => Math.max(names.length, nodePids().length + 1),
      way: way.value,
      atWork,
      readsStderr: !!onStderr,
    }),
  });
  nodePids = () => supervisor.nodes().flatMap(({ pid }) => pid ?? []);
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
      stopping ??= supervisor.stop().then(() => {
        // No node has started, so the previous release must not inherit the settings that were refused.
        if ((markedFormat(dataDir) ?? 0) < OLDEST_WRITABLE_FORMAT && last.ok && last.value)
          writeLastStart(dataDir, { nodes: names, ...last.value });
        return way.value.close().then(undo);
      });
      return stopping;
    },
  });
}

interface StarterParts {
  readonly dataDir: string;
  readonly settings: Settings;
  readonly way: JoinedCluster;
  /** Returns how many nodes share the machine's memory. */
  readonly nodeCount: () => number;
  /** The adopted nodes. Each is removed when its first start uses it. */
  readonly atWork: Map<string, ProcessHandle>;
  /** Otherwise a node's log goes to this process's stderr, where it outlives the supervisor. */
  readonly readsStderr: boolean;
}

function starterOf({
  dataDir,
  settings,
  way,
  nodeCount,
  atWork,
  readsStderr,
}: StarterParts): (node: NodeSettings) => ProcessHandle {
  const { cluster, access, members, masterKey } = way;
  const shared: Settings = {
    // The first three also apply to a node that a program restarts with its own settings.
    signers: settings.signers ?? join(dataDir, SIGNERS_FILE),
    requireSigned: settings.requireSigned,
    log: settings.log ?? LOG_LEVEL,
    cluster,
    memberKeys: members.file,
    masterKey,
    nats: access.url,
    natsCreds: access.credsFile,
    natsCa: access.caFile,
    replicas: settings.replicas,
    separateReplicas: settings.separateReplicas,
    clusterStorageMiB: settings.clusterStorageMiB,
    streamStorageMiB: settings.streamStorageMiB,
  };
  const recovers = recoversOnce(settings.recoverJournal === true);
  return (node) => {
    const recoverJournal = recovers(node);
    const running = atWork.get(node.name);
    if (atWork.delete(node.name) && running) return running;
    enlistIfReset(node, members);
    const own = pickSettings(node.settings, 'rules', 'node', 'cluster', 'start');
    const { hostMemoryMiB = defaultHostMemoryMiB(readMachine(), nodeCount()) } = own;
    const spec = launchSpec(node.dataDir, { ...shared, ...own, hostMemoryMiB, recoverJournal });
    return realProcesses.start({ ...spec, sharesStderr: !readsStderr });
  };
}

/** Returns a function that gives nodes their data directories and the group's shared settings. */
export function placerOf(
  dataDir: string,
  shared: Settings,
  log: LogLevel,
): RunningGroup['settingsOf'] {
  const place = ({ name, group, settings }: WantedNode): NodeSettings => ({
    name,
    group,
    dataDir: join(dataDir, 'nodes', name),
    settings: { log, ...settings, ...pickSettings(shared, 'rules', 'node') },
  });
  const placeAll = (given: readonly GivenGroupNode[]): readonly ShownNode[] =>
    withOwnPorts(valueIn(wantedNodesOf(given)).map(place)).map(withLegacyFields);
  const placeAny = (given: GivenGroupNode | readonly GivenGroupNode[]) =>
    'name' in given ? placeAll([given])[0] : placeAll(given);
  return placeAny as RunningGroup['settingsOf'];
}

/**
 * Returns a function that decides whether a node starts with journal recovery. Each request applies
 * once, because later corruption needs a new decision by the operator.
 */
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

/**
 * Adopts the nodes that outlived an earlier supervisor of the directory, and returns them by name.
 */
async function adoptRunningNodes({
  dataDir,
  takeOver = async () => undefined,
}: StartGroupOptions): Promise<Map<string, ProcessHandle>> {
  const [, ...folders] = nodeDirsIn(resolve(dataDir));
  const found = folders.map(async (each) => [basename(each), await takeOver(each)] as const);
  return new Map(
    (await Promise.all(found)).flatMap(([name, node]) => (node ? [[name, node]] : [])),
  );
}

/**
 * Describes a node's process. Values that may contain a password go in the environment, which only
 * the same user can read.
 */
function launchSpec(dataDir: string, settings: Settings): ProcessSpec {
  const { args, env } = commandLineOf(settings);
  const inherited = Object.entries(process.env).filter(([name]) =>
    INHERITED_ENV.some((pattern) => pattern.test(name)),
  );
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
    env: { ...ALLOCATOR_ENV, ...(Object.fromEntries(inherited) as Record<string, string>), ...env },
  };
}

/** Gives each node its own metrics port by taking the next unassigned one, in node order. */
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

/** A node whose data was deleted gets a new identity, which must be added to the member list. */
function enlistIfReset(
  node: Pick<NodeSettings, 'dataDir' | 'name'>,
  members: Pick<ClusterMembers, 'enlist'>,
): void {
  const line = existsSync(join(node.dataDir, KEY_FILE)) ? undefined : memberLineOf(node);
  if (line?.ok) members.enlist([line.value]);
}

/**
 * Returns a node's entry for the member list, and creates its key if needed. Fails with
 * NODE_KEY_UNUSABLE.
 */
function memberLineOf({
  dataDir,
  name,
}: Pick<NodeSettings, 'dataDir' | 'name'>): Result<Pick<MemberLine, 'key' | 'name'>> {
  const seed = keySeedOf(dataDir, realPorts.random);
  return seed.ok ? success(memberEntryOf(seed.value, name)) : seed;
}
