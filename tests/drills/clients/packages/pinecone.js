/** `@pinecone-database/pinecone`: upsert, retry, query */
import { Pinecone } from '@pinecone-database/pinecone';
import { apiKey, busy, json, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    busy(503),
    json({ upsertedCount: 1 }),
    json({ matches: [{ id: 'a', score: 1 }], namespace: '' }),
  );
  const index = new Pinecone({ apiKey, controllerHostUrl: base }).index({ host: base });
  await index.upsert({ records: [{ id: 'a', values: [0.5, 1] }] });
  return [await index.query({ vector: [0.5, 1], topK: 1 })];
};
