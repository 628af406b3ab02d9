/** `cohere-ai`: rerank, retry, stream */
import { CohereClientV2 } from 'cohere-ai';
import { apiKey, busy, events, joined, json, messages, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    busy(),
    json({ results: [{ index: 0, relevance_score: 1 }] }),
    events({ type: 'content-delta', delta: { message: { content: { text: 'ü ' } } }, times: 200 }),
  );
  const client = new CohereClientV2({ token: apiKey, environment: base, baseUrl: base });
  return [
    await client.rerank({ model: 'm', query: 'a', documents: ['a'] }),
    await joined(
      client.chatStream({ model: 'm', messages }),
      ({ delta }) => delta.message.content.text,
    ),
  ];
};
