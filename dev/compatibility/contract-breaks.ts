/**
 * Compares two OpenAPI documents and finds the changes that would break clients. `/v1` may only
 * grow: every request that was valid must stay valid, and every response field must remain.
 */

export interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly pattern?: string;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: boolean | Schema;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
}
interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
  readonly schema: Schema;
}
type Content = Readonly<Record<string, { readonly schema: Schema }>>;
interface Operation {
  readonly operationId?: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>;
}
/** The part of an OpenAPI document that is compared. */
export interface Contract {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components?: { readonly schemas?: Readonly<Record<string, Schema>> };
}

/** Whether clients send a value or read it. */
type Direction = 'sent' | 'read';

const LOWER_BOUNDS = [
  'minimum',
  'exclusiveMinimum',
  'minLength',
  'minItems',
  'minProperties',
] as const;
const UPPER_BOUNDS = [
  'maximum',
  'exclusiveMaximum',
  'maxLength',
  'maxItems',
  'maxProperties',
] as const;

/** Returns one line for each breaking change. */
export function breaksIn(before: Contract, now: Contract): readonly string[] {
  const breaks = Object.entries(before.paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, old]) => {
      const operation = now.paths[path]?.[method];
      const name = `${method.toUpperCase()} ${path}`;
      if (!operation) return [`${name} was removed`];
      return operationBreaks(old, operation).map((each) => `${name}: ${each}`);
    }),
  );
  const problems = Object.entries(before.components?.schemas ?? {}).flatMap(([name, schema]) =>
    schemaBreaks(schema, now.components?.schemas?.[name] ?? {}, 'read', name),
  );
  return [...breaks, ...problems];
}

function operationBreaks(old: Operation, operation: Operation): readonly string[] {
  const [before, now] = [old, operation].map(({ parameters = [] }) => parameters) as [
    readonly Parameter[],
    readonly Parameter[],
  ];
  const twinOf = (one: Parameter, all: readonly Parameter[]) =>
    all.find((each) => each.name === one.name && each.in === one.in);
  const parameters = before.flatMap((one) => {
    const twin = twinOf(one, now);
    if (!twin) return [`${one.in} ${one.name} is no longer accepted`];
    const isHarder =
      twin.required && !one.required ? [`${one.in} ${one.name} is now required`] : [];
    return [...isHarder, ...schemaBreaks(one.schema, twin.schema, 'sent', `${one.in} ${one.name}`)];
  });
  const added = now.filter((one) => one.required && !twinOf(one, before));
  const [body, newBody] = [old, operation].map(({ requestBody }) => requestBody?.content);
  const responses = Object.entries(old.responses).flatMap(([status, { content }]) => {
    const answer = operation.responses[status];
    return answer
      ? contentBreaks(content, answer.content, 'read')
      : [`status ${status} was removed`];
  });
  // Policies and generated clients refer to an operation by its ID.
  const isRenamed = old.operationId !== operation.operationId;
  return [
    ...(isRenamed ? [`the operation ID was ${old.operationId}`] : []),
    ...parameters,
    ...added.map((one) => `${one.in} ${one.name} is now required`),
    ...(newBody && !body ? ['a body is now required'] : contentBreaks(body, newBody, 'sent')),
    ...responses,
  ];
}

const contentBreaks = (
  before: Content = {},
  now: Content = {},
  way: Direction,
): readonly string[] =>
  Object.entries(before).flatMap(([type, { schema }]) => {
    const twin = now[type];
    return twin ? schemaBreaks(schema, twin.schema, way, way) : [`${type} can no longer be ${way}`];
  });

/**
 * Compares two schemas. A sent value may only be widened, and a read value may only be narrowed.
 */
