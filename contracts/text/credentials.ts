/**
 * Recognizes the credentials that client libraries attach to their errors. This module is bundled into
 * workflows, so it has no imports.
 */

/** What replaces a credential. */
export const REDACTED = '[secret]';

/**
 * Matches the names of properties, headers and parameters that hold credentials. Many APIs also call a
 * paging cursor a token, and code needs that to continue after an error.
 */
export const CREDENTIAL_NAME =
  /authorization|cookie|passw(or)?d|passphrase|secret|(?<!(?:pag(?:e|ing|ination)|next|prev(?:ious)?|continuation|continue|cursor|marker|starting|forward|backward|scroll|skip|delta|sync|resum(?:e|ption)|idempotency|fencing)[_-]?)token$|credentials?$|(api|private|access|account|subscription).?key|^x-.*(key|auth)$|^(auth|pass|pwd|pfx|jwt|_header|rawHeaders)$/i;

/** Elsewhere than in a query, these names mostly stand for something else. */
const PARAMETER_NAME = /^(key|sig)$|signature$/i;
const PARAMETER_LISTS = /^(params|searchParams|query|qs)$/;
/** The members of these hold messages about a field, and not its value. */
const FIELD_ERRORS = /^(field_?)?errors$/i;

/** Returns whether a property holds a credential. `parent` is the name of the object that has it. */
export const isCredential = (name: string, parent = ''): boolean =>
  (CREDENTIAL_NAME.test(name) && !FIELD_ERRORS.test(parent)) ||
  (PARAMETER_LISTS.test(parent) && PARAMETER_NAME.test(name));

const URL_USER = /(:\/\/(?:[^\s:/?#"]*:)?)[^\s/?#"]+@/g;
const PARAMETER = /(?<![\w.%-])([\w.%-]{1,64})=([^\s&;?"']+)/g;
const JSON_MEMBER = /"([\w.-]{1,64})"(\s*:\s*)"(?:[^"\\]|\\.)*("|$)/g;
const HEADER_LINE = /^((?:proxy-)?authorization|(?:set-)?cookie|x-[\w-]{1,64}|api-key): .+/gim;
const SCHEME = /\b(Bearer|Basic) (?![A-Za-z][a-z]*(?![\w+/=-]))[\w.~+/=-]{8,}/g;
const PRIVATE_KEY =
  /-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----[\s\S]*?(-----END [A-Z ]{1,40}-----|$)/g;

/** Replaces the credentials in URLs, connection strings, request bodies and header lines. */
export const withoutCredentials = (text: string): string =>
  text
    .replace(PRIVATE_KEY, REDACTED)
    .replace(URL_USER, `$1${REDACTED}@`)
    .replace(SCHEME, `$1 ${REDACTED}`)
    .replace(HEADER_LINE, (line, name) => (isCredential(name) ? `${name}: ${REDACTED}` : line))
    .replace(JSON_MEMBER, (member, name, colon) =>
      isCredential(name) ? `"${name}"${colon}"${REDACTED}"` : member,
    )
    .replace(PARAMETER, (parameter, name, _, at, whole) =>
      isCredential(name, /[?&]/.test(whole.charAt(at - 1)) ? 'query' : '')
        ? `${name}=${REDACTED}`
        : parameter,
    );

/** Returns whether an item in a list of headers, which is a pair or `{ name, value }`, is a credential. */
export function isCredentialHeader(item: unknown, parent: string): boolean {
  if (!/headers$/i.test(parent) || typeof item !== 'object' || item === null) return false;
  const name: unknown = Reflect.get(item, Array.isArray(item) ? 0 : 'name');
  return typeof name === 'string' && isCredential(name);
}

/** Returns a copy of a JSON value without credentials. */
export function jsonWithoutCredentials(json: unknown, name = '', parent = ''): unknown {
  if (json === null || (typeof json !== 'object' && typeof json !== 'string')) return json;
  if (isCredential(name, parent)) return REDACTED;
  if (typeof json === 'string') return withoutCredentials(json);
  if (Array.isArray(json))
    return json.map((item) =>
      isCredentialHeader(item, name) ? REDACTED : jsonWithoutCredentials(item),
    );
  return Object.fromEntries(
    Object.entries(json).map(([key, member]) => [key, jsonWithoutCredentials(member, key, name)]),
  );
}
