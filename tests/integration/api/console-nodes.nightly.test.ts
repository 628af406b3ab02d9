/** The console's nodes, alerts and logs in a real browser, on a cluster of three processes. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SkeinClient } from '../../../entry/client.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { freePort } from '../../support/ports.ts';
import { greet } from '../../support/run-gateway.ts';
import { skein, startSkein } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';
import { withNats } from '../../support/with-nats.ts';

const NAMES = ['alpha', 'beta', 'gamma'] as const;
const PARTITIONS = 64;

withChromium('the console', () => {
  withNats.describe('on a cluster', () => {
    const processes = new Map<string, ChildProcess>();
    let folder: string;
    let nats: TestNats;
    let browser: Browser;
    let page: Page;
    let url: string;
    let operator: SkeinClient;

    async function kill(name: string): Promise<void> {
      const child = processes.get(name);
      processes.delete(name);
      if (child?.kill('SIGKILL')) await once(child, 'exit');
    }

    async function clientOf(tenant: string, role: string) {
      const flags = ['--tenant', tenant, '--role', role];
      const created = await skein(['keys', 'create', role, ...flags], join(folder, 'alpha'));
      const key = created.stdout.trim();
      return { key, client: new SkeinClient({ url, key }) };
    }

    const card = (name: string) =>
      page.locator('li.card', { has: page.getByRole('heading', { name }) });
    const fact = (name: string, term: string) => card(name).locator(`dt:text-is("${term}") + dd`);

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'skein-console-'));
      nats = await startTestNats();
      const secret = join(folder, 'join-secret');
      writeFileSync(secret, '0123456789abcdef'.repeat(4), { mode: 0o600 });
      const port = await freePort();
      url = `http://127.0.0.1:${port}`;
      const { key, client } = await clientOf('ada', 'operator');
      operator = client;
      const shared = ['--cluster', 'shop', '--nats', nats.url, '--join-secret-file', secret];
      for (const name of NAMES) {
        const http = name === 'alpha' ? ['--http-port', `${port}`] : [];
        const flags = [...shared, ...http, '--node-name', name, '--threads', '1'];
        const child = startSkein(['node', ...flags], join(folder, name));
        child.stdout?.resume();
        child.stderr?.resume();
        processes.set(name, child);
      }
      const isFormed = async (): Promise<boolean> => {
        const nodes = await client.nodes().catch(() => []);
        return nodes.filter(({ isReady, partitions }) => isReady && partitions).length === 3;
      };
      await until('three nodes are ready and own partitions', isFormed, 120_000);
      browser = await openBrowser();
      page = await browser.newPage();
      page.setDefaultTimeout(90_000);
      await page.goto(`${url}/#key=${key}`);
      await page.getByText('operator of ada').waitFor();
    }, 180_000);
    afterAll(async () => {
      await browser?.close();
      await Promise.all(NAMES.map(kill));
      await nats.close();
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    });

    it("shows each node's CPU, partitions and uptime, and says which restarts it counts", async () => {
      await page.goto(`${url}/#/nodes`);
      for (const name of NAMES) {
        await fact(name, 'CPU')
          .getByText(/^\d+ % of a core$/)
          .waitFor();
        await fact(name, 'Uptime').getByText(/^\d/).waitFor();
        expect(await fact(name, 'Thread restarts').textContent()).toBe('0');
      }
      await until('the cards show all partitions', async () => {
        const counts = await Promise.all(
          NAMES.map((name) => fact(name, 'Partitions').textContent()),
        );
        return counts.reduce((sum, count) => sum + Number(count), 0) === PARTITIONS;
      });
    });

    it("shows an operator the log lines of a run, but only an admin those of another tenant's run", async () => {
      const [runner, admin] = [await clientOf('eve', 'runner'), await clientOf('ada', 'admin')];
      const [own, foreign] = [await greet(operator, 'Ada'), await greet(runner.client, 'Eve')];
      const textFor = async (client: SkeinClient, filter = {}) =>
        JSON.stringify(await client.clusterLogs({ ...filter, limit: 1_000 }));
      await until('the line is written', async () =>
        (await textFor(admin.client)).includes('"Eve"'),
      );
      expect(await textFor(operator)).not.toContain('"Eve"');
      for (const run of [foreign.id, foreign.correlationId])
        expect(await textFor(operator, { run })).not.toContain('"Eve"');
      await expect(runner.client.clusterLogs()).rejects.toThrow('ROLE_MISSING');
      await expect(operator.clusterLogs({ node: 'delta' })).rejects.toThrow('alpha, beta, gamma');
      await page.goto(`${url}/#/logs?run=${own.id}`);
      await page.getByText(/greeting someone .*"Ada"/).waitFor();
    });

    it('shows a dead node as failed, with the time and the next step, on every page about it', async () => {
      await kill('gamma');
      await page.goto(`${url}/#/nodes`);
      await card('gamma').locator('.state.failed', { hasText: 'dead' }).waitFor();
      await card('gamma')
        .getByText(/^Dead since about \d+ \w+, \d\d:\d\d /)
        .waitFor();
      const alert = page.locator('.alert', { hasText: 'gamma is unreachable' });
      await alert.waitFor();
      expect(await alert.locator('code').first().textContent()).toMatch(/^skein runbook \S+$/);

      await page.getByRole('link', { name: 'alpha' }).click();
      const link = page.getByRole('row', { name: /^gamma dead/ });
      await link.waitFor();
      await page.setViewportSize({ width: 360, height: 800 });
      const links = page.locator('section', { hasText: 'Links to other nodes' });
      expect(await links.evaluate((each) => each.scrollWidth - each.clientWidth)).toBe(0);
      await links.getByRole('link', { name: 'gamma' }).click();
      await page.getByText('skein members remove gamma').waitFor();
      await page.getByText(/^Dead since/).waitFor();
      expect(await page.locator('main').textContent()).not.toContain('NODE_AWAY');
    });

    it('filters the logs by node and level, and says whose lines are missing', async () => {
      await kill('gamma');
      await openTab(page, 'Logs');
      await page.getByText('The lines of dead nodes are missing: gamma').waitFor();
      await page.getByLabel('Node', { exact: true }).selectOption('beta');
      await page.getByLabel('Level').selectOption('warn');
      await page.reload();
      const lines = page.getByRole('region', { name: 'Log lines' }).getByRole('listitem');
      await lines.filter({ hasText: 'member=gamma status=dead' }).first().waitFor();
      for (const text of await lines.allTextContents())
        expect(text).toMatch(/:\d\d(warn|error)beta/);
      await page.getByLabel('Run ID or correlation ID').fill('run-12');
      await page.getByText('Enter a whole run ID').waitFor();
      await page.getByLabel('Run ID or correlation ID').fill('run-0123456789abcdef');
      await page.getByText('No log lines match.').waitFor();
    });
  });
});
