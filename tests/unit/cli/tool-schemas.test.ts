/** The schemas of an imported MCP tool accept every value that the server's own schemas accept. */
import { expect, it } from 'vitest';
import { skillInputSchema, skillOutputSchema } from '../../../cli/authoring/tool-schemas.ts';
import { checkAuthorSchema } from '../../../sandbox/run/author-schema.ts';

const INVALID = '^[\\w\\-\\_]+$';
const LONG = '9223372036854775807';
const holding = (a: object) => ({ type: 'object', properties: { a } });

it.each([
  [{ items: { pattern: INVALID } }, ['a']],
  [{ not: { pattern: INVALID } }, '!'],
  [{ oneOf: [{ pattern: INVALID }, { const: '!' }] }, '!'],
  [{ patternProperties: { [INVALID]: {} }, additionalProperties: false }, { b: 1 }],
])('an input of %j accepts %j', (schema, a) => {
  expect(checkAuthorSchema(skillInputSchema(holding(schema)), { a })).toEqual({ kind: 'fits' });
});

it.each([
  [{ type: 'integer' }, LONG, 'fits'],
  [{ type: 'integer' }, 'many', 'differs'],
  [{ type: 'integer', minimum: 0, maximum: 9 }, LONG, 'differs'],
  [{ type: 'integer', enum: [1, 2 ** 63] }, LONG, 'fits'],
  [{ items: { type: ['number', 'null'] } }, ['0.12345678901234567890'], 'fits'],
  [{ oneOf: [{ type: 'integer' }, { type: 'string' }] }, '1', 'fits'],
])('for an output of %j, %j %s', (schema, a, kind) => {
  expect(checkAuthorSchema(skillOutputSchema(holding(schema)), { a })).toMatchObject({ kind });
});

it('keeps a schema that needs no change, and data that resembles a schema', () => {
  const schema = holding({ oneOf: [{ pattern: '^a' }], default: { pattern: INVALID } });
  expect([skillInputSchema(schema), skillOutputSchema(schema)]).toEqual([schema, schema]);
});
