/** Lists the routes of the OpenAPI document, and describes those that are not in the table of operations. */
import Type from 'typebox';
import { TOOL_PROTOCOL } from '../../../contracts/index.ts';
import { REQUEST_SOCKET } from '../../client/socket-protocol.ts';
import { CLIENT_MODULE_PATH } from '../client-module.ts';
import type { HttpExtension } from '../extension.ts';
import { LOGIN_ROUTES } from '../login/login-routes.ts';
import { operationsWith } from '../operations.ts';
import { WEBHOOK_ROUTE } from '../webhook-receiver.ts';
import { describeOperation } from './describe-operation.ts';
import {
  type DescribedRoute,
  jsonContent,
  PROBLEM_RESPONSES,
  TENANT_PROBLEM_RESPONSES,
  textContent,
  textParameter,
} from './parts.ts';

const health = jsonContent(
  Type.Object({
    ready: Type.Boolean(),
    degraded: Type.Optional(Type.Literal(true)),
    reason: Type.Optional(Type.String()),
    version: Type.String({ description: 'The version of Skein.' }),
  }),
);
const READY = 'The node is ready. `degraded` is true while it works without its store.';
const NOT_READY =
  'The node is not responding, or its system actors are down, as `reason` explains.';

const callback = {
  path: '/v1/callbacks/{token}',
  security: [],
  parameters: [textParameter('token', 'path')],
};
const page = (description: string) => ({ description, content: textContent('text/html') });
const completion = {
  ...callback,
  requestBody: { required: false, content: { '*/*': { schema: {} } } },
  responses: {
    200: {
      description: 'The answer is recorded. A browser gets a page.',
      content: {
        ...jsonContent(Type.Object({ ok: Type.Literal(true) })),
        ...textContent('text/html'),
      },
    },
    ...TENANT_PROBLEM_RESPONSES,
  },
};

/** `HEAD` and `OPTIONS` requests, and the files of the console, are not described. */
const BUILT_IN_ROUTES: readonly DescribedRoute[] = [
  {
    method: 'GET',
    path: '/v1/health',
    operationId: 'getHealth',
    summary: 'Reports whether the node is ready. Needs no API key.',
    security: [],
    responses: {
      200: { description: READY, content: health },
      503: { description: NOT_READY, content: health },
      ...PROBLEM_RESPONSES,
    },
  },
  {
    ...callback,
    method: 'GET',
    operationId: 'showCallback',
    summary: "Shows a page on which a person confirms a workflow's callback. Changes nothing.",
    responses: {
      200: page('The page.'),
      '4XX': page('The callback is unknown or closed.'),
      default: page('A page that explains the error.'),
    },
  },
  {
    ...completion,
    method: 'POST',
    operationId: 'completeCallback',
    summary: "Completes a workflow's callback with the request's body and query.",
  },
  {
    ...completion,
    method: 'PUT',
    operationId: 'putCallback',
    summary: "Completes a workflow's callback, as POST does.",
  },
  {
    ...completion,
    ...WEBHOOK_ROUTE,
    operationId: 'receiveWebhook',
    summary: "Checks a sender's signature, and publishes the body as the webhook's event.",
    responses: {
      200: {
        description: 'The event is durable.',
        content: jsonContent(Type.Object({ id: Type.String() })),
      },
      ...TENANT_PROBLEM_RESPONSES,
    },
  },
  {
    method: 'GET',
    path: CLIENT_MODULE_PATH,
    operationId: 'getClientModule',
    summary: 'Returns `skein/client` as one ES module, for pages without a bundler.',
    security: [],
    responses: {
      200: { description: 'The module.', content: textContent('text/javascript') },
      ...PROBLEM_RESPONSES,
    },
  },
  {
    method: 'GET',
    path: '/v1/openapi.json',
    operationId: 'getOpenApi',
    summary: 'Returns the OpenAPI document.',
    role: 'reader',
    responses: {
      200: {
        description: 'This document.',
        content: jsonContent(
          Type.Object({ openapi: Type.String() }, { additionalProperties: true }),
        ),
      },
      ...PROBLEM_RESPONSES,
    },
  },
  {
    method: 'GET',
    path: TOOL_PROTOCOL.path,
    role: 'reader',
    operationId: 'connectReplica',
    summary:
      'Serves the tools that the key allows over a WebSocket; see docs/reference/tool-protocol.md.',
    responses: { 101: { description: 'The connection is now a WebSocket.' }, ...PROBLEM_RESPONSES },
  },
  {
    method: 'GET',
    path: REQUEST_SOCKET.path,
    role: 'reader',
    operationId: 'openRequestSocket',
    summary:
      'Carries the starts and the results of `skein/app` over a WebSocket. Other clients use `createRun` and `getResult`.',
    responses: { 101: { description: 'The connection is now a WebSocket.' }, ...PROBLEM_RESPONSES },
  },
];

const loginRoutes = Object.entries(LOGIN_ROUTES).map(
  ([operationId, route]): DescribedRoute => ({
    method: route.method,
    path: route.path,
    operationId,
    summary: route.summary,
    security: [],
    ...('body' in route && { requestBody: { required: true, content: jsonContent(route.body) } }),
    responses: {
      200: { description: 'The result.', content: jsonContent(route.answer) },
      ...TENANT_PROBLEM_RESPONSES,
    },
  }),
);

/** Returns every route that the document describes, without examples. */
export const describedRoutes = (
  extensions: readonly HttpExtension[],
): readonly DescribedRoute[] => [
  ...operationsWith(extensions).map(describeOperation),
  ...BUILT_IN_ROUTES,
  ...loginRoutes,
  ...extensions.flatMap((extension) => extension.describedRoutes ?? []),
];
