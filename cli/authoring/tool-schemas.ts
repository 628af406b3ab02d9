/**
 * Adapts the schemas of an MCP tool to a skill. They only become less strict, which is safe because
 * the server checks its own.
 */
import { mapSubschemas, type SchemaObject } from '../../contracts/index.ts';

type Change = (schema: SchemaObject) => SchemaObject;

/** Returns the input schema of a tool's skill. */
export const skillInputSchema = (schema: object | undefined): SchemaObject =>
  loosen(asRoot(schema), withoutInvalidPatterns);

/** Returns the output schema of a tool's skill. */
export function skillOutputSchema(schema: object | undefined): SchemaObject {
  // Any other output is wrapped in an object, which its schema does not describe.
  const described = Object(schema).type === 'object' ? schema : {};
  return loosen(asRoot(described), (each) => withLongNumbers(withoutInvalidPatterns(each)));
}

const asRoot = (schema: object | undefined): SchemaObject =>
  without({ type: 'object', ...schema }, ['$schema']);

const without = (schema: SchemaObject, keywords: readonly string[]): SchemaObject =>
  Object.fromEntries(Object.entries(schema).filter(([keyword]) => !keywords.includes(keyword)));

/** A manifest may not be nested this deeply, so the limit only protects the stack. */
const DEPTH_MAX = 128;

const everywhere = (schema: SchemaObject, change: Change, depth = 0): SchemaObject =>
  depth > DEPTH_MAX
    ? schema
    : change(mapSubschemas(schema, (each) => everywhere(each, change, depth + 1)));

function loosen(schema: SchemaObject, change: Change): SchemaObject {
  let isChanged = false;
  const loosened = everywhere(schema, (each) => {
    const changed = change(each);
    isChanged ||= changed !== each;
    return changed;
  });
  return isChanged ? everywhere(loosened, withoutExclusions) : schema;
}

/** These keywords can refuse a valid value once a subschema accepts more than it did. */
function withoutExclusions(schema: SchemaObject): SchemaObject {
  const rest = without(schema, [
    ...['oneOf', 'not', 'if', 'then', 'else', 'maxContains'],
    ...['unevaluatedItems', 'unevaluatedProperties'],
  ]);
  return schema.oneOf === undefined ? rest : { anyOf: schema.oneOf, ...rest };
}

/** Skein compiles patterns with the `u` flag, which refuses much that other languages accept. */
function isValidPattern(pattern: unknown): boolean {
  try {
    return new RegExp(String(pattern), 'u').unicode;
  } catch {
    return false;
  }
}

function withoutInvalidPatterns(schema: SchemaObject): SchemaObject {
  const { pattern = '', patternProperties } = schema;
  const dropped = [
    ...(isValidPattern(pattern) ? [] : ['pattern']),
    // The properties that the patterns matched would otherwise count as additional ones.
    ...(Object.keys(Object(patternProperties)).every(isValidPattern)
      ? []
      : ['patternProperties', 'additionalProperties']),
  ];
  return dropped.length === 0 ? schema : without(schema, dropped);
}

const NUMBER_AS_TEXT = '^-?[0-9][0-9.eE+-]*$';

const isUnsafeInteger = (value: unknown): boolean =>
  Number.isInteger(value) && !Number.isSafeInteger(value);

/** A number that JavaScript would round reaches the skill's output as a string of its digits. */
function withLongNumbers(schema: SchemaObject): SchemaObject {
  const values = 'const' in schema ? [schema.const] : schema.enum;
  if (Array.isArray(values))
    return values.some(isUnsafeInteger)
      ? withLongNumbers(without(schema, ['const', 'enum']))
      : schema;
  const types = [schema.type].flat();
  const isSmall =
    schema.format === 'int32' ||
    (Number.isSafeInteger(schema.minimum ?? schema.exclusiveMinimum) &&
      Number.isSafeInteger(schema.maximum ?? schema.exclusiveMaximum));
  const mayBeLong = types.includes('number') || (types.includes('integer') && !isSmall);
  if (!mayBeLong || types.includes('string')) return schema;
  return { ...schema, type: [...types, 'string'], pattern: NUMBER_AS_TEXT };
}
