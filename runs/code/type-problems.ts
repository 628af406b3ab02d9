/**
 * Decides which of the compiler's diagnostics are mistakes. TypeScript rejects much correct JavaScript,
 * such as `const o = {}; o.a = 1`. The code is therefore checked against several types of `tools`, and
 * the differences show what a diagnostic is about. In case of doubt the code passes, because each
 * tool validates its input anyway.
 */
import type { CodeProblem } from '../../contracts/index.ts';

/** The types of `tools`, from the strictest to the loosest. */
export const VARIANTS = {
  exact: 'typeof tools',
  /** A variable has the type `string` or `number[]` even if its value fits an enum or a tuple. */
  wide: '{ [N in keyof $exact]: $exact[N] extends (...all: infer A) => infer R ? (...all: { [I in keyof A]: $Widened<A[I]> }) => R : never }',
  results: '{ [N in keyof $exact]: (...all: any[]) => ReturnType<$exact[N]> }',
  untyped: 'any',
} as const;
export type Variant = keyof typeof VARIANTS;

/** Declares each variant as the type `$NAME`. */
export const VARIANT_TYPES = [
  `type $Widened<T> = 0 extends 1 & T ? any
  : T extends string ? string : T extends number ? number : T extends boolean ? boolean
  : T extends Date ? T
  : T extends readonly (infer Item)[] ? readonly $Widened<Item>[]
  : { [Key in keyof T]: $Widened<T[Key]> };`,
  ...Object.entries(VARIANTS).map(([name, type]) => `type $${name} = ${type};`),
].join('\n');

/** An error of the compiler. Its position counts from 1, in the submitted code. */
export interface Diagnostic {
  readonly variant: Variant;
  readonly line: number;
  readonly column: number;
  readonly code: number;
  /** The message, followed by ever more specific reasons. */
  readonly reasons: readonly string[];
}

const PROBLEMS_MAX = 10;
const MESSAGE_LENGTH_MAX = 1_000;
/** Only this much of a line is read on each side of a diagnostic, since a line may have 1 MiB. */
const CONTEXT_LENGTH = 200;

/** The codes below this one are syntax errors, after which the compiler checks no types. */
const SYNTAX_CODES_END = 1200;
const DUPLICATE_PROPERTY = 1117;
const SPREAD_ARGUMENT = 2556;
/** A variable is used before its declaration, or a constant is assigned. Both always throw. */
const ALWAYS_THROWS: ReadonlySet<number> = new Set([2448, 2588]);

const UNKNOWN_NAME =
  /^(?:Cannot find name|No value exists in scope for the shorthand property) '(.+?)'/;
const UNKNOWN_FIELD = /^Property '(.+?)' does not exist on type '(.+?)'\.(?: Did you mean .*)?$/;
const NOT_ITERABLE = /^Type '(.+?)' must have a '\[Symbol\.iterator\]\(\)' method/;
const COMPARED_PROMISE = /^(?:Operator|This comparison) .*'Promise</;
const MISMATCH = /^(?:Argument of type|Type) '(.+?)' is not assignable to /;
const MISSING_FIELDS =
  /Property '(.+?)' is missing in type|is missing the following properties from type '.+': (.+)|has no properties in common/;
