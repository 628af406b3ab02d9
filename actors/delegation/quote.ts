/** What a call will take when another node does it: how often it is checked, by whom, and what it may cost. Pure. */
import { LIMITS, type Price, type Terms } from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import type { Invocation } from '../execution.ts';
import { hasSideEffects, isOnce } from '../side-effects.ts';

/** Known before the call is made. */
export interface Quote {
  /** The chance that a wrong answer is caught before it is used. */
  readonly confidence: number;
  /** Of the answers of a node that has passed its probation, how many are checked. */
  readonly auditRatio: number;
  /** Who all have to agree, each of another operator. 0: the node that asks does the call again itself. */
  readonly verifiers: number;
  readonly price: Price;
  /** Units: the most that the worker gets, as each verifier does, and what is held for all of them. */
  readonly most: string;
  readonly held: string;
}

/** The higher confidence counts, of that which the step asks for and that which the operator has for the risk of its skill. */
export function quoteOf(
  {
    skill,
    resources,
    confidence: asked = 0,
  }: Pick<Invocation, 'skill' | 'resources' | 'confidence'>,
  terms: Terms,
): Quote {
  const { audit: { low = 0, medium = low, high = medium } = {} } = terms;
  const { name, sandbox } = skill.manifest;
  const byRisk = isOnce(skill) ? high : hasSideEffects(skill) ? medium : low;
  const confidence = isHeldHere(skill) && sandbox !== false ? Math.max(asked, byRisk) : 0;
  const checks = checksFor(confidence, terms);
  const price = forSkill(terms.prices, name) ?? {};
  const most = costOf(price, resources.cpuMs);
  const held = most * BigInt(1 + checks.verifiers);
  return { confidence, ...checks, price, most: `${most}`, held: `${held}` };
}

/**
 * A wrong answer is caught when it is checked and one verifier is honest: confidence = auditRatio * (1 - liarRatio ^ verifiers). With a tenth of
 * liars 0.05 takes one verifier for 5.6 % of the calls, and 0.999 three for all. What no number of them reaches the node does itself.
 */
function checksFor(confidence: number, { verifiers: who, liarRatio = 0.1 }: Terms) {
  const verifiersMax = who === 'others' && confidence > 0 ? LIMITS.verifyReplicas - 1 : 0;
  for (let verifiers = 1; verifiers <= verifiersMax; verifiers++) {
    const caught = 1 - liarRatio ** verifiers;
    if (caught >= confidence) return { verifiers, auditRatio: confidence / caught };
  }
  return { verifiers: 0, auditRatio: confidence };
}

/** Whole units, rounded up once for each call: 3 ms at 500 a second cost 2. */
export const costOf = ({ call = 0, cpuSecond = 0 }: Price, cpuMs: number): bigint =>
  BigInt(call) + (BigInt(cpuSecond) * BigInt(Math.ceil(cpuMs)) + 999n) / 1_000n;

/** What terms say of a skill by its name, else of all. */
export const forSkill = <T>(said: Readonly<Record<string, T>> | undefined, name: string) =>
  said?.[Object.hasOwn(said, name) ? name : '*'];
