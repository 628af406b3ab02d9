/**
 * References in a plan: `${input.city}`, `${steps.fetch.body[0].price}`, `${item}`, `${index}`. A
 * string that is exactly one reference becomes the value itself. Inside a longer string, the value
 * is converted to text. Only own properties are read, and no code is evaluated.
 */
import { failure, type Json, LIMITS, type Plan, type Result } from '../../contracts/index.ts';

/** The values that a plan's references can name. */
export interface Scope {
  readonly input: unknown;
  readonly steps: Readonly<Record<string, unknown>>;
  readonly item?: unknown;
  readonly index?: number;
}

export type Resolved =
  | { readonly ok: true; readonly value: Json }
  | { readonly ok: false; readonly reference: string; readonly reason: string };

const WHOLE = /^\$\{([^}]*)\}$/;
const PATH = /^(input|steps|item|index)((?:\.[A-Za-z_$][\w$-]*|\[\d+\]|\["[^"\\]*"\])*)$/;
const PART = /\.([A-Za-z_$][\w$-]*)|\[(\d+)\]|\["([^"\\]*)"\]/g;

class Unresolved extends Error {
  readonly reference: string;
  constructor(reference: string, reason: string) {
    super(reason);
    this.reference = reference;
  }
}

/**
 * Replaces every reference in a template. The size of the result is limited, however often a value
 * is referenced.
 */
export function resolveReferences(template: unknown, scope: Scope): Resolved {
  try {
    return { ok: true, value: replaceIn(template, new Values(scope)) };
  } catch (thrown) {
    if (thrown instanceof Unresolved)
      return { ok: false, reference: thrown.reference, reason: thrown.message };
    throw thrown;
  }
}

/** Returns the output of a run whose steps have finished. Fails with REFERENCE_UNRESOLVED. */
export function outputOf({ steps, output }: Plan, scope: Scope): Result<Json> {
  const last = steps.at(-1)?.id ?? '';
  const value = resolveReferences(output ?? `\${steps["${last}"]}`, scope);
  if (value.ok) return value;
  const { reference, reason } = value;
  return failure('REFERENCE_UNRESOLVED', { step: 'output', reference, reason });
}

/** Returns the expected syntax if a reference is malformed. */
export function referenceProblem(reference: string): string | undefined {
  if (PATH.test(reference)) return undefined;
  return 'input, steps.<id>, item or index, followed by .name or [number]';
}

/** Yields every reference in a template, with the JSON Pointer of the string that contains it. */
export function* referencesIn(
  template: unknown,
  pointer: string,
): Generator<{ readonly reference: string; readonly pointer: string }> {
  if (typeof template === 'string') {
    for (const { reference } of placesIn(template)) yield { reference, pointer };
  } else if (typeof template === 'object' && template !== null) {
    for (const key of Object.keys(template)) {
      const part = (template as Readonly<Record<string, unknown>>)[key];
      // Most parts of a large value contain no reference.
      if (typeof part === 'string' ? part.includes('${') : typeof part === 'object')
        yield* referencesIn(part, `${pointer}/${key}`);
    }
  }
}

/** Returns the step that a reference depends on, if any. */
export const stepOf = (reference: string): string | undefined =>
  /^steps\.([A-Za-z_$][\w$-]*)/.exec(reference)?.[1];

interface Place {
  readonly start: number;
  readonly end: number;
  readonly reference: string;
}

/** Runs in linear time on any text: if no `}` follows, the search ends. */
function* placesIn(text: string): Generator<Place> {
  for (let start = openingIn(text, 0); start >= 0;) {
    const end = text.indexOf('}', start) + 1;
    if (end === 0) return;
    yield { start, end, reference: text.slice(start + 2, end - 1) };
    start = openingIn(text, end);
  }
}

/** Equivalent to `indexOf('${')`, which is ten times slower on a text full of `$`. */
function openingIn(text: string, from: number): number {
  for (let at = from + 1; at < text.length; at++)
    if (text.charCodeAt(at) === 0x7b && text.charCodeAt(at - 1) === 0x24) return at - 1;
  return -1;
}

/**
 * Resolves the references of one template. Each value is looked up and measured once, but counts
 * against the size limit at every use.
 */
class Values {
  readonly #scope: Scope;
  readonly #found = new Map<string, { readonly value: Json; readonly text: string }>();
  #characters = 0;

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  get(reference: string): { readonly value: Json; readonly text: string } {
    let found = this.#found.get(reference);
    if (!found) {
      const value = lookUp(reference, this.#scope);
      found = { value, text: typeof value === 'string' ? value : JSON.stringify(value) };
      this.#found.set(reference, found);
    }
    this.#characters += found.text.length;
    if (this.#characters <= LIMITS.skillInputBytesMax) return found;
    throw new Unresolved(
      reference,
      `the referenced values exceed ${LIMITS.skillInputBytesMax} bytes in total`,
    );
  }
}

function replaceIn(template: unknown, scope: Values): Json {
  if (typeof template === 'string') return replaceText(template, scope);
  if (Array.isArray(template)) return template.map((part) => replaceIn(part, scope));
  if (typeof template !== 'object' || template === null) return (template ?? null) as Json;
  const entries = Object.entries(template).map(
    ([key, part]) => [key, replaceIn(part, scope)] as const,
  );
  return Object.fromEntries(entries);
}

function replaceText(text: string, scope: Values): Json {
  const whole = WHOLE.exec(text);
  if (whole) return scope.get(whole[1] ?? '').value;
  const parts: string[] = [];
  let from = 0;
  for (const { start, end, reference } of placesIn(text)) {
    parts.push(text.slice(from, start), scope.get(reference).text);
    from = end;
  }
  return parts.length === 0 ? text : parts.join('') + text.slice(from);
}

function lookUp(reference: string, scope: Scope): Json {
  const path = PATH.exec(reference);
  if (!path)
    throw new Unresolved(reference, referenceProblem(reference) ?? 'the reference is malformed');
  let value: unknown = scope[path[1] as keyof Scope];
  if (value === undefined) throw new Unresolved(reference, `${path[1]} is not available here`);
  for (const part of (path[2] ?? '').matchAll(PART)) {
    const key = part[1] ?? part[2] ?? part[3] ?? '';
    if (value === null) throw new Unresolved(reference, `${key} cannot be read from null`);
    if (typeof value !== 'object' || !Object.hasOwn(value, key)) {
      throw new Unresolved(reference, `the field ${key} does not exist`);
    }
    value = (value as Record<string, unknown>)[key];
  }
  return value as Json;
}
