/** Every node of a cluster serves every step of a login, and knows every session. */
import { expect } from 'vitest';
import { request, startLogins } from '../../support/login.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { metricAt } from '../../support/scrape.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

withNats.it(
  'a cluster keeps a session through the loss of its node, and revokes it on all',
  async () => {
    using logins = await startLogins();
    await using nodes = await NatsNodes.open();
    const options = { http: { port: 0, loginFile: logins.loginFile }, metrics: { port: 0 } };
    const all = [];
    for (const name of ['a', 'b', 'c']) all.push(await nodes.start(name, options));
    const [a, b, c] = all.map(({ httpUrl }) => httpUrl);
    logins.provider.register([`${a}/`]);
    const { token } = await logins.logIn('grace', { from: a, to: b });
    const admin = await logins.logIn('ada', { from: a });
    const asAdmin = (url, path, body) =>
      request(url, path, { token: admin.token, body, headers: { 'skein-tenant': 'tea' } });
    await asAdmin(a, '/v1/tenant', { settings: {} });
    const { link } = await asAdmin(a, '/v1/tenant/links', { name: 'owner' });
    const redeemed = [a, b, c].map((url) => request(url, '/v1/login/link', { body: { link } }));
    expect((await Promise.all(redeemed)).map(({ status }) => status).sort()).toEqual([
      200, 401, 401,
    ]);

    await nodes.wipe('b');
    const statusAt = async (url) => (await request(url, '/v1/caller', { token })).status;
    expect([await statusAt(a), await statusAt(c)]).toEqual([200, 200]);
    const { sessions } = await asAdmin(c, '/v1/sessions');
    expect(sessions.map(({ name }) => name)).toEqual([
      'grace@example.com',
      'ada@example.com',
      'owner',
    ]);
    await asAdmin(c, '/v1/sessions/grace@example.com/revoke', {});
    expect(await statusAt(c)).toBe(401);
    await until('the other node refuses it', async () => (await statusAt(a)) === 401);
    const refused = () =>
      metricAt(all[0].metricsUrl, 'skein_http_credentials_refused_total', { reason: 'session' });
    await until('the refusal is counted', async () => (await refused()) === 1);
  },
  180_000,
);
