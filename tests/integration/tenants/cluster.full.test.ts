import { expect } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { serveNode } from '../../support/run-gateway.ts';
import { resultOf, startCrm, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { customerOf, failedRun } from './customers.ts';

withNats.it(
  'a tenant of a standalone node works in its cluster, and changes reach every node',
  async () => {
    await using stack = new AsyncDisposableStack();
    const crm = stack.adopt(await startCrm(), (each) => each.close());
    const cluster = stack.use(await NatsNodes.open());
    const secretOf = (value) => ({ value, hosts: [crm.host], plain: true });
    const send = `if (input === true) await ctx.signal('go');
await fetch('http://${crm.host}', { headers: { authorization: '{{secret.crm}}' } });`;
    const alone = await connect({
      dataDir: cluster.dataDir('a'),
      node: { threads: 1, log: { level: 'error' } },
    });
    const created = alone.tenant('acme');
    await created.configure({ offers: { privateHosts: [crm.host] } });
    await created.secrets.set('crm', secretOf('the-first'));
    await created.deploy({
      files: {
        'a.ts': workflowSource('send', send, { capabilities: { http: { hosts: [crm.host] } } }),
      },
    });
    const { id, key } = await created.createKey('web');
    await alone.close();

    const gatewayOf = async (name) =>
      stack.use(await serveNode(await cluster.start(name), cluster.dataDir(name)));
    await cluster.start('a');
    const [b, c] = [await gatewayOf('b'), await gatewayOf('c')];
    const acme = stack
      .use(await connect({ url: b.url, key: b.keyOf('default', 'admin') }))
      .tenant('acme');
    const own = stack.use(await connect({ url: c.url, key }));
    const sent = () => crm.requests.splice(0).map(({ authorization }) => authorization);
    const twelve = (make) => Promise.all(Array.from({ length: 12 }, make));
    await twelve(() => resultOf(own, 'send'));
    expect(sent()).toEqual(Array(12).fill('the-first'));

    const open = await twelve(() => own.start('send', true));
    await acme.suspend();
    await expect(own.start('send')).rejects.toMatchObject({ code: 'TENANT_SUSPENDED' });
    for (const run of open) await acme.run(run.id).signal('go');
    await acme.run(open[0].id).cancel();
    await cluster.stop('a');
    await acme.secrets.set('crm', secretOf('the-second'));
    await acme.resume();
    await expect(open.shift().result()).rejects.toMatchObject({ code: 'RUN_CANCELLED' });
    for (const run of open) await run.result();
    expect(sent()).toEqual(Array(11).fill('the-second'));

    await acme.revokeKey(id);
    await until('the key is refused', () =>
      own.secrets.list().then(
        () => false,
        ({ code }) => code === 'API_KEY_REFUSED',
      ),
    );
  },
  180_000,
);

withNats.it(
  "a customer's key reads and retries its runs on every node, and no other tenant's",
  async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await NatsNodes.open());
    const log = { level: 'info' };
    const gateway = stack.use(
      await serveNode(await cluster.start('a', { log }), cluster.dataDir('a')),
    );
    await cluster.start('b', { log });
    const app = stack.use(
      await connect({ url: gateway.url, key: gateway.keyOf('default', 'admin') }),
    );
    const filesWith = (ending) => ({
      'a.ts': workflowSource('sync', `console.log('line', input);\n${ending}`),
    });
    const ids = Array.from({ length: 8 }, (_, at) => `order-${at}`);
    const [acme, globex] = [app.tenant('acme'), app.tenant('globex')];
    for (const tenant of [acme, globex]) {
      await tenant.configure({});
      await tenant.deploy({ files: filesWith(`throw new Error('a bug');`) });
      await Promise.all(ids.map((id) => failedRun(tenant, 'sync', tenant.name, { id })));
    }
    const { skein } = await customerOf({ app }, acme);
    const output = async (...args) => {
      const { code, stdout, stderr } = await skein(...args);
      expect(code, stderr).toBe(0);
      return stdout;
    };
    await until(
      'all lines are written',
      async () => (await output('logs')).match(/line acme/g)?.length === ids.length,
    );
    expect(await output('logs')).not.toContain('globex');
    for (const id of ids) {
      expect(JSON.parse(await output('export', id, '-')).input).toBe('acme');
      expect(await output('trace', id)).toContain('tenant acme');
      expect((await skein('export', (await globex.run(id).status()).id, '-')).stderr).toContain(
        'RUN_NOT_FOUND',
      );
    }
    await acme.deploy({ files: filesWith('') });
    await output('runs', 'retry', '--since', '1h', '--new-code');
    for (const id of ids) {
      await acme.run(id).result();
      expect(await globex.run(id).status()).toMatchObject({ state: 'failed' });
    }
  },
  180_000,
);
