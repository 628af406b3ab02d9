/** Serves a subscription to an actor or a run as server-sent events. */
import type { ServerResponse } from 'node:http';
import { type Failure, failure, type Timers } from '../../contracts/index.ts';
import { problemOf } from './responses.ts';
import type { Subscriber, SubscriptionRequest } from './subscription-delivery.ts';
import type { Subscriptions } from './subscriptions.ts';
import { lastEventIdOf } from './validation.ts';

/** How long a subscriber has to read the error that ends its subscription. */
export const CLOSE_GRACE_MS = 5_000;

/** The ID of the event that ends a run's stream. */
const END_ID = 'end';
/** How long a subscriber has to read the rest of a stream that has ended. */
const END_GRACE_MS = 30_000;

/** Returns a failure only if it is to be sent as an HTTP error. */
export async function serveEventStream(
  { subscriptions, timers }: { readonly subscriptions: Subscriptions; readonly timers: Timers },
  response: ServerResponse,
  request: Omit<SubscriptionRequest, 'subscriber'> & { readonly signal: AbortSignal },
): Promise<Failure | undefined> {
  const { caller, reauthenticate, signal } = request;
  if ('connection' in request.target) {
    const problem = { found: 'a request without an upgrade', expected: 'a WebSocket' };
    return failure('ARGUMENT_INVALID', { argument: 'connection', ...problem });
  }
  // Status 204 tells an EventSource to stop reconnecting.
  if ('run' in request.target && response.req.headers['last-event-id'] === END_ID)
    return void response.writeHead(204).end();
  // A reconnecting EventSource repeats its first URL, so the header overrides `after`.
  const lastEventId = lastEventIdOf(response.req);
  if (!lastEventId.ok) return lastEventId;
  const after = lastEventId.value ?? request.target.after;
  const write = (text: string): void => {
    if (!response.headersSent) {
      response.writeHead(200, {
        'content-type': 'text/event-stream',
        'cache-control': 'no-store',
        // nginx would otherwise buffer the events.
        'x-accel-buffering': 'no',
      });
      response.write('retry: 1000\n\n');
    }
    response.write(text);
  };
  const close = (graceMs: number): void => {
    response.end();
    const timer = timers.after(graceMs, subscriber.destroy);
    response.once('close', () => timer.cancel());
  };
  const subscriber: Subscriber = {
    signal,
    sendEvent: (sequence, json) => write(`id: ${sequence}\ndata: ${json}\n\n`),
    sendHeartbeat: (at, last) =>
      write(`event: heartbeat\nid: ${at}\ndata: ${JSON.stringify({ after: at, last })}\n\n`),
    sendEnd: (end) => {
      write(`event: end\nid: ${END_ID}\ndata: ${JSON.stringify({ end })}\n\n`);
      close(END_GRACE_MS);
    },
    isBlocked: () => response.writableNeedDrain,
    drained: () => new Promise((resolve) => response.once('drain', resolve)),
    destroy: () => void response.destroy(),
  };
  const target = { ...request.target, after };
  const failed = await subscriptions.serve({ caller, target, subscriber, reauthenticate });
  if (!failed) return undefined;
  // An EventSource gives up after an HTTP error, but reconnects after a stream that has ended.
  const isEventSource = response.req.headers.accept === 'text/event-stream';
  const { retryable, code } = failed.error;
  const mayRecover = retryable || (code === 'SKILL_NOT_FOUND' && lastEventId !== undefined);
  if (!response.headersSent && !(isEventSource && mayRecover)) return failed;
  write(`event: problem\ndata: ${JSON.stringify({ error: problemOf(failed.error) })}\n\n`);
  close(CLOSE_GRACE_MS);
  return undefined;
}
