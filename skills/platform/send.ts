/** Sends the request of a `fetch` through `ctx.http`, so that the same policy applies to both. */
import type { HttpRequest, HttpResponse } from '../../skill.ts';
import { runOf } from './context.ts';
import type { AbortSignal } from './events.ts';

export interface Outgoing extends Pick<HttpRequest, 'url' | 'body' | 'encoding'> {
  readonly method: string;
  readonly headers: NonNullable<HttpRequest['headers']>;
  readonly redirect: 'follow' | 'manual' | 'error';
  readonly signal: AbortSignal | null;
}

export function send({ redirect, signal, ...request }: Outgoing): Promise<HttpResponse> {
  signal?.throwIfAborted();
  const asked = runOf('fetch').ctx.http.request({
    ...request,
    redirect: redirect === 'follow' ? 'follow' : 'manual',
    // Pass the signal's deadline on, so that the node does not continue an abandoned request.
    ...(signal?.endsMs === undefined ? {} : { timeoutMs: Math.max(1, signal.endsMs - Date.now()) }),
  });
  if (!signal) return asked;
  const left = Promise.withResolvers<never>();
  signal.addEventListener('abort', () => left.reject(signal.reason), { once: true });
  return Promise.race([asked, left.promise]);
}
