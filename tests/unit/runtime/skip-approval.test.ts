/**
 * Applies the policy snippet that Skein suggests for skipping an approval, exactly as instructed.
 */
import { expect, it } from 'vitest';
import { policyToSkipApproval } from '../../../runtime/index.ts';
import { PolicyEngine } from '../../../sandbox/policy/cedar-engine.ts';
import { checkPolicies } from '../../../sandbox/policy/policy-file.ts';
import type { PolicyRequest } from '../../../sandbox/policy/policy-request.ts';

const sending = (to: string): PolicyRequest => ({
  principal: { name: 'notify', version: '1.0.0', contentHash: 'c'.repeat(64), tenant: 'acme' },
  action: 'notify.send',
  resource: { type: 'Channel', id: to },
  attributes: {},
});

it('allows exactly that action without approval, and still requires it for all others', () => {
  const [, unless = '', , permit = ''] = policyToSkipApproval(sending('on "call"')).split('\n');
  const text = `@risk("medium") permit (principal, action == Action::"notify.send", resource) ${unless};\n${permit}`;
  const { source, problems } = checkPolicies(text, 'policy.cedar');
  expect(problems).toEqual([]);
  const riskOf = (to: string) => source && new PolicyEngine().decide(source, sending(to));
  expect(riskOf('on "call"')).toMatchObject({ allowed: true, risk: 'low' });
  expect(riskOf('ops')).toMatchObject({ allowed: true, risk: 'medium' });
});
