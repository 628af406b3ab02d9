/** The shop, the CLI and the console behind nginx, with the manual's configuration and default limits. */
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { SkeinClient } from '../../entry/client.ts';
import { incompressible } from '../support/incompressible.ts';
import { freePort } from '../support/ports.ts';
import { startPostgres } from '../support/postgres.ts';
import { startNginx, withNginx } from '../support/reverse-proxy.ts';
import { installShop, startShop } from '../support/shop.ts';
import { dataDir, root, skein, startSkeinUp } from '../support/skein-command.ts';
import { openBrowser, openTab, withChromium } from '../support/with-chromium.ts';

const manual = fs.readFileSync(join(root, 'docs/reference/http.md'), 'utf8');
const [, location] = /```nginx\n([^`]+)```/.exec(manual);
/** Like Traefik, this serves the console without first adding a slash to the prefix. */
const withoutSlash = (port) => `location = /skein { proxy_pass http://127.0.0.1:${port}/; }`;

withNginx('behind nginx', () => {
  withChromium('with a path prefix', () => {
    it('the shop deploys and ships an order, which the CLI and the console show', async () => {
      await using stack = new AsyncDisposableStack();
      const { path } = stack.adopt(dataDir(), (data) => data.remove());
      const postgres = stack.adopt(await startPostgres(), (each) => each.stop());
      const created = await skein(
        ['keys', 'create', 'shop', '--role', 'admin', '--tools', '*'],
        path,
      );
      const key = created.stdout.trim();
      const port = await freePort();
      const flags = ['--threads', '1', '--http-port', `${port}`, '--behind-proxy'];
      stack.adopt(await startSkeinUp(path, flags), (node) => node.up.kill('SIGINT') && node.ended);
      const nginx = await startNginx(
        join(path, 'nginx'),
        location.replace('7420', `${port}`) + withoutSlash(port),
      );
      stack.defer(nginx.stop);
      const url = `${nginx.origin}/skein`;

      // This stands for the SDKs with which a real shop exceeds 1 MiB.
      const installed = installShop(join(path, 'shop'));
      fs.writeFileSync(
        join(installed.folder, 'workflows/manual.ts'),
        `import { workflow } from 'skein/workflow';
        const text = '${incompressible(1_000_000)}';
        export default workflow('manual', async (_ctx, at: number) => text[at]);`,
      );
      const env = { DATABASE_URL: postgres.url, SKEIN_URL: url, SKEIN_API_KEY: key };
      const shop = stack.adopt(await startShop(installed, env), (each) => each.stop('SIGTERM'));
      const uploads = nginx.requests().filter((line) => line.includes('/v1/deployments'));
      expect(uploads.map((line) => line.slice(0, 3)).join(' ')).toMatch(/^404 413 (404 )+200$/);

      const order = { customer: 'ada@shop.test', lines: [{ sku: 'tea', quantity: 2 }] };
      await shop.request('PUT', '/orders/eu%2F1', order);
      expect(await shop.request('GET', '/orders/eu%2F1')).toMatchObject({ cents: 900 });
      expect(await shop.request('PUT', '/customers/ada@shop.test')).toMatchObject({ points: 9 });
      const { id, state } = await new SkeinClient({ url, key }).get('order-eu/1');
      expect(state).toBe('succeeded');

      fs.writeFileSync(join(path, 'key'), key);
      const remote = ['--url', url, '--key-file', join(path, 'key')];
      const shown = await skein(['runs', 'show', 'order-eu/1', ...remote], join(path, 'nowhere'));
      expect(shown).toMatchObject({ code: 0, stdout: expect.stringContaining(id) });

      const page = await stack.use(await openBrowser()).newPage();
      const failed = [];
      page.on(
        'response',
        (each) => each.status() >= 400 && each.url().startsWith(url) && failed.push(each.url()),
      );
      await page.goto(`${url}#key=${key}`);
      await openTab(page, 'Runs');
      await page.locator(`a[href*="${id}"]`).first().click();
      await page.getByText('ada@shop.test').first().waitFor({ state: 'attached' });
      expect([page.url(), failed]).toEqual([`${url}/#/runs/${id}`, []]);
    }, 240_000);
  });
});
