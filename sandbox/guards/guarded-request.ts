/** Applies guards to the HTTP requests by which code reaches a model with the provider's own SDK. */
import {
  type Failure,
  failure,
  isEventType,
  type Json,
  parseVerbatim,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { HttpClient, HttpHead, HttpReply, HttpSend } from '../../host/index.ts';
import { bodyOf, type GuestRequest } from '../capabilities/http-request.ts';
import type { Screening } from './screening.ts';
import { type Fields, fieldsOf, partsOfWireAnswer, partsOfWireRequest } from './wire-parts.ts';
import { WireStream } from './wire-stream.ts';

/** A request to a model. `body` is undefined if guards cannot read its API. */
export interface ModelRequest {
  readonly model: string;
  readonly body: Fields | undefined;
}

type Answered = Extract<HttpReply, { readonly kind: 'answered' }>;

const READABLE_PATH = /\/(chat\/completions|responses|messages|messages\/count_tokens)$/;
/** The APIs that continue a plain text. */
const TEXT_PATH = /\/(completions?|complete|generate)$/;
/** The APIs of Gemini, Vertex AI and Bedrock, which name the model in the path. */
const NAMED_IN_PATH =
  /\/models?\/([^/]+?)(?::(?:stream)?(?:generateContent|rawPredict)|\/(?:converse|invoke)[\w-]*)$/i;

function jsonOf(content: string | Uint8Array | undefined): Fields | undefined {
  try {
    return fieldsOf(
      parseVerbatim(
        Buffer.from(content ?? '')
          .toString()
          .replace(/^\ufeff/, ''),
      ),
    );
  } catch {
    return undefined;
  }
}

/** Returns undefined for a request that does not go to a language model. */
export function modelRequestOf(request: GuestRequest): ModelRequest | undefined {
  if (request.body === undefined) return undefined;
  const path = (URL.parse(request.url)?.pathname ?? '').replace(/%3a/gi, ':').replace(/\/+$/, '');
  const body = jsonOf(bodyOf(request)) ?? {};
  const named = typeof body.model === 'string' ? body.model : undefined;
  const model = named ?? NAMED_IN_PATH.exec(path)?.[1];
  // Azure names its model in the path.
  if (model === undefined && !path.endsWith('/chat/completions')) return undefined;
  const hasConversation = 'messages' in body || 'input' in body || 'prompt' in body;
  // The answer to a background request is fetched later, by a request that looks like any other.
  if (READABLE_PATH.test(path) && hasConversation && body.background !== true)
    return { model: model ?? '', body };
  const isOther =
    named === undefined || 'messages' in body || READABLE_PATH.test(path) || TEXT_PATH.test(path);
  return isOther ? { model: model ?? '', body: undefined } : undefined;
}

/** Returns the request as the guards have left it. */
export async function screenedRequest(
  request: GuestRequest,
  body: Fields,
  screening: Screening,
): Promise<Result<GuestRequest>> {
  const before = JSON.stringify(body);
  const refused = await screening.screenRequest(partsOfWireRequest(body));
  if (refused) return refused;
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
    const answer = await screening.answer(request, async (): Promise<Result<Answered | null>> => {
      const { reply, stream } = await receive(client, sent, screening);
      const refused = await stream?.settle();
      bytes = reply.bytes;
      if (refused) return refused;
      if (reply.kind === 'answered') return screenedReply(reply, stream, screening);
      unanswered = reply;
      return failure('RUN_CANCELLED', { reason: 'the request has no answer' });
    });
    if (!answer.ok || !answer.value)
      return unanswered ?? { kind: 'refused', error: (answer as Failure).error, bytes };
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
    if (!isEventType(head.headers['content-type'] ?? '')) return;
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
  if (!body) return screening.refuseUnreadable('answer');
  const refused = await screening.screenParts(partsOfWireAnswer(body));
  return refused ?? success({ ...reply, headers, body: JSON.stringify(body) });
}
