import { expect, it } from 'vitest';
import type { SkillManifest } from '../../../contracts/index.ts';
import { asTool, inputOf } from '../../../features/ai/http/mcp/skill-tools.ts';

const skill = (input: unknown) => ({ name: 'a', input, output: true }) as SkillManifest;

it.each([
  { type: 'string' },
  { type: ['array', 'null'] },
  { enum: ['a', 1] },
  { const: null },
  { anyOf: [{ type: 'string' }, { type: 'number' }] },
  { allOf: [{ minimum: 1 }, { type: 'number' }] },
])('an input of %j is the argument `input` of the tool', (schema) => {
  const wrapped = { type: 'object', properties: { input: schema }, required: ['input'] };
  expect(asTool(skill(schema)).inputSchema).toEqual(wrapped);
  expect(inputOf(skill(schema), { input: 'a' })).toBe('a');
});

it.each([
  true,
  {},
  { type: 'object' },
  { type: ['object', 'null'] },
  { oneOf: [{ type: 'null' }, {}] },
])('an input of %j is the arguments themselves', (schema) => {
  expect(asTool(skill(schema)).inputSchema).toEqual({ type: 'object' });
  expect(inputOf(skill(schema), { input: 'a' })).toEqual({ input: 'a' });
});

it('keeps the references of a wrapped input resolvable', () => {
  const $defs = { id: { type: 'string' } };
  const list = { type: 'array', items: { $ref: '#/$defs/id' } };
  expect(asTool(skill({ ...list, $defs })).inputSchema).toMatchObject({
    properties: { input: list },
    $defs,
  });
});

it('publishes the boolean schema of a property as an object', () => {
  const schema = { type: 'object', properties: { a: true, b: false }, additionalProperties: false };
  const published = { ...schema, properties: { a: {}, b: { not: {} } } };
  const { inputSchema, outputSchema } = asTool({ ...skill(schema), output: schema });
  expect([inputSchema, outputSchema]).toEqual([published, published]);
});

it('points the references of a recursive input at the argument, not at its wrapper', () => {
  const listAt = (root: string) => ({
    type: 'array',
    items: { anyOf: [{ $ref: root }, { $ref: `${root}/items/anyOf/2` }, { const: { $ref: '#' } }] },
  });
  expect(asTool(skill({ ...listAt('#'), $defs: { all: { $ref: '#' } } })).inputSchema).toEqual({
    type: 'object',
    properties: { input: listAt('#/properties/input') },
    required: ['input'],
    $defs: { all: { $ref: '#/properties/input' } },
  });
  const named = { ...listAt('#'), $id: 'urn:list', $defs: { all: { $ref: '#' } } };
  expect(asTool(skill(named)).inputSchema.properties).toEqual({ input: named });
});
