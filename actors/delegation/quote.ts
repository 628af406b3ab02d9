/**
 * Computes the terms of a delegated call: how often it is spot-checked, by whom, and what it may
 * cost. This module is pure.
 */
import { LIMITS, type Price, type Step, type Terms } from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import type { Invocation } from '../execution.ts';
import { hasSideEffects, isOnce } from '../side-effects.ts';

/** The terms of a delegated call, which are known before it is made. */
export interface Quote {
  /** The probability that a wrong result is detected before it is used. */
  readonly confidence: number;
  /** The share of results that are spot-checked once a node has passed its probation. */
  readonly auditRatio: number;
  /**
   * The number of verifiers, each from a different operator, that must all agree. With 0, the
   * requesting node re-executes the call itself.
   */
  readonly verifiers: number;
  readonly price: Price;
  /**
   * In ledger units: the most that the worker or any one verifier is paid, and the total that is
   * held for all of them.
   */
  readonly most: string;
  readonly held: string;
}

/** Workers are strangers, so their results are checked unless the terms say otherwise. */
const WORKER_CONFIDENCE = 0.05;

/**
 * Returns the terms for a call. Its confidence is the higher of the step's and the operator's
 * setting for the skill's risk.
 */
export function quoteOf(
  {
    skill,
    resources,
    place,
    confidence: asked = 0,
    operators,
  }: Pick<Invocation, 'skill' | 'resources' | 'confidence' | 'operators' | 'place'>,
  terms: Terms,
): Quote {
  const usual = place?.worker ? WORKER_CONFIDENCE : 0;
  const { audit: { low = usual, medium = low, high = medium } = {} } = terms;
  const { name, sandbox } = skill.manifest;
  const byRisk = isOnce(skill) ? high : hasSideEffects(skill) ? medium : low;
  const confidence = isHeldHere(skill) && sandbox !== false ? Math.max(asked, byRisk) : 0;
  const checks = operators
    ? { verifiers: operators - 1, auditRatio: 1 }
    : checksFor(confidence, terms);
  const price = forSkill(terms.prices, name) ?? {};
  const most = costOf(price, resources.cpuMs);
  const held = most * BigInt(1 + checks.verifiers);
  return { confidence, ...checks, price, most: `${most}`, held: `${held}` };
}

/**
 * A wrong result is detected if it is checked and one verifier is honest: confidence = auditRatio *
 * (1 - liarRatio ^ verifiers). If a tenth of the nodes lie, 0.05 takes one verifier for 5.6 % of
 * the calls, and 0.999 takes three for all. If no number of verifiers is enough, the node does the
 * check itself.
 */
function checksFor(confidence: number, { verifiers: who, liarRatio = 0.1 }: Terms) {
  const verifiersMax = who === 'others' && confidence > 0 ? LIMITS.verifyReplicas - 1 : 0;
  for (let verifiers = 1; verifiers <= verifiersMax; verifiers++) {
    const caught = 1 - liarRatio ** verifiers;
    if (caught >= confidence) return { verifiers, auditRatio: confidence / caught };
  }
  return { verifiers: 0, auditRatio: confidence };
}

/**
 * Returns a call's cost in whole units, rounded up once per call: 3 ms at 500 per second cost 2.
 */
export const costOf = ({ call = 0, cpuSecond = 0 }: Price, cpuMs: number): bigint =>
  BigInt(call) + (BigInt(cpuSecond) * BigInt(Math.ceil(cpuMs)) + 999n) / 1_000n;

/** Returns the setting for a skill by name, or else the one for `*`. */
export const forSkill = <T>(settings: Readonly<Record<string, T>> | undefined, name: string) =>
  settings?.[Object.hasOwn(settings, name) ? name : '*'];

/**
 * Returns the checks that a step requires of another node's results. With replicas, a worker's wrong
 * result would fail the step, so it is always checked first.
 */
export function checksOf({
  place,
  verify = {},
}: Pick<Step, 'place' | 'verify'>): Pick<Invocation, 'confidence' | 'operators'> {
  const { replicas, operators, confidence } = verify;
  if (operators) return { confidence: 1, operators };
  if (place?.worker && replicas) return { confidence: 1 };
  return confidence ? { confidence } : {};
}
