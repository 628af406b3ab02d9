/** `@langchain/langgraph`, `@langchain/openai`: agent with a tool, checkpoints, stream */
import { tool } from '@langchain/core/tools';
import { MemorySaver, MessagesAnnotation, StateGraph } from '@langchain/langgraph';
import { ToolNode, toolsCondition } from '@langchain/langgraph/prebuilt';
import { ChatOpenAI } from '@langchain/openai';
import * as z from 'zod';
import {
  apiKey,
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
    completion({ content: '', tool_calls: [toolCall] }),
    completion(),
    completionStream(200),
  );
  const weather = tool(async ({ city }) => `Rain in ${city}`, {
    name: 'weather',
    schema: z.object({ city: z.string() }),
  });
  const model = new ChatOpenAI({ apiKey, model: 'm', configuration: { baseURL: base } }).bindTools([
    weather,
  ]);
  const graph = new StateGraph(MessagesAnnotation)
    .addNode('agent', async (state) => ({ messages: [await model.invoke(state.messages)] }))
    .addNode('tools', new ToolNode([weather]))
    .addEdge('__start__', 'agent')
    .addConditionalEdges('agent', toolsCondition)
    .addEdge('tools', 'agent')
    .compile({ checkpointer: new MemorySaver() });
  const state = await graph.invoke({ messages }, { configurable: { thread_id: '1' } });
  return [
    state.messages.map(({ content }) => content),
    await joined(model.stream('Hi'), ({ content }) => content),
  ];
};
