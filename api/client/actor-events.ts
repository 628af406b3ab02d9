/** Subscribes to an actor's events, and resumes on any node after the last one that was yielded. */
import type { ActorEventOptions } from '../../actor.ts';
import {
  type ActorAddress,
  type Connection,
  connectionError,
  type OpenStream,
} from './connection.ts';
import { readMessages, type StreamRequest } from './event-transports.ts';
import { refuseUnknown, SkeinHttpError } from './http-error.ts';
import { queryOf } from './request-parts.ts';
import { abortAfter, awaitCredential, backoffMs, pause } from './waiting.ts';

/** A connection counts as lost after two missed heartbeats. */
const SILENCE_MS = 25_000;
/** A connection that lasted this long resets the backoff. */
const STABLE_MS = 1_000;

/** What a subscription remembers from one connection to the next. */
interface Progress {
  after: number | undefined;
  hasOpened: boolean;
  /** The tokens that were refused since the last message. */
  refusals: number;
}

export async function* actorEvents(
  connection: Connection,
  actor: ActorAddress,
  options: ActorEventOptions = {},
): AsyncGenerator<unknown, void, undefined> {
  refuseUnknown('events', options, ['after', 'signal', 'onStatus']);
  const { signal, onStatus } = options;
  const progress: Progress = { after: options.after, hasOpened: false, refusals: 0 };
  for (let failures = 0; !signal?.aborted; ) {
    const { url } = connection;
    const attempt = new AbortController();
    const close = (): void => attempt.abort();
    const startedMs = performance.now();
    signal?.addEventListener('abort', close);
    try {
      const pending = connection.credentialFor(actor);
      const credential = await awaitCredential(SILENCE_MS, attempt, pending);
      const path = pathOf(actor, progress.after);
      const error =
        credential instanceof Error
          ? credential
          : yield* readEvents(connection, { url, path, credential }, attempt, progress, onStatus);
      if (signal?.aborted) return;
      const refusal = error instanceof SkeinHttpError ? error : undefined;
      // A kind that existed is missing only while the nodes that host it restart.
      const isRestart = progress.hasOpened && refusal?.code === 'SKILL_NOT_FOUND';
      if (error === credential || (refusal && connection.mayRenew(refusal, ++progress.refusals)))
        connection.discard(actor, pending);
      else if (refusal && !refusal.retryable && !isRestart) throw refusal;
      else connection.failOver(url);
      onStatus?.({ isConnected: false, error });
    } finally {
      signal?.removeEventListener('abort', close);
      close();
    }
    if (performance.now() - startedMs > STABLE_MS) failures = 0;
    await pause(backoffMs(failures++), signal);
  }
}

/** Yields the events of one connection, and returns why it ended. */
async function* readEvents(
  connection: Connection,
  request: Omit<StreamRequest, 'signal'>,
  attempt: AbortController,
  progress: Progress,
  onStatus: ActorEventOptions['onStatus'],
): AsyncGenerator<unknown, Error, undefined> {
  const { url } = request;
  const { signal } = attempt;
  const messages = readMessages(connection, { ...request, signal });
  const stream: OpenStream = { url, heardMs: 0, close: () => attempt.abort() };
  connection.streams.add(stream);
  try {
    for (let isFirst = true; ; isFirst = false) {
      const next = await abortAfter(SILENCE_MS, attempt, messages.next()).catch((thrown) =>
        thrown instanceof SkeinHttpError ? thrown : connectionError(url, thrown, signal),
      );
      if (next instanceof Error) return next;
      if (next.done) return new Error(`the connection to ${url} was closed or refused`);
      const message = next.value;
      if ('error' in message) return new SkeinHttpError(message.error);
      stream.heardMs = performance.now();
      progress.refusals = 0;
      progress.hasOpened = true;
      progress.after = 'sequence' in message ? message.sequence : message.after;
      if (isFirst) onStatus?.({ isConnected: true });
      if ('sequence' in message) yield message;
    }
  } finally {
    connection.streams.delete(stream);
  }
}

function pathOf({ kind, key }: ActorAddress, after: number | undefined): string {
  const query = queryOf({ key, after });
  return `/v1/actors/${encodeURIComponent(kind)}/events?${query}`;
}
