/** Parses the body of a request that may come from any webhook sender or form. */
import { isUtf8 } from 'node:buffer';
import { failure } from '../errors/errors.ts';
import { type Failure, type Json, type Result, success } from '../errors/outcome.ts';
import { LIMITS } from '../limits.ts';
import { parseForm, refuseUndecodable } from './parse-form.ts';
import { jsonArgumentError, parseForeignJson, parseJson } from './parse-json.ts';
import { encodeValue, UnsupportedValueError } from './rich-values.ts';

const JSON_TYPE = /^application\/(?:.+\+)?json$/;
const FORM_TYPE = 'application/x-www-form-urlencoded';
const TEXT_TYPE = /^text\/|[/+]xml$|^$/;

/** A JSON number that would be rounded is refused by `exact`, and becomes a string with `digits`. */
type Numbers = 'exact' | 'digits';

const mediaTypeOf = (contentType: string): string =>
  contentType.toLowerCase().split(';', 1)[0]?.trim() ?? '';

/** Returns whether a content type is that of an HTML form. */
export const isFormType = (contentType = ''): boolean => mediaTypeOf(contentType) === FORM_TYPE;

/** Returns whether a content type is that of JSON. */
export const isJsonType = (contentType: string): boolean =>
  JSON_TYPE.test(mediaTypeOf(contentType));

/** Returns the decoder of the charset that a content type declares, unless that is UTF-8 or unknown. */
function decoderOf(contentType: string): InstanceType<typeof TextDecoder> | undefined {
  const [, charset] = /;\s*charset="?([\w-]+)/i.exec(contentType) ?? [];
  try {
    const decoder = new TextDecoder(charset, { fatal: true });
    return decoder.encoding === 'utf-8' ? undefined : decoder;
  } catch {
    return undefined;
  }
}

/**
 * Converts a body from its declared charset. Many senders declare another charset but send UTF-8, so a body that
 * can be read as UTF-8 is left alone. Text in other bytes is also left alone, and arrives as those bytes.
 */
function inUtf8(bytes: Uint8Array, contentType: string): Uint8Array {
  const decoder = decoderOf(contentType);
  if (!decoder) return bytes;
  const isWide = decoder.encoding.startsWith('utf-16');
  const isText = isUtf8(bytes);
  try {
    if (isFormType(contentType) && isText && !isWide) {
      const form = Buffer.from(bytes).toString();
      if (form.length < bytes.length || /^\s*[{[]/.test(form) || !refuseUndecodable(form, 'body'))
        return bytes;
      const converted = (value: string): string =>
        encodeURIComponent(decoder.decode(formBytes(value)));
      return Buffer.from(form.replace(/[^&=]+/g, converted));
    }
    const type = mediaTypeOf(contentType);
    const isMisread = isText
      ? isWide && bytes.includes(0) && (isJsonType(type) || TEXT_TYPE.test(type))
      : isJsonType(type);
    return isMisread ? Buffer.from(decoder.decode(bytes)) : bytes;
  } catch {
    return bytes;
  }
}

/** Returns the bytes of a name or a value of a form. */
const formBytes = (text: string): Buffer =>
  Buffer.from(
    text
      .replaceAll('+', ' ')
      .replace(/%([\da-f]{2})/gi, (_, hex: string) =>
        String.fromCharCode(Number.parseInt(hex, 16)),
      ),
    'latin1',
  );

/** A body that is not UTF-8 text of a known type stays bytes. Fails with ARGUMENT_INVALID. */
export function parseBody(
  sent: Uint8Array,
  contentType: string | undefined,
  numbers: Numbers,
): Result<unknown> {
  if (sent.length === 0) return success(null);
  const bytes = inUtf8(sent, contentType ?? '');
  const type = mediaTypeOf(contentType ?? '');
  const isJson = isJsonType(type);
  if (!isUtf8(bytes) || !(isJson || type === FORM_TYPE || TEXT_TYPE.test(type)))
    return isJson
      ? failure('ARGUMENT_INVALID', { argument: 'body', found: 'other bytes', expected: 'UTF-8' })
      : success(new Uint8Array(bytes));
  const text = new TextDecoder().decode(bytes);
  // `curl -d` labels JSON as a form, which cannot start with a brace or a bracket.
  if (isJson || (type === FORM_TYPE && /^\s*[{[]/.test(text))) return parseJsonBody(text, numbers);
  return type === FORM_TYPE ? parseForm(text, 'body') : success(text);
}

/** Fails with ARGUMENT_INVALID. */
export function parseJsonBody(text: string, numbers: Numbers): Result<Json> {
  const parsed = numbers === 'digits' ? parseForeignJson(text) : parseJson(text);
  if (!parsed.ok) return failure('ARGUMENT_INVALID', jsonArgumentError('body', parsed.error));
  return refuseTooComplex(parsed.value) ?? parsed;
}

/** Converts a parsed body to the form of `encodeValue`. Fails with ARGUMENT_INVALID. */
export function encodeBody(body: unknown): Result<Json> {
  try {
    return success(encodeValue(body));
  } catch (thrown) {
    if (!(thrown instanceof UnsupportedValueError)) throw thrown;
    const { pointer, found } = thrown;
    return failure('ARGUMENT_INVALID', { argument: `body${pointer}`, found, expected: 'JSON' });
  }
}

/** Nesting depth of one body. Validation recurses once for each level. */
const DEPTH_MAX = 200;

/** Fails with ARGUMENT_INVALID if a body has too many objects and arrays or is nested too deeply. */
export function refuseTooComplex(body: unknown): Failure | undefined {
  const refused = (found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument: 'body', found, expected });
  // The walk is breadth-first, so it does not recurse itself.
  for (let level = [body].filter(isObject), seen = 0, depth = 0; level.length > 0; depth++) {
    seen += level.length;
    if (seen > LIMITS.skillOutputNodes) {
      const found = `more than ${LIMITS.skillOutputNodes} objects and arrays`;
      return refused(found, 'fewer; send bulk data as a string');
    }
    if (depth >= DEPTH_MAX)
      return refused(`more than ${DEPTH_MAX} levels of nesting`, 'fewer levels');
    level = level.flatMap((each) => Object.values(each).filter(isObject));
  }
  return undefined;
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
