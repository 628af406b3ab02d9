/** Validates the tools of a program. `skein/app` loads this module, so it must stay light. */

import type { Tool, Tools } from '../../contracts/authoring/workflow/index.ts';
import { flawOfLimits } from '../../contracts/runs/call-limits.ts';
import { nearest } from '../../contracts/text/nearest.ts';

/** The pattern of the names of tools. */
export const TOOL_NAME = /^[A-Za-z_][\w.-]{0,63}$/;
const EFFECTS: readonly unknown[] = [undefined, 'none', 'read', 'idempotent', 'once'];

/** Returns whether a tool may have this name. */
export const isToolName = (name: string): boolean => TOOL_NAME.test(name);

/** Tools in their long form, by name. */
export type ToolSet = ReadonlyMap<string, Tool>;

/** The fields of a tool. */
export const TOOL_FIELDS = Object.keys({
  run: true,
  effects: true,
  description: true,
  input: true,
  output: true,
  isPublic: true,
  showError: true,
  concurrency: true,
  rateLimit: true,
} satisfies Record<keyof Tool, true>);
/** What other libraries call the fields of a tool. */
const FOREIGN_FIELDS: ReadonlyMap<string, keyof Tool> = new Map([
  ['inputSchema', 'input'],
  ['parameters', 'input'],
  ['schema', 'input'],
  ['outputSchema', 'output'],
  ['execute', 'run'],
  ['handler', 'run'],
  ['public', 'isPublic'],
]);

interface Flaw {
  readonly field?: string;
  readonly found: string;
  readonly expected: string;
}

/** Returns the tools in their long form, or the first thing that is wrong with them. */
export function checkTools(
  tools: Tools | undefined,
): { readonly tools: ToolSet } | (Omit<Flaw, 'field'> & { readonly pointer?: string }) {
  const flaw = flawOfCollection(tools ?? {});
  if (flaw) return flaw;
  const read = new Map<string, Tool>();
  for (const [name, given] of Object.entries(tools ?? {})) {
    const tool = typeof given === 'function' ? { run: given } : given;
    const flaw = flawOfTool(name, tool);
    if (flaw) {
      const { field, found, expected } = flaw;
      return { pointer: field === undefined ? `/${name}` : `/${name}/${field}`, found, expected };
    }
    read.set(name, tool);
  }
  return { tools: read };
}

/** Only own properties are tools, so the entries of a Map and the methods of a class would be lost. */
function flawOfCollection(tools: unknown): Flaw | undefined {
  const expected = 'a plain object of tools by name, such as';
  if (tools instanceof Map)
    return { found: 'a Map', expected: `${expected} Object.fromEntries(map)` };
  if (typeof tools !== 'object' || Array.isArray(tools)) {
    const found = Array.isArray(tools) ? 'an array' : `a ${typeof tools}`;
    return { found, expected: `${expected} { search }` };
  }
  // This also accepts a module namespace, and a plain object of another realm.
  const prototype = Object.getPrototypeOf(tools);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return undefined;
  const wrapper = '{ search: (input) => service.search(input) }';
  return { found: 'an instance of a class', expected: `${expected} ${wrapper}` };
}

function flawOfTool(name: string, tool: Tool): Flaw | undefined {
  if (!isToolName(name))
    return { found: 'an invalid name', expected: 'up to 64 letters, digits, "_", "." and "-"' };
  const unknown = typeof tool === 'object' && tool !== null ? unknownFieldOf(tool) : undefined;
  if (unknown) return unknown;
  if (typeof tool?.run !== 'function')
    return { found: typeof tool, expected: 'a function, or an object with a `run` function' };
  if (!EFFECTS.includes(tool.effects)) {
    const found = `the effects ${String(tool.effects)}`;
    return { found, expected: 'none, read, idempotent or once' };
  }
  for (const [field, type] of [
    ['description', 'string'],
    ['isPublic', 'boolean'],
  ] as const)
    if (tool[field] !== undefined && typeof tool[field] !== type)
      return { field, found: typeof tool[field], expected: `a ${type}` };
  if (!['undefined', 'boolean', 'function'].includes(typeof tool.showError))
    return {
      field: 'showError',
      found: typeof tool.showError,
      expected: 'a boolean or a function',
    };
  return (
    flawOfLimits(tool) ?? flawOfSchema('input', tool.input) ?? flawOfSchema('output', tool.output)
  );
}

function unknownFieldOf(tool: Tool): Flaw | undefined {
  const field = Object.keys(tool).find((each) => !TOOL_FIELDS.includes(each));
  if (field === undefined) return undefined;
  const near = FOREIGN_FIELDS.get(field) ?? nearest(field, TOOL_FIELDS);
  const expected = near ? `\`${near}\`` : `one of ${TOOL_FIELDS.join(', ')}`;
  return { field, found: 'a field that a tool does not have', expected };
}

const isStandardSchema = (value: unknown): boolean =>
  typeof Object(value)['~standard']?.validate === 'function';

function flawOfSchema(field: string, schema: unknown): Flaw | undefined {
  if (schema === undefined || isStandardSchema(schema)) return undefined;
  const expected = 'a Standard Schema, such as';
  if (Object.values(Object(schema)).some(isStandardSchema))
    return { field, found: 'an object of schemas', expected: `${expected} z.object(shape)` };
  return ['type', 'properties', '$schema', 'anyOf'].some((key) => key in Object(schema))
    ? { field, found: 'a JSON Schema', expected: `${expected} z.fromJSONSchema(schema)` }
    : { field, found: typeof schema, expected: `${expected} z.object({ id: z.string() })` };
}
