/** What the console shows to a customer's key, in a real browser. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { FAILING_SHOP } from '../../support/failing-shop.ts';
import { startCrm, startPlatform, workflowSource } from '../../support/tenants.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';
import { failedRun } from './customers.ts';

vi.setConfig({ testTimeout: 180_000 });

withChromium("a customer's console", () => {
  let [crm, platform, browser] = [];
  beforeAll(async () => {
    [crm, platform, browser] = await Promise.all([startCrm(), startPlatform(), openBrowser()]);
  }, 60_000);
  afterAll(async () => {
    await browser.close();
    await platform.close();
    crm.close();
  });

  const filesWith = (ending) => {
    const body = `await fetch('http://${crm.host}/', { method: 'POST' });\n${ending}`;
    const capabilities = { http: { hosts: [crm.host], methods: ['POST'] } };
    return { 'sync.ts': workflowSource('sync', body, { capabilities }) };
  };

  async function logIn(name, files) {
    const tenant = await platform.create(
      name,
      { offers: { privateHosts: [crm.host], tools: [] } },
      files,
    );
    const { key } = await tenant.createKey('ada', { role: 'runner' });
    const page = await (await browser.newContext()).newPage();
    await page.goto(`${platform.app.url}/#key=${key}`);
    await page.getByText(`runner of ${name}`).waitFor();
    const open = async (path, text) => {
      await page.goto(`${platform.app.url}/#/${path}`);
      await page.locator('main').getByText(text).first().waitFor();
      return page.locator('body').textContent();
    };
    return { tenant, page, open, tabs: () => page.locator('nav a').allTextContents() };
  }

  it("has none of the platform's pages and words, and retries a run with new code", async () => {
    const { tenant, page, open, tabs } = await logIn(
      'acme',
      filesWith(`throw new Error('a bug');`),
    );
    const { id } = await failedRun(tenant, 'sync');
    const texts = [
      await open('overview', 'Latest failures'),
      await open('runs', 'WORKFLOW_THREW'),
      await open('workflows', 'current'),
      await open('schedules', 'no schedules'),
      await open(`runs/${id}/trace`, 'Activity'),
      await open(`runs/${id}`, 'Time breakdown'),
    ];
    expect(texts.join()).not.toMatch(
      /chaos|\bplans?\b|overhead|skill|replica|node|operator|sandbox/i,
    );
    expect(await tabs()).toEqual(['Overview', 'Work', 'Code', 'Runs']);
    await open('workflows', 'current');
    expect(await tabs()).toEqual(['Overview', 'Work', 'Code', 'Workflows']);
    await open(`runs/${id}`, 'Time breakdown');

    await tenant.deploy({ files: filesWith(`return 'fixed';`) });
    await page.getByRole('button', { name: 'Retry with new code' }).click();
    await page.locator('main').getByText('"fixed"').waitFor();
    expect(crm.requests).toHaveLength(1);
  });

  it('has the pages of actors once the tenant has some, and no actions on locked code', async () => {
    const { tenant, page, open, tabs } = await logIn('globex', FAILING_SHOP);
    await openTab(page, 'Actors');
    expect(await tabs()).toContain('Failures');
    for (const ending of ['return 1;', 'return 2;'])
      await tenant.deploy({ name: 'billing', files: filesWith(ending) }, { isLocked: true });
    await open('workflows', 'managed for you');
    expect(
      await page.getByRole('table', { name: 'versions of billing' }).getByRole('button').count(),
    ).toBe(0);
  });
});
