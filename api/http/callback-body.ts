/** Reads the body of a request to a callback URL, which may come from any webhook sender or form. */
import type { IncomingMessage } from 'node:http';
import {
  encodeBody,
  encodeValue,
  type Failure,
  failure,
  type Json,
  parseBody,
  type Result,
} from '../../contracts/index.ts';
import { type BodyLimit, readBytes } from '../control/socket.ts';

/** Credentials that a browser or a proxy adds must not end up in a run's history. */
const PRIVATE_HEADERS: readonly string[] = ['authorization', 'cookie', 'proxy-authorization'];

/** Returns the headers of a raw answer, in the form of `encodeValue`. */
export const callbackHeaders = ({ headers }: IncomingMessage): Json =>
  encodeValue(
    Object.fromEntries(
      Object.entries(headers).flatMap(([name, value]) =>
        PRIVATE_HEADERS.includes(name) ? [] : [[name, String(value)]],
      ),
    ),
  );

/** Returns the body in the form of `encodeValue`. Fails with ARGUMENT_INVALID or OVERLOADED. */
export async function readCallbackBody(
  request: IncomingMessage,
  limit: BodyLimit,
  isRaw: boolean,
): Promise<Result<Json>> {
  const refused = isRaw ? undefined : refuseCompressed(request);
  const bytes = refused ?? (await readBytes(request, { ...limit, advice: 'a smaller body' }));
  if (!bytes.ok) return bytes;
  if (isRaw) return encodeBody(new Uint8Array(bytes.value));
  const body = parseBody(bytes.value, request.headers['content-type'], 'exact');
  return body.ok ? encodeBody(body.value) : body;
}

export function refuseCompressed({ headers }: IncomingMessage): Failure | undefined {
  const { 'content-encoding': encoding = 'identity' } = headers;
  if (encoding.toLowerCase() === 'identity') return undefined;
  const problem = { found: encoding.slice(0, 100), expected: 'an uncompressed body' };
  return failure('ARGUMENT_INVALID', { argument: 'Content-Encoding', ...problem });
}
