/** `ai`, `@ai-sdk/openai`: `streamText` with tools and 2,500 tokens, structured output, retry */
import { createOpenAI } from '@ai-sdk/openai';
import { generateText, Output, stepCountIs, streamText, tool } from 'ai';
import * as z from 'zod';
import {
  apiKey,
  busy,
  completion,
  completionStream,
  joined,
  messages,
  script,
  toolCall,
} from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    completionStream(1, { tool_calls: [toolCall] }),
    completionStream(2_500),
    busy(),
    completion({ content: '{"city":"Ulm"}' }),
  );
  const model = createOpenAI({ apiKey, baseURL: base }).chat('m');
  const schema = z.object({ city: z.string() });
  const weather = tool({ inputSchema: schema, execute: async ({ city }) => `Rain in ${city}` });
  const result = streamText({ model, messages, tools: { weather }, stopWhen: stepCountIs(3) });
  return [
    await joined(result.textStream),
    (await result.steps).length,
    (await generateText({ model, messages, output: Output.object({ schema }) })).output,
  ];
};