const EXCESS_FIELD = /^Object literal may only specify known properties/;
const LITERAL_TYPE = /^(?:["[\d-]|true$|false$)/;
/** The compiler infers these types where it has lost track of a value. */
const VAGUE_TYPE = /^(?:unknown|never|object|\{\}|\{ \[\w+: string\]: .*)(?:\[\])*$/;

const NAME = /[\p{ID_Continue}$]+/gu;
const TESTED_NAME = /\btypeof[ (]+([\w$]+)/g;
const ASSIGNED_FIELD = /(?:\.([\p{ID_Continue}$]+)|['"]([^'"\n]{1,64})['"]\]) *[?|&]{0,2}=(?!=)/gu;
const ASSIGNS_ANY_FIELD = /\] *[?|&]{0,2}=(?!=)|\bObject\.assign\(/;
const ASSIGNED_VARIABLE = /^([\w$]+) *\+?=(?!=)/;

const NO_IMPORTS = 'The code has no imports, and reaches the outside only through its tools.';

/** Returns the first mistakes among the diagnostics of all variants, in the order of the source. */
export function problemsAmong(
  diagnostics: readonly Diagnostic[],
  source: string,
  declarations: string,
): readonly CodeProblem[] {
  const judge = new Judge(diagnostics, source, declarations);
  return [...Map.groupBy(diagnostics, ({ line, column }) => `${line}:${column}`).values()]
    .flatMap((here) => judge.mistakeAmong(here) ?? [])
    .sort((one, other) => one.line - other.line || one.column - other.column)
    .slice(0, PROBLEMS_MAX)
    .map((each) => ({ message: messageOf(each), line: each.line, column: each.column }));
}

function messageOf({ code, reasons }: Diagnostic): string {
  const text = reasons.join(' ');
  const [, name] = UNKNOWN_NAME.exec(text) ?? [];
  // The compiler's advice, to install types or to change its options, is of no use to the code's author.
  if (name !== undefined && (name === 'import' || text.includes('Do you need to')))
    return `There is no global '${name}'. ${NO_IMPORTS}`;
  const isPromise = / (?:on type|Type) 'Promise</.test(` ${reasons[0]}`);
  const advice = isPromise ? ' Is an `await` missing?' : '';
  return `TS${code}: ${text}`.slice(0, MESSAGE_LENGTH_MAX) + advice;
}

class Judge {
  readonly #lines: readonly string[];
  readonly #declaredNames: ReadonlySet<string>;
  /** `typeof name` does not throw, and guards the other uses of a name that may not exist. */
  readonly #testedNames: ReadonlySet<string>;
  readonly #assignedFields: ReadonlySet<string>;
  readonly #assignsAnyField: boolean;
  /** The compiler keeps the first type of a variable, which is wrong after it gets another. */
  readonly #retypedVariables: ReadonlySet<string>;

  constructor(diagnostics: readonly Diagnostic[], source: string, declarations: string) {
    const namesBy = (pattern: RegExp) =>
      new Set([...source.matchAll(pattern)].map(([, name, quoted = '']) => name ?? quoted));
    this.#lines = source.split(/\r\n|[\n\r\u2028\u2029]/);
    this.#declaredNames = new Set(declarations.match(NAME));
    this.#testedNames = namesBy(TESTED_NAME);
    this.#assignedFields = namesBy(ASSIGNED_FIELD);
    this.#assignsAnyField = ASSIGNS_ANY_FIELD.test(source);
    this.#retypedVariables = new Set(
      diagnostics
        .filter(({ variant }) => variant === 'results')
        .flatMap((each) => ASSIGNED_VARIABLE.exec(this.#around(each).after)?.[1] ?? []),
    );
  }

  /** Takes the diagnostics at one position, and returns the one to report, if any. */
  mistakeAmong(here: readonly Diagnostic[]): Diagnostic | undefined {
    const { exact, wide, results, untyped } = Object.groupBy(here, ({ variant }) => variant);
    const certain = exact?.find((each) => this.#isCertain(each));
    if (certain) return certain;
    const [shown] = exact ?? wide ?? [];
    if (!shown) return undefined;
    if (this.#involvesRetyped(shown) && !EXCESS_FIELD.test(shown.reasons.at(-1) ?? ''))
      return undefined;
    if (results) return exact?.find((each) => this.#misusesResult(each, untyped !== undefined));
    if (!this.#isWrongInput(wide?.[0] ?? shown)) return undefined;
    return wide || isWrongLiteral(shown) ? shown : undefined;
  }

  /** Whether it is a mistake whatever the types of the values are. */
  #isCertain(diagnostic: Diagnostic): boolean {
    const { code, reasons } = diagnostic;
    const [message = ''] = reasons;
    if (code < SYNTAX_CODES_END) return code !== DUPLICATE_PROPERTY;
    const [, name] = UNKNOWN_NAME.exec(message) ?? [];
    if (name !== undefined) return !this.#testedNames.has(name);
    const isOfTools = /(?<![\w$.])tools\??\.$/.test(this.#around(diagnostic).before);
    return ALWAYS_THROWS.has(code) || (isOfTools && UNKNOWN_FIELD.test(message));
  }

  /** `isOwn` says that the compiler also objects when it knows nothing about the tools. */
  #misusesResult({ reasons }: Diagnostic, isOwn: boolean): boolean {
    const [message = ''] = reasons;
    const [, field, owner] = UNKNOWN_FIELD.exec(message) ?? [];
    const type = owner ?? NOT_ITERABLE.exec(message)?.[1];
    if (type === undefined) return COMPARED_PROMISE.test(message);
    if (field !== undefined && this.#assignedFields.has(field)) return false;
    if (type.startsWith('Promise<') && !isUnion(type)) return true;
    if (isOwn || VAGUE_TYPE.test(type)) return false;
    if (field === undefined) return !isUnion(type);
    // An older compiler does not know the newest methods.
    if (type.endsWith('[]') && field in []) return false;
    // JavaScript may read a field that only some members of a union have.
    if (reasons.length === 1) return true;
    return !(this.#declaredNames.has(field) || type.includes(` ${field}`) || field in Object(''));
  }

  #isWrongInput(diagnostic: Diagnostic): boolean {
    const { code, reasons } = diagnostic;
    if (code === SPREAD_ARGUMENT) return false;
    const given = reasons.flatMap((reason) => MISMATCH.exec(reason)?.[1] ?? []);
    if (given.some(isUnion)) return false;
    const reason = reasons.at(-1) ?? '';
    const missing = MISSING_FIELDS.exec(reason);
    if (!missing) return !VAGUE_TYPE.test(given.at(-1) ?? '');
    // A literal has all its fields, whereas a variable may get them after its declaration.
    if (/^\{(?!.*\.\.\.)/.test(this.#around(diagnostic).after)) return true;
    if (this.#assignsAnyField || /\{ \[\w+: string\]: /.test(reason)) return false;
    const fields = (missing[1] ?? missing[2])?.split(', ');
    if (!fields) return this.#assignedFields.size === 0;
    return !fields.some((field) => this.#assignedFields.has(field));
  }

  #involvesRetyped(diagnostic: Diagnostic): boolean {
    const { before, after } = this.#around(diagnostic);
    const statement = `${before.split(';').at(-1)}${after.split(';')[0]}`;
    return statement.match(NAME)?.some((name) => this.#retypedVariables.has(name)) ?? false;
  }

  #around({ line, column }: Diagnostic): { before: string; after: string } {
    const [text = '', at] = [this.#lines[line - 1], column - 1];
    const before = text.slice(Math.max(0, at - CONTEXT_LENGTH), at);
    return { before, after: text.slice(at, at + CONTEXT_LENGTH) };
  }
}

/** Whether the value that does not fit is written out, so that its type has not been widened. */
function isWrongLiteral({ reasons }: Diagnostic): boolean {
  const given = reasons.flatMap((reason) => MISMATCH.exec(reason)?.[1] ?? []);
  return EXCESS_FIELD.test(reasons.at(-1) ?? '') || LITERAL_TYPE.test(given.at(-1) ?? '');
}

/** Whether a type has alternatives at its top level. */
function isUnion(type: string): boolean {
  let depth = 0;
  for (const [token] of type.matchAll(/"(?:\\.|[^"\\])*"|=>|[{(<[\]>)}|]/g)) {
    if (token === '|' && depth === 0) return true;
    if ('{(<['.includes(token)) depth++;
    else if ('})>]'.includes(token)) depth--;
  }
  return false;
}
