/**
 * Checks a value against a JSON Schema that a skill's author wrote. Runs in the host process only: a pattern in the schema
 * can be as hostile as any code, so its time is the host's, and the node's watchdog ends it. Interpreted, never compiled.
 */
import { Check, Errors } from 'typebox/schema';

export interface SchemaFault {
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
}

export type SchemaVerdict =
  | { readonly kind: 'fits' }
  | ({ readonly kind: 'differs' } & SchemaFault)
  | { readonly kind: 'unusable'; readonly reason: string };

export function checkAuthorSchema(schema: unknown, value: unknown): SchemaVerdict {
  try {
    if (Check(schema as never, value)) return { kind: 'fits' };
    return { kind: 'differs', ...firstFault(schema, value) };
  } catch (thrown) {
    const reason = thrown instanceof Error ? thrown.message : 'it cannot be evaluated';
    return { kind: 'unusable', reason: reason.slice(0, 300) };
  }
}

/** The deepest place that differs says most: `/items/3/price` rather than "does not match anyOf" at the top. */
function firstFault(schema: unknown, value: unknown): SchemaFault {
  const [, errors] = Errors(schema as never, value);
  // That a field is unknown is told once more as "schema is false", and explains why another one is missing.
  const telling = errors.filter(({ keyword }) => keyword !== 'boolean');
  const weight = ({ instancePath, keyword }: (typeof errors)[number]): number =>
    levels(instancePath) + (keyword === 'additionalProperties' ? 0.5 : 0);
  const [first] = telling.toSorted((a, b) => weight(b) - weight(a));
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
