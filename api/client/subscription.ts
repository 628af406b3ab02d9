/** Subscribes to the events of an actor or a run, and resumes on any node after the last one that was yielded. */

import type { ActorEventOptions } from '../../contracts/authoring/actor/index.ts';
import {
  type ActorAddress,
  type Connection,
  connectionError,
  type OpenStream,
} from './connection.ts';
import { readMessages, type StreamRequest } from './event-transports.ts';
import { refuseUnknown, SkeinHttpError } from './http-error.ts';
import { Patience } from './patience.ts';
import type { StreamEnd } from './protocol.ts';
import { abortAfter, awaitCredential, backoffMs, pause, returnable } from './waiting.ts';

/** A connection counts as lost after two missed heartbeats. */
const SILENCE_MS = 25_000;
/** A connection that lasted this long resets the backoff. */
const STABLE_MS = 1_000;
const UNPROCESSABLE = 422;

/** What a subscription remembers from one connection to the next. */
interface Progress {
  after: number | undefined;
  hasOpened: boolean;
  /** The tokens that were refused since the last message. */
  refusals: number;
}

/** The actor or the run whose events a subscription yields. */
export interface EventSourceOf<Event> {
  /** What its token is for. */
  readonly address: ActorAddress;
  readonly pathOf: (after: number | undefined) => string;
  readonly decode: (event: unknown) => Event;
  /** Receives a run's latest sequence, at the start of each connection. */
  readonly onOpen?: ((last: number) => void) | undefined;
}

type Options = { readonly [Name in keyof ActorEventOptions]: ActorEventOptions[Name] | undefined };

/** Ends when the run succeeds or the signal aborts. Throws the error of the run, or one that no retry can fix. */
export const subscribe = <Event>(
  connection: Connection,
  source: EventSourceOf<Event>,
  options: Options,
): AsyncGenerator<Event, void, undefined> =>
  returnable((signal) => follow(connection, source, { ...options, signal }), options.signal);

async function* follow<Event>(
  connection: Connection,
  source: EventSourceOf<Event>,
  options: Options,
): AsyncGenerator<Event, void, undefined> {
  refuseUnknown('events', options, ['after', 'signal', 'onStatus']);
  const { address } = source;
  const { signal, onStatus } = options;
  const progress: Progress = { after: options.after, hasOpened: false, refusals: 0 };
  const patience = new Patience(connection);
  for (let failures = 0; !signal?.aborted;) {
    const { url } = connection;
    const attempt = new AbortController();
    const close = (): void => attempt.abort();
    const startedMs = performance.now();
    signal?.addEventListener('abort', close);
    try {
      const pending = connection.credentialFor(address);
      const credential = await awaitCredential(SILENCE_MS, attempt, pending);
      const path = source.pathOf(progress.after);
      const error =
        credential instanceof Error
          ? credential
          : yield* readEvents(connection, { url, path, credential }, attempt, {
              source,
              progress,
              onStatus,
            });
      if (!error || signal?.aborted) return;
      const refusal = error instanceof SkeinHttpError ? error : undefined;
      // A kind that existed is missing only while the nodes that host it restart.
      const isRestart = progress.hasOpened && refusal?.code === 'SKILL_NOT_FOUND';
      if (error === credential || (refusal && connection.mayRenew(refusal, ++progress.refusals)))
        connection.discard(address, pending);
      else if (refusal && !refusal.retryable && !isRestart) throw refusal;
      else connection.failOver(url);
      patience.check(error);
      onStatus?.({ isConnected: false, error });
    } finally {
      signal?.removeEventListener('abort', close);
      close();
    }
    if (performance.now() - startedMs > STABLE_MS) failures = 0;
    await pause(backoffMs(failures++), signal);
  }
}

/** Yields the events of one connection, and returns why it ended, unless the run has. */
async function* readEvents<Event>(
  connection: Connection,
  request: Omit<StreamRequest, 'signal'>,
  attempt: AbortController,
  {
    source,
    progress,
    onStatus,
  }: {
    readonly source: EventSourceOf<Event>;
    readonly progress: Progress;
    readonly onStatus: Options['onStatus'];
  },
): AsyncGenerator<Event, Error | undefined, undefined> {
  const { url } = request;
  const { signal } = attempt;
  const messages = readMessages(connection, { ...request, signal });
  const stream: OpenStream = { url, heardMs: 0, close: () => attempt.abort() };
  connection.streams.add(stream);
  try {
    for (let isFirst = true; ;) {
      const next = await abortAfter(SILENCE_MS, attempt, messages.next()).catch((thrown) =>
        thrown instanceof SkeinHttpError ? thrown : connectionError(url, thrown, signal),
      );
      if (next instanceof Error) return next;
      if (next.done) return new Error(`the connection to ${url} was closed or refused`);
      stream.heardMs = performance.now();
      for (const message of next.value) {
        if (signal.aborted) break;
        if ('error' in message) return new SkeinHttpError(message.error);
        if ('end' in message) return endOf(message.end);
        progress.refusals = 0;
        progress.hasOpened = true;
        progress.after = 'sequence' in message ? message.sequence : message.after;
        if (isFirst) onStatus?.({ isConnected: true });
        isFirst = false;
        if ('sequence' in message) yield source.decode(message);
        else if (message.last !== undefined) source.onOpen?.(message.last);
      }
    }
  } finally {
    connection.streams.delete(stream);
  }
}

/** Throws the error of a run that has failed. */
function endOf({ error }: StreamEnd): undefined {
  if (error) throw new SkeinHttpError({ ...error, status: UNPROCESSABLE, retryable: false });
}
