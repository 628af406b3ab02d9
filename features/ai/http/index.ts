/** The HTTP routes of the AI feature: the OpenAI-compatible API and the MCP endpoint. */
import Type from 'typebox';
import {
  type HttpExtension,
  INPUT_BYTES,
  type Operation,
  operation,
} from '../../../api/http/index.ts';
import { closed, failure, success } from '../../../contracts/index.ts';
import { MCP_ROUTE } from './mcp/described-route.ts';
import { CompletionSchema, completeChat } from './openai/chat.ts';
import { ChatSchema } from './openai/chat-request.ts';
import { EmbedSchema, embedTexts, VectorsSchema } from './openai/embeddings.ts';
import { openAiError } from './openai/errors.ts';
import { listModels, ModelSchema } from './openai/models.ts';
import { createResponse, ResponseSchema } from './openai/responses.ts';
import { ResponseRequestSchema } from './openai/responses-request.ts';

const OPENAI_PATHS = /^\/v1\/(chat|responses|models|embeddings)\b/;

const OPERATIONS: readonly Operation[] = [
  operation('listModels', {
    method: 'GET',
    path: '/v1/models',
    role: 'reader',
    status: 200,
    summary: 'Lists the configured language models and their prices (OpenAI-compatible).',
    answer: Type.Object({ object: Type.Literal('list'), data: Type.Array(ModelSchema) }, closed),
    handle: listModels,
  }),
  operation('getModel', {
    method: 'GET',
    path: '/v1/models/{id}',
    role: 'reader',
    status: 200,
    answer: ModelSchema,
    summary: 'Returns one language model.',
    handle: async (request) => {
      const all = await listModels(request);
      if (!all.ok) return all;
      const found = all.value.data.find(({ id }) => id === request.name);
      return found
        ? success(found)
        : failure('PATH_UNKNOWN', {
            found: `model ${request.name}`,
            expected: 'a model listed by /v1/models',
          });
    },
  }),
  operation('completeChat', {
    method: 'POST',
    path: '/v1/chat/completions',
    role: 'runner',
    status: 200,
    summary: 'Creates a chat completion (OpenAI-compatible).',
    body: ChatSchema,
    answer: CompletionSchema,
    mayStream: true,
    maxBodyBytes: INPUT_BYTES,
    handle: completeChat,
  }),
  operation('createResponse', {
    method: 'POST',
    path: '/v1/responses',
    role: 'runner',
    status: 200,
    summary: 'Creates a model response (OpenAI-compatible).',
    body: ResponseRequestSchema,
    answer: ResponseSchema,
    mayStream: true,
    maxBodyBytes: INPUT_BYTES,
    handle: createResponse,
  }),
  operation('embedTexts', {
    method: 'POST',
    path: '/v1/embeddings',
    role: 'runner',
    status: 200,
    summary: 'Creates text embeddings (OpenAI-compatible).',
    body: EmbedSchema,
    answer: VectorsSchema,
    maxBodyBytes: INPUT_BYTES,
    handle: embedTexts,
  }),
];

export const http: HttpExtension = {
  operations: OPERATIONS,
  problemFields: (problem, path, error) =>
    OPENAI_PATHS.test(path) ? openAiError(problem, error) : undefined,
  describedRoutes: [MCP_ROUTE],
  mount: ({ version }) => ({
    // MCP clients also try GET, for a stream of notifications. The 405 tells them that there is none.
    routes: [
      {
        method: MCP_ROUTE.method,
        path: MCP_ROUTE.path,
        role: MCP_ROUTE.role,
        maxBodyBytes: INPUT_BYTES,
        parseError: (message) => ({ jsonrpc: '2.0', id: null, error: { code: -32_700, message } }),
        handle: async (exchange) => (await import('./mcp/server.ts')).handleMcp(exchange, version),
      },
    ],
  }),
};
