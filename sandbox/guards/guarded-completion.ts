/** Applies guards to `ctx.llm.complete`. */

import type { CompletionResponse } from '../../contracts/authoring/skill/index.ts';
import { type Failure, failure, type Json, type Result, success } from '../../contracts/index.ts';
import type { Completion, Models } from '../services/models.ts';
import { partsOfAnswer, partsOfRequest } from './completion-parts.ts';
import { fieldsOf } from './fields.ts';
import type { TextSink } from './guard-link.ts';
import type { Screening } from './screening.ts';
import { dropRewrittenReasoning } from './signed-reasoning.ts';
import { Pump, TextGate } from './text-gate.ts';

/** The reason of the error that a request without `acceptIncomplete` gets for a refusal. */
const QUOTED_REFUSAL = /^(the model refused to answer): (.+)$/s;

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
  for (const call of request.messages.flatMap(({ calls = [] }) => calls))
    dropRewrittenReasoning(fieldsOf(call.providerData?.message));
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
  if (!received.ok) return screenedFailure(received, screening);
  const answer = structuredClone(received.value) as unknown as CompletionResponse;
  // A provider may ignore the request for a stream.
  const isStreamed = gate !== undefined && gate.original === answer.text;
  const parts = partsOfAnswer(answer, isStreamed ? ['refusal'] : ['text', 'refusal']);
  const refused = stopped ?? (await gate?.end()) ?? (await screening.screenParts(parts));
  if (refused) return withUsage(refused, answer.usage);
  return success({ ...answer, ...(isStreamed && { text: gate.guarded }) } as unknown as Json);
}

/** An error that quotes the model's refusal reaches the same readers as an answer. */
async function screenedFailure(failed: Failure, screening: Screening): Promise<Failure> {
  const { code, details } = failed.error;
  const { service, reason, usage } = fieldsOf(details);
  const [, start, text] = QUOTED_REFUSAL.exec(String(reason)) ?? [];
  if (code !== 'SERVICE_REFUSED' || text === undefined) return failed;
  const used = usage as CompletionResponse['usage'];
  const quoted = await screening.screenAnswer({ on: 'answer', text });
  if (!quoted.ok) return withUsage(quoted, used);
  // The request has failed, so a held text is left out instead of awaiting approval.
  const shown = screening.isHolding ? `${start}` : `${start}: ${quoted.value}`;
  if (shown === reason) return failed;
  return failure('SERVICE_REFUSED', { service: String(service), reason: shown, usage: used });
}

/** A replay works out the cost of a blocked answer from its error. */
const withUsage = ({ error }: Failure, usage: CompletionResponse['usage']): Failure =>
  error.code === 'GUARD_BLOCKED'
    ? { ok: false, error: { ...error, details: { ...error.details, usage } } }
    : { ok: false, error };
