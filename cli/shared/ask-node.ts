/**
 * Sends a request to the node of a data directory. If none is running, a temporary node serves it.
 */

import { ControlClient } from '../../api/control/client.ts';
import { type Result, sleep, within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { JournalQuery, QueryAnswers } from '../../runtime/index.ts';
import { printNote } from './output.ts';
import { clientOf, nodesOf } from './running.ts';

export interface Question {
  readonly path: string;
  /** The POST body. A request without one is a GET. */
  readonly body?: object;
  /** The request is read-only, so it must not create a data directory. */
  readonly isQuestion?: boolean;
  /**
   * The request concerns cluster-wide state. A standalone node would answer from empty state and
   * store changes that no other node sees.
   */
  readonly isOfCluster?: boolean;
}

const BUSY_MS = 60_000;
const AGAIN_MS = 250;

/** Retries while another command holds the data directory, or a node is still starting there. */
export async function unlessBusy<T>(
  dataDir: string,
  attempt: () => Promise<Result<T>>,
): Promise<Result<T>> {
  const { clock, timers } = realPorts;
  const untilMs = clock.monotonicMs() + BUSY_MS;
  for (let isTold = false; ; isTold = true) {
    const result = await attempt();
    const isBusy = !result.ok && result.error.code === 'NODE_RUNNING';
    if (!isBusy || clock.monotonicMs() > untilMs) return result;
    if (!isTold) printNote(`Waiting for another command to release ${dataDir}.`);
    await sleep(timers, AGAIN_MS);
  }
}

/** Sends the request to the running node, or to a temporary one if none is running. */
export const askNode = <T>(dataDir: string, question: Question): Promise<Result<T>> =>
  unlessBusy(dataDir, () => askOnce(dataDir, question));

async function askOnce<T>(
  dataDir: string,
  { path, body, isQuestion = false, isOfCluster = false }: Question,
): Promise<Result<T>> {
  const client = clientOf(dataDir);
  const remote = await (body ? client.post<T>(path, body) : client.get<T>(path));
  if (isQuestion && !isAway(remote)) await sayWhoIsMissing(dataDir);
  if (remote.ok || remote.error.code !== 'NODE_UNREACHABLE') return remote;
  const { askAlone, askHere } = await import('./temporary-node.ts');
  return askAlone(dataDir, { isQuestion, isOfCluster }, (node) => askHere<T>(node, path, body));
}

/** Resolves with the response, or with `late` after the timeout. */
export const inTime = <T>(asked: Promise<Result<T>>, timeoutMs: number) =>
  within(realPorts.timers, timeoutMs, asked);

/**
 * Queries the journals through the running node or group, or directly on disk if none is running.
 */
export async function askJournals<Q extends JournalQuery>(
  dataDir: string,
  query: Q,
): Promise<Result<QueryAnswers[Q['kind']]>> {
  const missing = whoIsMissing(dataDir);
  const remote: Result<QueryAnswers[Q['kind']]> = await clientOf(dataDir).post(
    '/v1/queries',
    query,
  );
  if (!isAway(remote)) for (const each of await missing) printNote(each);
  if (remote.ok || remote.error.code !== 'NODE_UNREACHABLE') return remote;
  return (await import('./temporary-node.ts')).askStopped(dataDir, query);
}

const isAway = (answer: Result<unknown>): boolean =>
  !answer.ok && ['NODE_UNREACHABLE', 'NODE_UNRESPONSIVE'].includes(answer.error.code);

const READ: readonly string[] = ['ready', 'draining', 'drained', 'stopped', 'failed', 'waiting'];

/** Warns about nodes of a group whose data is missing from a response. */
export async function sayWhoIsMissing(dataDir: string): Promise<void> {
  for (const each of await whoIsMissing(dataDir)) printNote(each);
}

async function whoIsMissing(dataDir: string): Promise<readonly string[]> {
  const asked = (await nodesOf(dataDir)).map(async ({ name, state, error, pid, dataDir: own }) => {
    const isDamaged = error?.code === 'JOURNAL_CORRUPT';
    const why = isDamaged ? `is ${state} and its journal is damaged` : `is ${state}`;
    const isMissing = isDamaged || !READ.includes(state);
    // The supervisor takes a moment to notice that a node hangs or has lost its directory.
    const isSilent = !isMissing && pid !== null && !(await new ControlClient(own).isAnswering());
    return isMissing || isSilent
      ? [`warning: ${name} ${isSilent ? 'is not responding' : why}, so results may be incomplete`]
      : [];
  });
  return (await Promise.all(asked)).flat();
}
