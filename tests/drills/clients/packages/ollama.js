/** `ollama`: streamed chat */
import { Ollama } from 'ollama';
import { joined, messages, script, text } from '../script.js';

export default async ({ base }) => {
  const line = (done) => `${JSON.stringify({ message: { content: 'ü ' }, done })}\n`;
  await script(base, text('application/x-ndjson', line(false).repeat(500) + line(true)));
  const client = new Ollama({ host: base });
  return [
    await joined(
      client.chat({ model: 'm', messages, stream: true }),
      ({ message }) => message.content,
    ),
  ];
};
