/**
 * Generates TypeScript types from a manifest's JSON Schemas. Unsupported keywords become `unknown`,
 * so a type is never narrower than its schema. The exception is additional properties, which an
 * author has to declare explicitly.
 */
type Schema = Readonly<Record<string, unknown>>;

export interface SchemaTypes {
  /** The type of the root schema. */
  readonly type: string;
  /** Declarations for the `$defs` that are referenced. */
  readonly declarations: readonly string[];
}

const DEPTH_MAX = 32;

/** Lets a caller render more of a schema than its standard keywords give. */
export interface SchemaExtras {
  /** Returns the type of a schema that JSON Schema cannot express. */
  readonly typeOf?: (schema: Schema) => string | undefined;
  /** Whether the comment of a field shows its default. */
  readonly showsDefaults?: boolean;
}

/** `prefix` keeps the names of declarations distinct, for example `Input` or `Output`. */
export function typesOfSchema(
  schema: unknown,
  prefix: string,
  extras: SchemaExtras = {},
): SchemaTypes {
  const writer = new SchemaWriter(schema, prefix, extras);
  const type = writer.write(schema, 0);
  return { type, declarations: writer.declarations() };
}

class SchemaWriter {
  readonly #root: unknown;
  readonly #prefix: string;
  readonly #extras: SchemaExtras;
  readonly #named = new Map<string, string>();
  readonly #bodies = new Map<string, string>();

  constructor(root: unknown, prefix: string, extras: SchemaExtras) {
    this.#root = root;
    this.#prefix = prefix;
    this.#extras = extras;
  }

  declarations(): readonly string[] {
    return [...this.#bodies].map(([name, body]) => `export type ${name} = ${body};`);
  }

  write(schema: unknown, depth: number): string {
    if (schema === false) return 'never';
    if (!isObject(schema) || depth > DEPTH_MAX) return 'unknown';
    const own = this.#extras.typeOf?.(schema);
    if (own !== undefined) return own;
    const parts = [
      ...this.#reference(schema, depth),
      ...values(schema),
      ...this.#alternatives(schema, depth),
      ...list(schema.allOf).map((each) => this.write(each, depth + 1)),
    ].filter((part) => part !== 'unknown');
    const [only] = parts;
    if (only !== undefined && parts.length === 1) return only;
    if (parts.length > 0) return parts.map(inBrackets).join(' & ');
    return this.#byType(schema, depth);
  }

  #reference({ $ref: ref }: Schema, depth: number): string[] {
    if (typeof ref !== 'string') return [];
    const [, key = ''] = /^#\/(?:\$defs|definitions)\/([^/]+)$/.exec(ref) ?? [];
    const known = this.#named.get(ref);
    if (known !== undefined) return [known];
    const target = isObject(this.#root)
      ? Object.entries({ ...asObject(this.#root.definitions), ...asObject(this.#root.$defs) }).find(
          ([name]) => name === key,
        )?.[1]
      : undefined;
    if (target === undefined) return ['unknown'];
    const name = this.#newName(key);
    this.#named.set(ref, name);
    this.#bodies.set(name, 'unknown');
    this.#bodies.set(name, this.write(target, depth + 1));
    return [name];
  }

  #newName(key: string): string {
    const base = `${this.#prefix}${key.replace(/\W+/g, '_').replace(/^./, (c) => c.toUpperCase())}`;
    let name = base;
    for (let at = 2; this.#bodies.has(name); at++) name = `${base}${at}`;
    return name;
  }

  #alternatives(schema: Schema, depth: number): string[] {
    const all = [...list(schema.anyOf), ...list(schema.oneOf)];
    if (all.length === 0) return [];
    const base = schema.properties === undefined ? [] : [this.#byType(schema, depth)];
    return [...base, union(all.map((each) => this.write(each, depth + 1)))];
  }

  #byType(schema: Schema, depth: number): string {
    const types = typeof schema.type === 'string' ? [schema.type] : list(schema.type);
    if (types.length > 0) return union(types.map((type) => this.#ofType(type, schema, depth)));
    if (schema.properties !== undefined) return this.#object(schema, depth);
    if (schema.items !== undefined || schema.prefixItems !== undefined)
      return this.#array(schema, depth);
    return 'unknown';
  }

  #ofType(type: unknown, schema: Schema, depth: number): string {
    switch (type) {
      case 'string':
      case 'boolean':
      case 'null':
        return type;
      case 'number':
      case 'integer':
        return 'number';
      case 'array':
        return this.#array(schema, depth);
      case 'object':
        return this.#object(schema, depth);
      default:
        return 'unknown';
    }
  }

  #array({ items, prefixItems, minItems }: Schema, depth: number): string {
    const needed = typeof minItems === 'number' ? minItems : 0;
    const first = list(prefixItems).map(
      (each, at) => `${inBrackets(this.write(each, depth + 1))}${at < needed ? '' : '?'}`,
    );
    const rest = items === undefined ? 'unknown' : this.write(items, depth + 1);
    if (first.length === 0) return `${inBrackets(rest)}[]`;
    return rest === 'never'
      ? `[${first.join(', ')}]`
      : `[${first.join(', ')}, ...${inBrackets(rest)}[]]`;
  }

  #object(schema: Schema, depth: number): string {
    const { properties, required } = schema;
    const fields = Object.entries(asObject(properties));
    const needed = new Set(list(required));
    const pad = '  '.repeat(depth + 1);
    const lines = fields.map(([name, field]) => {
      const optional = needed.has(name) ? '' : '?';
      const type = this.write(field, depth + 1);
      return `${noteOf(asObject(field), pad, this.#extras)}${pad}${keyOf(name)}${optional}: ${type};`;
    });
    const open = this.#openFields(schema, fields.length, depth);
    if (open !== undefined) lines.push(`${pad}[name: string]: ${open};`);
    return lines.length === 0
      ? 'Record<string, never>'
      : `{\n${lines.join('\n')}\n${'  '.repeat(depth)}}`;
  }

  /**
   * Returns the type of the index signature. Next to named fields it must be `unknown`, or they
   * would not satisfy it.
   */
  #openFields(
    { additionalProperties: additional, patternProperties }: Schema,
    named: number,
    depth: number,
  ): string | undefined {
    const byPattern = Object.values(asObject(patternProperties));
    if (additional === false && byPattern.length === 0) return undefined;
    if (named > 0)
      return additional === undefined && byPattern.length === 0 ? undefined : 'unknown';
    // Types cannot express name patterns, so a field may have any of the patterns' types.
    const rest = additional === false ? [] : [additional];
    return union(
      [...byPattern, ...rest].map((each) =>
        isObject(each) ? this.write(each, depth + 1) : 'unknown',
      ),
    );
  }
}

