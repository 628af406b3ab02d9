/** Decodes a response body by its byte order mark or declared charset, and never replaces a byte. */
import { isUtf8 } from 'node:buffer';
import { createRequire } from 'node:module';

/** A decoded response body. */
export interface ResponseText {
  /** Undefined if the body is binary, or is not valid in its charset. */
  readonly text: string | undefined;
  /** Whether `text` in UTF-8 equals the body byte for byte. */
  readonly isExact: boolean;
}

const TEXT_TYPE = /^\s*(text\/|$)|json|xml|yaml|csv|javascript|urlencoded/i;
const CHARSET = /;\s*charset\s*=\s*["']?([\w.:-]+)/i;
const XML_CHARSET = /^<\?xml[^>]*\sencoding\s*=\s*["']([\w.:-]+)/;
const HTML_CHARSET = /<meta\s[^>]*charset\s*=\s*["']?([\w.:-]+)/i;
/** HTML requires a charset declaration to be within the first 1,024 bytes. */
const DECLARATION_BYTES = 1_024;

/** The byte order mark takes precedence over the header, and the header over the document. */
export function responseText(body: Buffer, contentType = ''): ResponseText {
  const declared = CHARSET.exec(contentType)?.[1];
  const isText = declared !== undefined || TEXT_TYPE.test(contentType);
  const charset = isText
    ? (charsetOfMark(body) ?? declared ?? charsetInDocument(body, contentType))
    : undefined;
  const decoder = decoderFor(charset);
  if (!decoder) {
    const isExact = isUtf8(body);
    return { text: isExact ? body.toString() : undefined, isExact };
  }
  try {
    const text = decoder.decode(body);
    return { text, isExact: body.equals(Buffer.from(text)) };
  } catch {
    return { text: undefined, isExact: false };
  }
}

function charsetOfMark(body: Buffer): string | undefined {
  const start = body.toString('hex', 0, 4);
  if (start.startsWith('efbbbf')) return 'utf-8';
  if (start.startsWith('feff')) return 'utf-16be';
  // The mark of UTF-32 starts with that of UTF-16.
  if (start === 'fffe0000') return 'utf-32le';
  return start.startsWith('fffe') ? 'utf-16le' : undefined;
}

function charsetInDocument(body: Buffer, contentType: string): string | undefined {
  if (!/html|xml|^$/i.test(contentType)) return undefined;
  const start = body.toString('latin1', 0, DECLARATION_BYTES);
  const charset = (XML_CHARSET.exec(start) ?? HTML_CHARSET.exec(start))?.[1];
  // A declaration that could be read as ASCII is not in UTF-16, whatever it claims.
  return /^utf-?16/i.test(charset ?? '') ? undefined : charset;
}

/**
 * Node's decoders for EUC-KR, Big5 and Shift_JIS depart from the WHATWG Encoding Standard. The
 * library that follows it is loaded on first use, because most responses are in UTF-8.
 */
const standardDecoder = (): typeof TextDecoder =>
  createRequire(import.meta.url)('@exodus/bytes/encoding.js').TextDecoder;

/** Returns undefined for an unknown charset, and for ASCII, which is a subset of UTF-8. */
function decoderFor(charset: string | undefined): InstanceType<typeof TextDecoder> | undefined {
  if (charset === undefined || /ascii$/i.test(charset)) return undefined;
  const Decoder = /^utf-?8$/i.test(charset) ? TextDecoder : standardDecoder();
  try {
    return new Decoder(charset, { fatal: true });
  } catch {
    return undefined;
  }
}
