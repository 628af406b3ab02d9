/**
 * Decodes the text that users write: files, standard input and request bodies. It accepts UTF-8,
 * UTF-16 and UTF-32. It rejects a legacy encoding instead of guessing which one it is, because a
 * wrong guess would silently change names and other values.
 */
import { isUtf8 } from 'node:buffer';
import { positionAt } from './text-position.ts';

/** A text, or the reason that its bytes cannot be decoded. */
export type DecodedText =
  { readonly ok: true; readonly text: string } | { readonly ok: false; readonly reason: string };

export type UnicodeEncoding = 'UTF-8' | 'UTF-16LE' | 'UTF-16BE' | 'UTF-32LE' | 'UTF-32BE';

/**
 * Returns the encoding of a text from its first four bytes. Without a byte order mark, it relies on
 * the first character being ASCII, as YAML 1.2 does in section 5.2.
 */
export function encodingOf([a, b, c, d]: Uint8Array): UnicodeEncoding {
  if (a === 0 && b === 0 && (c === 0 ? Boolean(d) : c === 0xfe && d === 0xff)) return 'UTF-32BE';
  const isLittleEndian = (a === 0xff && b === 0xfe) || (a !== 0 && b === 0);
  if (isLittleEndian) return c === 0 && d === 0 ? 'UTF-32LE' : 'UTF-16LE';
  return (a === 0xfe && b === 0xff) || (a === 0 && b) ? 'UTF-16BE' : 'UTF-8';
}

/**
 * Decodes a text and removes its byte order mark.
 * @param fileName selects the comment syntax. Legacy bytes in a comment change no value, so they
 * are accepted.
 */
export function decodeText(bytes: Uint8Array, fileName = ''): DecodedText {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const encoding = encodingOf(buffer);
  if (encoding === 'UTF-8') {
    const reason = isUtf8(buffer) ? undefined : whyNotUtf8(buffer, commentRuleFor(fileName));
    return reason === undefined ? withoutMark(buffer.toString('utf8')) : { ok: false, reason };
  }
  const text = encoding.startsWith('UTF-16') ? utf16(buffer, encoding) : utf32(buffer, encoding);
  if (text?.isWellFormed()) return withoutMark(text);
  return { ok: false, reason: `it starts like ${encoding} text, but is damaged or is not text` };
}

/** Tools that add a byte order mark sometimes add a second one. */
const withoutMark = (text: string): DecodedText => ({
  ok: true,
  text: text.replace(/^\ufeff+/, ''),
});

function utf16(bytes: Buffer, encoding: UnicodeEncoding): string | undefined {
  if (bytes.length % 2 !== 0) return undefined;
  return (encoding === 'UTF-16BE' ? Buffer.from(bytes).swap16() : bytes).toString('utf16le');
}

function utf32(bytes: Buffer, encoding: UnicodeEncoding): string | undefined {
  if (bytes.length % 4 !== 0) return undefined;
  let text = '';
  for (let at = 0; at < bytes.length; at += 4) {
    const code = encoding === 'UTF-32BE' ? bytes.readUInt32BE(at) : bytes.readUInt32LE(at);
    if (code > 0x10ffff) return undefined;
    text += String.fromCodePoint(code);
  }
  return text;
}

/** Matches one character of valid UTF-8 beyond ASCII, or else captures one invalid byte. */
const BEYOND_ASCII =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}|([\x80-\xff])/g;

/** Returns the offset of the first byte that is not valid UTF-8, ignoring those in `comments`. */
export function firstInvalidByte(bytes: Buffer, comments?: RegExp): number | undefined {
  if (isUtf8(bytes)) return undefined;
  // In Latin-1, each byte is one character, so offsets in the text are offsets in the bytes.
  const all = bytes.toString('latin1');
  const blank = (token: string, comment?: string): string =>
    comment === undefined ? token : ' '.repeat(token.length);
  for (const match of (comments ? all.replace(comments, blank) : all).matchAll(BEYOND_ASCII))
    if (match[1] !== undefined) return match.index;
  return undefined;
}

/** The first four bytes of ZIP, old Office and PDF files, in hexadecimal. */
const OFFICE_FILE = /^(504b0304|d0cf11e0|25504446)$/;

function whyNotUtf8(bytes: Buffer, comments: RegExp | undefined): string | undefined {
  const at = firstInvalidByte(bytes, comments);
  if (at === undefined) return undefined;
  if (OFFICE_FILE.test(bytes.toString('hex', 0, 4)))
    return 'it is an Office document, a PDF or an archive, not text. Save it as plain text in UTF-8';
  const before = bytes.toString('utf8', 0, at).replace(/^\ufeff/, '');
  const { line, column } = positionAt(before, before.length);
  const byte = bytes.readUInt8(at).toString(16).toUpperCase();
  return `it is not UTF-8: line ${line}, column ${column} has the byte 0x${byte}, probably of a legacy encoding such as Windows-1252. Save it as UTF-8`;
}

/**
 * Each pattern captures a comment, and otherwise matches a string so that it is not taken for one.
 * Text that a pattern misreads as a string is checked like any other, which is the safe side.
 */
const SLASH_COMMENTS =
  /(\/\/.*|\/\*[\s\S]*?(?:\*\/|$))|\\.|"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?|`(?:[^`\\]|\\[\s\S])*`?/g;
const HASH_COMMENTS =
  /(?<!\S)(#.*)|(?<![^\s[{,:])(?:"(?:[^"\\]|\\[\s\S])*"?|'[^']*'?(?:'[^']*'?)*)|(?<!\S)[|>][-+\d]{0,2}(?:[ \t]+#.*)?\s*\n( +)(?:.*(?:\r?\n)+\2)*.*/g;

function commentRuleFor(fileName: string): RegExp | undefined {
  if (/\.(?:[cm]?[jt]sx?|cedar)$/.test(fileName)) return SLASH_COMMENTS;
  return /\.(?:ya?ml|gitignore)$/.test(fileName) ? HASH_COMMENTS : undefined;
}
