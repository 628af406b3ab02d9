/**
 * Validates values against schemas, and describes the first problem and its location in readable
 * words.
 */
import { createRequire } from 'node:module';
import type { Static, TSchema } from 'typebox';
import { DURATION_PATTERN } from '../config/settings.ts';
import { nearest } from '../text/nearest.ts';
import type * as Compiler from './compiler.ts';

/** A validation error: its location, what was found and what was expected. */
export interface Mismatch {
  /** A JSON Pointer (RFC 6901) to the value, or `/` for the root. */
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
}

/** A value that matches its schema, or its first validation error. */
export type Checked<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly mismatch: Mismatch };

interface SchemaError {
  readonly keyword: string;
  /** A JSON Pointer into the schema, prefixed with `#`. */
  readonly schemaPath: string;
  readonly instancePath: string;
  readonly params: Readonly<Record<string, unknown>>;
  readonly message: string;
}

/** The compiler is loaded on first use, because loading it takes longer than most commands run. */
const compile = <S extends TSchema>(schema: S) =>
  (createRequire(import.meta.url)('./compiler.ts') as typeof Compiler).Compile(schema);

/**
 * Creates a validator that compiles its schema once, on first use. It reports unknown fields if the
 * schema forbids them.
 */
export function checker<S extends TSchema>(schema: S): (value: unknown) => Checked<Static<S>> {
  let compiled: ReturnType<typeof compile<S>> | undefined;
  return (value) => {
    compiled ??= compile(schema);
    const validator = compiled;
    if (validator.Check(value)) return { ok: true, value: value as Static<S> };
    const errors = validator.Errors(value)[1] as SchemaError[];
    return { ok: false, mismatch: firstMismatch(errors, value, schema) };
  };
}

/** Creates a type guard for callers that do not need the validation error. */
export function fits<S extends TSchema>(schema: S): (value: unknown) => value is Static<S> {
  let compiled: ReturnType<typeof compile<S>> | undefined;
  return (value): value is Static<S> => {
    compiled ??= compile(schema);
    return compiled.Check(value);
  };
}

/** Picks the deepest error, because an outer one often only says that an inner one exists. */
function firstMismatch(errors: readonly SchemaError[], value: unknown, schema: TSchema): Mismatch {
  const depth = (error: SchemaError) => error.instancePath.split('/').length;
  const plain = errors.filter(
    (error) => error.keyword !== 'boolean' && !isAboutValues(error, schema),
  );
  const [first] = [...plain].sort((a, b) => rank(a) - rank(b) || depth(b) - depth(a));
  if (!first)
    return { pointer: '/', found: preview(value), expected: 'a value that matches the schema' };
  // Describe the whole union, because the first failing alternative says nothing about the others.
  const place = first.schemaPath.replace(/\/anyOf\/\d+$/, '');
  return describe(first, value, valueAt(schema, place));
}

/** An object that takes any field has no unknown ones. Another error says what is wrong with the value. */
function isAboutValues({ keyword, schemaPath }: SchemaError, root: TSchema): boolean {
  return (
    keyword === 'additionalProperties' &&
    typeof valueAt(root, `${schemaPath}/additionalProperties`) === 'object'
  );
}

/**
 * An unknown field may be a misspelling of a missing one. Both explain more than a failed union
 * around them.
 */
const RANKS: Readonly<Record<string, number>> = { additionalProperties: 0, required: 1, anyOf: 3 };
const rank = ({ keyword }: SchemaError): number => RANKS[keyword] ?? 2;

