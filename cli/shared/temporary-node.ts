/**
 * A node for one command, where none runs on the data directory. It is held to what the last node there was started with, and it does
 * not stand in for a group: what a group runs goes through its own nodes, unless the user asks for a local one.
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
import {
  type JournalQuery,
  type LastStart,
  nodeDirsIn,
  type QueryAnswers,
  readLastStart,
  type SkeinNode,
} from '../../runtime/index.ts';
import { POLICY_FILE } from '../../sandbox/index.ts';
import type { Question } from './ask-node.ts';
import { settingsAmong } from './flags.ts';
import { type LocalNodeOptions, startLocalNode } from './local-node.ts';
import { printNote } from './output.ts';

export interface OwnNodeOptions extends Settings {
  readonly data: string;
  /** The user wants one on this machine though a group has the directory: it runs as the group's first node. */
  readonly local?: boolean;
  /** The command has a flag for that. */
  readonly mayBeLocal?: boolean;
  /** Under the rules of the directory, and nothing is written there. */
  readonly isInMemory?: boolean;
  /** Ctrl-C is how the command is meant to end. */
  readonly endsByInterrupt?: boolean;
  readonly patience?: LocalNodeOptions['patience'];
}

/** Failures: NODE_UNREACHABLE when the directory is a group's; those of a start. */
export async function startOwnNode(options: OwnNodeOptions): Promise<Result<SkeinNode>> {
  const { data, local = false, mayBeLocal = false, isInMemory = false } = options;
  const { endsByInterrupt = false, patience } = options;
  const ends = { endsByInterrupt, patience };
  const told = settingsAmong(options);
  const last = readLastStart(data);
  if (!last.ok) return last;
  const [first] = last.value?.nodes ?? [];
  if (first === undefined)
    return start(isInMemory ? 'memory' : data, { ...rulesOf(last.value), ...told }, ends);
  if (!local) return groupAway(data, last.value ?? {}, mayBeLocal);
  const dataDir = join(data, 'nodes', first);
  const own = readLastStart(dataDir);
  return own.ok ? start(dataDir, { ...rulesOf(own.value), ...told }, ends) : own;
}

/** Schedules are for a node that stays. */
const rulesOf = (last: LastStart | undefined): Settings => settingsOf(last ?? {}, 'rules');

/** What a run or a question met is told as its answer. */
const start = (
  dataDir: string,
  settings: Settings,
  ends: Pick<LocalNodeOptions, 'endsByInterrupt' | 'patience'>,
): Promise<Result<SkeinNode>> =>
  startLocalNode({
    dataDir,
    settings,
    ...ends,
    log: { level: 'error', format: 'plain' },
    // A command does what it was told, and nothing that waits for a node.
    resumesRuns: ends.endsByInterrupt ?? false,
  });

const groupAway = (dataDir: string, last: LastStart, mayBeLocal: boolean) =>
  failure('NODE_UNREACHABLE', {
    endpoint: dataDir,
    reason: `the group of nodes that has this directory does not run; \`skein up ${sameGroup(last)} --data ${dataDir}\` starts it${mayBeLocal ? '; --local has one of its nodes do this alone' : ''}`,
  });

/** The flags that start the nodes of a directory again. */
export const sameGroup = ({ nodes = [], file }: Pick<LastStart, 'nodes' | 'file'>): string =>
  file === undefined ? `--nodes ${nodes.length}` : `--file ${file}`;

/** Of a node that is started on the data directory for just one question. */
export async function askAlone<T>(
  dataDir: string,
  { isQuestion = false, isOfCluster = false }: Pick<Question, 'isQuestion' | 'isOfCluster'>,
  alone: (node: SkeinNode) => Promise<Result<T>>,
): Promise<Result<T>> {
  if (isOfCluster && isInCluster(dataDir))
    return failure('NODE_UNREACHABLE', {
      endpoint: dataDir,
      reason: 'it does not run, and its actors are those of its cluster (`skein up` starts it)',
    });
  const isUnused = !existsSync(join(dataDir, 'journal.db'));
  // What is changed there would be lost on whoever meant another directory.
  if (!isQuestion && isUnused && !existsSync(dataDir)) {
    const reason = 'no node runs there, and none ever has; --data DIR names the directory of yours';
    return failure('NODE_UNREACHABLE', { endpoint: resolve(dataDir), reason });
  }
  const isNew = isQuestion && isUnused;
  const policy = join(dataDir, POLICY_FILE);
  const rules = existsSync(policy) ? { policy } : {};
  const wanted = { data: dataDir, threads: 1 };
  const node = await startOwnNode(isNew ? { ...wanted, ...rules, isInMemory: true } : wanted);
  if (!node.ok) return node;
  if (!isQuestion)
    printNote(
      `no node runs on ${resolve(dataDir)}: a temporary one serves this command, and stores its changes there`,
    );
  const answer = await alone(node.value);
  await node.value.close();
  return answer;
}

/** Of journals as they lie on the disk. */
export function askStopped<Q extends JournalQuery>(
  dataDir: string,
  query: Q,
): Promise<Result<QueryAnswers[Q['kind']]>> {
  const asked = nodeDirsIn(dataDir).map(stoppedNode);
  const sayDamage = ({ message }: SkeinError) =>
    printNote(`${message}: what it knows is missing here`);
  return askAll(asked, query, sayDamage) as Promise<Result<QueryAnswers[Q['kind']]>>;
}

export { askHere } from '../../api/index.ts';
