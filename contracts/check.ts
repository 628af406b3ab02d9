/** Checks a value against a schema and says, for a person, what is wrong first and where. */
import { createRequire } from 'node:module';
import type { Static, TSchema } from 'typebox';
import type * as Compiler from './compiler.ts';
import { nearest } from './nearest.ts';

/** What is wrong with a value, where, and what would be right. */
export interface Mismatch {
  /** JSON Pointer (RFC 6901) to the value; `/` for the whole. */
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
}

/** A value that fits its schema, or what is wrong with it first. */
export type Checked<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly mismatch: Mismatch };

interface SchemaError {
  readonly keyword: string;
  /** JSON Pointer within the schema, after a `#`. */
  readonly schemaPath: string;
  readonly instancePath: string;
  readonly params: Readonly<Record<string, unknown>>;
  readonly message: string;
}

/** Loaded with the first value that is checked: it takes longer than most commands have to do. */
const compile = <S extends TSchema>(schema: S) =>
  (createRequire(import.meta.url)('./compiler.ts') as typeof Compiler).Compile(schema);

/** Makes a checker: compiled once, used often. Unknown fields are found when the schema forbids them. */
export function checker<S extends TSchema>(schema: S): (value: unknown) => Checked<Static<S>> {
  let compiled: ReturnType<typeof compile<S>> | undefined;
  return (value) => {
    compiled ??= compile(schema);
    const validator = compiled;
    if (validator.Check(value)) return { ok: true, value: value as Static<S> };
    const errors = validator.Errors(value) as SchemaError[];
    return { ok: false, mismatch: firstMismatch(errors, value, schema) };
  };
}

/** The same for whoever does not have to say what is wrong. */
export function fits<S extends TSchema>(schema: S): (value: unknown) => value is Static<S> {
  let compiled: ReturnType<typeof compile<S>> | undefined;
  return (value): value is Static<S> => {
    compiled ??= compile(schema);
    return compiled.Check(value);
  };
}

/** Of several complaints the deepest is the plainest: an outer one often only says that an inner one exists. */
function firstMismatch(errors: readonly SchemaError[], value: unknown, schema: TSchema): Mismatch {
  const depth = (error: SchemaError) => error.instancePath.split('/').length;
  const plain = errors.filter((error) => error.keyword !== 'boolean');
  const [first] = [...plain].sort((a, b) => rank(a) - rank(b) || depth(b) - depth(a));
  if (!first) return { pointer: '/', found: preview(value), expected: 'a value of the schema' };
  // The first alternative that fails says nothing of the others.
  const place = first.schemaPath.replace(/\/anyOf\/\d+$/, '');
  return describe(first, value, valueAt(schema, place));
}

/** An unknown field may be a misspelt one that is missing; either explains more than the failed alternatives around it. */
const RANKS: Readonly<Record<string, number>> = { additionalProperties: 0, required: 1, anyOf: 3 };
const rank = ({ keyword }: SchemaError): number => RANKS[keyword] ?? 2;

function describe(error: SchemaError, root: unknown, schema: unknown): Mismatch {
  const at = valueAt(root, error.instancePath);
  const pointer = error.instancePath || '/';
  if (error.keyword === 'required') {
    const missing = (error.params.requiredProperties as readonly string[]).join(', ');
    return { pointer, found: `no ${missing}`, expected: `the field ${missing}` };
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

/** The right name for a wrong one, or all there are. */
function fieldsOf(schema: unknown, unknown: string): string {
  const names = Object.keys((schema as { properties?: object } | undefined)?.properties ?? {});
  const near = nearest(unknown, names);
  if (near !== undefined) return near;
  return names.length === 0 ? 'no more fields' : `one of ${names.join(', ')}`;
}

/** Longer ones say nothing to a person who has an example. */
const PATTERN_SHOWN_MAX = 40;

function expectation({ keyword, params, message }: SchemaError, schema: unknown): string {
  const { examples, takes } = (schema ?? {}) as {
    readonly examples?: readonly unknown[];
    /** Of a setting, in words. */
    readonly takes?: string;
  };
  if (takes !== undefined) return takes;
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

/** Of a schema that takes some words alone, as a list or as alternatives. */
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

/** A value in at most 80 characters, for an error message. */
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

/** What is refused is shown, and may be an address with a password. */
const withoutLogin = (text: string): string =>
  text.slice(0, 1_000).replace(/(?<=:\/\/?)[^\s"/][^\s"]*@/g, '…@');

/** Of an object in a schema: it has no fields but those that are named. */
export const closed = { additionalProperties: false } as const;
