/**
 * Starts a temporary node for one command when none is running. It follows the rules of the
 * directory's last start. It only stands in for a stopped group if the user passes `--local`.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { askAll, stoppedNode } from '../../api/index.ts';
import { isInCluster } from '../../cluster/index.ts';
import {
  failure,
  type Result,
  type Settings,
  type SkeinError,
  settingsOf,
} from '../../contracts/index.ts';
import { NODE_FEATURES } from '../../features/index.ts';
import { operatingSystem } from '../../host/index.ts';
import { type LastStart, nodeDirsIn, readLastStart } from '../../runtime/data-directory/index.ts';
import type { JournalQuery, QueryAnswers, SkeinNode } from '../../runtime/index.ts';
import { describePortableLevel, POLICY_FILE } from '../../sandbox/index.ts';
import { settingsAmong } from './flags.ts';
import { type LocalNodeOptions, startLocalNode } from './local-node.ts';
import type { NodeRequest } from './node-request.ts';
import { printNote } from './output.ts';

export interface TemporaryNodeOptions extends Settings {
  readonly data: string;
  /** Runs as the first node of the stopped group that owns the directory. */
  readonly local?: boolean;
  /** The command has a `--local` flag, which errors can suggest. */
  readonly mayBeLocal?: boolean;
  /** Follows the directory's rules but writes nothing to it. */
  readonly isInMemory?: boolean;
  /** Ctrl-C is the command's normal end. */
  readonly endsByInterrupt?: boolean;
  readonly beforeClose?: LocalNodeOptions['beforeClose'];
  readonly tools?: LocalNodeOptions['tools'];
}

/** Fails with NODE_UNREACHABLE if the directory belongs to a group, or with a startup error. */
export async function startTemporaryNode(
  options: TemporaryNodeOptions,
): Promise<Result<SkeinNode>> {
  const { data, local = false, mayBeLocal = false, isInMemory = false } = options;
  const { endsByInterrupt = false, beforeClose, tools } = options;
  const ofCommand = { endsByInterrupt, beforeClose, tools };
  const given = settingsAmong(options);
  const last = readLastStart(data);
  if (!last.ok) return last;
  const [first] = last.value?.nodes ?? [];
  if (first === undefined)
    return start(isInMemory ? 'memory' : data, { ...rulesOf(last.value), ...given }, ofCommand);
  if (!local) return groupNotRunning(data, last.value ?? {}, mayBeLocal);
  const dataDir = join(data, 'nodes', first);
  const own = readLastStart(dataDir);
  return own.ok ? start(dataDir, { ...rulesOf(own.value), ...given }, ofCommand) : own;
}

/** Only rules carry over. Schedules are for long-running nodes. */
const rulesOf = (last: LastStart | undefined): Settings => settingsOf(last ?? {}, 'rules');

/** Logs only errors, because the command prints the outcome itself. A weaker sandbox still gets a note. */
async function start(
  dataDir: string,
  settings: Settings,
  ofCommand: Pick<LocalNodeOptions, 'endsByInterrupt' | 'beforeClose' | 'tools'>,
): Promise<Result<SkeinNode>> {
  const node = await startLocalNode({
    dataDir,
    settings,
    ...ofCommand,
    log: { level: 'error', format: 'plain' },
    // A one-off command does not resume other runs.
    resumesRuns: ofCommand.endsByInterrupt ?? false,
  });
  if (node.ok && operatingSystem.name === 'portable') {
    const [first] = (await node.value.status()).sandboxes;
    if (first) printNote(`warning: ${describePortableLevel(first.level)}`);
  }
  return node;
}

const groupNotRunning = (dataDir: string, last: LastStart, mayBeLocal: boolean) =>
  failure('NODE_UNREACHABLE', {
    endpoint: dataDir,
    reason: `the node group is not running; start it with \`skein up ${groupFlags(last)} --data ${dataDir}\`${mayBeLocal ? ', or pass --local to use one of its nodes temporarily' : ''}`,
  });

/** Returns the flags that restart a directory's group. */
export const groupFlags = ({ nodes = [], file }: Pick<LastStart, 'nodes' | 'file'>): string =>
  file === undefined ? `--nodes ${nodes.length}` : `--file ${file}`;

/** Serves one request with a temporary node. */
export async function withTemporaryNode<T>(
  dataDir: string,
  { isReadOnly = false, isClusterWide = false }: Pick<NodeRequest, 'isReadOnly' | 'isClusterWide'>,
  work: (node: SkeinNode) => Promise<Result<T>>,
): Promise<Result<T>> {
  if (isClusterWide && isInCluster(dataDir))
    return failure('NODE_UNREACHABLE', {
      endpoint: dataDir,
      reason:
        'the node is not running, and this request needs its cluster; start it with `skein up`',
    });
  const isUnused = !existsSync(join(dataDir, 'journal.db'));
  // The user probably meant another directory, so a write here would be lost.
  if (!isReadOnly && isUnused && !existsSync(dataDir)) {
    const reason = 'no node has ever run there; pass your data directory with --data DIR';
    return failure('NODE_UNREACHABLE', { endpoint: resolve(dataDir), reason });
  }
  const isNew = isReadOnly && isUnused;
  const policy = join(dataDir, POLICY_FILE);
  const rules = existsSync(policy) ? { policy } : {};
  const wanted = { data: dataDir, threads: 1 };
  const node = await startTemporaryNode(isNew ? { ...wanted, ...rules, isInMemory: true } : wanted);
  if (!node.ok) return node;
  if (!isReadOnly)
    printNote(
      `No node is running on ${resolve(dataDir)}. A temporary node will store the changes there.`,
    );
  const answer = await work(node.value);
  await node.value.close();
  return answer;
}

/** Queries the journals directly on disk. */
export function askStopped<Q extends JournalQuery>(
  dataDir: string,
  query: Q,
): Promise<Result<QueryAnswers[Q['kind']]>> {
  const asked = nodeDirsIn(dataDir).map((folder) => stoppedNode(folder, NODE_FEATURES));
  const warnOfDamage = ({ message }: SkeinError) =>
    printNote(`warning: ${message}; results may be incomplete`);
  return askAll(asked, query, warnOfDamage) as Promise<Result<QueryAnswers[Q['kind']]>>;
}

export { callInProcess } from '../../api/index.ts';
