/**
 * What a change of the HTTP API would break for programs that use it: `/v1` only grows. Compares two OpenAPI documents: what could be sent has to be taken yet,
 * and what was read has to be there yet.
 */

export interface Schema {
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
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>;
}
/** As much of a document as is compared. */
export interface Contract {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components?: { readonly schemas?: Readonly<Record<string, Schema>> };
}

/** `sent` by programs, or `read` by them. */
type Way = 'sent' | 'read';

const LEAST = ['minimum', 'exclusiveMinimum', 'minLength', 'minItems', 'minProperties'] as const;
const MOST = ['maximum', 'exclusiveMaximum', 'maxLength', 'maxItems', 'maxProperties'] as const;

/** A line for each thing that worked before and would not any more. */
export function breaksIn(before: Contract, now: Contract): readonly string[] {
  const breaks = Object.entries(before.paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, old]) => {
      const operation = now.paths[path]?.[method];
      const name = `${method.toUpperCase()} ${path}`;
      if (!operation) return [`${name} is gone`];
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
    if (!twin) return [`${one.in} ${one.name} is not taken any more`];
    const isHarder =
      twin.required && !one.required ? [`${one.in} ${one.name} has to be there`] : [];
    return [...isHarder, ...schemaBreaks(one.schema, twin.schema, 'sent', `${one.in} ${one.name}`)];
  });
  const added = now.filter((one) => one.required && !twinOf(one, before));
  const [body, newBody] = [old, operation].map(({ requestBody }) => requestBody?.content);
  const responses = Object.entries(old.responses).flatMap(([status, { content }]) => {
    const answer = operation.responses[status];
    return answer ? contentBreaks(content, answer.content, 'read') : [`status ${status} is gone`];
  });
  return [
    ...parameters,
    ...added.map((one) => `${one.in} ${one.name} has to be there`),
    ...(newBody && !body ? ['a body has to be there'] : contentBreaks(body, newBody, 'sent')),
    ...responses,
  ];
}

const contentBreaks = (before: Content = {}, now: Content = {}, way: Way): readonly string[] =>
  Object.entries(before).flatMap(([type, { schema }]) => {
    const twin = now[type];
    return twin ? schemaBreaks(schema, twin.schema, way, way) : [`${type} is not ${way} any more`];
  });

/** What fits the narrow one has to fit the wide one. */
export function schemaBreaks(before: Schema, now: Schema, way: Way, at: string): readonly string[] {
  const [narrow, wide] = way === 'sent' ? [before, now] : [now, before];
  if (wide.anyOf || narrow.anyOf) {
    const [some, others] = [narrow, wide].map((schema) => schema.anyOf ?? [schema]) as Schema[][];
    const fits = (one: Schema, other: Schema): boolean =>
      (way === 'sent' ? schemaBreaks(one, other, way, at) : schemaBreaks(other, one, way, at))
        .length === 0;
    const isSame = some?.every((one) => others?.some((other) => fits(one, other)));
    return isSame ? [] : [`${at}: other alternatives`];
  }
  const complaints: string[] = [];
  const complain = (isBroken: boolean, why: string): void => {
    if (isBroken) complaints.push(`${at}: ${why}`);
  };
  complain(
    !isWithin(valuesOf(narrow.type), valuesOf(wide.type)),
    `type ${before.type} is ${now.type}`,
  );
  const words = ({ enum: all, const: one }: Schema) =>
    all ?? (one === undefined ? undefined : [one]);
  complain(!isWithin(words(narrow), words(wide)), 'other words');
  if (way === 'sent') {
    complain(now.pattern !== undefined && now.pattern !== before.pattern, 'another pattern');
    for (const name of [...LEAST, ...MOST]) {
      const [old, bound] = [before, now].map((each) => (each as Record<string, unknown>)[name]);
      const isLeast = (LEAST as readonly string[]).includes(name);
      const isTighter =
        old === undefined || (isLeast ? Number(bound) > Number(old) : Number(bound) < Number(old));
      complain(bound !== undefined && isTighter, `${name} ${old ?? 'none'} is ${bound}`);
    }
  }
  complain(
    !isWithin(wide.required ?? [], narrow.required ?? []),
    way === 'sent' ? 'more has to be there' : 'less is sure to be there',
  );
  const isClosed = now.additionalProperties === false;
  complain(
    way === 'sent' && isClosed && before.additionalProperties !== false,
    'other names are refused',
  );
  for (const [name, schema] of Object.entries(before.properties ?? {})) {
    const twin = now.properties?.[name];
    if (twin) complaints.push(...schemaBreaks(schema, twin, way, `${at}/${name}`));
    else complain(way === 'read' || isClosed, `${name} is gone`);
  }
  const [values, newValues] = [before, now].map(
    (each) => Object.values(each.patternProperties ?? {})[0],
  );
  if (values && newValues) complaints.push(...schemaBreaks(values, newValues, way, `${at}/*`));
  if (before.items && now.items)
    complaints.push(...schemaBreaks(before.items, now.items, way, `${at}[]`));
  complain(way === 'sent' && !before.items && now.items !== undefined, 'only some items are taken');
  return complaints;
}

const valuesOf = (type: Schema['type']): readonly unknown[] | undefined =>
  type === undefined ? undefined : [type].flat();

/** Undefined: all there are. */
const isWithin = (
  some: readonly unknown[] | undefined,
  all: readonly unknown[] | undefined,
): boolean => all === undefined || (some?.every((each) => all.includes(each)) ?? false);
