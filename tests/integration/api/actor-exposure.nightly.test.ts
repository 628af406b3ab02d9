/** The `expose` option holds on the nodes of a cluster that do not have the definitions. */
import { expect } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { SkeinClient } from '../../../entry/client.ts';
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

withNats.it(
  'waits for a host that restarts, and then applies what it exposes now',
  async () => {
    await using nodes = await NatsNodes.open();
    const gateway = await nodes.start('gateway', { http: { port: 0 } });
    const restart = async (expose: boolean) => {
      const host = await nodes.start('host');
      valueIn(await host.actors.register(wallet, { expose }));
      return host.actors.actor<typeof wallet>('wallet', 'k').call;
    };
    const keys = new ApiKeys(nodes.dataDir('gateway'), realPorts);
    const key = valueIn(
      keys.create({ name: 'a', tenant: 'default', role: 'runner', expiresAtMs: null }),
    );
    const actor = new SkeinClient({ url: gateway.httpUrl ?? '', key }).actor<typeof wallet>(
      'wallet',
      'k',
    );
    const options = { timeoutMs: 90_000 };
    await restart(true);
    expect(await actor.call.add(1, options)).toBe(1);

    await nodes.stop('host');
    const unhosted = await gateway.actors.ask({
      skill: 'wallet',
      key: 'k',
      type: 'read',
      timeoutMs: 3_000,
    });
    expect(unhosted).toMatchObject({ error: { code: 'VIRTUAL_UNREACHABLE', retryable: true } });
    const waiting = actor.call.add(1, options);
    await restart(true);
    expect(await waiting).toBe(2);

    const events = actor.events({ after: 1 });
    await events.next();
    const next = events.next().catch((thrown) => thrown);
    await nodes.stop('host');
    await (await restart(false)).add(1, options);
    expect(await next).toMatchObject({ code: 'ACTOR_NOT_EXPOSED' });
  },
  240_000,
);
