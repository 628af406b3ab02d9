/** A merchant repairs its own automation in the console, with only its own key. `SKEIN_SCREENSHOTS` names a folder for pictures. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { startCrm, startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';

const ORDERS = ['1001', '1002', '1003'];
const DAY_MS = 86_400_000;

withChromium('the console', () => {
  it('lets a merchant read the log and retry all failures since Monday with fixed code', {
    timeout: 120_000,
  }, async () => {
    await using stack = new AsyncDisposableStack();
    const crm = stack.adopt(await startCrm(), (each) => each.close());
    const platform = stack.adopt(
      await startPlatform({ node: { log: { level: 'silent' } } }),
      (each) => each.close(),
    );
    const { url } = platform.app;
    const codeWith = (ending) => ({
      files: {
        'sync.ts': workflowSource(
          'sync-order',
          `await fetch('http://${crm.host}/' + input.path, { method: 'POST' });\nconsole.log('sent order ' + input.path);\nreturn ${ending};`,
          { capabilities: { http: { hosts: [crm.host], methods: ['POST'] } } },
        ),
      },
    });
    const merchants = {};
    for (const name of ['tea', 'coffee']) {
      const tenant = await platform.create(name, { offers: { privateHosts: [crm.host] } });
      const { key } = await tenant.createKey('owner');
      const app = stack.use(await connect({ url, key }));
      await app.deploy(codeWith('input.customer.email'));
      for (const id of ORDERS)
        await expect(
          (
            await app.start('sync-order', { path: `${name}/${id}` }, { id, labels: { order: id } })
          ).result(),
        ).rejects.toThrow('email');
      merchants[name] = { app, key };
    }

    const browser = stack.adopt(await openBrowser(), (each) => each.close());
    const page = await browser.newPage({ viewport: { width: 1_100, height: 640 } });
    const button = (name) => page.getByRole('button', { name, exact: true });
    const picture = (name) =>
      process.env.SKEIN_SCREENSHOTS &&
      page.screenshot({ path: join(process.env.SKEIN_SCREENSHOTS, `${name}.png`) });
    await page.goto(`${url}/#key=${merchants.tea.key}`);
    await openTab(page, 'Runs');
    await button('failed 3').click();
    await page.getByRole('link', { name: 'sync-order' }).first().click();
    await page.getByText('sent order tea/1003').waitFor();
    await page
      .getByText(/sync\.ts:5/)
      .first()
      .waitFor();

    await merchants.tea.app.deploy(codeWith('input.customer?.email ?? null'));
    await page.goBack();
    await page.getByLabel('Time range').selectOption('custom');
    await page
      .getByLabel('From')
      .fill(new Date(Date.now() - 3 * DAY_MS).toISOString().replace(/T.*/, 'T00:00'));
    await page.getByLabel('Time of').selectOption('by end time');
    await button('Select all 3').click();
    await button('Retry 3 …').click();
    await page.getByLabel('Use the current code').check();
    await picture('console-retry');
    await button('Retry 3 runs').click();
    await page.getByRole('status').getByText('Retried 3 of 3 runs.').waitFor();
    await button('succeeded 3').waitFor();
    await picture('console-retried');

    await until(
      'no run is open',
      async () => (await merchants.tea.app.runs.count({ state: 'open' })) === 0,
    );
    expect(crm.requests.map((request) => request.url)).toEqual(
      Object.keys(merchants).flatMap((name) => ORDERS.map((id) => `/${name}/${id}`)),
    );
    expect(await merchants.coffee.app.runs.count({ state: 'failed' })).toBe(3);
  });
});
