/** `@google/genai`: generation, stream, paging */
import { GoogleGenAI } from '@google/genai';
import { apiKey, events, joined, json, script } from '../script.js';

export default async ({ base }) => {
  const answer = { candidates: [{ content: { role: 'model', parts: [{ text: 'ü ' }] } }] };
  await script(
    base,
    json(answer),
    events({ ...answer, times: 500 }),
    json({ files: [{ name: 'a' }], nextPageToken: '2' }),
    json({ files: [{ name: 'b' }] }),
  );
  const { models, files } = new GoogleGenAI({
    apiKey,
    vertexai: false,
    httpOptions: { baseUrl: base },
  });
  const request = { model: 'm', contents: 'Hi' };
  return [
    (await models.generateContent(request)).text,
    await joined(models.generateContentStream(request), (chunk) => chunk.text),
    await Array.fromAsync(await files.list()),
  ];
};
