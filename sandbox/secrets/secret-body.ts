/**
 * Inserts secrets into the fields of a form or JSON body. A service may store or transform most of what it gets, and
 * so return it in a form that redaction misses. A secret therefore goes only into the fields that its owner has listed.
 */
import { isUtf8 } from 'node:buffer';
import {
  type CapabilityGrants,
  type Failure,
  isFormType,
  isJsonType,
  type Result,
  refuseUndecodable,
  success,
} from '../../contracts/index.ts';
import type { Destination } from '../egress/egress.ts';
import { PLACEHOLDER, refusePlaceholder } from './placeholders.ts';
import { insertable, unusable, type WrittenHeaders } from './secret-headers.ts';
import type { Secrets } from './secret-store.ts';

type Body = string | Buffer | undefined;

/** A field whose whole value is a placeholder. */
interface SecretField {
  /** The path of a nested JSON field has dots. */
  readonly field: string;
  readonly name: string;
}

type Replace = (field: SecretField) => string;

/** TypeScript's library does not declare these yet. */
const { rawJSON, isRawJSON } = JSON as unknown as {
  readonly rawJSON: (text: string) => object;
  readonly isRawJSON: (value: unknown) => boolean;
};

const WHOLE_PLACEHOLDER = new RegExp(`^${PLACEHOLDER.source}$`);
/** A body without this is not parsed. */
const HINT = /(?:\{|%7B|\\u007B)secret(?:\.|%2E)/i;

function replaced(field: string, value: string, replace: Replace): string {
  const [, name] = WHOLE_PLACEHOLDER.exec(value) ?? [];
  return name === undefined ? value : replace({ field, name });
}

function rewrittenForm(text: string, replace: Replace): string | undefined {
  if (refuseUndecodable(text, 'body')) return undefined;
  const fields = Array.from(new URLSearchParams(text), ([field, value]): [string, string] => [
    field,
    replaced(field, value, replace),
  ]);
  return `${new URLSearchParams(fields)}`;
}

function rewrittenJson(text: string, replace: Replace): string | undefined {
  const walk = (value: unknown, path: readonly string[]): unknown => {
    if (typeof value === 'string') return replaced(path.join('.'), value, replace);
    if (typeof value !== 'object' || value === null || isRawJSON(value)) return value;
    if (Array.isArray(value)) return value.map((item, at) => walk(item, [...path, `${at}`]));
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, walk(item, [...path, key])]),
    );
  };
  // A number keeps its digits, which a double may not hold.
  const keepDigits = (
    _key: string,
    value: unknown,
    context?: { readonly source: string },
  ): unknown => (typeof value === 'number' && context ? rawJSON(context.source) : value);
  try {
    return JSON.stringify(walk(JSON.parse(text, keepDigits), []));
  } catch {
    return undefined;
  }
}

/**
 * Returns undefined unless the body is a valid form or JSON that may have a placeholder. The body is written anew, so
 * that a server cannot read its fields differently from the node.
 */
function rewritten(body: Body, headers: WrittenHeaders, replace: Replace): string | undefined {
  const [, type] =
    Object.entries(headers).findLast(([name]) => name.toLowerCase() === 'content-type') ?? [];
  if (body === undefined || typeof type !== 'string' || !(isFormType(type) || isJsonType(type)))
    return undefined;
  if (typeof body !== 'string' && !isUtf8(body)) return undefined;
  const text = body.toString();
  if (!HINT.test(text)) return undefined;
  return isFormType(type) ? rewrittenForm(text, replace) : rewrittenJson(text, replace);
}

/** Returns the fields that name a secret, and the body without their values. */
function splitBody(
  body: Body,
  headers: WrittenHeaders,
): { fields: readonly SecretField[]; rest: Body } {
  const fields: SecretField[] = [];
  const rest = rewritten(body, headers, (field) => {
    fields.push(field);
    return '';
  });
  return rest === undefined || fields.length === 0 ? { fields: [], rest: body } : { fields, rest };
}

/** Returns the secrets that the fields of a body name. */
export const namesInBody = (body: Body, headers: WrittenHeaders): readonly string[] =>
  splitBody(body, headers).fields.map(({ name }) => name);

/** Fails with HOST_CALL_INVALID if a body has a placeholder that is not the whole value of a field. */
export const refuseStrayPlaceholder = (
  body: Body,
  headers: WrittenHeaders,
  granted: CapabilityGrants['secret'],
): Failure | undefined =>
  refusePlaceholder(
    'the body',
    () => splitBody(body, headers).rest?.toString('latin1') ?? '',
    granted,
  );

/** Returns the body with its secrets inserted. Call `refuseSecrets` first. Fails with SECRET_UNAVAILABLE. */
export function filledBody(
  body: Body,
  headers: WrittenHeaders,
  destination: Destination,
  secrets: Secrets | undefined,
): Result<Body> {
  const values = new Map<string, string>();
  for (const { field, name } of splitBody(body, headers).fields) {
    const value = insertable(name, destination, secrets);
    if (!value.ok) return value;
    const secret = secrets?.find(name);
    if (!secret?.ok || !secret.value.bodyFields?.includes(field))
      return unusable(
        name,
        `it may not be sent in the body's field ${JSON.stringify(field.slice(0, 100))}; its owner can allow that with bodyFields`,
      );
    values.set(name, value.value);
  }
  return success(
    values.size === 0 ? body : rewritten(body, headers, ({ name }) => values.get(name) ?? ''),
  );
}
