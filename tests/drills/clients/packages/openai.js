/** `openai`: slow answer, retry, 5,000 streamed tokens, upload, paging, embeddings, error */
import OpenAI, { toFile } from 'openai';
import {
  apiKey,
  busy,
  bytes,
  completion,
  completionStream,
  joined,
  json,
  messages,
  script,
  slow,
} from '../script.js';

export default async ({ base }) => {
  const embedding = btoa('\0\0\x80?'.repeat(1_536));
  await script(
    base,
    busy(),
    slow(completion()),
    completionStream(5_000),
    completionStream(9),
    json({ id: 'f' }),
    json({ data: [{ id: 'a' }], has_more: true }),
    json({ data: [{ id: 'b' }], has_more: false }),
    json({ data: Array(80).fill({ embedding }) }),
    busy(400),
  );
  const client = new OpenAI({ apiKey, baseURL: base });
  const request = { model: 'm', messages };
  return [
    await client.chat.completions.create(request),
    await joined(
      client.chat.completions.create({ ...request, stream: true }),
      (chunk) => chunk.choices[0].delta.content,
    ),
    await client.chat.completions.stream(request).finalContent(),
    await client.files.create({ file: await toFile(bytes(), 'a.bin'), purpose: 'batch' }),
    await Array.fromAsync(client.files.list()),
    (await client.embeddings.create({ model: 'm', input: 'a' })).data[79].embedding,
    await client.models.retrieve('m').catch((error) => [error.constructor.name, error.message]),
  ];
};
