import { skeinError } from '../errors/errors.ts';
import type { Json, Result, SkeinError } from '../errors/outcome.ts';
import type { ThrownDetails } from '../errors/thrown-text.ts';
import { jsonWithoutCredentials } from '../text/credentials.ts';
import { canonicalJson } from '../values/canonical-json.ts';

/**
 * Compares a replayed result with the recorded one. A failure's message is rendered again from its
 * details, because the template may have been reworded since the run was recorded.
 */
export function isSameResult(now: Result<Json>, recorded: Result<Json>): boolean {
  if (now.ok) return recorded.ok && canonicalJson(now.value) === canonicalJson(recorded.value);
  if (recorded.ok || recorded.error.code !== now.error.code) return false;
  if (recorded.error.message === now.error.message) return true;
  try {
    return isSameError(now.error, recorded.error);
  } catch {
    // A recording is a file, and its details may not fit the template.
    return false;
  }
}

function isSameError(now: SkeinError, recorded: SkeinError): boolean {
  if (now.code === 'SKILL_THREW' || now.code === 'WORKFLOW_THREW')
    return isSameThrow(now.details as Thrown, recorded.details as Thrown);
  return (
    skeinError(now.code, now.details).message ===
    skeinError(recorded.code, recorded.details).message
  );
}

type Thrown = ThrownDetails & { readonly at?: string };

/** How earlier releases described a thrown value that is not an error, without its content. */
const PLACEHOLDER = /^(threw an object that is no Error|threw a function|it is no Error)$/;

/** Earlier releases recorded no properties, so they count only if the recording has them. */
function isSameThrow(now: Thrown, recorded: Thrown): boolean {
  if (PLACEHOLDER.test(recorded.message)) return now.name === recorded.name;
  // Earlier releases did not redact the message, and the secret itself is not known here.
  const [start = '', ...redacted] = now.message.split('[secret]');
  if (redacted.length > 0 && !recorded.message.includes('[secret]'))
    return now.at === recorded.at && recorded.message.startsWith(start);
  const known = jsonWithoutCredentials(recorded.properties);
  const properties = known === undefined ? undefined : asRecorded(now.properties, known);
  return comparable({ ...now, properties }) === comparable({ ...recorded, properties: known });
}

/** Earlier releases left these properties out. */
const ADDED_PROPERTIES: readonly string[] = ['issues', 'status'];

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns the properties of an error without what the release of a recording could not describe. */
function asRecorded(now: unknown, recorded: unknown): unknown {
  // Release 454d930a took a paging cursor for a credential.
  if (recorded === '[secret]') return recorded;
  if (!isRecord(now) || !isRecord(recorded)) return now;
  // An instance of `Headers` was recorded as its methods.
  if (String(recorded.keys).startsWith('[Function')) return recorded;
  const known = Object.keys(now).filter(
    (key) => key in recorded || !ADDED_PROPERTIES.includes(key),
  );
  return Object.fromEntries(known.map((key) => [key, asRecorded(now[key], recorded[key])]));
}

/** Leaves out what the sandbox adds to a message, which may be reworded too. */
function comparable({ name, message, at, properties = null }: Thrown): string {
  const own =
    name === 'ReferenceError' ? message.replace(/^(\w+ is not defined): .*/s, '$1') : message;
  const isPrimitive = /^(object|undefined|number|bigint|boolean)$/.test(name);
  return canonicalJson([
    name,
    isPrimitive ? own.replace(/^threw /, '') : own,
    at ?? null,
    properties as Json,
  ]);
}
