/** Converts an HTTP reply to the result of `ctx.http.request`, with secrets redacted. */
import { LIMITS } from '../../contracts/index.ts';
import { type HttpReply, responseText } from '../../host/index.ts';
import type { Redact } from '../secrets/redact.ts';

type Answered = Extract<HttpReply, { kind: 'answered' }>;

type GuestBody = {
  readonly body: string;
  readonly encoding?: 'base64';
  readonly originalBase64?: string | null;
};

/** The part of a host call's result that is left for the headers and the next request. */
const OTHER_FIELDS_BYTES = 64 * 1024;

export function guestResponse(
  reply: Answered,
  redact: Redact,
): GuestBody & Pick<Answered, 'status' | 'headers'> {
  const headers = Object.entries(reply.headers).map(([name, value]) => [
    redact(name),
    redact(value),
  ]);
  return { status: reply.status, headers: Object.fromEntries(headers), ...bodyOf(reply, redact) };
}

/** Returns each `Set-Cookie` value. A fake client may give only the header. */
export const guestCookies = ({ cookies, headers }: Answered, redact: Redact): string[] =>
  (cookies ?? [headers['set-cookie'] ?? []].flat()).map((cookie) => redact(cookie));

function bodyOf({ body, raw, headers }: Answered, redact: Redact): GuestBody {
  if (raw === undefined) return { body: redact(body) };
  // The bytes are redacted first, because decoding them in a wrong charset would disguise a secret.
  const bytes = Buffer.from(redact(Buffer.from(raw).toString('latin1')), 'latin1');
  const base64 = bytes.toString('base64');
  const { text } = responseText(bytes, headers['content-type']);
  if (text === undefined) return { body: base64, encoding: 'base64' };
  const redacted = redact(text);
  const resultBytes = Buffer.byteLength(JSON.stringify(redacted)) + base64.length;
  const fits = resultBytes + OTHER_FIELDS_BYTES <= LIMITS.hostCallResultBytes;
  return { body: redacted, originalBase64: fits && redacted === text ? base64 : null };
}
