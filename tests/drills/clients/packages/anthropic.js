/** `@anthropic-ai/sdk`: slow answer, retry, 2,500 streamed tokens, upload */
import Anthropic from '@anthropic-ai/sdk';
import { apiKey, busy, events, file, json, messages, script, slow } from '../script.js';

export default async ({ base }) => {
  const message = {
    id: 'm',
    type: 'message',
    role: 'assistant',
    content: [],
    usage: { input_tokens: 1, output_tokens: 1 },
  };
  await script(
    base,
    busy(529),
    slow(json(message)),
    events(
      { type: 'message_start', message },
      { type: 'content_block_start', index: 0, content_block: { type: 'text', text: '' } },
      {
        type: 'content_block_delta',
        index: 0,
        delta: { type: 'text_delta', text: 'ü ' },
        times: 2_500,
      },
      { type: 'content_block_stop', index: 0 },
      { type: 'message_stop' },
    ),
    json({ id: 'f' }),
  );
  const client = new Anthropic({ apiKey, baseURL: base });
  const request = { model: 'm', max_tokens: 99, messages };
  return [
    await client.messages.create(request),
    await client.messages.stream(request).finalText(),
    await client.beta.files.upload({ file: file() }),
  ];
};
