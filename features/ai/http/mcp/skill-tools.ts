/** Describes a tenant's skills as MCP tools. */
import type { Tool } from '@modelcontextprotocol/server';
import type { SkillManifest } from '../../../../contracts/index.ts';

/**
 * Returns the newest version of each callable skill. Skills that only wait make sense only as plan
 * steps.
 */
export function toolsOf(skills: readonly SkillManifest[]): readonly SkillManifest[] {
  const newest = new Map<string, SkillManifest>();
  for (const skill of skills)
    if (skill.input !== false && !WAITING.has(skill.name)) newest.set(skill.name, skill);
  return [...newest.values()];
}
const WAITING: ReadonlySet<string> = new Set(['sleep', 'signal']);

export function asTool({ name, description, input, output }: SkillManifest): Tool {
  const outputField = isObjectSchema(output)
    ? { outputSchema: output as NonNullable<Tool['outputSchema']> }
    : {};
  return { name, description, inputSchema: argumentsSchema(input), ...outputField };
}

/** Returns a skill's input, given the arguments of a call of its tool. */
export const inputOf = (
  skill: SkillManifest | undefined,
  given: Record<string, unknown>,
): unknown => (skill && !acceptsObjects(skill.input) ? given.input : given);

const isObjectSchema = (schema: unknown): boolean => Object(schema).type === 'object';

/** The arguments of a tool are an object, so any other input becomes the argument `input`. */
function argumentsSchema(input: unknown): Tool['inputSchema'] {
  if (isObjectSchema(input)) return input as Tool['inputSchema'];
  if (acceptsObjects(input)) return { type: 'object' };
  // References are resolved from the root, so the definitions stay there.
  const { $schema: _, $defs, definitions, ...schema } = Object(input);
  const shared = { ...($defs && { $defs }), ...(definitions && { definitions }) };
  return { type: 'object', properties: { input: schema }, required: ['input'], ...shared };
}

/** Returns false only if the schema rules out every object. */
function acceptsObjects(schema: unknown): boolean {
  const { type = 'object', anyOf, oneOf, allOf = [], ...rest } = Object(schema);
  const values: unknown[] = rest.enum ?? ('const' in rest ? [rest.const] : [{}]);
  return (
    [type].flat().includes('object') &&
    values.some((value) => typeof value === 'object' && value !== null && !Array.isArray(value)) &&
    [anyOf, oneOf].every((choices) => choices?.some(acceptsObjects) ?? true) &&
    allOf.every(acceptsObjects)
  );
}
