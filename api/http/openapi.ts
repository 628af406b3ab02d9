/** The OpenAPI 3.1 document of the front door, made from its table of operations. */
import Type from 'typebox';
import { exampleOf } from './examples.ts';
import type { Operation } from './operation.ts';

const PROBLEM = Type.Object({
  type: Type.String({ format: 'uri' }),
  title: Type.String(),
  status: Type.Integer(),
  code: Type.String({ description: 'Of docs/errors.md.' }),
  detail: Type.String(),
  retryable: Type.Boolean({ description: 'Whether to try again can help.' }),
});

const HEALTH = {
  operationId: 'getHealth',
  summary: 'Says whether a node answers; it takes no key.',
  security: [],
  responses: {
    200: { description: 'It does; with `degraded: true` while a node works without its store.' },
    503: { description: 'It does not, or its system actors are down, which `reason` says.' },
  },
};
const EVENTS = { 'text/event-stream': { schema: { type: 'string' } } };

const json = (schema: unknown) => ({
  'application/json': { schema, example: exampleOf(schema) },
});

/** The document for one release. */
export function openApi(version: string, all: readonly Operation[]): object {
  const byPath = Map.groupBy(all, ({ path }) => path);
  const paths = [...byPath].map(([path, operations]) => [
    path,
    Object.fromEntries(operations.map((each) => [each.method.toLowerCase(), describe(each)])),
  ]);
  return {
    openapi: '3.1.0',
    info: { title: 'Skein', version, license: { name: 'Apache-2.0', identifier: 'Apache-2.0' } },
    servers: [{ url: '/' }],
    security: [{ key: [] }],
    paths: { ...Object.fromEntries(paths), '/v1/health': { get: HEALTH } },
    components: {
      securitySchemes: { key: { type: 'http', scheme: 'bearer' } },
      schemas: { Problem: PROBLEM },
    },
  };
}

function describe({
  id,
  summary,
  role,
  path,
  query,
  body,
  status,
  answer,
  mayStream,
}: Operation): object {
  const { properties = {}, required = [] } = (query ?? {}) as {
    readonly properties?: object;
    readonly required?: readonly string[];
  };
  const parameters = [
    ...(path.includes('{id}')
      ? [{ name: 'id', in: 'path', required: true, schema: { type: 'string' } }]
      : []),
    ...Object.entries(properties).map(([name, schema]) => ({
      name,
      in: 'query',
      required: required.includes(name),
      schema,
    })),
    ...(id === 'createRun'
      ? [{ name: 'Idempotency-Key', in: 'header', schema: { type: 'string', maxLength: 255 } }]
      : []),
    ...(answer === null
      ? [{ name: 'Last-Event-ID', in: 'header', schema: { type: 'integer', minimum: 0 } }]
      : []),
  ];
  const problem = { $ref: '#/components/schemas/Problem' };
  return {
    operationId: id,
    summary,
    description: `For keys that are at least \`${role}\`.`,
    ...(parameters.length > 0 ? { parameters } : {}),
    ...(body ? { requestBody: { required: true, content: json(body) } } : {}),
    responses: {
      [status]: {
        description: 'Done.',
        content: { ...(answer ? json(answer) : EVENTS), ...(mayStream ? EVENTS : {}) },
      },
      ...(answer ? {} : { 204: { description: 'All was told before.' } }),
      default: {
        description: 'What went wrong, as in RFC 9457.',
        content: { 'application/problem+json': { schema: problem } },
      },
    },
  };
}
