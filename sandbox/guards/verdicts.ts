/** Asks one guard, and turns whatever it does into a verdict. */
import {
  type ActiveGuard,
  type GuardInput,
  type GuardVerdict,
  isOutage,
  type Json,
  outageBeforeEffect,
  parseKeepingDigits,
  type Result,
  type SkeinError,
  success,
  type Usage,
} from '../../contracts/index.ts';
import { printable } from '../printable.ts';
import type { GuardLink } from './guard-link.ts';
import {
  breaksJson,
  parsedJson,
  readableJson,
  startsAsJson,
  withoutSeparators,
} from './json-texts.ts';
import { isArguments, type Subject } from './subjects.ts';

export type Verdict = GuardVerdict & {
  readonly usage?: Usage | undefined;
  /** Set if the guard has failed, which blocks. */
  readonly failure?: Pick<SkeinError, 'retryable'>;
};

const REASON_LENGTH_MAX = 500;
const EXPECTED = "{ verdict: 'pass' | 'block' | 'hold' } or { verdict: 'rewrite', text }";

const failed = (reason: string, retryable = false): Verdict => ({
  verdict: 'block',
  reason: printable(`the guard failed: ${reason}`, REASON_LENGTH_MAX),
  failure: { retryable },
});

/** Fails only with an outage, which says nothing about the subject and so delays the call. */
export async function verdictOf(
  guard: ActiveGuard,
  given: Subject,
  { model, link }: { readonly model: string; readonly link: GuardLink },
): Promise<Result<Verdict>> {
  const { json, ...subject } = given;
  const parsed = isArguments(given) ? parsedJson(given.text) : undefined;
  const isJson = json !== undefined || isArguments(given) || startsAsJson(given.text);
  const compact = parsed === undefined ? given.text : JSON.stringify(parsed);
  const input: GuardInput = {
    ...subject,
    text: (isJson ? readableJson(compact) : given.text).toWellFormed(),
    model,
    ...(given.on === 'call' && parsed !== undefined && { input: parseKeepingDigits(given.text) }),
    ...(guard.options !== undefined && { options: guard.options }),
  };
  const { result, usage } = await link.ask(guard, input);
  if (result.ok) {
    const verdict = readVerdict(result.value, input.text);
    return success({ ...(isJson ? withJsonRestored(verdict, given) : verdict), usage });
  }
  const { code, message, retryable } = result.error;
  return isOutage(result.error)
    ? outageBeforeEffect(`the guard ${guard.name} is unavailable: ${message}`)
    : success({ ...failed(`${code}: ${message}`, retryable), usage });
}

function readVerdict(output: Json, shown: string): Verdict {
  const { verdict, text, reason } = Object(output) as Readonly<Record<string, unknown>>;
  const why = typeof reason === 'string' && { reason: printable(reason, REASON_LENGTH_MAX) };
  const isSame = text === undefined || text === shown;
  if (verdict === 'block' || (isSame && (verdict === 'pass' || verdict === 'hold')))
    return { verdict, ...why };
  // Its author would otherwise believe that the text has been replaced.
  if (verdict === 'pass')
    return failed('it returned a new text with the verdict pass instead of rewrite');
  if ((verdict !== 'rewrite' && verdict !== 'hold') || typeof text !== 'string')
    return failed(`its output is not ${EXPECTED}`);
  return isSame ? { verdict: 'pass', ...why } : { verdict, text, ...why };
}

function withJsonRestored(verdict: Verdict, subject: Subject): Verdict {
  if (!('text' in verdict) || verdict.text === undefined) return verdict;
  const text = withoutSeparators(verdict.text);
  if (!breaksJson(subject.text, text)) return { ...verdict, text };
  if (isArguments(subject))
    return failed('it rewrote the arguments of a tool call to a text that is not JSON');
  return subject.json === 'whole'
    ? failed('it rewrote a schema to a text that is not JSON')
    : { ...verdict, text };
}