export function schemaBreaks(
  before: Schema,
  now: Schema,
  way: Direction,
  at: string,
): readonly string[] {
  const [narrow, wide] = way === 'sent' ? [before, now] : [now, before];
  if (wide.anyOf || narrow.anyOf) {
    const [some, others] = [narrow, wide].map((schema) => schema.anyOf ?? [schema]) as Schema[][];
    const fits = (one: Schema, other: Schema): boolean =>
      (way === 'sent' ? schemaBreaks(one, other, way, at) : schemaBreaks(other, one, way, at))
        .length === 0;
    const isSame = some?.every((one) => others?.some((other) => fits(one, other)));
    return isSame ? [] : [`${at}: the alternatives changed`];
  }
  const complaints: string[] = [];
  const complain = (isBroken: boolean, why: string): void => {
    if (isBroken) complaints.push(`${at}: ${why}`);
  };
  complain(
    !isWithin(valuesOf(narrow.type), valuesOf(wide.type)),
    `type changed from ${before.type} to ${now.type}`,
  );
  complain(before.$ref !== now.$ref, `the reference changed from ${before.$ref} to ${now.$ref}`);
  complain(!isWithin(allowedBy(narrow), allowedBy(wide)), 'the allowed values changed');
  if (way === 'sent') {
    const hasNewPattern = now.pattern !== undefined && !isWiderPattern(before.pattern, now.pattern);
    complain(hasNewPattern && !wordsOf(now.pattern), 'the pattern changed');
    for (const name of [...LOWER_BOUNDS, ...UPPER_BOUNDS]) {
      const [old, bound] = [before, now].map((each) => boundOf(each, name));
      const isLeast = (LOWER_BOUNDS as readonly string[]).includes(name);
      const isTighter =
        old === undefined || (isLeast ? Number(bound) > Number(old) : Number(bound) < Number(old));
      complain(
        bound !== undefined && isTighter,
        `${name} changed from ${old ?? 'none'} to ${bound}`,
      );
    }
  }
  complain(
    !isWithin(wide.required ?? [], narrow.required ?? []),
    way === 'sent' ? 'more properties are required' : 'fewer properties are guaranteed',
  );
  const isClosed = now.additionalProperties === false;
  complain(
    way === 'sent' && isClosed && before.additionalProperties !== false,
    'additional properties are rejected',
  );
  for (const [name, schema] of Object.entries(before.properties ?? {})) {
    const twin = now.properties?.[name];
    if (twin) complaints.push(...schemaBreaks(schema, twin, way, `${at}/${name}`));
    else complain(way === 'read' || isClosed, `${name} was removed`);
  }
  const [values, newValues] = [before, now].map(
    (each) => Object.values(each.patternProperties ?? {})[0],
  );
  if (values && newValues) complaints.push(...schemaBreaks(values, newValues, way, `${at}/*`));
  if (before.items && now.items)
    complaints.push(...schemaBreaks(before.items, now.items, way, `${at}[]`));
  complain(
    way === 'sent' && !before.items && now.items !== undefined,
    'the items are now restricted',
  );
  return complaints;
}

/** Returns the words of a pattern such as `^(auto|none)$`, which matches nothing else. */
const wordsOf = (pattern = ''): readonly string[] | undefined =>
  /^\^\(([\w|]+)\)\$$/.exec(pattern)?.[1]?.split('|');

const CHARACTER_CLASS = /(?<!\\)\[(?:\\.|[^\]\\])*\]/g;

/** Holds for an equal pattern, and for one that only has more characters in its classes. */
function isWiderPattern(before = '', now = ''): boolean {
  if (before === now) return true;
  const [skeleton, other] = [before, now].map((each) => each.replace(CHARACTER_CLASS, '[]'));
  // A wider class in a negative lookaround accepts less.
  if (skeleton !== other || /\(\?<?!/.test(now)) return false;
  const characters = Array.from({ length: 0x10000 }, (_, code) => String.fromCharCode(code));
  const classes = (now.match(CHARACTER_CLASS) ?? []).map((text) => new RegExp(text, 'u'));
  return (before.match(CHARACTER_CLASS) ?? []).every((text, at) => {
    const old = new RegExp(text, 'u');
    return characters.every((each) => !old.test(each) || classes[at]?.test(each));
  });
}

/** Returns undefined unless the schema lists its values. */
const allowedBy = (schema: Schema): readonly unknown[] | undefined =>
  schema.enum ?? (schema.const === undefined ? wordsOf(schema.pattern) : [schema.const]);

/** A numeric constant is its own minimum and maximum. */
function boundOf(schema: Schema, name: string): unknown {
  const isOwnBound = typeof schema.const === 'number' && (name === 'minimum' || name === 'maximum');
  return isOwnBound ? schema.const : (schema as Record<string, unknown>)[name];
}

const valuesOf = (type: Schema['type']): readonly unknown[] | undefined =>
  type === undefined ? undefined : [type].flat();

/** Returns whether `some` is a subset of `all`. An undefined list stands for every value. */
const isWithin = (
  some: readonly unknown[] | undefined,
  all: readonly unknown[] | undefined,
): boolean => all === undefined || (some?.every((each) => all.includes(each)) ?? false);
