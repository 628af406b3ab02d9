/** Subscribes to an actor's events, and resumes on any node after the last one that was yielded. */
import type { ActorEventOptions } from '../../actor.ts';
import type { ActorAddress, Connection } from './connection.ts';
import { readMessages } from './event-transports.ts';
import { refuseUnknown, SkeinHttpError } from './http-error.ts';
import { queryOf } from './request-parts.ts';
import { abortAfter, awaitCredential, backoffMs, pause } from './waiting.ts';

/** A connection counts as lost after two missed heartbeats. */
const SILENCE_MS = 25_000;
/** A connection that lasted this long resets the backoff. */
const STABLE_MS = 1_000;

export async function* actorEvents(
  connection: Connection,
  actor: ActorAddress,
  options: ActorEventOptions = {},
): AsyncGenerator<unknown, void, undefined> {
  refuseUnknown('events', options, ['after', 'signal']);
  const { signal } = options;
  let { after } = options;
  let hasOpened = false;
  for (let failures = 0, refusals = 0; !signal?.aborted; ) {
    const { url } = connection;
    const attempt = new AbortController();
    const close = (): void => attempt.abort();
    const startedMs = performance.now();
    signal?.addEventListener('abort', close);
    try {
      const pending = connection.credentialFor(actor);
      const credential = await awaitCredential(SILENCE_MS, attempt, pending);
      if (credential === undefined) connection.discard(actor, pending);
      else {
        const path = pathOf(actor, after);
        const messages = readMessages(connection, {
          url,
          path,
          credential,
          signal: attempt.signal,
        });
        let error: SkeinHttpError | undefined;
        while (!error) {
          const next = await abortAfter(SILENCE_MS, attempt, messages.next()).catch((thrown) => {
            if (thrown instanceof SkeinHttpError) error = thrown;
          });
          if (!next || next.done) break;
          const message = next.value;
          if ('error' in message) error = new SkeinHttpError(message.error);
          else {
            refusals = 0;
            hasOpened = true;
            after = 'sequence' in message ? message.sequence : message.after;
            if ('sequence' in message) yield message;
          }
        }
        if (signal?.aborted) return;
        // A kind that existed is missing only while the nodes that host it restart.
        if (hasOpened && error?.code === 'SKILL_NOT_FOUND') error = undefined;
        if (error && connection.mayRenew(error, ++refusals)) connection.discard(actor, pending);
        else if (error && !error.retryable) throw error;
        else connection.failOver(url);
      }
    } finally {
      signal?.removeEventListener('abort', close);
      close();
    }
    if (performance.now() - startedMs > STABLE_MS) failures = 0;
    await pause(backoffMs(failures++), signal);
  }
}

function pathOf({ kind, key }: ActorAddress, after: number | undefined): string {
  const query = queryOf({ key, after });
  return `/v1/actors/${encodeURIComponent(kind)}/events?${query}`;
}
