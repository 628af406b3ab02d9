/** Finds the texts in a request to `ctx.llm.complete` and in its answer. */

import type { CompletionResponse, ToolCall } from '../../contracts/authoring/skill/index.ts';
import { parseKeepingDigits } from '../../contracts/index.ts';
import type { Completion } from '../services/models.ts';
import { partsOfFormat, partsOfTools } from './definition-parts.ts';
import { fieldsOf } from './fields.ts';
import { parsedJson } from './json-texts.ts';
import { type About, type Part, partsOfField } from './subjects.ts';
import { partsOfWireMessage } from './wire-parts.ts';

/** The provider's own spelling of the arguments is what a model gets back, so it takes precedence. */
function callPart(call: ToolCall, about: About): Part {
  const verbatim = call.providerData?.arguments;
  const replace = (text: string): void => {
    fieldsOf(call).input = parsedJson(text) === undefined ? text : parseKeepingDigits(text);
    if (verbatim !== undefined) fieldsOf(call.providerData).arguments = text;
  };
  const text = verbatim ?? JSON.stringify(call.input) ?? '';
  return { subject: { ...about, tool: call.tool, text }, replace };
}

/** The model's reasoning travels with its calls. */
const partsOfCalls = (calls: readonly ToolCall[], said: About, called: About): readonly Part[] =>
  calls.flatMap((call) => [
    ...partsOfWireMessage(call.providerData?.message, said),
    // A call whose arguments were not JSON has no input, and a rewrite must not make it valid.
    ...((call.providerData?.arguments ?? call.input) === undefined ? [] : [callPart(call, called)]),
  ]);

export function partsOfRequest({ messages, tools, responseFormat }: Completion): readonly Part[] {
  const toolOfCall = new Map<string, string>();
  const said = messages.flatMap((message): readonly Part[] => {
    const { role, call = '', calls = [] } = message;
    const tool = toolOfCall.get(call);
    const about: About =
      role === 'tool' ? { on: 'result', ...(tool && { tool }) } : { on: 'prompt', role };
    const made = role === 'assistant' ? calls : [];
    for (const each of made) toolOfCall.set(each.id, each.tool);
    return [
      ...['content', 'name'].flatMap((name) => partsOfField(fieldsOf(message), name, about)),
      ...partsOfCalls(made, about, about),
    ];
  });
  return [...partsOfTools(tools), ...partsOfFormat(responseFormat), ...said];
}

export const partsOfAnswer = (
  answer: CompletionResponse,
  texts: readonly ('text' | 'refusal')[],
): readonly Part[] => [
  ...texts.flatMap((name) => partsOfField(fieldsOf(answer), name, { on: 'answer' })),
  ...partsOfCalls(answer.calls ?? [], { on: 'answer' }, { on: 'call' }),
];