const values = (schema: Schema): string[] => {
  if (schema.const !== undefined) return [literal(schema.const)];
  const all = list(schema.enum);
  return all.length > 0 ? [union(all.map(literal))] : [];
};

/** Object and array constants are rare, and become `unknown`. */
const literal = (value: unknown): string =>
  typeof value === 'object' && value !== null ? 'unknown' : JSON.stringify(value);

const union = (types: readonly string[]): string => {
  const all = [...new Set(types.flatMap((type) => (type === 'never' ? [] : [type])))];
  if (all.includes('unknown')) return 'unknown';
  const [only = 'never'] = all;
  return all.length < 2 ? only : all.map(inBrackets).join(' | ');
};

/** Parenthesises a type where needed for use in a union, intersection or array. */
function inBrackets(type: string): string {
  const isOne = /^[\w.]+(\[\])*$/.test(type) || /^"[^"]*"$/.test(type) || isOneGroup(type);
  return isOne ? type : `(${type})`;
}

/** Whether one pair of brackets encloses the whole type, ignoring trailing `[]`. */
function isOneGroup(type: string): boolean {
  let depth = 0;
  const end = type.replace(/(\[\])+$/, '');
  for (let at = 0; at < end.length; at++) {
    const character = end[at] ?? '';
    if ('{(['.includes(character)) depth++;
    else if ('})]'.includes(character)) depth--;
    if (depth === 0) return at === end.length - 1 && at > 0;
  }
  return false;
}

const keyOf = (name: string): string =>
  /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name);

/** Renders the description as a doc comment, so that editors show it. */
function noteOf(schema: Schema, pad: string, { showsDefaults }: SchemaExtras): string {
  const hasDefault = showsDefaults && schema.default !== undefined;
  const note = [schema.description, hasDefault && `@default ${JSON.stringify(schema.default)}`]
    .filter((part) => typeof part === 'string' && part !== '')
    .join(' ');
  if (note === '') return '';
  return `${pad}/** ${note.replaceAll('*/', '*\\/').replace(/\s+/g, ' ')} */\n`;
}

const isObject = (value: unknown): value is Schema =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const asObject = (value: unknown): Schema => (isObject(value) ? value : {});
const list = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
