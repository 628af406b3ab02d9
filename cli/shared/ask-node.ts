/**
 * Sends a request to the node of a data directory. If none is running, a temporary node serves it.
 */

import { ControlClient } from '../../api/control/client.ts';
import { type Result, sleep, within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { JournalQuery, QueryAnswers } from '../../runtime/index.ts';
import type { NodeRequest } from './node-request.ts';
import { printNote } from './output.ts';
import { remoteOf } from './remote.ts';
import { clientOf, nodesOf } from './running.ts';

const BUSY_MS = 60_000;
const RETRY_MS = 250;

/** Retries while another command holds the data directory, or a node is still starting there. */
export async function retryWhileBusy<T>(
  dataDir: string,
  attempt: () => Promise<Result<T>>,
): Promise<Result<T>> {
  const { clock, timers } = realPorts;
  const untilMs = clock.monotonicMs() + BUSY_MS;
  for (let hasWarned = false; ; hasWarned = true) {
    const result = await attempt();
    const isBusy = !result.ok && result.error.code === 'NODE_RUNNING';
    if (!isBusy || clock.monotonicMs() > untilMs) return result;
    if (!hasWarned) printNote(`Waiting for another command to release ${dataDir}.`);
    await sleep(timers, RETRY_MS);
  }
}

/** Sends the request to the running node, or to a temporary one if none is running. */
export const askNode = <T>(dataDir: string, request: NodeRequest): Promise<Result<T>> =>
  retryWhileBusy(dataDir, () => askOnce(dataDir, request));

async function askOnce<T>(
  dataDir: string,
  { path, body, isReadOnly = false, isClusterWide = false }: NodeRequest,
): Promise<Result<T>> {
  const client = clientOf(dataDir);
  const remote = await (body ? client.post<T>(path, body) : client.get<T>(path));
  if (isReadOnly && !isUnreachable(remote)) await warnOfMissingNodes(dataDir);
  if (remote.ok || remote.error.code !== 'NODE_UNREACHABLE') return remote;
  const { withTemporaryNode, callInProcess } = await import('./temporary-node.ts');
  return withTemporaryNode(dataDir, { isReadOnly, isClusterWide }, (node) =>
    callInProcess<T>(node, path, body),
  );
}

/** Resolves with the response, or with `late` after the timeout. */
export const withTimeout = <T>(asked: Promise<Result<T>>, timeoutMs: number) =>
  within(realPorts.timers, timeoutMs, asked);

/**
 * Queries the journals through the running node or group, or directly on disk if none is running.
 */
export async function askJournals<Q extends JournalQuery>(
  dataDir: string,
  query: Q,
): Promise<Result<QueryAnswers[Q['kind']]>> {
  const missing = missingNodeWarnings(dataDir);
  const remote: Result<QueryAnswers[Q['kind']]> = await clientOf(dataDir).post(
    '/v1/queries',
    query,
  );
  if (!isUnreachable(remote)) for (const each of await missing) printNote(each);
  if (remote.ok || remote.error.code !== 'NODE_UNREACHABLE') return remote;
  return (await import('./temporary-node.ts')).askStopped(dataDir, query);
}

const isUnreachable = (answer: Result<unknown>): boolean =>
  !answer.ok && ['NODE_UNREACHABLE', 'NODE_UNRESPONSIVE'].includes(answer.error.code);

const READABLE_STATES: readonly string[] = [
  'ready',
  'draining',
  'drained',
  'stopped',
  'failed',
  'waiting',
];

/** Warns about nodes of a group whose data is missing from a response. */
export async function warnOfMissingNodes(dataDir: string): Promise<void> {
  for (const each of await missingNodeWarnings(dataDir)) printNote(each);
}

async function missingNodeWarnings(dataDir: string): Promise<readonly string[]> {
  const asked = (await nodesOf(dataDir)).map(async ({ name, state, error, pid, dataDir: own }) => {
    const isDamaged = error?.code === 'JOURNAL_CORRUPT';
    const why = isDamaged ? `is ${state} and its journal is damaged` : `is ${state}`;
    const isMissing = isDamaged || !READABLE_STATES.includes(state);
    // The supervisor takes a moment to notice that a node hangs or has lost its directory.
    const mayBeSilent = !isMissing && pid !== null && !remoteOf();
    const isSilent = mayBeSilent && !(await new ControlClient(own).isAnswering());
    return isMissing || isSilent
      ? [`warning: ${name} ${isSilent ? 'is not responding' : why}, so results may be incomplete`]
      : [];
  });
  return (await Promise.all(asked)).flat();
}
