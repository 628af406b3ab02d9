import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { type ModelMessage, stepCountIs, streamText, tool } from 'ai';
import { workflow } from 'skein/workflow';
import { z } from 'zod';
import { refundOrder } from './orders.ts';
import { type Context, RETRY } from './shared.ts';

const HOST = '127.0.0.1:3100';
const model = createOpenAICompatible({ name: 'mock', baseURL: `http://${HOST}/v1` })('support');

/** One conversation. It ends after a day without a question. */
export const supportChat = workflow(
  'supportChat',
  async (ctx: Context) => {
    const find = async (id: string) => (await ctx.call('findOrder', id, RETRY)).rows[0];
    const inputSchema = z.object({ id: z.string().describe('The number of the order') });
    const tools = {
      orderState: tool({ inputSchema, execute: async ({ id }) => (await find(id))?.state }),
      refund: tool({
        inputSchema,
        execute: async ({ id }, { toolCallId }) => {
          if (!(await ctx.signal(`approval-${toolCallId}`, { timeout: '3d' }))) return 'declined';
          const order = await find(id);
          if (order?.state !== 'shipped') return 'not refundable';
          await ctx.child(refundOrder, { id, ...order });
          return 'refunded';
        },
      }),
    };
    const messages: ModelMessage[] = [];
    ctx.query('messages', () => messages);
    for (;;) {
      const question = await ctx.signal<string>('question', { timeout: '1d' });
      if (!question) return messages;
      ctx.emit({ type: 'data-question', data: question });
      messages.push({ role: 'user', content: question });
      const answer = streamText({ model, messages, tools, stopWhen: stepCountIs(5) });
      for await (const chunk of answer.toUIMessageStream()) ctx.emit(chunk);
      messages.push(...(await answer.responseMessages));
    }
  },
  // A request to the model may be sent again if a failover cuts off its answer.
  { effects: 'idempotent', capabilities: { http: { hosts: [HOST], methods: ['POST'] } } },
);
