/** The `expose` option holds on the nodes of a cluster that do not have the definitions. */
import { expect } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { SkeinClient } from '../../../client.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import {
  expectExposures,
  registerWallets,
  virtualWallet,
  wallet,
} from '../../support/exposed-actors.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

withNats.it(
  'applies what the hosts expose to requests through another node',
  async () => {
    await using nodes = await NatsNodes.open();
    const host = await nodes.start('host');
    const other = await nodes.start('other', { http: { port: 0 } });
    await registerWallets(host);
    const keys = new ApiKeys(nodes.dataDir('other'), realPorts);
    const [skein, ada] = ['default', 'ada'].map((tenant) => {
      const key = valueIn(keys.create({ name: tenant, tenant, role: 'runner', expiresAtMs: null }));
      return new SkeinClient({ url: other.httpUrl ?? '', key });
    }) as [SkeinClient, SkeinClient];
    await expectExposures([skein, ada]);

    const add = () => skein.ask('virtual-open', 'once', 'add', 5, { idempotencyKey: 'a' });
    expect([await add(), await add()]).toEqual([5, 5]);
    // Calling a type does not take its name on the calling node.
    valueIn(await other.virtual.register({ ...virtualWallet, kind: 'virtual-open' }));
    // The hosts now differ, and the stricter one decides.
    await expect(add()).rejects.toMatchObject({ code: 'ACTOR_NOT_EXPOSED' });

    valueIn(await other.actors.register({ ...wallet, kind: 'virtual-hidden' }));
    await until('the host refuses a kind that has two forms', async () => {
      const asked = await host.actors.ask({ skill: 'virtual-hidden', key: 'k', type: 'read' });
      return !asked.ok && asked.error.code === 'NAME_TAKEN';
    });
  },
  180_000,
);
