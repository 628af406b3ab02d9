/** Recognises a fork or a retry that repeats an idempotency key. The key belongs to the run that is forked or retried. */

import { hash } from 'node:crypto';
import {
  checkedCanonicalJson,
  checkIdempotencyKey,
  failure,
  generatedKey,
  isInDoubt,
  type Journal,
  keyReused,
  mayHaveStarted,
  type Random,
  type Result,
  type RunId,
  success,
} from '../../../contracts/index.ts';
import type { Idempotency, RunEvent, RunStarted } from '../../history/events.ts';
import type { Forked, ForkRun } from '../../history/fork-run.ts';
import { loadRun, readRun } from '../../history/load-run.ts';
import { freeOrOwnId } from '../calls/call-identity.ts';
import { runIdBeside } from '../start/colocated-run-id.ts';
import type { RetryRun } from './run-control.ts';

/**
 * Derives the ID of a fork from its original and an idempotency key. It lies in the original's
 * partition, because that partition's owner writes the fork. Stored runs depend on this formula.
 */
export function forkIdForKey(original: RunId, key: string): RunId {
  return runIdBeside(original, `fork ${original} ${key}`);
}

/** Like `forkIdForKey`, unless that is the fork of a deleted run with the same ID. Fails as the journal does. */
export async function ownForkId(
  original: RunId,
  key: string,
  journal: Journal,
): Promise<Result<RunId>> {
  // A fork has the nonce of its original.
  const startOf = async (runId: RunId): Promise<Result<RunStarted | undefined>> => {
    const events = await eventsOf(runId, journal);
    if (!events.ok) return events;
    const [first] = events.value;
    return success(first?.type === 'run.started' ? first : undefined);
  };
  const started = await startOf(original);
  if (!started.ok) return started;
  const [usual, nonce] = [forkIdForKey(original, key), started.value?.nonce];
  return nonce === undefined ? success(usual) : freeOrOwnId(usual, nonce, startOf);
}

/** Fails with ARGUMENT_INVALID. */
function idempotencyOf(key: string, request: object): Result<Idempotency> {
  const given = Object.entries(request).filter(([, value]) => value !== undefined);
  const text =
    checkIdempotencyKey(key) ?? checkedCanonicalJson(Object.fromEntries(given), 'request');
  return text.ok ? success({ key, hash: hash('sha256', text.value) }) : text;
}

/** `mayRepeat` does not change the fork, and a plan's location differs between machines, so both are left out. */
export function idempotencyOfFork(key: string, { from, input, skills, target }: ForkRun) {
  const { folder: _, file: __, ...plan } = Object(target);
  return idempotencyOf(key, { from, input, skills: skills === true, plan });
}

/** Requests a fork under a key, so that the request can be repeated, and names the fork if it stays unconfirmed. */
export async function requestFork(
  original: RunId,
  how: ForkRun,
  random: Random,
  send: (how: ForkRun) => Promise<Result<Forked>>,
): Promise<Result<Forked>> {
  const { idempotencyKey = generatedKey(random) } = how;
  // Only a request that is plain JSON can have a key.
  if (!idempotencyOfFork(idempotencyKey, how).ok) return send(how);
  const forked = await send({ ...how, idempotencyKey });
  if (forked.ok || !isInDoubt(forked.error)) return forked;
  return mayHaveStarted(forkIdForKey(original, idempotencyKey), forked.error, how);
}

export const idempotencyOfRetry = (key: string, { output, skills, budget }: RetryRun) =>
  idempotencyOf(key, { output, skills: skills === true, budget });

/** Fails as the journal does. */
async function eventsOf(runId: RunId, journal: Journal): Promise<Result<readonly RunEvent[]>> {
  const read = await readRun(journal, runId);
  return read.ok
    ? success(read.value.map(({ type, body }) => ({ type, ...(body as object) }) as RunEvent))
    : read;
}

/** Rebuilds the answer to the request that created a fork. Fails with IDEMPOTENCY_KEY_REUSED, or as the journal does. */
export async function earlierFork(
  runId: RunId,
  { key, hash: request }: Idempotency,
  journal: Journal,
): Promise<Result<Forked>> {
  const events = await eventsOf(runId, journal);
  if (!events.ok) return events;
  const [started] = events.value;
  if (started?.type !== 'run.started' || started.forkOf?.idempotency?.hash !== request)
    return keyReused(key);
  const kept: string[] = [];
  // The reused steps are written before the fork first executes.
  for (const event of events.value) {
    if (event.type === 'run.resumed') break;
    if (event.type === 'step.succeeded' || event.type === 'step.failed') kept.push(event.step);
  }
  const source = started.isWorkflow ? started.forkOf.run : runId;
  const loaded = await loadRun(source, journal, true);
  if (!loaded.ok) return loaded;
  if (!loaded.value) return failure('RUN_NOT_FOUND', { runId: source });
  const { definition, past } = loaded.value;
  const all = past.record.workflow?.commands.keys() ?? definition.plan.steps.map(({ id }) => id);
  const reused = new Set(kept);
  return success({ runId, kept, steps: [...all].filter((id) => !reused.has(id)) });
}
