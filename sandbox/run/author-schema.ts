/**
 * Validates a value against a JSON Schema written by a skill's author. This runs only in the host
 * process, where the node's watchdog can kill it, because a pattern in a schema can be as hostile
 * as code. Schemas are interpreted, never compiled.
 *
 * A replay recomputes `found` and `expected` and compares them with the event history, so their
 * wording must not change.
 */
import { Check, Errors } from 'typebox/schema';

export interface SchemaMismatch {
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
}

export type SchemaVerdict =
  | { readonly kind: 'fits' }
  | ({ readonly kind: 'differs' } & SchemaMismatch)
  | { readonly kind: 'unusable'; readonly reason: string };

export function checkAuthorSchema(schema: unknown, value: unknown): SchemaVerdict {
  // Many hosts never need the validator, which their bundle then does not compile.
  if (schema === true) return { kind: 'fits' };
  try {
    if (Check(schema as never, value)) return { kind: 'fits' };
    return { kind: 'differs', ...firstMismatch(schema, value) };
  } catch (thrown) {
    const reason = thrown instanceof Error ? thrown.message : 'it cannot be evaluated';
    return { kind: 'unusable', reason: reason.slice(0, 300) };
  }
}

/**
 * Reports the deepest mismatch: `/items/3/price` is more useful than "does not match anyOf" at the
 * root.
 */
function firstMismatch(schema: unknown, value: unknown): SchemaMismatch {
  const [, errors] = Errors(schema as never, value);
  // An unknown field is reported a second time as "schema is false". It ranks first because it
  // often explains a missing field.
  const relevant = errors.filter(({ keyword }) => keyword !== 'boolean');
  const weight = ({ instancePath, keyword }: (typeof errors)[number]): number =>
    levels(instancePath) + (keyword === 'additionalProperties' ? 0.5 : 0);
  const [first] = relevant.toSorted((a, b) => weight(b) - weight(a));
  if (!first) return { pointer: '', found: describeAt(value, ''), expected: 'another value' };
  const pointer = first.instancePath.slice(0, 200);
  const { additionalProperties: [unknown] = [], requiredProperties: [missing] = [] } =
    first.params as Readonly<Record<string, readonly string[]>>;
  if (unknown !== undefined) {
    const { properties } = Object(valueAt(schema, first.schemaPath)) as { properties?: object };
    const expected = `one of ${Object.keys(properties ?? {}).join(', ')}`.slice(0, 300);
    return { pointer, found: `the unknown field ${unknown.slice(0, 100)}`, expected };
  }
  if (missing !== undefined)
    return {
      pointer,
      found: `no ${missing}`.slice(0, 100),
      expected: `the field ${missing}`.slice(0, 300),
    };
  const expected = first.message
    .replace(/^must be /, '')
    .replace(/^must /, 'a value that must ')
    .slice(0, 300);
  return { pointer, found: describeAt(value, first.instancePath), expected };
}

const levels = (pointer: string): number => pointer.split('/').length;

function valueAt(root: unknown, pointer: string): unknown {
  let here = root;
  for (const part of pointer.split('/').slice(1)) {
    const key = part.replaceAll('~1', '/').replaceAll('~0', '~');
    here = typeof here === 'object' && here !== null ? Reflect.get(here, key) : undefined;
  }
  return here;
}

function describeAt(root: unknown, pointer: string): string {
  const here = valueAt(root, pointer);
  if (here === null || here === undefined) return 'nothing';
  if (Array.isArray(here)) return `a list of ${here.length}`;
  if (typeof here === 'object') return 'an object';
  return `${JSON.stringify(here)}`.slice(0, 100);
}
