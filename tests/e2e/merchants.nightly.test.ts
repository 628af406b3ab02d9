/** A merchant edits an automation of the shop in Chromium, and watches it in the console. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { root } from '../../dev/run.ts';
import { connect } from '../../entry/app.ts';
import { SoakCluster } from '../drills/soak/cluster.ts';
import { jetStreamIn, startExternalNats } from '../support/external-nats.ts';
import { startPostgres } from '../support/postgres.ts';
import { installShop, startShop } from '../support/shop.ts';
import { dataDir } from '../support/skein-command.ts';
import { openBrowser, openTab, withChromium } from '../support/with-chromium.ts';
import { withNats } from '../support/with-nats.ts';

async function startAll(stack) {
  const { path: folder } = stack.adopt(dataDir(), (data) => data.remove());
  const postgres = stack.adopt(await startPostgres(), (each) => each.stop());
  const nats = stack.adopt(await startExternalNats((at) => [jetStreamIn(at)]), (each) =>
    each.close(),
  );
  const cluster = new SoakCluster({ folder, source: root, natsUrl: nats.url, flags: [] });
  stack.defer(() => cluster.stop(0, 'SIGKILL'));
  await cluster.start(0);
  const key = await cluster.skein(
    ...'keys create shop --role admin --tools * --tool-tenants *'.split(' '),
  );
  const url = new URL(cluster.nodes[0].url).origin;
  const env = { DATABASE_URL: postgres.url, SKEIN_URL: url, SKEIN_API_KEY: key };
  const shop = stack.adopt(await startShop(installShop(join(folder, 'shop')), env), (each) =>
    each.stop('SIGKILL'),
  );
  return { shop, url, key };
}

withChromium("a merchant's automation", () => {
  withNats.it(
    'is corrected, triggered by a paid order, rolled back and watched',
    async () => {
      await using stack = new AsyncDisposableStack();
      const { shop, url, key } = await startAll(stack);
      const browser = stack.use(await openBrowser());
      const page = await browser.newPage({ viewport: { width: 1000, height: 470 } });
      const editor = page.getByLabel('Code');
      const press = async (name, shown) => {
        await page.getByRole('button', { name }).click();
        await page.locator('output, li').filter({ hasText: shown }).waitFor();
      };
      await page.goto(`${shop.url}/merchants?name=acme`);
      await page.getByText('Nothing is deployed yet').waitFor();
      expect((await page.locator('pre').textContent()).match(/\w+(?=\(input)/g)).toEqual([
        'tagOrder',
      ]);
      const template = await editor.inputValue();
      await press('Deploy', 'is live');
      await editor.fill(template.replace("'gift wrap'", ''));
      await press('Deploy', 'automation.ts:6:');
      expect(
        await editor.evaluate((each) => each.value.slice(each.selectionStart, each.selectionEnd)),
      ).toMatch(/^ +const tag .*\n$/);
      await editor.fill(template.replace('gift wrap', 'free sample'));
      await press('Deploy', 'is live');
      await press('Place a test order', 'free sample');
      await press('Restore', 'is live');
      expect(await editor.inputValue()).toBe(template);
      await press('Place a test order', 'gift wrap');
      if (process.env.SKEIN_SCREENSHOT)
        await page.screenshot({ path: process.env.SKEIN_SCREENSHOT });

      const runsIn = async (tab, name) => {
        await openTab(tab, 'Runs');
        await tab
          .locator('tbody tr', { hasText: name })
          .filter({ hasText: /run-|order-/ })
          .first()
          .waitFor();
        return tab.locator('tbody tr').allTextContents();
      };
      const automations = [
        expect.stringContaining('automation'),
        expect.stringContaining('automation'),
      ];
      const [own] = await Promise.all([
        page.waitForEvent('popup'),
        page.getByText('Watch runs').click(),
      ]);
      expect(await runsIn(own, 'automation')).toEqual(automations);
      await own.goto(`${url}/?tenant=default#/runs`);
      await own.getByText('reader of merchant-acme').waitFor();
      expect(await own.getByLabel('Switch tenant').count()).toBe(0);

      await stack
        .use(await connect({ url, key }))
        .tenant('merchant-acme')
        .suspend();
      const admin = await browser.newPage();
      await admin.goto(`${url}/#key=${key}`);
      expect((await runsIn(admin, 'processOrder')).join()).not.toContain('automation');
      await admin.getByLabel('Switch tenant').fill('merchant-acme');
      await admin.keyboard.press('Enter');
      await admin.getByText('The tenant merchant-acme is suspended').waitFor();
      expect(await runsIn(admin, 'automation')).toEqual(automations);
    },
    300_000,
  );
});
