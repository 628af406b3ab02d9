/** How a change of policy reaches the calls of a thread. */
import { expect, it } from 'vitest';
import { LIMITS } from '../../../../contracts/index.ts';
import { WHOLE_RUN } from '../../../../sandbox/policy/gate.ts';
import { policyActor } from '../../../../sandbox/policy/policy-actor.ts';
import { runPolicyOf } from '../../../../sandbox/policy/policy-agent.ts';
import { settled, testSystem } from '../../../../testing.ts';

it('a change reaches a call that has lasted as long as calls may', async () => {
  const kit = testSystem({ seed: 1 });
  const policy = kit.system.spawn(policyActor, () => ({ kind: 'grants', generation: 1 }));
  const refs = { policy, audit: policy, approvals: policy };
  const ofCall = await settled(kit, runPolicyOf(kit.system, refs, { grants: {} }));
  await kit.time.advance(LIMITS.skillWallMsMax - 1);
  kit.system.tell(policy, 'install', { kind: 'denied', reason: 'no more', generation: 2 });
  await kit.time.advance(1);
  const principal = { name: 'slow', version: '1.0.0', contentHash: '', tenant: 'ada' };
  const decision = await ofCall?.decide({ principal, action: 'run', ...WHOLE_RUN });
  expect(JSON.stringify(decision)).toContain('no more');
});