function describe(error: SchemaError, root: unknown, schema: unknown): Mismatch {
  const at = valueAt(root, error.instancePath);
  const pointer = error.instancePath || '/';
  if (error.keyword === 'required') {
    const names = error.params.requiredProperties as readonly string[];
    const list = (word: string): string =>
      `${names.slice(0, -1).join(', ')} ${word} ${names.at(-1)}`;
    return names.length === 1
      ? { pointer, found: `no ${names[0]}`, expected: `the field ${names[0]}` }
      : {
          pointer,
          found: `no ${list('or')} field`,
          expected: `the required fields ${list('and')}`,
        };
  }
  if (error.keyword === 'additionalProperties') {
    const [unknown = ''] = error.params.additionalProperties as readonly string[];
    return {
      pointer: `${error.instancePath}/${unknown}`,
      found: `unknown field ${unknown}`,
      expected: fieldsOf(schema, unknown),
    };
  }
  return { pointer, found: preview(at), expected: expectation(error, schema) };
}

/** Suggests the nearest known field, or lists all of them. */
function fieldsOf(schema: unknown, unknown: string): string {
  const names = Object.keys((schema as { properties?: object } | undefined)?.properties ?? {});
  const near = nearest(unknown, names);
  if (near !== undefined) return near;
  return names.length === 0 ? 'no further fields' : `one of ${names.join(', ')}`;
}

/** A longer pattern is omitted, because the example explains more. */
const PATTERN_SHOWN_MAX = 40;
const DURATION_EXPECTED =
  'a duration such as 500ms, 30s, 90m, 12h or 7d: a whole number from 1 to 999999 and one unit';

function expectation({ keyword, params, message }: SchemaError, schema: unknown): string {
  const { examples, takes } = (schema ?? {}) as {
    readonly examples?: readonly unknown[];
    /** The accepted values in words. */
    readonly takes?: string;
  };
  if (takes !== undefined) return takes;
  if (keyword === 'pattern' && params.pattern === DURATION_PATTERN) return DURATION_EXPECTED;
  if (keyword === 'pattern' && examples) {
    const pattern = String(params.pattern);
    const exactly = pattern.length > PATTERN_SHOWN_MAX ? '' : ` (${pattern})`;
    return `text such as ${examples.join(' or ')}${exactly}`;
  }
  const words = wordsOf(schema);
  if (words.length > 0) return `one of ${words.join(', ')}`;
  const { required } = (schema ?? {}) as { readonly required?: readonly string[] };
  if (keyword === 'type' && params.type === 'object' && required)
    return `an object with ${required.join(', ')}`;
  if (keyword === 'const') return JSON.stringify(params.allowedValue);
  if (keyword === 'enum') return `one of ${JSON.stringify(params.allowedValues)}`;
  return message.replace(/^must be /, '').replace(/^must /, 'a value that must ');
}

/** Returns the choices of a schema that is a union of string constants. */
function wordsOf(schema: unknown): readonly string[] {
  const { anyOf } = (schema ?? {}) as { readonly anyOf?: readonly { readonly const?: unknown }[] };
  const words = anyOf?.map((each) => each.const) ?? [];
  return words.every((each) => typeof each === 'string')
    ? words.map((each) => JSON.stringify(each))
    : [];
}

function valueAt(root: unknown, pointer: string): unknown {
  let at = root;
  for (const part of pointer.split('/').slice(1)) {
    at = (at as Record<string, unknown> | undefined)?.[
      part.replaceAll('~1', '/').replaceAll('~0', '~')
    ];
  }
  return at;
}

/** Formats a value in at most 80 characters for an error message. */
export function preview(value: unknown): string {
  if (value === undefined) return 'nothing';
  let text: string;
  try {
    text = withoutLogin(JSON.stringify(value) ?? typeof value);
  } catch {
    text = typeof value;
  }
  return text.length > 80 ? `${text.slice(0, 77)}...` : text;
}

/** Hides credentials, because a rejected value may be a URL with a password. */
const withoutLogin = (text: string): string =>
  text.slice(0, 1_000).replace(/(?<=:\/\/?)[^\s"/][^\s"]*@/g, '…@');

/** The schema option that forbids unknown fields in an object. */
export const closed = { additionalProperties: false } as const;
