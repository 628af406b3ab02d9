/**
 * Lets `notifications/cancelled` end the call that it names. A client of a revision before 2026-07-28
 * sends that in a request of its own, and leaves the call's connection open.
 */
import type { RawExchange } from '../../../../api/http/index.ts';

export const SESSION_HEADER = 'mcp-session-id';

/** The calls that this process is answering. */
const held = new Map<string, AbortController>();

/**
 * Every client numbers its requests from 0, and clients may share an API key. Only the session ID tells
 * them apart, so a call without one cannot be named.
 */
function keyOf({ request, session: { caller } }: RawExchange, id: unknown): string | undefined {
  const sessionId = request.headers[SESSION_HEADER];
  return sessionId ? JSON.stringify([caller.tenant, caller.id, sessionId, id]) : undefined;
}

/** Handles a message. The signal that `handle` gets aborts if the client cancels it or disconnects. */
export async function withCancellation(
  exchange: RawExchange,
  handle: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { method, id, params } = Object(exchange.body);
  if (method === 'notifications/cancelled')
    held.get(keyOf(exchange, params?.requestId) ?? '')?.abort();
  const key = method === 'tools/call' ? keyOf(exchange, id) : undefined;
  if (key === undefined) return handle(exchange.session.signal);
  const cancelled = new AbortController();
  held.set(key, cancelled);
  try {
    await handle(AbortSignal.any([exchange.session.signal, cancelled.signal]));
  } finally {
    if (held.get(key) === cancelled) held.delete(key);
  }
}
