/** Applies guards to `ctx.llm.complete`. */
import { type Failure, type Json, type Result, success } from '../../contracts/index.ts';
import type { CompletionResponse, ToolCall } from '../../entry/skill.ts';
import type { Completion, Models } from '../services/models.ts';
import type { TextSink } from './guard-link.ts';
import type { Screening } from './screening.ts';
import type { Part, Subject } from './subjects.ts';
import { Pump, TextGate } from './text-gate.ts';

type Writable<T> = { -readonly [Name in keyof T]: T[Name] };

const fieldPart = <Name extends string>(
  holder: Readonly<Record<Name, string>>,
  name: Name,
  subject: Omit<Subject, 'text'>,
): Part => ({
  subject: { ...subject, text: holder[name] },
  replace: (text) => Object.assign(holder, { [name]: text }),
});

/** The provider's own spelling of the arguments is what a model gets back, so it takes precedence. */
function callPart(call: Writable<ToolCall>, subject: Omit<Subject, 'text'>): Part {
  const { arguments: verbatim, ...providerData } = Object(call.providerData);
  return {
    subject: { ...subject, tool: call.tool, text: verbatim ?? JSON.stringify(call.input) ?? '' },
    replace: (text) => {
      call.input = JSON.parse(text);
      if (call.providerData) call.providerData = providerData;
    },
  };
}

function partsOfRequest({ messages, tools = [] }: Completion): readonly Part[] {
  const toolOfCall = new Map<string, string>();
  const said = messages.flatMap((message): readonly Part[] => {
    if (message.role === 'tool') {
      const tool = toolOfCall.get(message.call ?? '');
      return [fieldPart(message, 'content', { on: 'result', ...(tool && { tool }) })];
    }
    const about = { on: 'prompt', role: message.role } as const;
    const calls = (message.role === 'assistant' && message.calls) || [];
    for (const { id, tool } of calls) toolOfCall.set(id, tool);
    return [fieldPart(message, 'content', about), ...calls.map((call) => callPart(call, about))];
  });
  const described = tools.map((tool) =>
    fieldPart(tool, 'description', { on: 'prompt', role: 'tool', tool: tool.name }),
  );
  return [...described, ...said];
}

/** Fails as the model does, with GUARD_BLOCKED or with APPROVAL_*. */
export async function guardedCompletion(
  asked: Completion,
  models: Models,
  screening: Screening,
  sink: TextSink | undefined,
): Promise<Result<Json>> {
  const request = structuredClone(asked);
  const refused = await screening.screenRequest(partsOfRequest(request));
  if (refused) return refused;
  const stream = request.stream ? sink : undefined;
  let shown = 0;
  const show = (text: string): void => {
    if (text !== '') stream?.addText(text, shown);
    shown += text.length;
  };
  const gate = new TextGate(screening, (text) => screening.isHolding || show(text));
  const { traceHeaders: _, ...identity } = request;
  const answer = await screening.answer(identity, () =>
    askAndScreen(request, models, screening, stream && gate),
  );
  if (answer.ok) show((answer.value as unknown as CompletionResponse).text.slice(shown));
  else if (shown > 0) stream?.abandonText();
  return answer;
}

async function askAndScreen(
  request: Completion,
  models: Models,
  screening: Screening,
  gate: TextGate | undefined,
): Promise<Result<Json>> {
  const pump = gate && new Pump(() => gate.release());
  const received = await models.complete(
    request,
    undefined,
    gate &&
      ((text) => {
        gate.add(text);
        void pump?.request();
      }),
  );
  const stopped = await pump?.request();
  if (!received.ok) return received;
  const answer = structuredClone(received.value) as unknown as Writable<CompletionResponse>;
  // A provider may ignore the request for a stream.
  const isStreamed = gate !== undefined && gate.original === answer.text;
  const parts = [
    ...(isStreamed ? [] : [fieldPart(answer, 'text', { on: 'answer' })]),
    ...(answer.refusal
      ? [fieldPart(answer as { refusal: string }, 'refusal', { on: 'answer' })]
      : []),
    ...(answer.calls ?? []).map((call) => callPart(call, { on: 'call' })),
  ];
  const refused = stopped ?? (await gate?.end()) ?? (await screening.screenParts(parts));
  if (refused) return withUsage(refused, answer);
  if (isStreamed) answer.text = gate.guarded;
  return success(answer as unknown as Json);
}

/** A replay works out the cost of a blocked answer from its error. */
const withUsage = ({ error }: Failure, { usage }: CompletionResponse): Failure =>
  error.code === 'GUARD_BLOCKED'
    ? { ok: false, error: { ...error, details: { ...error.details, usage } } }
    : { ok: false, error };
