/** Converts a provider's answer to the result that a skill receives. */

import type { CompletionResponse, ToolCall } from '../../../contracts/authoring/skill/index.ts';
import {
  failure,
  type Json,
  parseKeepingDigits,
  printable,
  type Result,
  success,
} from '../../../contracts/index.ts';
import type { Completion } from '../../../sandbox/index.ts';
import { withoutUnset } from './fields.ts';
import type { ProviderAnswer } from './provider.ts';
import { parseArguments } from './verbatim-json.ts';

type Usage = CompletionResponse['usage'];

const DEPTH_MAX = 40;

/** Returns a reported count, or an estimate if there is none, because the call still costs money. */
export function tokensOf(reported: number | undefined, texts: readonly string[]): number {
  if (reported !== undefined && Number.isInteger(reported) && reported >= 0 && reported <= 1e9)
    return reported;
  return texts.reduce((sum, text) => sum + Math.ceil(text.length / 4), 0);
}

const textOf = (parts: readonly unknown[]): string =>
  parts.length === 0 ? '' : JSON.stringify(parts);

export function usageOf(answer: ProviderAnswer, { messages, tools = [] }: Completion): Usage {
  const asked = messages.flatMap(({ content, calls = [] }) => [content, textOf(calls)]);
  const said = [answer.text, answer.refusal ?? '', textOf(answer.calls)];
  return {
    inputTokens: tokensOf(answer.inputTokens, [...asked, textOf(tools)]),
    outputTokens: tokensOf(answer.outputTokens, said),
  };
}

interface ResultFacts {
  readonly service: string;
  readonly provider: string;
  readonly usage: Usage;
  readonly redact: (text: string) => string;
}

/** Fails with SERVICE_REFUSED if the model refused, or reached its token limit without an answer. */
export function resultOf(
  answer: ProviderAnswer,
  request: Completion,
  { service, provider, usage, redact }: ResultFacts,
): Result<Json> {
  const { text, refusal, finishReason } = answer;
  const problem = request.acceptIncomplete ? undefined : problemIn(answer, usage, redact);
  if (problem) return failure('SERVICE_REFUSED', { service, reason: problem, usage });
  const calls = callsOf(answer, request);
  const result = {
    provider,
    model: answer.model ?? request.model,
    text,
    ...(refusal === undefined ? {} : { refusal }),
    ...(calls.length > 0 ? { calls } : {}),
    finishReason,
  };
  // Redacts again after parsing, because the provider may have escaped a secret.
  return success({ ...(redactJson(result as unknown as Json, redact) as object), usage });
}

function problemIn(
  { text, calls, refusal, finishReason }: ProviderAnswer,
  { outputTokens }: Usage,
  redact: ResultFacts['redact'],
): string | undefined {
  if (refusal !== undefined)
    return `the model refused to answer: ${printable(redact(refusal)).slice(0, 500)}`;
  if (finishReason === 'content_filter')
    return "the model refused to answer, or the provider's content filter stopped it";
  if (finishReason === 'length' && text.trim() === '' && calls.length === 0)
    return `the model reached its limit after ${outputTokens} tokens, reasoning included, before it answered; raise maxTokens or shorten the input`;
  return undefined;
}

function callsOf(answer: ProviderAnswer, { model, acceptIncomplete }: Completion): ToolCall[] {
  return answer.calls.map(({ id, tool, input: text, extra }, at) => {
    const mayBeCut = answer.finishReason === 'length' && at === answer.calls.length - 1;
    // Providers omit the arguments of a tool without parameters, but also those that were cut off.
    const isEmpty = /^\s*(\{\})?\s*$/.test(text);
    const read = isEmpty && mayBeCut ? undefined : parseArguments(isEmpty ? '{}' : text);
    const parsed = read && (isEmpty || isStorable(JSON.parse(text))) ? read : undefined;
    const unparsed = !parsed && acceptIncomplete ? text : undefined;
    const input = parsed ? parsed.input : unparsed;
    // The message's own data travels with its first call, so a skill only has to send the calls back.
    const message = at === 0 ? answer.extra : undefined;
    const fields = withoutUnset({ message, call: extra, arguments: parsed?.verbatim ?? unparsed });
    const data = parseKeepingDigits(JSON.stringify(fields)) as object;
    const hasData = Object.keys(data).length > 0 && isStorable(data);
    return {
      id,
      tool,
      ...(input === undefined ? {} : { input }),
      ...(hasData ? { providerData: { model, ...data } } : {}),
    };
  });
}

/** JSON text can hold deeper nesting and larger numbers than an event history or a skill accepts. */
const isStorable = (value: unknown, levels = DEPTH_MAX): boolean =>
  typeof value === 'object' && value !== null
    ? levels > 0 && Object.values(value).every((part) => isStorable(part, levels - 1))
    : typeof value !== 'number' || Number.isFinite(value);

/** Redacts secrets in a value, including its keys. */
function redactJson(value: Json, redact: (text: string) => string): Json {
  if (typeof value === 'string') return redact(value);
  if (Array.isArray(value)) return value.map((part) => redactJson(part, redact));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [redact(name), redactJson(part, redact)]),
  );
}
