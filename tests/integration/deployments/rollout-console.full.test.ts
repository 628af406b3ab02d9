import { afterAll, expect, test } from 'vitest';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';
import { startCanary } from './canary.ts';
import { removeFolders } from './shop.ts';

afterAll(removeFolders);

withChromium('the page of workflows', () => {
  test('compares the versions, and lets a runner ramp and withdraw one', async () => {
    await using stack = new AsyncDisposableStack();
    const { app, url, keys, bad, good, stop } = await startCanary();
    stack.defer(stop);
    const browser = stack.use(await openBrowser());
    const open = async (key: string) => {
      const page = await browser.newPage();
      await page.goto(`${url}/#key=${key}`);
      await openTab(page, 'Workflows');
      await page.getByRole('link', { name: '25% of 4' }).waitFor();
      return page;
    };
    const read = await open(keys.reader);
    expect(await read.getByLabel('versions of shop').getByRole('button').count()).toBe(0);

    const page = await open(keys.runner);
    await page.getByRole('button', { name: `Ramp ${bad}` }).click();
    await page.getByLabel('Share in percent').fill('2.5');
    await page.getByRole('button', { name: 'Ramp this version' }).click();
    await page.getByText('ramp 2.5%').waitFor();
    await page.getByRole('button', { name: `Withdraw ${bad}` }).click();
    await page.getByRole('button', { name: 'Withdraw this version' }).click();
    await page.getByText('withdrawn', { exact: true }).waitFor();
    expect(await app.deployments.list()).toMatchObject([
      { current: good, versions: [{ version: bad, isWithdrawn: true }, { version: good }] },
    ]);
  }, 120_000);
});
