import { expect, it } from 'vitest';
import { tenantAdmin } from '../../../api/app/tenant-admin.ts';
import { tenantApi } from '../../../api/app/tenant-api.ts';

function tenant() {
  const paths = [];
  const requests = {
    send: async ({ path }) => {
      paths.push(path);
      return {};
    },
  };
  return { ...tenantApi(requests), ...tenantAdmin(requests, 'acme', () => ''), paths };
}

const CHANGES = {
  'deployments.delete': (acme, more) => acme.deployments.delete('main', more),
  'schedules.delete': (acme, more) => acme.schedules.delete('digest', more),
  'schedules.pause': (acme, more) => acme.schedules.pause('digest', more),
  'webhooks.delete': (acme, more) => acme.webhooks.delete('payments', more),
  'secrets.delete': (acme, more) => acme.secrets.delete('crm', more),
  'actorRepairs.replaceState': (acme, more) => acme.actorRepairs.replaceState('lot', 'a', {}, more),
  revokeKey: (acme, more) => acme.revokeKey('key', more),
  suspend: (acme, more) => acme.suspend(more),
};

it.for(Object.keys(CHANGES))(
  '%s refuses a dry run, and accepts an index from map',
  async (name) => {
    const acme = tenant();
    await expect(CHANGES[name](acme, { dryRun: true })).rejects.toMatchObject({
      code: 'ARGUMENT_INVALID',
      message: expect.stringContaining('has no dry run'),
    });
    expect(acme.paths).toEqual([]);
    await CHANGES[name](acme, 0);
    expect(acme.paths).toHaveLength(1);
  },
);

it('a state may have a field named dryRun', async () => {
  const acme = tenant();
  await acme.actorRepairs.replaceState('lot', 'a', { dryRun: true });
  expect(acme.paths).toHaveLength(1);
});
