/** People log in to the console in a real browser. `SKEIN_SCREENSHOTS` names a folder for pictures. */
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startLoginPlatform } from '../../support/login.ts';
import { workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { openBrowser, withChromium } from '../../support/with-chromium.ts';

withChromium('the console', { timeout: 120_000 }, () => {
  const held = {};
  beforeAll(async () => {
    held.world = await startLoginPlatform();
    held.browser = await openBrowser();
  }, 120_000);
  afterEach(() => held.world.configure());
  afterAll(async () => {
    await held.browser.close();
    await held.world.close();
  });

  async function open(address) {
    const context = await held.browser.newContext({ viewport: { width: 900, height: 480 } });
    onTestFinished(() => context.close());
    const page = await context.newPage();
    await page.goto(address);
    const button = (name) => page.getByRole('button', { name });
    const signIn = async (account) => {
      await page.getByLabel('Account').fill(account);
      await button('Sign in').click();
    };
    return {
      page,
      button,
      signIn,
      logIn: (account) =>
        button('Log in with 127.0.0.1')
          .click()
          .then(() => signIn(account)),
      shows: (text) => page.getByText(text).first().waitFor(),
      token: () => page.evaluate(() => sessionStorage.getItem('skein-key')),
      picture: (name) =>
        process.env.SKEIN_SCREENSHOTS &&
        page.screenshot({ path: join(process.env.SKEIN_SCREENSHOTS, `${name}.png`) }),
    };
  }

  it('returns to the wanted page after a login, and asks for credentials again after a logout', async () => {
    const { url, call } = held.world;
    const tab = await open(`${url}/#/schedules`);
    await tab.logIn('grace');
    await tab.shows('grace@example.com, reader of default');
    expect(tab.page.url()).toBe(`${url}/#/schedules`);
    const token = await tab.token();
    await tab.button('Log out').click();
    await tab.button('Log in with').waitFor();
    await tab.picture('login');
    expect(await call(token, '/v1/caller')).toMatchObject({ status: 401 });
    await tab.logIn('grace');
    await tab.shows('grace@example.com');
  });

  it("offers a login for another of the person's tenants", async () => {
    const { url, configure } = held.world;
    configure({
      rules: ['default', 'tea'].map((tenant) => ({ when: {}, role: 'reader', tenant })),
    });
    const tab = await open(url);
    await tab.logIn('grace');
    await tab.shows('reader of default');
    await tab.page.goto(`${url}/?tenant=tea#/runs`);
    await tab.shows('Your session is for another tenant');
    await tab.button('Log in with').click();
    await tab.shows('reader of tea');
  });

  it('says when a session has expired', async () => {
    held.world.configure({ sessionLifetime: '1s' });
    const tab = await open(held.world.url);
    await tab.logIn('ada');
    await tab.shows('Your session has expired');
    held.world.configure();
    // The provider still knows the browser.
    await tab.button('Log in with').click();
    await tab.page.getByRole('link', { name: 'Cluster', exact: true }).waitFor();
  });

  it('tells a person without a role whom to ask', async () => {
    const tab = await open(held.world.url);
    await tab.logIn('stranger');
    await tab.shows('stranger@example.net has no role');
    await tab.picture('login-refused');
    expect(await tab.token()).toBeNull();
  });

  it('does not finish a login that someone else has started', async () => {
    const { url, call, provider } = held.world;
    const started = await call(undefined, '/v1/login', { redirect: `${url}/` });
    const tab = await open((await provider.logIn(started.url, 'ada')).href);
    await tab.shows('This login was not started in this tab');
    expect([await tab.token(), tab.page.url()]).toEqual([null, `${url}/`]);
  });

  it("opens a customer's tenant once by a link, and no other tenant", async () => {
    const { platform, url } = held.world;
    const runs = {};
    for (const name of ['tea', 'coffee']) {
      const tenant = await platform.create(
        name,
        {},
        { 'a.ts': workflowSource(`brew-${name}`, 'return 1;') },
      );
      runs[name] = await tenant.start(`brew-${name}`, null);
    }
    const link = await platform.app.tenant('tea').consoleLink('owner@tea.example');
    const tab = await open(link.url);
    await tab.shows('owner@tea.example, reader of tea');
    expect(tab.page.url()).not.toContain('link');
    await tab.page.goto(`${url}/?tenant=coffee#/runs`);
    await tab.shows('brew-tea');
    expect(await tab.page.content()).not.toContain('brew-coffee');
    await tab.page.goto(`${url}/#/runs/${runs.coffee.id}`);
    await tab.shows('RUN_NOT_FOUND');
    await (await open(link.url)).shows('the link has expired or has been used');
  });

  it('passes the response on to the CLI, or shows it for pasting', async () => {
    const { url, call } = held.world;
    const received = [];
    const server = createServer((request, response) =>
      response.end(`${received.push(request.url)}`),
    );
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close().closeAllConnections());
    for (const port of [server.address().port, 0]) {
      const attempt = { redirect: `${url}/`, port };
      const { url: loginUrl, secret } = await call(undefined, '/v1/login', attempt);
      const tab = await open(loginUrl);
      await tab.signIn('ada');
      if (port !== 0) await until('the response has arrived', () => received.length > 0);
      const response =
        port === 0 ? await tab.page.getByLabel('Paste this').inputValue() : received[0].slice(2);
      if (port === 0) await tab.picture('login-terminal');
      expect(
        await call(undefined, '/v1/login/finish', { ...attempt, secret, response }),
      ).toMatchObject({
        session: { name: 'ada@example.com' },
      });
    }
  });
});
