/**
 * Decides about a `fetch` that repeats a request in doubt. The author's own code has seen the error, and
 * may know better. The retry loop of a package cannot, because it takes every error for a network failure.
 */
import Type from 'typebox';
import {
  closed,
  type Failure,
  failure,
  fits,
  type Json,
  type Repetition,
  type SkillPackage,
} from '../../contracts/index.ts';
import { printable } from '../printable.ts';
import type { HostCall } from './effect-log.ts';
import { isAuthorsCall } from './source-positions.ts';

/** The schema of `FetchHint`. */
export const FetchHintSchema = Type.Object(
  {
    isLive: Type.Optional(Type.Literal(true)),
    repeats: Type.Optional(
      Type.Object({ seq: Type.Integer(), callers: Type.String({ maxLength: 1_000 }) }, closed),
    ),
  },
  closed,
);
const isFetchHint = fits(FetchHintSchema);

/** Takes the hint of a `fetch` from the arguments of its host call, where the guest has put it. */
export function withFetchHint<Call extends HostCall>(call: Call): Call {
  const [request, fetch] = call.args;
  return call.name === 'http.request' && isFetchHint(fetch)
    ? { ...call, args: [request], fetch }
    : call;
}

/** What happens to a repeated request. */
export interface RepetitionVerdict {
  readonly warning: string;
  /** Set if it is not sent. */
  readonly refusal?: Failure;
  /** It is sent with the idempotency key of the first request. */
  readonly keepsKey?: true;
}

/** Returns the verdict on a `request` of this code. */
export function judgeRepetition(
  code: SkillPackage,
  request: Json | undefined,
  { callers, seq }: Repetition,
): RepetitionVerdict {
  const { method, url } = (request ?? {}) as Readonly<Record<string, Json>>;
  const words = [method, url].filter((word) => typeof word === 'string');
  const subject = printable(words.join(' ').replace(/\?.*/s, ''), 200);
  const repeated = `${subject} was sent again, although it may have taken effect before`;
  if (isAuthorsCall(code, callers)) return { warning: repeated };
  if ((code.manifest.effects ?? 'once') !== 'once')
    return { warning: `${repeated}; both requests have the same Idempotency-Key`, keepsKey: true };
  const reason = `${subject} may have taken effect in call ${seq}, so a package's retry of it was not sent; to allow retries, set an Idempotency-Key header, or declare effects: 'idempotent' in a workflow or skill`;
  const { error } = failure('EFFECT_UNKNOWN', { skill: 'http.request', reason, isRepeat: true });
  return { warning: reason, refusal: { ok: false, error: { ...error, message: reason } } };
}
