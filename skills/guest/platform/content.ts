/** The whole content of a body. It stays in the form in which it came until another is read. */
import { fromBase64, toBase64 } from '@exodus/bytes/base64.js';
import type { HttpRequest, HttpResponse } from '../../../contracts/authoring/skill/index.ts';
import { type Bytes, joined } from './bytes.ts';
import { utf8fromStringLoose, utf8toString, utf8toStringLoose } from './utf8.ts';

export interface Content {
  text(): string;
  /** Returns a new array that fills its buffer. */
  bytes(): Bytes;
  /** Returns the form that `ctx.http` accepts. */
  sent(): Pick<HttpRequest, 'body' | 'encoding'>;
}

/** Bytes that are text stay readable in the history. Beyond this size, base64 is much cheaper. */
const SENT_AS_TEXT_BYTES_MAX = 1.5 * 1_024 * 1_024;

/** A request is written as JSON twice on its way. This tells whether that makes a text larger than its base64. */
function growsInJson(text: string): boolean {
  let added = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x0a || code === 0x22 || code === 0x5c) added += 3;
    else if (code < 0x20) added += 6;
  }
  return added > text.length / 3;
}

export const textContent = (text: string): Content => ({
  text: () => text,
  bytes: () => utf8fromStringLoose(text),
  sent: () =>
    text.length > SENT_AS_TEXT_BYTES_MAX && growsInJson(text)
      ? bytesContent([utf8fromStringLoose(text)]).sent()
      : { body: text },
});

function textIn(bytes: Uint8Array): string | undefined {
  try {
    return bytes.length > SENT_AS_TEXT_BYTES_MAX ? undefined : utf8toString(bytes);
  } catch {
    return undefined;
  }
}

export function bytesContent(parts: readonly Uint8Array[]): Content {
  const whole = (): Uint8Array => (parts.length === 1 && parts[0]) || joined(parts);
  return {
    text: () => utf8toStringLoose(whole()),
    bytes: () => joined(parts),
    sent: () => {
      const bytes = whole();
      const body = textIn(bytes);
      return body === undefined ? { body: toBase64(bytes), encoding: 'base64' } : { body };
    },
  };
}

function decoded(base64: string | null): Bytes {
  if (base64 === null)
    throw new TypeError(
      'the original bytes of this text are too large or contain a secret; read it with text()',
    );
  const bytes = fromBase64(base64);
  return bytes.length === bytes.buffer.byteLength ? bytes : bytes.slice();
}

/** Unlike in the standard, `text` respects the charset of the response. */
export function receivedContent({
  body,
  encoding,
  originalBase64,
}: Pick<HttpResponse, 'body' | 'encoding' | 'originalBase64'>): Content {
  if (encoding === 'base64')
    return {
      text: () => utf8toStringLoose(decoded(body)),
      bytes: () => decoded(body),
      sent: () => ({ body, encoding }),
    };
  if (originalBase64 === undefined) return textContent(body);
  return {
    text: () => body,
    bytes: () => decoded(originalBase64),
    sent: () => bytesContent([decoded(originalBase64)]).sent(),
  };
}
