/** Describes the tools of submitted code, as data and as TypeScript declarations. */
import type { StandardSchema } from '../../actor.ts';
import type { SkillManifest } from '../../contracts/index.ts';
import { typesOfSchema } from '../../skills/index.ts';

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
const OPTIONAL = 'x-optional';
/** Marks the schema of a `Date`, for which JSON Schema has no type. */
const DATE = 'x-date';

export const describeFunction = (name: string, tool: DescribedFunction): ToolDescription => ({
  name,
  description: tool.description ?? '',
  input: inputSchemaOf(tool.input),
  output: jsonSchemaOf(tool.output, 'output'),
});

export const describeSkill = (manifest: SkillManifest): ToolDescription => ({
  name: manifest.name,
  description: manifest.description,
  input: manifest.input,
  output: manifest.output,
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

/** Returns the declaration of the variable `tools`, followed by the types that it refers to. */
export function declarationsOf(tools: readonly ToolDescription[]): string {
  const named: string[] = [];
  const typeOf = (schema: unknown, prefix: string): string => {
    const { type, declarations } = typesOfSchema(schema, prefix, {
      typeOf: (part) => (part[DATE] === true ? 'Date' : undefined),
      showsDefaults: true,
    });
    named.push(...declarations.map((each) => loosened(each.replace(/^export /, ''))));
    return loosened(type).replaceAll('\n', '\n  ');
  };
  const members = tools.map(({ name, description, input, output }, at) => {
    const [given, made] = [typeOf(input, `Input${at}_`), typeOf(output, `Output${at}_`)];
    const note = description.replaceAll('*/', '*\\/').replace(/\s+/g, ' ');
    // A method named `new` would declare a constructor.
    const key = /^(?!new$)[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name);
    const parameter = `input${given === 'any' || mayBeOmitted(input) ? '?' : ''}: ${given}`;
    return `${note && `  /** ${note} */\n`}  ${key}(${parameter}): Promise<${made}>;\n`;
  });
  return [`declare const tools: {\n${members.join('')}};`, ...named].join('\n');
}

/** A call without an argument passes `{}` to a tool that refuses `undefined`. */
function mayBeOmitted(input: unknown): boolean {
  const { type, required = [], minProperties = 0, anyOf, oneOf, allOf, ...rest } = Object(input);
  const needsFields = required.length > 0 || minProperties > 0 || (anyOf ?? oneOf ?? allOf);
  return rest[OPTIONAL] === true || (type === 'object' && !needsFields);
}

const COMMENT_STRING_OR_UNKNOWN = /\/\*\*.*?\*\/|"(?:\\.|[^"\\])*"|\bunknown\b(?!\??:)/g;

/** Plain JavaScript cannot cast, so a value that a schema leaves open is `any`. */
const loosened = (type: string): string =>
  type.replace(COMMENT_STRING_OR_UNKNOWN, (found) => (found === 'unknown' ? 'any' : found));
