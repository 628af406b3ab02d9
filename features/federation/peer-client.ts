/**
 * Sends one request to a peer cluster, over HTTP or NATS. Only replies that decrypt with the two
 * clusters' keys are trusted.
 */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Log, type Ports, reasonOf } from '../../contracts/index.ts';
import type { HttpClient } from '../../host/index.ts';
import { dialNats, withoutPassword } from '../../transport/index.ts';
import { newEnvelope } from './envelope.ts';
import {
  bodiesOf,
  CARD_PATH,
  checkAnswer,
  PEER_BODY_BYTES,
  PEER_PATH,
  type PeerAnswer,
  type PeerRequest,
  peerSubject,
} from './messages.ts';
import type { Federation, Peer } from './peers-file.ts';

/** The dependencies needed to reach peer clusters. */
export interface PeerClientPorts extends Pick<Ports, 'clock' | 'random'> {
  readonly http: HttpClient;
  readonly log: Log;
}

/** No authenticated reply arrived. `silence` gives the reason. */
export interface NoReply {
  readonly silence: string;
  /** A retry will not help, according to the unauthenticated server at the peer's address. */
  readonly isFinal?: true;
  /** The request was not sent. */
  readonly isUnsent?: true;
}

/** Allows for the round trip and for a busy peer. */
const REPLY_TIMEOUT_MS = 15_000;

interface OutgoingRequest {
  readonly url: URL;
  readonly key: string;
  readonly head: string;
  readonly body: string;
  readonly caFile: string | undefined;
  readonly timeoutMs: number;
  readonly left: AbortSignal;
}
type TransportResult = { readonly status: number; readonly body: string } | NoReply;

/** Sends a request and returns the reply, or the reason why there is none. Never rejects. */
export async function askPeer(
  { key, folder }: Federation,
  peer: Peer,
  question: PeerRequest,
  { left, ...ports }: PeerClientPorts & { readonly left: AbortSignal },
): Promise<PeerAnswer | NoReply> {
  const { random, clock } = ports;
  const envelope = newEnvelope(key, peer.key, { random, atMs: clock.wallMs() });
  if (!envelope) return unsent("the peer's `key` in peers.yaml is invalid");
  if (peer.url === undefined) return unsent('the peer has no `url` in peers.yaml');
  const bodies = bodiesOf(envelope, random);
  const request: OutgoingRequest = {
    url: new URL(peer.url),
    key: peer.key,
    left,
    head: envelope.head,
    body: bodies.seal('question', question),
    caFile: peer.ca === undefined ? undefined : resolve(folder, peer.ca),
    timeoutMs: REPLY_TIMEOUT_MS + ('holdMs' in question ? question.holdMs : 0),
  };
  if (request.body.length > PEER_BODY_BYTES) return tooLarge(PEER_BODY_BYTES);
  if (request.caFile !== undefined && !existsSync(request.caFile))
    return unsent(`the peer's \`ca\` file in peers.yaml, ${request.caFile}, does not exist`);
  const send = request.url.protocol.startsWith('http') ? byHttp : byNats;
  const response = await send(request, ports).catch((thrown) => ({ silence: reasonOf(thrown) }));
  const at = withoutPassword(peer.url).replace(/\/$/, '');
  if ('silence' in response) return { ...response, silence: `${at}: ${response.silence}` };
  if (response.status !== 200) return refusedBy(at, response);
  const answer = checkAnswer(bodies.open('answer', response.body));
  return answer.ok
    ? answer.value
    : { silence: `${at}: the reply was not encrypted with the peer's key` };
}

/** Describes an error status. It is unauthenticated, so any intermediary may have sent it. */
function refusedBy(at: string, { status, body }: Exclude<TransportResult, NoReply>): NoReply {
  const [, detail = `the server responded with status ${status}`] =
    /"detail":"([^"]{1,300})/.exec(body) ?? [];
  const isFinal = status >= 300 && status < 500 && status !== 408 && status !== 429;
  return { silence: `${at}: ${detail}`, ...(isFinal ? { isFinal } : {}) };
}

