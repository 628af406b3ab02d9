/**
 * The client for `generate` of the Open Inference Protocol, which the AI SDK does not cover.
 * https://github.com/kserve/open-inference-protocol/blob/main/specification/protocol/generate_rest.yaml
 */
import Type from 'typebox';
import { fits, type Result, success } from '../../../contracts/index.ts';
import type { Completion } from '../../../sandbox/index.ts';
import type { ProviderAnswer, ProviderCall } from './provider.ts';

const text = Type.Optional(Type.Union([Type.String(), Type.Null()]));
const isGenerated = fits(
  Type.Object({
    model_name: text,
    text_output: Type.String(),
    details: Type.Optional(Type.Union([Type.Object({ finish_reason: text }), Type.Null()])),
  }),
);

/** A single message is sent as it is. In a conversation, each message is prefixed with its role. */
function transcriptOf(messages: Completion['messages']): string {
  const [only, ...more] = messages;
  if (only && more.length === 0 && !only.name) return only.content;
  const lines = messages.map(
    ({ role, name, content }) => `${role}${name ? ` (${name})` : ''}: ${content}`,
  );
  return [...lines, 'assistant:'].join('\n\n');
}

function unsupportedIn(request: Completion): string | undefined {
  if (request.tools?.length) return 'tools';
  if (request.seed !== undefined) return 'seed';
  const options = [
    'frequencyPenalty',
    'presencePenalty',
    'reasoningEffort',
    'responseFormat',
  ] as const;
  return options.find((name) => request[name]) ?? Object.keys(request.openai ?? {})[0];
}

export async function complete({
  request,
  connection,
}: ProviderCall): Promise<Result<ProviderAnswer>> {
  const option = unsupportedIn(request);
  if (option) return connection.unsupported(`the provider's API does not support ${option}`);
  const { maxTokens: max_tokens, temperature, topP: top_p, stop } = request;
  const prompt = transcriptOf(request.messages);
  const body = { text_input: prompt, parameters: { max_tokens, temperature, top_p, stop } };
  const answer: unknown = JSON.parse(await connection.post(JSON.stringify(body)));
  if (!isGenerated(answer)) throw new TypeError('the response has no text_output');
  const { model_name: model, text_output: output, details } = answer;
  return success({
    model: model ?? undefined,
    // Some servers echo the prompt.
    text: output.startsWith(prompt) ? output.slice(prompt.length).trimStart() : output,
    calls: [],
    finishReason: details?.finish_reason ?? null,
  });
}
