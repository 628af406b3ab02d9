/** Finds the texts in the definitions of tools and of an answer's format. A model reads all of them, including each schema. */
import { parseVerbatim } from '../../contracts/index.ts';
import { type Fields, fieldsOf, listOf } from './fields.ts';
import { type About, type Part, partsOfField } from './subjects.ts';

const DESCRIPTIONS = ['description', 'server_description'];
const SCHEMAS = [
  'parameters',
  'input',
  'input_schema',
  'input_examples',
  'output_schema',
  'schema',
];
const DIALECT = /^https?:\/\/json-schema\.org\/[\w/-]+#?$/;

/** A schema is one text, because an instruction can stand in any of its strings or names, and a guard's calls may be costly. */
function partsOfSchema(holder: Fields, name: string, about: About): readonly Part[] {
  const schema = holder[name];
  if (typeof schema !== 'object' || schema === null) return partsOfField(holder, name, about);
  // SDKs add the URL of the dialect, which a guard against links would block or rewrite.
  const { $schema, ...others } = fieldsOf(schema);
  const hasDialect = DIALECT.test(String($schema));
  const text = JSON.stringify(hasDialect ? others : schema);
  const replace = (rewritten: string): void => {
    const parsed = parseVerbatim(rewritten);
    holder[name] = hasDialect ? { $schema, ...fieldsOf(parsed) } : parsed;
  };
  return [{ subject: { ...about, text, json: 'whole' }, replace }];
}

const partsOfDefinition = (definition: Fields, about: About): readonly Part[] => [
  ...DESCRIPTIONS.flatMap((name) => partsOfField(definition, name, about)),
  ...SCHEMAS.flatMap((name) => partsOfSchema(definition, name, about)),
];

/** Lists the tools of a request, including those in a namespace. */
export const toolsIn = (tools: unknown): readonly Fields[] =>
  listOf(tools).flatMap((tool) => [tool, ...toolsIn(tool.tools)]);

export const partsOfTools = (tools: unknown): readonly Part[] =>
  toolsIn(tools).flatMap((each) => {
    const definition = 'function' in each ? fieldsOf(each.function) : each;
    const tool = String(definition.name ?? definition.server_label ?? definition.type);
    return partsOfDefinition(definition, { on: 'prompt', role: 'tool', tool });
  });

export const partsOfFormat = (format: unknown): readonly Part[] =>
  partsOfDefinition(fieldsOf(format), { on: 'prompt', role: 'system' });
