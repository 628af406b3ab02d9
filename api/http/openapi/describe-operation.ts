/** Describes an entry of the table of operations. */

import { checker } from '../../../contracts/index.ts';
import { MINIMAL_ANSWER } from '../../client/protocol.ts';
import type { Operation } from '../operation.ts';
import {
  type Content,
  type DescribedRoute,
  jsonContent,
  schemaRef,
  TENANT_PROBLEM_RESPONSES,
  textContent,
  textParameter,
} from './parts.ts';

const EVENT_STREAM = 'text/event-stream';
const FOR_TOKENS = {
  description: 'Also accepts a token for this actor or run.',
  security: [{ key: [] }, { actorToken: [] }],
};

const TENANT_PARAMETER = {
  name: 'Skein-Tenant',
  in: 'header',
  schema: { type: 'string', description: 'The tenant for which an admin key acts.' },
};

/** Derives the description from the schemas with which the server validates the request. */
export function describeOperation(operation: Operation): DescribedRoute {
  const { id, method, path, summary, role, body, status, answer, mayStream, takesToken } =
    operation;
  const parameters = parametersOf(operation);
  return {
    method,
    path,
    operationId: id,
    summary,
    role,
    ...(takesToken ? FOR_TOKENS : {}),
    parameters,
    ...(body
      ? { requestBody: { required: !checker(body)({}).ok, content: jsonContent(body) } }
      : {}),
    responses: {
      [status]: {
        description: 'Success.',
        content: {
          ...(answer ? jsonContent(answer) : {}),
          ...(answer && !mayStream ? {} : eventStream(operation)),
        },
      },
      // An actor's events never end.
      ...(answer || operation.eventSchema === 'SubscriptionMessage'
        ? {}
        : { 204: { description: 'There are no more events.' } }),
      ...TENANT_PROBLEM_RESPONSES,
    },
  };
}

const PREFER_PARAMETER = {
  name: 'Prefer',
  in: 'header',
  description:
    'With this header and no `waitMs`, the response has only `id`, and the node reads no event history.',
  schema: { const: MINIMAL_ANSWER },
};

function parametersOf({ path, query, answer, takesIdempotencyKey, hasMinimalAnswer }: Operation) {
  const required: readonly string[] = query?.required ?? [];
  return [
    ...(path.includes('{id}') ? [textParameter('id', 'path')] : []),
    ...Object.entries(query?.properties ?? {}).map(([name, schema]) => ({
      name,
      in: 'query',
      required: required.includes(name),
      schema,
    })),
    ...(takesIdempotencyKey
      ? [{ name: 'Idempotency-Key', in: 'header', schema: { type: 'string', maxLength: 255 } }]
      : []),
    ...(hasMinimalAnswer ? [PREFER_PARAMETER] : []),
    ...(answer === null
      ? [{ name: 'Last-Event-ID', in: 'header', schema: { type: 'integer', minimum: 0 } }]
      : []),
    TENANT_PARAMETER,
  ];
}

/** The stream is text that decodes to a list of events, whose `data` is text that decodes to JSON. */
function eventStream({ eventSchema }: Operation): Content {
  if (!eventSchema) return textContent(EVENT_STREAM);
  const text = { type: 'string' };
  const data = {
    ...text,
    contentMediaType: 'application/json',
    contentSchema: schemaRef(eventSchema),
  };
  const event = { type: 'object', properties: { id: text, event: text, data } };
  const schema = {
    ...text,
    description: `The \`data\` of each event is a \`${eventSchema}\`.`,
    contentMediaType: EVENT_STREAM,
    contentSchema: { type: 'array', items: event },
  };
  return { [EVENT_STREAM]: { schema } };
}