const unsent = (silence: string): NoReply => ({ silence, isFinal: true, isUnsent: true });
const tooLarge = (bytes: number): NoReply =>
  unsent(`the message exceeds this transport's limit of ${Math.floor((bytes * 3) / 4)} bytes`);

const byHttp = (request: OutgoingRequest, ports: PeerClientPorts): Promise<TransportResult> =>
  sendHttp(request, ports, {
    method: 'POST',
    path: PEER_PATH,
    headers: { authorization: `Skein-Peer ${request.head}`, 'content-type': 'application/json' },
    body: `"${request.body}"`,
  });

/** Requests the public agent card of the cluster at an HTTP address. */
export const fetchCard = (
  url: URL,
  ports: Pick<PeerClientPorts, 'http'>,
): Promise<TransportResult> =>
  sendHttp(
    { url, caFile: undefined, timeoutMs: REPLY_TIMEOUT_MS, left: new AbortController().signal },
    ports,
    { method: 'GET', path: CARD_PATH, headers: { accept: 'application/json' } },
  );

async function sendHttp(
  request: Pick<OutgoingRequest, 'url' | 'caFile' | 'timeoutMs' | 'left'>,
  { http }: Pick<PeerClientPorts, 'http'>,
  {
    path,
    ...message
  }: Pick<Parameters<HttpClient['send']>[0], 'method' | 'path' | 'headers' | 'body'>,
): Promise<TransportResult> {
  const { url, caFile, timeoutMs, left: signal } = request;
  const [hostname, secure] = [url.hostname.replace(/^\[|\]$/g, ''), url.protocol === 'https:'];
  let silence = 'the host name has no address';
  for (const address of await http.resolve(hostname, url)) {
    const reply = await http.send({
      address,
      hostname,
      secure,
      port: Number(url.port || (secure ? 443 : 80)),
      hostHeader: url.host,
      timeoutMs,
      signal,
      maxBytes: PEER_BODY_BYTES,
      path: `${url.pathname.replace(/(\/v1\/peer)?\/?$/, '')}${path}`,
      ...message,
      ...(caFile === undefined ? {} : { ca: readFileSync(caFile, 'utf8') }),
    });
    if (reply.kind === 'answered') return reply;
    if (reply.kind === 'too-large') return { silence: 'the response is too large' };
    if (reply.kind !== 'failed') return { silence: `no response within ${timeoutMs / 1_000} s` };
    silence = CONNECTION_ERRORS[reply.reason] ?? reply.reason;
    if (/CERT|SIGNATURE/.test(reply.reason))
      return {
        silence: `the certificate is not trusted (${silence}); set \`ca\` in peers.yaml to its certificate authority`,
      };
  }
  return { silence };
}

const CONNECTION_ERRORS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  EPROTO: 'the server does not use TLS',
};

/**
 * Opens one connection per request, as over HTTP, so that none stays open to another operator's
 * server.
 */
async function byNats(
  request: OutgoingRequest,
  { log }: PeerClientPorts,
): Promise<TransportResult> {
  const { url, key, head, body, caFile, timeoutMs: timeout, left } = request;
  const access = { url: url.href.replace(/\/$/, ''), ...(caFile === undefined ? {} : { caFile }) };
  const nats = await dialNats({
    ...access,
    name: 'skein peer',
    log,
    isSecond: true,
    isForeign: true,
  });
  if (!nats.ok) return { silence: nats.error.message };
  const { connection, close } = nats.value;
  const leave = (): void => void close();
  left.addEventListener('abort', leave);
  try {
    const [message, bytesMax] = [`${head} ${body}`, connection.info?.max_payload ?? 0];
    if (message.length > bytesMax) return tooLarge(bytesMax);
    if (left.aborted) return { silence: 'the request was aborted' };
    const text = (await connection.request(peerSubject(key), message, { timeout })).string();
    return { status: Number(text.slice(0, 3)), body: text.slice(4) };
  } catch (thrown) {
    const reason = reasonOf(thrown);
    return {
      silence: /no responders/.test(reason)
        ? "no cluster with the peer's key is subscribed"
        : reason,
    };
  } finally {
    left.removeEventListener('abort', leave);
    await close();
  }
}
