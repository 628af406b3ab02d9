/**
 * Names the calls of a run, so that their receivers recognise a repeat. A run ID that follows from a caller's ID
 * returns when the first run has been deleted, and the calls of the second run must not pass for repeats.
 */
import { hash } from 'node:crypto';
import { type CorrelationId, type Result, type RunId, success } from '../../../contracts/index.ts';
import type { RunStarted } from '../../history/events.ts';
import { runIdBeside } from '../start/colocated-run-id.ts';

/** The first data format whose runs have `nonce` and `seed`. */
export const OWN_KEYS_FORMAT = 6;

const digestOf = (text: string): string => hash('sha256', text).slice(0, 16);

export const nonceOf = (correlationId: CorrelationId, nowMs: number): string =>
  digestOf(`${correlationId} ${nowMs}`).slice(0, 10);

/** Returns the seed of the run that takes the ID of an erased one. */
export const seedAfter = (erased: { readonly correlationId: string }): RunId =>
  `run-${digestOf(erased.correlationId)}` as RunId;

/**
 * Identifies a call across its attempts. External services get it as their idempotency key, so it has no
 * nonce: a run that a restore has lost must have the same keys when its start is repeated.
 */
export const taskOf = (
  { runId, seed }: { readonly runId: string; readonly seed?: RunId | undefined },
  step: string,
  call: number,
): string => `${runId}/${step}/${call}${seed ? `/${seed.slice('run-'.length)}` : ''}`;

/** Returns the key by which an actor or another run recognises a repeat. They outlive the sender's retention. */
export const withNonce = (task: string, { nonce }: Pick<RunStarted, 'nonce'>): string =>
  nonce === undefined ? task : `${task}.${nonce}`;

/**
 * Returns the ID for a run that is created on behalf of the run with `nonce`. That is its `usual` ID, unless a
 * deleted run with the same ID has used that. `creatorOf` returns undefined for an ID that is free, and may fail.
 */
export async function freeOrOwnId(
  usual: RunId,
  nonce: string,
  creatorOf: (runId: RunId) => Promise<Result<{ readonly nonce?: string | undefined } | undefined>>,
): Promise<Result<RunId>> {
  const other = runIdBeside(usual, `${usual} ${nonce}`);
  // The run with the usual ID may have expired since an earlier attempt.
  const earlier = await creatorOf(other);
  if (!earlier.ok) return earlier;
  if (earlier.value) return success(other);
  const creator = await creatorOf(usual);
  if (!creator.ok) return creator;
  return success(creator.value && creator.value.nonce !== nonce ? other : usual);
}
