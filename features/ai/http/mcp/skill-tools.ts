/** Describes a tenant's skills as MCP tools. */
import type { Tool } from '@modelcontextprotocol/server';
import {
  mapSubschemas,
  type SchemaObject,
  type SkillManifest,
} from '../../../../contracts/index.ts';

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
    ? { outputSchema: withObjectProperties(output) as NonNullable<Tool['outputSchema']> }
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
  if (isObjectSchema(input)) return withObjectProperties(input) as Tool['inputSchema'];
  if (acceptsObjects(input)) return { type: 'object' };
  const { $schema: _, ...whole } = Object(withMovedReferences(Object(input)));
  if ('$id' in whole) return { type: 'object', properties: { input: whole }, required: ['input'] };
  // References are resolved from the root, so the definitions stay there.
  const { $defs, definitions, ...schema } = whole;
  const shared = { ...($defs && { $defs }), ...(definitions && { definitions }) };
  return { type: 'object', properties: { input: schema }, required: ['input'], ...shared };
}

/** Matches the start of a reference to the root, or to a part of it other than a definition. */
const MOVED = /^#(?=$|\/(?!(?:\$defs|definitions)\/))/;

/** Points references at the argument `input`. A schema with an `$id` remains the root of its own. */
function withMovedReferences(schema: SchemaObject): SchemaObject {
  if ('$id' in schema) return schema;
  const moved = mapSubschemas(schema, withMovedReferences);
  if (typeof schema.$ref !== 'string') return moved;
  return { ...moved, $ref: schema.$ref.replace(MOVED, '#/properties/input') };
}

/** Version 1 of the official client refuses the whole tool list if a property's schema is a boolean. */
function withObjectProperties(schema: unknown): unknown {
  const { properties } = Object(schema);
  if (properties === undefined) return schema;
  const asObject = (each: unknown): unknown => (each === true ? {} : each || { not: {} });
  const entries = Object.entries(properties).map(([name, each]) => [name, asObject(each)]);
  return { ...Object(schema), properties: Object.fromEntries(entries) };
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
