/** Asks one guard, and turns whatever it does into a verdict. */
import {
  type ActiveGuard,
  type GuardInput,
  type GuardVerdict,
  isOutage,
  type Json,
  outageBeforeEffect,
  parseVerbatim,
  type Result,
  type SkeinError,
  success,
  type Usage,
} from '../../contracts/index.ts';
import { printable } from '../printable.ts';
import type { GuardLink } from './guard-link.ts';
import { isArguments, parsedJson, type Subject } from './subjects.ts';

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
  // A model may escape any character of its JSON, which would hide a word from a guard.
  const isJson = isArguments(given) && parsedJson(given.text) !== undefined;
  const subject = isJson ? { ...given, text: JSON.stringify(parseVerbatim(given.text)) } : given;
  const parsed = subject.on === 'call' ? parsedJson(subject.text) : undefined;
  const input: GuardInput = {
    ...subject,
    text: subject.text.toWellFormed(),
    model,
    ...(parsed !== undefined && { input: parsed }),
    ...(guard.options !== undefined && { options: guard.options }),
  };
  const { result, usage } = await link.ask(guard, input);
  if (result.ok) return success({ ...readVerdict(result.value, subject), usage });
  const { code, message, retryable } = result.error;
  return isOutage(result.error)
    ? outageBeforeEffect(`the guard ${guard.name} is unavailable: ${message}`)
    : success({ ...failed(`${code}: ${message}`, retryable), usage });
}

function readVerdict(output: Json, subject: Subject): Verdict {
  const { verdict, text, reason } = Object(output) as Readonly<Record<string, unknown>>;
  const why = typeof reason === 'string' && { reason: printable(reason, REASON_LENGTH_MAX) };
  const isSame = text === undefined || text === subject.text;
  if (verdict === 'block' || (isSame && (verdict === 'pass' || verdict === 'hold')))
    return { verdict, ...why };
  // Its author would otherwise believe that the text has been replaced.
  if (verdict === 'pass')
    return failed('it returned a new text with the verdict pass instead of rewrite');
  if ((verdict !== 'rewrite' && verdict !== 'hold') || typeof text !== 'string')
    return failed(`its output is not ${EXPECTED}`);
  if (isSame) return { verdict: 'pass', ...why };
  return isArguments(subject) && parsedJson(text) === undefined
    ? failed('it rewrote the arguments of a tool call to a text that is not JSON')
    : { verdict, text, ...why };
}
