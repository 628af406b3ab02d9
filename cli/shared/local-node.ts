/** A node in the command's own process: started with progress, ended by the first Ctrl-C in order, by the second at once. */
import { ControlClient } from '../../api/index.ts';
import {
  describeExit,
  failure,
  type Result,
  type Settings,
  success,
} from '../../contracts/index.ts';
import {
  keepLastStart,
  lastingOf,
  membershipOf,
  type NodeOptions,
  type NodeStatus,
  nodeOptionsOf,
  type SkeinNode,
  startNode,
} from '../../runtime/index.ts';
import { printNote } from './output.ts';
import { onStopSignal, type StopSignal } from './stop-signals.ts';

export interface LocalNodeOptions
  extends Pick<NodeOptions, 'dataDir' | 'log' | 'onPhase' | 'resumesRuns'> {
  /** What was said of the node. */
  readonly settings: Settings;
  /** It is in a cluster. Default: by itself. */
  readonly isMember?: boolean;
  /** Ctrl-C is how this command is meant to end: the command itself goes on after the node has closed. */
  readonly endsByInterrupt?: boolean;
  /** What Ctrl-C waits for before the node closes: a run that takes back what it did. */
  readonly patience?: (() => Promise<unknown>) | undefined;
  /** A terminal's Ctrl-C meets the whole group: the supervisor alone acts on it. */
  readonly isSupervised?: boolean;
  /** Its rules hold for nodes of single commands that run on the data directory later. */
  readonly keepsRules?: boolean;
}

/** Who sends SIGTERM and waits, as init systems and orchestrators do, wants work to end well; most give 30 s. */
export const TERM_DRAIN_MS = 25_000;

async function drainAndClose(node: SkeinNode): Promise<void> {
  const { activeRuns } = node.facts();
  printNote(`draining ${activeRuns} runs; once more to stop at once`);
  const drained = await node.drain({ timeoutMs: TERM_DRAIN_MS });
  if (!drained.ok) printNote(`${drained.error.message}`);
  await node.close();
}

/** A command that shows no start phases still has to say why its start takes long. */
const noteMigration: NonNullable<NodeOptions['onPhase']> = ({ name }) => {
  if (name.startsWith('migration')) printNote(name);
};

export async function startLocalNode(options: LocalNodeOptions): Promise<Result<SkeinNode>> {
  let node: SkeinNode | undefined;
  const stop = (signal: StopSignal, isAgain: boolean): void => {
    const code = signal === 'SIGINT' ? 130 : 143;
    // Sandbox hosts die with the pipe to this process, so leaving at once leaves nothing behind.
    if (isAgain || !node) process.exit(code);
    const { close } = node;
    // Who cancels a run hears the signal after this.
    const interrupted = (): Promise<void> =>
      Promise.resolve()
        .then(() => options.patience?.())
        .then(close, close);
    const closed = signal === 'SIGTERM' ? drainAndClose(node) : interrupted();
    if (signal === 'SIGINT') printNote('stopping; once more to stop at once');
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
  const told = await nodeOptionsOf(settings);
  if (!told.ok) return told;
  if (dataDir !== 'memory') {
    const running = await new ControlClient(dataDir).get<NodeStatus>('/v1/status');
    if (running.ok) return failure('NODE_RUNNING', { dataDir, pid: running.value.pid });
  }
  const cluster = isMember ? membershipOf(settings) : undefined;
  const forget = onStopSignal(stop, options.isSupervised ? ['SIGTERM'] : undefined);
  const started = await startNode({ ...told.value, dataDir, cluster, log, onPhase, resumesRuns });
  if (!started.ok) {
    forget();
    return started;
  }
  node = started.value;
  const kept = keepsRules ? keepLastStart(dataDir, lastingOf(settings)) : success(undefined);
  if (!kept.ok) printNote(`${kept.error.message}`);
  void node.ended.then(({ reason }) => {
    forget();
    if (reason.kind === 'shutdown') return;
    printNote(`the node ended: ${describeExit(reason)}`);
    process.exit(1);
  });
  return started;
}
