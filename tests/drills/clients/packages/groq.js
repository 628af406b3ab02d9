/** `groq-sdk`: stream, upload */
import Groq from 'groq-sdk';
import { apiKey, completionStream, file, joined, json, messages, script } from '../script.js';

export default async ({ base }) => {
  await script(base, completionStream(500), json({ text: 'Hi' }));
  const { chat, audio } = new Groq({ apiKey, baseURL: base });
  return [
    await joined(
      chat.completions.create({ model: 'm', messages, stream: true }),
      (chunk) => chunk.choices[0].delta.content,
    ),
    await audio.transcriptions.create({ model: 'm', file: file() }),
  ];
};
