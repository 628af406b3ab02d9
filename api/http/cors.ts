/**
 * Lets pages of any origin use the routes that take an actor token. That is safe because a browser
 * never adds such a credential by itself, as it would a cookie.
 */
import type { ServerResponse } from 'node:http';

export function allowAnyOrigin(response: ServerResponse): void {
  response.setHeader('access-control-allow-origin', '*');
  response.setHeader(
    'access-control-expose-headers',
    'retry-after, ratelimit, ratelimit-policy, skein-correlation-id',
  );
}

export function sendPreflight(response: ServerResponse, method: string): void {
  response.writeHead(204, {
    'access-control-allow-methods': method,
    'access-control-allow-headers':
      'authorization, content-type, idempotency-key, last-event-id, traceparent, tracestate',
    'access-control-max-age': '7200',
  });
  response.end();
}
