/**
 * Redacts secrets from a service's response, so that a skill cannot learn a secret from a service
 * that echoes its input. Secrets are matched verbatim and in common encodings, also nested two
 * deep: JSON, percent, HTML, base64, hex and changed case. Escaping leaves letters and digits
 * intact, so text without the longest alphanumeric run of a form is skipped quickly.
 *
 * A service that colludes with the skill can use another encoding. Bind a secret only to hosts that
 * are trusted with it.
 */
import { keepNewest, LIMITS } from '../../contracts/index.ts';
import { awsCredentialsIn } from './secret.ts';
import { wordsIn } from './word-search.ts';

export const REDACTED = '[secret]';

/** A shorter text would match unrelated data. */
const TOKEN_LENGTH_MIN = 8;

export type Redact = (text: string) => string;

interface Form {
  readonly length: number;
  /** The longest alphanumeric run, in lower case. It is empty if the form has none. */
  readonly anchor: string;
  readonly pattern: () => RegExp;
}

/** Returns a function that replaces each of the secret values, in any known encoding, with `[secret]`. */
export function redactor(values: readonly string[]): Redact {
  const forms = values
    .flatMap(withSessionToken)
    .flatMap(formsOf)
    .sort((a, b) => b.length - a.length);
  const anchors = forms.map(({ anchor }) => anchor);
  return (text) => {
    if (forms.length === 0) return text;
    const found = wordsIn(text.toLowerCase(), anchors);
    return forms.reduce(
      (rest, { anchor, pattern }) => (found.has(anchor) ? rest.replace(pattern(), REDACTED) : rest),
      text,
    );
  };
}

/** Of AWS credentials, the session token is sent, and errors about a signature echo it. */
function withSessionToken(value: string): readonly string[] {
  const { sessionToken = '' } = awsCredentialsIn(value) ?? {};
  return sessionToken.length < TOKEN_LENGTH_MIN ? [value] : [value, sessionToken];
}

/** The characters that the encodings add to those of a secret. */
const ENCODING_CHARACTER = /[a-z0-9+/_\\%&#;-]/i;

/** Returns a test for the characters that can be a part of one of the secrets, in any known encoding. */
export function secretCharacters(values: readonly string[]): (character: string) => boolean {
  const own = new Set(values.join(''));
  return (character) => own.size > 0 && (own.has(character) || ENCODING_CHARACTER.test(character));
}

/** Caches the forms of recently used secrets. */
const known = new Map<string, readonly Form[]>();

function formsOf(value: string): readonly Form[] {
  const found = known.get(value);
  if (found) return found;
  const bytes = Buffer.from(value);
  const texts = [value, bytes.toString('hex'), ...base64Forms(bytes)];
  const made = [...new Set(texts)].map(formOf);
  keepNewest(known, value, made, 2 * LIMITS.secrets);
  return made;
}

function formOf(text: string): Form {
  const runs = text.toLowerCase().match(/[a-z0-9]+/g) ?? [''];
  const anchor = runs.reduce((longest, run) => (run.length > longest.length ? run : longest));
  let made: RegExp | undefined;
  return {
    length: text.length,
    anchor,
    pattern: () => {
      made ??= new RegExp([...text].map(characterPattern).join(''), 'gi');
      return made;
    },
  };
}

const NAMES: Readonly<Record<string, string>> = {
  '&': 'amp',
  '<': 'lt',
  '>': 'gt',
  '"': 'quot',
  "'": 'apos',
  ' ': 'nbsp',
};
/** Characters that encodings substitute: base64url, and spaces in form data. */
const SUBSTITUTES: Readonly<Record<string, string>> = { '+': '-', '/': '_', ' ': '+' };

/**
 * Returns a pattern for one character in all its encodings. Every repetition is bounded, because
 * the text is hostile.
 */
function characterPattern(character: string): string {
  if (/[a-z0-9]/i.test(character)) return character;
  const own = encodings(character);
  const substitute = SUBSTITUTES[character];
  return substitute === undefined ? own : `(?:${own}|${encodings(substitute)})`;
}

function encodings(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const hex = code.toString(16).padStart(2, '0');
  const name = NAMES[character] ?? 'none';
  const escaped = `\\\\{0,7}(?:\\x${hex}|u00${hex}|x${hex})`;
  return `(?:${escaped}|%(?:25){0,3}${hex}|&(?:amp;){0,3}(?:#0{0,4}${code}|#x0{0,4}${hex}|${name});)`;
}

/**
 * Base64 output depends on the offset modulo 3, so there are three forms. Edge characters that
 * depend on neighbouring bytes are dropped.
 */
function base64Forms(bytes: Buffer): readonly string[] {
  return [0, 1, 2].map((before) => {
    const padded = Buffer.concat([Buffer.alloc(before), bytes]);
    const text = padded.toString('base64').replace(/=+$/, '');
    const whole = Math.floor((padded.length * 8) / 6);
    return text.slice(Math.ceil((before * 8) / 6), whole);
  });
}
