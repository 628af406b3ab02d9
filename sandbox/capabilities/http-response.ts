/** Converts an HTTP reply to the result of `ctx.http.request`, with secrets redacted. */
import { type HttpReply, responseText } from '../../host/index.ts';
import type { Redact } from '../secrets/redact.ts';
import { HEAD_BYTES } from './http-limits.ts';

type Answered = Extract<HttpReply, { kind: 'answered' }>;

type GuestBody = {
  readonly body: string;
  readonly encoding?: 'base64';
  readonly originalBase64?: string | null;
};

/** A control character takes this many bytes in the input of a workflow, which is escaped twice. */
const ESCAPED_BYTES_MAX = 7;

/** `encodedBytes` is the room for the result as JSON. */
export function guestResponse(
  reply: Answered,
  redact: Redact,
  encodedBytes: number,
): GuestBody & Pick<Answered, 'status' | 'headers'> {
  const headers = Object.entries(reply.headers).map(([name, value]) => [
    redact(name),
    redact(value),
  ]);
  return {
    status: reply.status,
    headers: Object.fromEntries(headers),
    ...bodyOf(reply, redact, encodedBytes - HEAD_BYTES),
  };
}

/** Returns each `Set-Cookie` value. A fake client may give only the header. */
export const guestCookies = ({ cookies, headers }: Answered, redact: Redact): string[] =>
  (cookies ?? [headers['set-cookie'] ?? []].flat()).map((cookie) => redact(cookie));

const fits = (text: string, bytes: number): boolean =>
  ESCAPED_BYTES_MAX * text.length <= bytes ||
  // The escaped form of a large file of zeros would take hundreds of megabytes.
  escapedBytesOf(Buffer.from(text)) <= bytes;

function escapedBytesOf(text: Buffer): number {
  let bytes = text.length;
  for (let at = 0; at < text.length; at++) {
    const code = text[at] as number;
    if (code === 0x22 || code === 0x5c) bytes += 3;
    else if (code === 0x09 || code === 0x0a || code === 0x0d) bytes += 2;
    else if (code < 0x20) bytes += ESCAPED_BYTES_MAX - 1;
  }
  return bytes;
}

function bodyOf(reply: Answered, redact: Redact, roomBytes: number): GuestBody {
  const { raw, headers } = reply;
  if (raw === undefined) {
    const text = redact(reply.body);
    return fits(text, roomBytes)
      ? { body: text }
      : { body: Buffer.from(text).toString('base64'), encoding: 'base64' };
  }
  // The bytes are redacted first, because decoding them in a wrong charset would disguise a secret.
  const bytes = Buffer.from(redact(Buffer.from(raw).toString('latin1')), 'latin1');
  const base64 = bytes.toString('base64');
  const { text } = responseText(bytes, headers['content-type']);
  if (text === undefined) return { body: base64, encoding: 'base64' };
  const redacted = redact(text);
  if (redacted !== text) return { body: redacted, originalBase64: null };
  return fits(text, roomBytes - base64.length)
    ? { body: text, originalBase64: base64 }
    : { body: base64, encoding: 'base64' };
}
