/** Which tenant a token belongs to. */
import { expect, it } from 'vitest';
import { ActorTokens } from '../../../api/http/actor-tokens.ts';
import { success, valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { applyChange } from '../../../runtime/tenants/tenant-changes.ts';

it('refuses a token once its tenant has been deleted and created again, and not after a change', async () => {
  const configure = (before, nowMs) =>
    valueIn(applyChange('acme', before, { kind: 'tenant.changed', settings: {} }, nowMs));
  let record = configure(undefined, 1_000);
  const node = { get: async () => success(['a2V5']) };
  const tokens = new ActorTokens(node, realPorts.clock, {
    of: () => record,
    refreshIfOld: () => undefined,
  });
  const caller = { id: 'k', name: 'web', tenant: 'acme', role: 'runner' };
  const scope = { kind: 'room', key: 'lobby', events: true };
  const { token } = valueIn(await tokens.create(caller, scope, 3_600_000));
  record = configure(record, 2_000);
  expect(valueIn(await tokens.callerOf(token))).toEqual({
    ...caller,
    scope: { ...scope, expiresAtMs: expect.any(Number) },
  });
  record = configure({ ...record, state: 'deleted' }, 3_000);
  expect(await tokens.callerOf(token)).toMatchObject({ error: { code: 'TOKEN_INVALID' } });
});
