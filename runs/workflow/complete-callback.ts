/** Completes a callback from outside its run: by the HTTP API, or by `node.runs.completeCallback`. */
import { hashOf } from '../../actors/index.ts';
import {
  checkedCanonicalJson,
  encodeValue,
  failure,
  type Json,
  parseForm,
  type Result,
} from '../../contracts/index.ts';
import type { FoundCallback, RunControl } from '../engine/run-control.ts';
import { parseCallbackUrl } from './callbacks.ts';

/** The sender of an answer in the event history. */
const BY = 'its callback URL';

/** Records an answer. A repeat of the recorded answer succeeds. Fails as `completeCallback` does. */
export async function answerCallback(
  { signal }: Pick<RunControl, 'signal'>,
  { runId, signal: name, state }: FoundCallback,
  value: Json,
): Promise<Result<void>> {
  if (state === 'expired' || state === 'ended') return failure('CALLBACK_CLOSED', { state });
  const storable = checkedCanonicalJson(value, 'answer');
  if (!storable.ok) return storable;
  const idempotencyKey = `${name}/${hashOf(value)}`;
  const sent = await signal(runId, name, { by: BY, value, idempotencyKey });
  const hasEnded = !sent.ok && ['RUN_CONFLICT', 'CALLBACK_CLOSED'].includes(sent.error.code);
  if (hasEnded && state === 'used') return failure('CALLBACK_CLOSED', { state });
  return !sent.ok && sent.error.code === 'RUN_CONFLICT'
    ? failure('CALLBACK_CLOSED', { state: 'ended' })
    : sent;
}

/** Finds a callback by its URL. An unknown run is not told apart from a wrong secret. */
export async function callbackAt(
  { findCallback }: Pick<RunControl, 'findCallback'>,
  url: string,
): Promise<Result<FoundCallback>> {
  const parsed = parseCallbackUrl(url);
  const found = parsed.ok ? await findCallback(parsed.value.runId, parsed.value.token) : parsed;
  return !found.ok && found.error.code === 'RUN_NOT_FOUND'
    ? failure('CALLBACK_NOT_FOUND', {})
    : found;
}

/** Implements `RunControl.completeCallback`. */
export async function completeCallback(
  runs: Pick<RunControl, 'findCallback' | 'signal'>,
  url: string,
  body: Json = null,
): Promise<Result<void>> {
  const found = await callbackAt(runs, url);
  if (!found.ok) return found;
  const query = parseForm(/\?([^#]*)/.exec(url)?.[1] ?? '', 'query');
  return query.ok
    ? answerCallback(runs, found.value, { body, query: encodeValue(query.value) })
    : query;
}
