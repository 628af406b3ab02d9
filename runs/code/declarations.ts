/** Describes the tools of submitted code, as data and as TypeScript declarations. */
import type { SkillManifest } from '../../contracts/index.ts';
import { typesOfSchema } from '../../skills/index.ts';
import { DATE, OPTIONAL, type ToolDescription } from './describe-function.ts';

export { describeFunction, type ToolDescription } from './describe-function.ts';

export const describeSkill = (manifest: SkillManifest): ToolDescription => ({
  name: manifest.name,
  description: manifest.description,
  input: manifest.input,
  output: manifest.output,
});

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
