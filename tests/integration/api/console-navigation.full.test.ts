/** The console's sections, and its tables on a phone. `SKEIN_SCREENSHOTS` names a folder for pictures. */
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { startPlatform, workflowSource } from '../../support/tenants.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';

const PHONE = { width: 390, height: 800 };
const NAME = 'reconcile-subscription-invoices';
const ID = 'invoice-2027-01-09-7f3a9c1e-5b2d-4e8f-a6c0';
const BUG = { 'bug.ts': workflowSource(NAME, `throw new Error('a bug');`) };
const ACCOUNT = `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'account', methods: { open: () => 1 } });`;

withChromium('the console', () => {
  let platform: Awaited<ReturnType<typeof startPlatform>>;
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    platform = await startPlatform({ node: { log: { level: 'silent' }, http: { port: 0 } } });
    const fields = { name: 'ops', tenant: 'default', role: 'operator', expiresAtMs: null };
    const key = valueIn(new ApiKeys(platform.dataDir, realPorts).create(fields));
    browser = await openBrowser();
    page = await browser.newPage();
    await page.goto(`${platform.app.url}/#key=${key}`);
  });
  afterAll(async () => {
    await browser.close();
    await platform.close();
  });

  const visit = (path) => page.goto(`${platform.app.url}/#/${path}`);
  const expectTabs = (name, tabs) =>
    expect
      .poll(() => page.getByRole('navigation', { name }).getByRole('link').allTextContents(), {
        timeout: 30_000,
      })
      .toEqual(tabs);

  it('lists a page once it has content, when its URL is opened, and on request', async () => {
    await expectTabs('Sections', ['Overview', 'Work', 'Code', 'Cluster']);
    const tabs = {
      runs: ['Runs', 'Failures'],
      waiting: ['Runs', 'Failures', 'Approvals'],
      workflows: ['Workflows', 'Skills'],
      plans: ['Workflows', 'Skills', 'Plan editor'],
      nodes: ['Nodes', 'Logs'],
    };
    for (const [path, expected] of Object.entries(tabs)) {
      await visit(path);
      await expectTabs('Pages', expected);
    }
    await platform.app.deploy({ files: { ...BUG, 'account.ts': ACCOUNT } });
    await platform.app.schedules.set('nightly', { cron: '0 3 1 1 *', workflow: NAME });
    await openTab(page, 'Schedules');
    await openTab(page, 'Actors');
    await page.getByRole('button', { name: 'More …' }).click();
    await expectTabs('Pages', ['Runs', 'Actors', 'Failures', 'Approvals']);
    await page.reload();
  });

  it('shows every cell of a row on a phone, including the ID of a run', async () => {
    await platform.app.deploy({ files: { ...BUG, 'account.ts': ACCOUNT } });
    await platform.app.schedules.set('nightly', { cron: '0 3 1 1 *', workflow: NAME });
    await platform.app.actor('account', ID).call.open(null, { timeoutMs: 60_000 });
    for (const options of [{}, { id: ID }])
      await expect((await platform.app.start(NAME, null, options)).result()).rejects.toThrow();
    const texts = {
      overview: ID,
      runs: ID,
      [`runs/${ID}`]: 'a bug',
      failures: 'a bug',
      actors: 'account',
      'actors/account': ID,
      [`actors/account/key/${ID}`]: 'succeeded',
      workflows: NAME,
      schedules: 'nightly',
      nodes: 'ready',
    };
    await page.setViewportSize(PHONE);
    for (const [at, [path, text]] of Object.entries(texts).entries()) {
      await visit(path);
      await page.locator('main').getByText(text).filter({ visible: true }).first().waitFor();
      const outside = await page
        .locator('tbody :is(td, th), nav a')
        .evaluateAll(
          (cells, width) =>
            cells
              .filter(
                (cell) => cell.checkVisibility() && cell.getBoundingClientRect().right > width,
              )
              .map((cell) => cell.textContent),
          PHONE.width,
        );
      expect(outside, path).toEqual([]);
      if (process.env.SKEIN_SCREENSHOTS) await takePictures(at);
    }
  });

  async function takePictures(number) {
    for (const viewport of [{ width: 1_280, height: 600 }, PHONE]) {
      await page.setViewportSize(viewport);
      for (const colorScheme of ['dark', 'light']) {
        await page.emulateMedia({ colorScheme });
        const name = `${viewport.width}-${colorScheme}-${number}.png`;
        await page.screenshot({ path: join(process.env.SKEIN_SCREENSHOTS, name) });
      }
    }
  }
});
