/** Encodes the query string and headers of a request, and refuses what would change on the way. */

import { activeTrace } from '../../contracts/tracing/active-trace.ts';
import { invalidArgument } from './http-error.ts';
import { TRACEPARENT_HEADER, TRACESTATE_HEADER } from './protocol.ts';

const LONE_SURROGATE = /\p{Surrogate}/u;

/** Encodes a query string. An array repeats its parameter, and a `Date` is written in RFC 3339. */
export const queryOf = (parameters: object): URLSearchParams =>
  new URLSearchParams(
    Object.entries(parameters).flatMap(([name, value]) =>
      [value ?? []].flat().map((each) => [name, parameterText(name, each)]),
    ),
  );

function parameterText(name: string, value: unknown): string {
  const text = String(value instanceof Date ? (value.toJSON() ?? value) : value);
  if (!LONE_SURROGATE.test(text)) return text;
  throw invalidArgument(name, 'a lone surrogate in a string', 'well-formed text');
}

/**
 * Returns the header for an idempotency key, if there is one. `fetch` would send `null` as a word,
 * which makes different requests share a key, and rejects other characters like a lost connection.
 */
export function keyHeader(key: unknown): Record<string, string> {
  if (key === undefined) return {};
  const isText = typeof key === 'string' || typeof key === 'bigint' || Number.isSafeInteger(key);
  if (isText && /^[ -~]+$/.test(String(key))) return { 'idempotency-key': String(key) };
  const found = typeof key === 'string' ? JSON.stringify(key) : String(key);
  throw invalidArgument('idempotencyKey', found, 'printable ASCII');
}

/**
 * Returns the headers that continue the application's active span. Call it before anything is awaited. They have
 * names of their own, because an instrumented HTTP client adds `traceparent`, and two of those would be invalid.
 * A browser leaves this to its instrumentation, because an earlier node's preflight would refuse them.
 */
export function traceHeaders(): Record<string, string> {
  const trace =
    'document' in globalThis || 'importScripts' in globalThis ? undefined : activeTrace();
  if (!trace?.traceparent) return {};
  return {
    [TRACEPARENT_HEADER]: trace.traceparent,
    ...(trace.tracestate && { [TRACESTATE_HEADER]: trace.tracestate }),
  };
}

/** Returns 32 random hexadecimal digits. `crypto.randomUUID` is missing on pages that are not served over HTTPS. */
export const randomId = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('');
