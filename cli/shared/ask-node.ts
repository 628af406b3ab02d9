/** Asks what runs on a data directory and, where nothing does, a node that is started for just that question. */

import { ControlClient } from '../../api/control/client.ts';
import { type Result, sleep, within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { JournalQuery, QueryAnswers } from '../../runtime/index.ts';
import { printNote } from './output.ts';
import { clientOf, nodesOf } from './running.ts';

export interface Question {
  readonly path: string;
  /** Sent as POST; without one it is a GET. */
  readonly body?: object;
  /** It changes nothing, so it leaves nothing behind where nothing was. */
  readonly isQuestion?: boolean;
  /** Of what the cluster has together: a node by itself would answer from nothing, and keep what nobody ever sees. */
  readonly isOfCluster?: boolean;
}

const BUSY_MS = 60_000;
const AGAIN_MS = 250;

/** Tries again while another command has the data directory for a moment, or a node begins there that does not answer yet. */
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
    if (!isTold) printNote(`another command works on ${dataDir}: this one waits for it`);
    await sleep(timers, AGAIN_MS);
  }
}

/** Asks the running node or, where none runs, one that is started on the data directory for just that. */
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

/** The answer, or `late`. */
export const inTime = <T>(asked: Promise<Result<T>>, timeoutMs: number) =>
  within(realPorts.timers, timeoutMs, asked);

/** What journals say: of the running node or group or, where none runs, as they lie on the disk. */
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

/** Of a group the nodes that answer tell what they have; an answer that lacks some says so. */
export async function sayWhoIsMissing(dataDir: string): Promise<void> {
  for (const each of await whoIsMissing(dataDir)) printNote(each);
}

async function whoIsMissing(dataDir: string): Promise<readonly string[]> {
  const asked = (await nodesOf(dataDir)).map(async ({ name, state, error, pid, dataDir: own }) => {
    const isDamaged = error?.code === 'JOURNAL_CORRUPT';
    const why = isDamaged ? `is ${state}, its journal is damaged` : `is ${state}`;
    const isMissing = isDamaged || !READ.includes(state);
    // A group learns a little later that a node hangs, or that its folder is gone.
    const isSilent = !isMissing && pid !== null && !(await new ControlClient(own).isAnswering());
    return isMissing || isSilent
      ? [`${name} ${isSilent ? 'does not answer' : why}: what it alone knows is missing here`]
      : [];
  });
  return (await Promise.all(asked)).flat();
}
