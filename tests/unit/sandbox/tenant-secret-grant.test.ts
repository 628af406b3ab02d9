import { expect, it } from 'vitest';
import { contractOf } from '../../../actors/resource-contract.ts';
import { refuseGrants } from '../../../api/http/tenant-runs.ts';
import { grantsFrom } from '../../../contracts/config/resource-limits.ts';
import { success, valueIn } from '../../../contracts/index.ts';
import { withOwnSecrets } from '../../../sandbox/secrets/call-secrets.ts';

const http = { hosts: ['crm.example.com'] };
const granting = { http: { ...http, tenantSecrets: true } };

it.each([
  ['a workflow with the grant', { workflow: {} }, granting, [], ['crm']],
  ['a workflow without it', { workflow: {} }, { http }, [], undefined],
  ['a skill, whatever its grant', {}, granting, [], undefined],
  [
    'a workflow whose limits omit it',
    { workflow: {} },
    granting,
    [{ grants: { http } }],
    undefined,
  ],
])('decides on the unrequested secrets of %s', (_, kind, given, ceilings, names) => {
  const manifest = { name: 'order', capabilities: { http }, ...kind };
  const { grants } = valueIn(contractOf(manifest, { grants: grantsFrom(given), ceilings }));
  const own = withOwnSecrets({ grants, secrets: {} }, { manifest }, [['crm', { value: 'x' }]]);
  expect(own.grants.secret?.names).toEqual(names);
});

it('refuses the grant in a plan that arrives by HTTP', () => {
  const request = { quotas: { termsOf: () => success({}) }, caller: { tenant: 'acme' } };
  expect(refuseGrants(request, granting)?.error.code).toBe('PLAN_INVALID');
});
