/**
 * Runs a node in the command's process. The first Ctrl-C stops it gracefully, and the second exits
 * immediately.
 */
import { ControlClient, tryControlSocket } from '../../api/index.ts';
import { isInCluster, readClusterJson, useMasterKey } from '../../cluster/index.ts';
import {
  describeExit,
  type Failure,
  failure,
  type Result,
  type Settings,
  success,
  variableOf,
} from '../../contracts/index.ts';
import { NODE_FEATURES } from '../../features/index.ts';
import { realClock } from '../../host/index.ts';
import {
  groupDirOf,
  persistentSettingsOf,
  StartAttempt,
  writeLastStart,
} from '../../runtime/data-directory/index.ts';
import {
  membershipOf,
  type NodeOptions,
  type NodeStatus,
  nodeOptionsOf,
  type OpenEndpoints,
  type SkeinNode,
  startNodeWith,
} from '../../runtime/index.ts';
import { printNote } from './output.ts';
import { onStopSignal, type StopSignal } from './stop-signals.ts';

export interface LocalNodeOptions
  extends Pick<NodeOptions, 'dataDir' | 'effects' | 'log' | 'onPhase' | 'resumesRuns' | 'tools'> {
  /** The settings from flags and the environment. */
  readonly settings: Settings;
  /** The node joins a cluster. By default it is standalone. */
  readonly isMember?: boolean;
  /** Ctrl-C is the command's normal end, so the process does not exit when the node has closed. */
  readonly endsByInterrupt?: boolean;
  /** SIGTERM closes the node without a drain. */
  readonly skipsDrain?: boolean;
  /** Awaited after Ctrl-C, before the node closes, so that a run can finish its compensation. */
  readonly beforeClose?: (() => Promise<unknown>) | undefined;
  /** Ignores SIGINT, which a terminal sends to the whole group and only the supervisor handles. */
  readonly isSupervised?: boolean;
  /** Stores the node's rules, so that later temporary nodes on the directory follow them. */
  readonly keepsRules?: boolean;
  /** Checked unless a node is running already. A failure counts as a failed start. */
  readonly precondition?: () => Promise<Result<void>>;
  /** Opens the control socket and the HTTP API, before the node reports that it is ready. */
  readonly openEndpoints?: OpenEndpoints;
}

/** The drain timeout after SIGTERM. Most init systems and orchestrators allow 30 s. */
export const TERM_DRAIN_MS = 25_000;
/** The grace period after a drain, and under a group's supervisor, which waits 10 s in all. */
export const SHORT_GRACE = { graceMs: 7_000 };

async function drainAndClose(node: SkeinNode): Promise<void> {
  const { activeRuns } = node.facts();
  printNote(`Draining ${activeRuns} runs. Signal again to stop immediately.`);
  const drained = await node.drain({ timeoutMs: TERM_DRAIN_MS });
  if (!drained.ok) printNote(`${drained.error.message}`);
  await node.close(SHORT_GRACE);
}

/** Commands that print no startup phases still report migrations, which can be slow. */
const noteMigration: NonNullable<NodeOptions['onPhase']> = ({ name }) => {
  if (name.startsWith('migration')) printNote(name);
};

export async function startLocalNode(options: LocalNodeOptions): Promise<Result<SkeinNode>> {
  let node: SkeinNode | undefined;
  const stop = (signal: StopSignal, isAgain: boolean): void => {
    const code = signal === 'SIGINT' ? 130 : 143;
    // Sandbox hosts exit when their pipe closes, so an immediate exit leaves no processes behind.
    if (isAgain || !node) process.exit(code);
    const close = async () => node?.close(options.isSupervised ? SHORT_GRACE : {});
    // The handler that cancels the run is called after this one.
    const interrupted = (): Promise<void> =>
      Promise.resolve()
        .then(() => options.beforeClose?.())
        .then(close, close);
    const closed =
      signal === 'SIGTERM' && !options.skipsDrain ? drainAndClose(node) : interrupted();
    if (signal === 'SIGINT') printNote('Stopping. Press Ctrl-C again to stop immediately.');
    if (!options.endsByInterrupt) void closed.then(() => process.exit(code));
  };
  const {
    dataDir,
    settings,
    isMember = false,
    keepsRules = false,
    log,
    onPhase = noteMigration,
    resumesRuns,
  } = options;
  const configured = await nodeOptionsOf(settings);
  if (dataDir !== 'memory') {
    const running = await new ControlClient(dataDir).get<NodeStatus>('/v1/status');
    if (running.ok) return failure('NODE_RUNNING', { dataDir, pid: running.value.pid });
  }
  const refuse = (refusal: Failure): Failure => {
    if (keepsRules) new StartAttempt(dataDir, realClock).failed(refusal.error.code);
    return refusal;
  };
  if (!configured.ok) return refuse(configured);
  const checked = await options.precondition?.();
  if (checked?.ok === false) return refuse(checked);
  if (!isMember && dataDir !== 'memory') await unlockSecrets(groupDirOf(dataDir) ?? dataDir);
  const cluster = isMember ? membershipOf(settings) : undefined;
  const removeHandler = onStopSignal(stop, options.isSupervised ? ['SIGTERM'] : undefined);
  const started = await startNodeWith(
    NODE_FEATURES,
    {
      ...configured.value,
      ...(options.effects && { effects: { ...configured.value.effects, ...options.effects } }),
      ...(options.tools && { tools: options.tools }),
      dataDir,
      cluster,
      log,
      onPhase,
      resumesRuns,
    },
    undefined,
    options.openEndpoints,
    keepsRules || options.openEndpoints ? () => tryControlSocket(dataDir) : undefined,
  );
  if (!started.ok) {
    removeHandler();
    return started;
  }
  node = started.value;
  const kept = keepsRules
    ? writeLastStart(dataDir, persistentSettingsOf(settings))
    : success(undefined);
  if (!kept.ok) printNote(`${kept.error.message}`);
  void node.ended.then(({ reason }) => {
    removeHandler();
    if (reason.kind === 'shutdown') return;
    printNote(`The node stopped: ${describeExit(reason)}`);
    process.exit(1);
  });
  return started;
}

/** A temporary node on a member's directory needs the cluster's keys for the secrets of skills. Its command has no flags for a master key. */
async function unlockSecrets(dataDir: string): Promise<void> {
  if (!isInCluster(dataDir)) return;
  const names = ['masterKey', 'masterKeyFile', 'masterKeyCommand'] as const;
  const source = names.map((name) => [name, process.env[variableOf(name)] || undefined]);
  const unlocked = await useMasterKey(dataDir, Object.fromEntries(source));
  const place = unlocked.ok ? readClusterJson(dataDir) : unlocked;
  if (!place.ok) printNote(`warning: the cluster's secrets cannot be used: ${place.error.message}`);
}
