/** Connects the output of one step to the input of the next, by their schemas. */
import { contentAmong, type Field, fieldsOf, holdsContent, mayAccept, typesOf } from './fields.ts';

/** Returns whether an output can be passed on as it is, as far as the schemas tell. */
export function fitsWhole(output: unknown, input: unknown): boolean {
  const [outputs, inputs] = [fieldsOf(output), fieldsOf(input)];
  if (inputs.length === 0) return true;
  if (outputs.length === 0) return mayAccept(input, typesOf(output));
  const hasAll = inputs.every(
    ({ name, isRequired }) => !isRequired || outputs.some((each) => each.name === name),
  );
  const isClosed = Object(input).additionalProperties === false;
  const isAccepted = ({ name, schema }: Field): boolean => {
    const wanted = inputs.find((each) => each.name === name);
    return wanted ? mayAccept(wanted.schema, typesOf(schema)) : !isClosed;
  };
  return hasAll && outputs.every(isAccepted);
}

/**
 * Returns a path in the output, such as `.body`, for the open fields that it can fill. Required fields
 * with the same name are connected. If none of them is content, the output's main value goes to the
 * main open field.
 */
export function pathsInto(open: readonly Field[], output: unknown): ReadonlyMap<string, string> {
  const outputs = fieldsOf(output).filter(({ isRequired }) => isRequired);
  const fitting = ({ schema }: Field) =>
    outputs.filter((each) => mayAccept(schema, typesOf(each.schema)));
  const same = open.filter(
    (field) => field.isRequired && fitting(field).some(({ name }) => name === field.name),
  );
  const paths = new Map(same.map(({ name }) => [name, pathOf(name)]));
  const rest = open.filter((field) => !same.includes(field));
  const required = rest.filter(({ isRequired }) => isRequired);
  const content = contentAmong(required);
  const target = same.length > 0 ? content : (content ?? contentAmong(rest) ?? only(required));
  if (!target || same.some(holdsContent)) return paths;
  const source = contentAmong(fitting(target)) ?? only(fitting(target));
  if (source) return paths.set(target.name, pathOf(source.name));
  return mayAccept(target.schema, typesOf(output)) ? paths.set(target.name, '') : paths;
}

const only = (fields: readonly Field[]): Field | undefined =>
  fields.length === 1 ? fields[0] : undefined;

/** Returns the part of a reference that selects a field. */
export const pathOf = (name: string): string =>
  /^[A-Za-z_$][\w$-]*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
