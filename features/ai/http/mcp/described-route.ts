/** Describes the MCP endpoint in the OpenAPI document. The protocol's specification defines its methods. */
import Type from 'typebox';
import {
  type DescribedRoute,
  jsonContent,
  TENANT_PROBLEM_RESPONSES,
  textContent,
} from '../../../../api/http/index.ts';

const message = Type.Object(
  {
    jsonrpc: Type.Literal('2.0'),
    id: Type.Optional(Type.Union([Type.String(), Type.Number(), Type.Null()])),
    method: Type.Optional(Type.String()),
    params: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
    result: Type.Optional(Type.Unknown()),
    error: Type.Optional(Type.Object({ code: Type.Integer(), message: Type.String() })),
  },
  { description: 'A JSON-RPC 2.0 message.' },
);

/** The route of the MCP endpoint. */
export const MCP_ROUTE = {
  method: 'POST',
  path: '/mcp',
  role: 'runner',
  operationId: 'sendMcpMessage',
  summary: 'Serves the Model Context Protocol, in which every skill is a tool.',
  description: 'Send `Accept: application/json, text/event-stream`.',
  requestBody: { required: true, content: jsonContent(message) },
  responses: {
    200: {
      description: 'The response, or a stream of notifications that ends with it.',
      content: { ...jsonContent(message), ...textContent('text/event-stream') },
    },
    202: { description: 'A notification was accepted.' },
    400: {
      description: 'The message is invalid. A body over the limits gets a problem document.',
      content: { ...jsonContent(message), ...TENANT_PROBLEM_RESPONSES.default?.content },
    },
    ...TENANT_PROBLEM_RESPONSES,
  },
} as const satisfies DescribedRoute;
