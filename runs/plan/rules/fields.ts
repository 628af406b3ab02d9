/** Reads the simple parts of a JSON Schema. An author's regular expressions are never evaluated. */

export interface Field {
  readonly name: string;
  readonly isRequired: boolean;
  readonly schema: unknown;
}

/** Returns the fields that a schema of an object declares, in their order. */
export function fieldsOf(schema: unknown): readonly Field[] {
  const { properties, required } = Object(schema);
  return Object.entries(Object(properties)).map(([name, own]) => ({
    name,
    isRequired: Array.isArray(required) && required.includes(name),
    schema: own,
  }));
}

/** Returns whether a schema accepts only a text or a number. */
export function isScalar(schema: unknown): boolean {
  const types = typesOf(schema);
  return types.length > 0 && types.every((type) => ['string', 'number', 'integer'].includes(type));
}

/** Returns the fields that a goal can fill. An input that is a single value counts as one. */
export const inputFieldsOf = (schema: unknown): readonly Field[] =>
  isScalar(schema) ? [{ name: 'input', isRequired: true, schema }] : fieldsOf(schema);

/** Returns the types that a schema allows, or none if it does not say. */
export function typesOf(schema: unknown): readonly string[] {
  const { type, enum: values } = Object(schema);
  if (type === undefined && Array.isArray(values)) return values.map((value) => typeof value);
  return [type ?? []].flat();
}

/** Returns whether a schema may accept a value of one of the types. No types means any value. */
export function mayAccept(schema: unknown, types: readonly string[]): boolean {
  const wanted = typesOf(schema);
  const fits = (type: string): boolean =>
    wanted.includes(type) || (type === 'integer' && wanted.includes('number'));
  return wanted.length === 0 || types.length === 0 || types.some(fits);
}

/** The usual names of the field that holds what a skill works on or produces, the most likely first. */
const CONTENT_NAMES = 'text summary body content value result message prompt query data'.split(' ');

/** Returns whether a field holds content, as opposed to a name or an option. */
export const holdsContent = ({ name }: Field): boolean => CONTENT_NAMES.includes(name);

/** Returns the field that most likely holds the content. */
export const contentAmong = (fields: readonly Field[]): Field | undefined =>
  CONTENT_NAMES.flatMap((name) => fields.filter((field) => field.name === name))[0];
