/** Generates the OpenAPI 3.1 document from the table of operations. */
import Type from 'typebox';
import { exampleOf } from './examples.ts';
import type { Operation } from './operation.ts';

const position = Type.Optional(
  Type.Integer({ description: 'For CODE_INVALID. Counts from 1, in the source.' }),
);
const PROBLEM = Type.Object({
  type: Type.String({ format: 'uri' }),
  title: Type.String(),
  status: Type.Integer(),
  code: Type.String({ description: 'An error code from docs/reference/errors.md.' }),
  detail: Type.String(),
  retryable: Type.Boolean({ description: 'Whether a retry can succeed.' }),
  line: position,
  column: position,
  problems: Type.Optional(
    Type.Array(Type.Object({ message: Type.String(), line: position, column: position }), {
      description:
        'For CODE_INVALID, the mistakes in the code. `line` and `column` are those of the first.',
    }),
  ),
});

const HEALTH = {
  operationId: 'getHealth',
  summary: 'Reports whether the node is ready. Needs no API key.',
  security: [],
  responses: {
    200: { description: 'The node is ready. `degraded` is true while it works without its store.' },
    503: {
      description:
        'The node is not responding, or its system actors are down, as `reason` explains.',
    },
  },
};
const PROBLEM_RESPONSE = {
  description: 'A problem document (RFC 9457).',
  content: { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } },
};
const TOKEN = [{ name: 'token', in: 'path', required: true, schema: { type: 'string' } }];
const CALLBACK = {
  get: {
    operationId: 'showCallback',
    summary: "Shows a page on which a person confirms a workflow's callback. Changes nothing.",
    security: [],
    parameters: TOKEN,
    responses: { default: { description: 'An HTML page.' } },
  },
  post: {
    operationId: 'completeCallback',
    summary:
      "Completes a workflow's callback with the request's body and query. PUT does the same.",
    security: [],
    parameters: TOKEN,
    requestBody: { required: false, content: { '*/*': { schema: {} } } },
    responses: { 200: { description: 'The answer is recorded.' }, default: PROBLEM_RESPONSE },
  },
};
const EVENTS = { 'text/event-stream': { schema: { type: 'string' } } };

const json = (schema: unknown) => ({
  'application/json': { schema, example: exampleOf(schema) },
});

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
    paths: {
      ...Object.fromEntries(paths),
      '/v1/callbacks/{token}': CALLBACK,
      '/v1/health': { get: HEALTH },
    },
    components: {
      securitySchemes: {
        key: { type: 'http', scheme: 'bearer' },
        actorToken: { type: 'http', scheme: 'bearer', description: 'From `createActorToken`.' },
      },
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
  takesIdempotencyKey,
  takesToken,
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
    ...(takesIdempotencyKey
      ? [{ name: 'Idempotency-Key', in: 'header', schema: { type: 'string', maxLength: 255 } }]
      : []),
    ...(answer === null
      ? [{ name: 'Last-Event-ID', in: 'header', schema: { type: 'integer', minimum: 0 } }]
      : []),
  ];
  return {
    operationId: id,
    summary,
    description: `Requires the \`${role}\` role or higher${takesToken ? ', or an actor token' : ''}.`,
    ...(takesToken ? { security: [{ key: [] }, { actorToken: [] }] } : {}),
    ...(parameters.length > 0 ? { parameters } : {}),
    ...(body ? { requestBody: { required: true, content: json(body) } } : {}),
    responses: {
      [status]: {
        description: 'Success.',
        content: { ...(answer ? json(answer) : EVENTS), ...(mayStream ? EVENTS : {}) },
      },
      // An actor's events never end.
      ...(answer || takesToken ? {} : { 204: { description: 'There are no more events.' } }),
      default: PROBLEM_RESPONSE,
    },
  };
}
