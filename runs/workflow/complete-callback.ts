/** Completes a callback from outside its run: by the HTTP API, or by `node.runs.completeCallback`. */
import { hashOf } from '../../actors/index.ts';
import {
  checkedCanonicalJson,
  encodeValue,
  failure,
  type Json,
  parseForm,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { FoundCallback, RunControl } from '../engine/control/run-control.ts';
import { parseCallbackUrl } from './callbacks.ts';

/** The sender of an answer in the event history. */
const BY = 'its callback URL';

/** Records an answer. A repeat of the recorded answer succeeds. Fails as `completeCallback` does. */
export async function answerCallback(
  { signal }: Pick<RunControl, 'signal'>,
  { runId, signal: name, state, answerKey }: FoundCallback,
  answer: { readonly body: Json; readonly query: Json; readonly headers?: Json },
): Promise<Result<void>> {
  const storable = checkedCanonicalJson(answer, 'answer');
  if (!storable.ok) return storable;
  // A sender's retry has other headers, such as a new signature.
  const idempotencyKey = `${name}/${hashOf([answer.body, answer.query])}`;
  if (idempotencyKey === answerKey) return success(undefined);
  if (state !== 'open') return failure('CALLBACK_CLOSED', { state });
  const sent = await signal(runId, name, { by: BY, value: answer, idempotencyKey });
  if (sent.ok || sent.error.code === 'IDEMPOTENCY_KEY_REUSED') return success(undefined);
  return sent.error.code === 'RUN_CONFLICT' ? failure('CALLBACK_CLOSED', { state: 'ended' }) : sent;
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
