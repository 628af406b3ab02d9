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

export const describeFunction = (name: string, tool: DescribedFunction): ToolDescription => ({
  name,
  description: tool.description ?? '',
  input: jsonSchemaOf(tool.input, 'input'),
  output: jsonSchemaOf(tool.output, 'output'),
});

export const describeSkill = (manifest: SkillManifest): ToolDescription => ({
  name: manifest.name,
  description: manifest.description,
  input: manifest.input,
  output: manifest.output,
});

/** Converts by https://standardschema.dev/json-schema, if the schema's library implements that. */
function jsonSchemaOf(schema: DescribedFunction['input'], side: 'input' | 'output'): unknown {
  const convert = Object(schema?.['~standard']).jsonSchema?.[side];
  try {
    // Without the library option, Zod gives up on a whole schema that contains a Date.
    const options = { target: 'draft-2020-12', libraryOptions: { unrepresentable: 'any' } };
    return convert ? JSON.parse(JSON.stringify(convert(options))) : true;
  } catch {
    return true;
  }
}

/** Returns the declaration of the variable `tools`, followed by the types that it refers to. */
export function declarationsOf(tools: readonly ToolDescription[]): string {
  const named: string[] = [];
  const typeOf = (schema: unknown, prefix: string): string => {
    const { type, declarations } = typesOfSchema(schema, prefix);
    named.push(...declarations.map((each) => loosened(each.replace(/^export /, ''))));
    return loosened(type).replaceAll('\n', '\n  ');
  };
  const members = tools.map(({ name, description, input, output }, at) => {
    const [given, made] = [typeOf(input, `Input${at}_`), typeOf(output, `Output${at}_`)];
    const note = description.replaceAll('*/', '*\\/').replace(/\s+/g, ' ');
    // A method named `new` would declare a constructor.
    const key = /^(?!new$)[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name);
    const parameter = `input${given === 'any' ? '?' : ''}: ${given}`;
    return `${note && `  /** ${note} */\n`}  ${key}(${parameter}): Promise<${made}>;\n`;
  });
  return [`declare const tools: {\n${members.join('')}};`, ...named].join('\n');
}

const COMMENT_STRING_OR_UNKNOWN = /\/\*\*.*?\*\/|"(?:\\.|[^"\\])*"|\bunknown\b(?!\??:)/g;

/** Plain JavaScript cannot cast, so a value that a schema leaves open is `any`. */
const loosened = (type: string): string =>
  type.replace(COMMENT_STRING_OR_UNKNOWN, (found) => (found === 'unknown' ? 'any' : found));
