/** The console's views of failures, in a real browser. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { FAILING_SHOP, THROWERS, THROWN_MESSAGES } from '../../support/failing-shop.ts';
import { TILL } from '../../support/stuck-actors.ts';
import { openBrowser, withChromium } from '../../support/with-chromium.ts';

withChromium('the console', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-console-failures-'));
  const keyOf = (tenant: string, role: 'runner' | 'operator' | 'admin') =>
    valueIn(
      new ApiKeys(dataDir, realPorts).create({ name: role, tenant, role, expiresAtMs: null }),
    );
  let app: App;
  let browser: Browser;
  let keys: Record<'runner' | 'operator' | 'admin', string>;

  beforeAll(async () => {
    app = await connect({
      dataDir,
      node: { threads: 1, log: { level: 'silent', format: 'json' } },
    });
    await app.tenant('acme').configure({});
    await app.tenant('acme').deploy({ files: FAILING_SHOP });
    keys = {
      runner: keyOf('acme', 'runner'),
      operator: keyOf('default', 'operator'),
      admin: keyOf('default', 'admin'),
    };
    browser = await openBrowser();
  });
  afterAll(async () => {
    await browser.close();
    await app.close();
    rmSync(dataDir, { recursive: true, force: true });
  });

  async function open(key: string, path: string): Promise<Page> {
    const page = await (await browser.newContext()).newPage();
    await page.goto(`${app.url}/#key=${key}`);
    await page.getByText('Log out').waitFor();
    await page.goto(`${app.url}/${path}`);
    return page;
  }

  it("opens any tenant's run for an admin alone, with its logs and its stack", async () => {
    const run = await app.tenant('acme').start('triage', null);
    await expect(run.result()).rejects.toThrow('no contact');
    const page = await open(keys.admin, `#/runs/${run.id}`);
    await page.getByRole('region', { name: 'logs' }).getByText('the crm said nothing').waitFor();
    expect(await page.locator('details pre').first().textContent()).toContain('triage.ts:5:');
    expect(page.url()).toContain('?tenant=acme#/runs/');
    await (await open(keys.operator, `#/runs/${run.id}`)).getByText('RUN_NOT_FOUND').waitFor();
    const operator = new SkeinClient({ url: app.url, key: keys.operator });
    await expect(operator.tenantOfRun(run.id)).rejects.toThrow('ROLE_MISSING');
  });

  it("repairs an actor on its page, with a customer's key", async () => {
    await app.tenant('shop').configure({});
    await app.tenant('shop').deploy({ files: TILL });
    const key = keyOf('shop', 'runner');
    const shop = new SkeinClient({ url: app.url, key });
    await shop.ask('till', 'a', 'jam');
    await shop.ask('till', 'a', 'later', { name: 'close', afterMs: 0 });
    await shop.ask('till', 'z', 'forward', { to: 'a', entry: 1 });
    const page = await open(key, '#/actors/till/key/a');
    const card = (name: string) => page.getByRole('region', { name, exact: true });
    const click = (within: string, name: string) =>
      card(within).getByRole('button', { name }).click();
    await card('reminders').getByText('the till is jammed').waitFor();
    const reader = await open(keyOf('shop', 'reader'), '#/actors/till/key/a');
    await reader.getByRole('region', { name: 'failed messages' }).waitFor();
    const repairs = reader.getByRole('button', { name: /Pause|Retry|Discard|Replace/ });
    expect(await repairs.allInnerTexts()).toEqual([]);
    await reader.close();
    await click('actor', 'Pause');
    await card('actor').getByText('by runner').waitFor();
    await click('failed messages', 'Discard …');
    await click('state', 'Replace state …');
    await card('state').getByRole('textbox').fill('7');
    await click('state', 'Replace the state');
    await card('state').getByText('the state is not an object').waitFor();
    await click('failed messages', 'Discard this message');
    await card('failed messages').waitFor({ state: 'detached' });
    await card('state').getByRole('textbox').fill('{"isBroken":false,"booked":[]}');
    await click('state', 'Replace the state');
    await card('state').getByRole('textbox').waitFor({ state: 'detached' });
    await click('actor', 'Resume');
    await card('state').getByText('"close"').waitFor();
    // The next test lists the failures of all tenants.
    await app.tenant('shop').delete();
  });

  it('explains the known failures of runs and turns, and groups their wordings', async () => {
    const crm = app.tenant('crm');
    await crm.configure({});
    await crm.deploy({ files: THROWERS });
    const key = keyOf('crm', 'runner');
    const client = new SkeinClient({ url: app.url, key });
    for (const message of THROWN_MESSAGES) {
      await expect((await crm.start('sync', message)).result()).rejects.toThrow(message);
      await expect(client.ask('clerk', 'a', 'answer', message)).rejects.toThrow(message);
    }
    const page = await open(key, '#/failures');
    const card = (name: string) => page.getByRole('region', { name });
    const limit = { name: 'known failure rate-limited' };
    for (const name of ['failed runs', 'failed turns']) {
      const cause = card(name)
        .getByRole('listitem')
        .filter({ has: page.getByRole('note', limit) });
      expect(await cause.innerText()).toMatch(
        /^2 ×.*dependency.*A retry helps after a delay.*Next: /s,
      );
      expect(await card(name).getByRole('listitem').count()).toBe(3);
    }
    await card('failed runs')
      .getByText(/^also: .*customer alice/)
      .waitFor();
    await card('failed runs')
      .getByRole('listitem')
      .last()
      .getByRole('link', { name: /^run-/ })
      .click();
    await card('failed runs').waitFor({ state: 'detached' });
    await page.getByRole('note', { name: 'known failure credential-expired' }).waitFor();
    // A later test lists the failures of all tenants.
    await crm.delete();
  });

  it("leads from the failures of all tenants to an actor, and follows the actor's turns", async () => {
    const acme = new SkeinClient({ url: app.url, key: keys.runner });
    await expect(acme.ask('cart', 'ada', 'pay')).rejects.toThrow('bad tax table');
    await acme.ask('cart', 'ada', 'expire');
    const runs = await open(keys.runner, '#/runs?state=failed');
    await runs.getByRole('link', { name: 'cart.pay' }).waitFor();
    const page = await open(keys.admin, '#/failures');
    await page.getByText('No failed turns were found.').waitFor();
    await page.getByRole('button', { name: 'All tenants' }).click();
    await page.getByText(/tenant acme, .*cart\.ts:7:/).waitFor();
    await page.getByRole('link', { name: 'ada' }).first().click();
    const card = (name: string) => page.getByRole('region', { name });
    await card('reminders').getByText('the archive is locked').waitFor();
    await card('failed turns').getByText('bad tax table').first().waitFor();
    await card('mailbox').waitFor();
    await card('recent turns')
      .getByRole('row', { name: /^pay SKILL_THREW/ })
      .waitFor();
    await page.getByRole('button', { name: 'Follow' }).click();
    for (let calls = 0; calls < 30; calls++) await acme.ask('cart', 'ada', 'add');
    await card('recent turns')
      .getByRole('row', { name: /^add succeeded/ })
      .nth(29)
      .waitFor();
    while (await page.getByRole('button', { name: 'Stop following' }).isVisible())
      await Promise.all(Array.from({ length: 20 }, () => acme.ask('cart', 'ada', 'add')));
    await page.getByText('Stopped: 500 of up to 500 turns').waitFor();
    await card('failed turns')
      .getByRole('link', { name: /^[0-9a-f]{32}$/ })
      .first()
      .click();
    await card('Whole trace')
      .getByText(/SKILL_THREW: /)
      .waitFor();
  });
});
