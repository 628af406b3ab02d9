import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes, ownedBy } from '../../support/nats-nodes.ts';
import { root } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import type { counter } from './workflows/orders.ts';

const TENANTS = ['a', 'b', 'c', 'd', 'e', 'f'];
const EVENTS = 20;

withNats.it(
  'events and schedules start their runs once, and usage counts them once, across kill -9 of a node',
  async () => {
    await using cluster = await NatsNodes.open();
    const http = { port: 0 };
    const survivor = await cluster.start('survivor', { http, control: true });
    const created = await skeinInProcess(
      ['keys', 'create', 'ops', '--role', 'admin'],
      cluster.dataDir('survivor'),
    );
    const invitation = valueIn(survivor.invite('victim'));
    const options = {
      ...cluster.standalone('victim'),
      cluster: { join: invitation },
      http,
      control: true,
    };
    const program = `import('${root}entry/start.ts').then(({ startNode }) => startNode(${JSON.stringify(options)}))
      .then(({ value }) => console.log(value.httpUrl));`;
    const victim = spawn(process.execPath, ['--no-warnings', '-e', program], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    onTestFinished(() => void victim.kill('SIGKILL'));
    const url = [String(await once(victim.stdout, 'data')).trim(), survivor.httpUrl];
    await until('both own partitions', () => ownedBy(survivor).length < 64, 60_000);

    await using admin = await connect({ url: survivor.httpUrl, key: created.stdout.trim() });
    const workflows = join(cluster.dataDir('built'), 'workflows.json');
    await skeinInProcess(
      ['skills', 'pack', join(import.meta.dirname, 'workflows'), '--out', workflows],
      cluster.dataDir('survivor'),
    );
    const apps = [];
    for (const tenant of TENANTS) {
      await admin.tenant(tenant).configure();
      const { key } = await admin.tenant(tenant).createKey('shop');
      const app = await connect({ url, key, workflows, timeoutMs: 120_000 });
      onTestFinished(() => app.close());
      // Its run never ends, so every later occurrence must be skipped.
      await app.schedules.set('tick', { workflow: 'held', every: '1s' });
      apps.push(app);
    }
    const secret = 'set on the victim';
    const webhook = await apps[0].webhooks.set('hook', { event: 'unused', scheme: 'hmac', secret });

    let published = 0;
    const work = apps.flatMap((app) =>
      Array.from({ length: EVENTS }, async (_, at) => {
        await app
          .actor<typeof counter>('counter', `${at}`)
          .call.add(undefined, { timeoutMs: 120_000 });
        await app.publish('order.paid', at, { id: `${at}` });
        if (++published === EVENTS) victim.kill('SIGKILL');
        await app
          .actor<typeof counter>('counter', `${at}`)
          .call.add(undefined, { timeoutMs: 120_000 });
      }),
    );
    await Promise.all(work);
    const headers = { 'x-signature': createHmac('sha256', secret).update('body').digest('hex') };
    const onSurvivor = new URL(new URL(webhook.url).pathname, survivor.httpUrl);
    expect((await fetch(onSurvivor, { method: 'POST', body: 'body', headers })).status).toBe(200);

    for (const [at, app] of apps.entries()) {
      await until(
        'no event waits',
        async () => (await app.waitingEvents()).events.length === 0,
        90_000,
      );
      const { skipped } = await app.schedules.get('tick');
      await until(
        'the schedule continues',
        async () => (await app.schedules.get('tick')).skipped > skipped,
        60_000,
      );
      const runs = valueIn(await survivor.query({ kind: 'runs', tenant: TENANTS[at], limit: 100 }));
      const count = (name: string) => runs.filter(({ plan }) => plan === name).length;
      expect(['sync', 'strict', 'held'].map(count)).toEqual([EVENTS, EVENTS, 1]);
      await expect
        .poll(
          () => app.usage({ from: new Date(Date.now() - 86_400_000).toISOString().slice(0, 10) }),
          { timeout: 30_000, interval: 500 },
        )
        .toMatchObject({ runs: runs.length, actorCalls: 2 * EVENTS });
    }
  },
  400_000,
);
