/** `@langchain/langgraph`: `interrupt` and resume, after `import '@langchain/core/context'` */
import '@langchain/core/context';
import { Annotation, Command, interrupt, MemorySaver, StateGraph } from '@langchain/langgraph';
import { json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, json('Send?'), json('Send?'));
  const ask = async () => ({ answer: interrupt(await (await fetch(base)).json()) });
  const graph = new StateGraph(Annotation.Root({ answer: Annotation() }))
    .addNode('ask', ask)
    .addEdge('__start__', 'ask')
    .compile({ checkpointer: new MemorySaver() });
  const thread = { configurable: { thread_id: '1' } };
  return [
    (await graph.invoke({ answer: '' }, thread)).__interrupt__[0].value,
    await graph.invoke(new Command({ resume: 'yes' }), thread),
  ];
};
