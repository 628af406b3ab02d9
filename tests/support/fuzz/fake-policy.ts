/**
 * A run policy for fuzzers. It usually follows the grants, but is sometimes missing, failing,
 * unresponsive or returns garbage.
 */
import { type CapabilityGrants, failure, success } from '../../../contracts/index.ts';
import { grantsPolicy, type RunPolicy } from '../../../sandbox/index.ts';
import type { Draw } from './draw.ts';
import { hostileValue } from './mutate-json.ts';

type Decide = RunPolicy['decide'];

export function policyFor(draw: Draw, grants: CapabilityGrants): RunPolicy | undefined {
  const honest = grantsPolicy(grants);
  if (draw.chance(0.85)) return honest;
  const garbage = hostileValue(draw);
  const risky: Decide = async (request) => {
    const decision = await honest.decide(request);
    const isCall = request.action.includes('.');
    return isCall ? { ...decision, risk: draw.pick(['medium', 'high']) } : decision;
  };
  const kinds: readonly (RunPolicy | undefined)[] = [
    undefined,
    { decide: () => new Promise(() => undefined) },
    { decide: async () => Promise.reject(new Error('the policy engine is unavailable')) },
    {
      decide: (request) => (request.action === 'run' ? honest.decide(request) : (garbage as never)),
    },
    {
      decide: honest.decide,
      audit: () => {
        throw new Error('the log is full');
      },
    },
    { decide: risky },
    { decide: risky, claim: async () => success('approval') },
    {
      decide: risky,
      claim: async () =>
        failure('APPROVAL_REFUSED', { approval: 'a', reason: 'an approver rejected it' }),
    },
    {
      decide: risky,
      claim: () => Promise.reject(new Error('the approval service is unavailable')),
    },
  ];
  return draw.pick(kinds);
}
