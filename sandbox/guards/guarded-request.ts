/** Applies guards to the HTTP requests by which code reaches a model with the provider's own SDK. */
import { failure, type Json, type Result, success } from '../../contracts/index.ts';
import type { HttpClient, HttpHead, HttpReply, HttpSend } from '../../host/index.ts';
import type { GuestRequest } from '../capabilities/http-request.ts';
import { type Fields, fieldsOf } from './fields.ts';
import { jsonOf } from './model-requests.ts';
import type { Screening } from './screening.ts';
import { dropRewrittenReasoning } from './signed-reasoning.ts';
import { partsOfWireAnswer, partsOfWireRequest } from './wire-parts.ts';
import { WireStream } from './wire-stream.ts';

type Answered = Extract<HttpReply, { readonly kind: 'answered' }>;

const EVENT_STREAM = /^text\/event-stream\b/i;

/** Returns the request as the guards have left it. */
export async function screenedRequest(
  request: GuestRequest,
  body: Fields,
  screening: Screening,
): Promise<Result<GuestRequest>> {
  const before = JSON.stringify(body);
  const refused = await screening.screenRequest(partsOfWireRequest(body));
  if (refused) return refused;
  if (Array.isArray(body.messages))
    body.messages = body.messages.filter((message) => !dropRewrittenReasoning(fieldsOf(message)));
  const after = JSON.stringify(body);
  const { encoding: _, ...rest } = request;
  return success(after === before ? request : { ...rest, body: after });
}

/** Returns a client that delivers an answer as the guards have left it. `request` identifies the request without its secrets. */
export function screeningClient(
  client: HttpClient,
  screening: Screening,
  request: Json,
): HttpClient {
  if (!screening.inspects('answer') && !screening.inspects('call')) return client;
  const send = async (sent: HttpSend): Promise<HttpReply> => {
    let unanswered: HttpReply | undefined;
    let bytes = 0;
    const answer = await screening.answer(request, async (): Promise<Result<Answered>> => {
      const { reply, stream } = await receive(client, sent, screening);
      const refused = await stream?.settle();
      bytes = reply.bytes;
      if (refused) return refused;
      if (reply.kind === 'answered') return screenedReply(reply, stream, screening);
      unanswered = reply;
      return failure('RUN_CANCELLED', { reason: 'the request has no answer' });
    });
    if (!answer.ok) return unanswered ?? { kind: 'refused', error: answer.error, bytes };
    return { ...answer.value, bytes };
  };
  return { ...client, send };
}

/** Only events go on while they arrive. A guard needs all of any other answer. */
async function receive(
  client: HttpClient,
  sent: HttpSend,
  screening: Screening,
): Promise<{ readonly reply: HttpReply; readonly stream: WireStream | undefined }> {
  const abort = new AbortController();
  let stream: WireStream | undefined;
  const onHead = (head: HttpHead): void => {
    if (!EVENT_STREAM.test(head.headers['content-type'] ?? '')) return;
    const onText = (text: string): void => sent.onBody?.(Buffer.from(text));
    stream = new WireStream(screening, onText, () => abort.abort());
    sent.onHead?.(head);
  };
  const signal = AbortSignal.any([sent.signal, abort.signal]);
  const reply = await client.send({
    ...sent,
    signal,
    onHead,
    onBody: (chunk) => stream?.take(chunk),
  });
  // A client that does not stream calls neither listener.
  if (!stream && reply.kind === 'answered' && reply.status < 300) {
    onHead(reply);
    (stream as WireStream | undefined)?.take(Buffer.from(reply.body));
  }
  return { reply, stream };
}

async function screenedReply(
  { raw: _, isBinary, ...reply }: Answered,
  stream: WireStream | undefined,
  screening: Screening,
): Promise<Result<Answered>> {
  if (reply.status >= 300) return success(reply);
  const { 'content-length': __, ...headers } = reply.headers;
  if (stream) return (await stream.end()) ?? success({ ...reply, headers, body: stream.body });
  const body = isBinary ? undefined : jsonOf(reply.body);
  if (!body)
    return screening.refuseUnreadable(
      'answer',
      'an answer that is neither JSON nor server-sent events',
    );
  const refused = await screening.screenParts([
    ...partsOfWireAnswer(body),
    ...(body.object === 'list' ? partsOfWireAnswer(body, ['data']) : []),
  ]);
  return refused ?? success({ ...reply, headers, body: JSON.stringify(body) });
}
