/** Text encoding and base64. */
import { fromBase64, toBase64 } from '@exodus/bytes/base64.js';
import { DOMException } from './language.ts';

export { TextDecoder, TextEncoder } from '@exodus/bytes/encoding-lite.js';

/** Encodes a string of characters up to U+00FF as base64. */
export function btoa(data: unknown): string {
  const text = String(data);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0xff)
      throw new DOMException('a character is beyond U+00FF', 'InvalidCharacterError');
    bytes[at] = code;
  }
  return toBase64(bytes);
}

export function atob(data: unknown): string {
  const text = String(data).replace(/[\t\n\f\r ]/g, '');
  try {
    const bytes = fromBase64(text.replace(/={1,2}$/, ''), { padding: false });
    let made = '';
    for (const byte of bytes) made += String.fromCharCode(byte);
    return made;
  } catch {
    throw new DOMException('it is no base64', 'InvalidCharacterError');
  }
}
