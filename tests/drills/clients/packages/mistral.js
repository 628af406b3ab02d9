/** `@mistralai/mistralai`: chat, retry, stream */
import { Mistral } from '@mistralai/mistralai';
import { apiKey, busy, completion, completionStream, joined, messages, script } from '../script.js';

export default async ({ base }) => {
  await script(base, busy(), completion(), completionStream(500));
  const { chat } = new Mistral({ apiKey, serverURL: base, retryConfig: { strategy: 'backoff' } });
  const request = { model: 'm', messages };
  return [
    await chat.complete(request),
    await joined(chat.stream(request), ({ data }) => data.choices[0].delta.content),
  ];
};
