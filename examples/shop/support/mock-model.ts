/** Stands for a language model with OpenAI's API. Like a real one, it words each answer differently. */
import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { streamSSE } from 'hono/streaming';

interface Message {
  readonly role: string;
  readonly content: string;
}

const oneOf = (...texts: string[]) => texts[randomInt(texts.length)];

function replyTo(messages: readonly Message[]): { text: string; tool?: string; id?: string } {
  const id = messages.findLast(({ role }) => role === 'user')?.content.match(/\d+/)?.[0];
  const last = messages.at(-1);
  if (!id)
    return { text: `${oneOf('Hello!', 'Happy to help.')} What is the number of your order?` };
  if (last?.role === 'user') {
    const text = `${oneOf('I am sorry to hear that.', 'Thank you for telling us.')} Let me look up order ${id}.`;
    return { text, tool: 'orderState', id };
  }
  if (last?.content === 'shipped') {
    const text = `I have opened case ${randomInt(100_000, 1_000_000)} for you. ${oneOf('There is no need to send anything back.', 'You can keep what you have received.')} A colleague checks every refund, so I am asking for approval now.`;
    return { text, tool: 'refund', id };
  }
  const outcome = last?.content === 'refunded' ? 'has been refunded' : 'cannot be refunded';
  return { text: `Order ${id} ${outcome}. ${oneOf('Anything else?', 'Can I help with more?')}` };
}

/** `beforeWord` sets the pace. */
export function mockModel(beforeWord: (word: string) => Promise<unknown>): Hono {
  return new Hono().post('/v1/chat/completions', async (c) => {
    const { text, tool, id } = replyTo((await c.req.json<{ messages: Message[] }>()).messages);
    return streamSSE(c, async (stream) => {
      const send = (choice: object) =>
        stream.writeSSE({ data: JSON.stringify({ choices: [{ index: 0, ...choice }] }) });
      for (const word of text.split(/(?<= )/)) {
        await beforeWord(word);
        await send({ delta: { content: word } });
      }
      const call = { name: tool, arguments: JSON.stringify({ id }) };
      if (tool)
        await send({ delta: { tool_calls: [{ index: 0, id: randomUUID(), function: call }] } });
      await send({ delta: {}, finish_reason: tool ? 'tool_calls' : 'stop' });
      await stream.writeSSE({ data: '[DONE]' });
    });
  });
}

if (import.meta.main)
  serve({ fetch: mockModel(() => sleep(150)).fetch, hostname: '127.0.0.1', port: 3100 });
