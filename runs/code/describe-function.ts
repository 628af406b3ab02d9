/** Describes a tool with JSON Schemas. `skein/app` loads this module, so it must stay light. */
import type { StandardSchema } from '../../contracts/authoring/actor/index.ts';

/** What code needs to know in order to call a tool. */
export interface ToolDescription {
  /** Its property in the variable `tools`. */
  readonly name: string;
  /** Empty if the tool has none. */
  readonly description: string;
  /** A JSON Schema, which is `true` if nothing is known. */
  readonly input: unknown;
  /** A JSON Schema, which is `true` if nothing is known. */
  readonly output: unknown;
}

interface DescribedFunction {
  readonly description?: string;
  readonly input?: StandardSchema<unknown, unknown>;
  readonly output?: StandardSchema<unknown, unknown>;
}

/** Marks the schema of an input that may be omitted, which JSON Schema can say only of a field. */
export const OPTIONAL = 'x-optional';
/** Marks the schema of a `Date`, for which JSON Schema has no type. */
export const DATE = 'x-date';

export const describeFunction = (name: string, tool: DescribedFunction): ToolDescription => ({
  name,
  description: tool.description ?? '',
  input: inputSchemaOf(tool.input),
  output: jsonSchemaOf(tool.output, 'output'),
});

/** Reads Zod's own mark, because validating `undefined` would run the tool's transforms. */
function inputSchemaOf(schema: DescribedFunction['input']): unknown {
  const converted = jsonSchemaOf(schema, 'input');
  const isOptional = typeof converted === 'object' && Object(schema)._zod?.optin !== undefined;
  return isOptional ? { ...converted, [OPTIONAL]: true } : converted;
}

/** Zod calls this for each part of a schema. A date that is coerced may also be given as text or a number. */
const dateMarker =
  (side: 'input' | 'output') =>
  ({
    zodSchema,
    jsonSchema,
  }: {
    zodSchema: unknown;
    jsonSchema: Record<string, unknown>;
  }): void => {
    const { type, coerce } = Object(Object(zodSchema)._zod?.def);
    if (type === 'date' && !(coerce && side === 'input')) jsonSchema[DATE] = true;
  };

/** Converts by https://standardschema.dev/json-schema, if the schema's library implements that. */
function jsonSchemaOf(schema: DescribedFunction['input'], side: 'input' | 'output'): unknown {
  const convert = Object(schema?.['~standard']).jsonSchema?.[side];
  try {
    // Without `unrepresentable`, Zod gives up on a whole schema that contains a Date.
    const libraryOptions = { unrepresentable: 'any', override: dateMarker(side) };
    const options = { target: 'draft-2020-12', libraryOptions };
    return convert ? JSON.parse(JSON.stringify(convert(options))) : true;
  } catch {
    return true;
  }
}
