/** The shop's support chat in Chromium, on three node processes and real PostgreSQL. */

import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { serve } from '@hono/node-server';
import { expect } from 'vitest';
import { nodeNames } from '../../api/control/members.ts';
import { ControlClient } from '../../api/index.ts';
import { root } from '../../dev/run.ts';
import { connect } from '../../entry/app.ts';
import { mockModel } from '../../examples/shop/support/mock-model.ts';
import { SoakCluster } from '../drills/soak/cluster.ts';
import { chatClient } from '../support/ai-chat.ts';
import { jetStreamIn, startExternalNats } from '../support/external-nats.ts';
import { startPostgres } from '../support/postgres.ts';
import { installShop, startShop } from '../support/shop.ts';
import { dataDir } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { openBrowser, withChromium } from '../support/with-chromium.ts';
import { withNats } from '../support/with-nats.ts';

const WAIT_MS = 90_000;
const textsIn = (parts) => parts.filter(({ type }) => type === 'text').map(({ text }) => text);

async function startAll(stack: AsyncDisposableStack, beforeWord) {
  const { path: folder } = stack.adopt(dataDir(), (data) => data.remove());
  const model = serve({ fetch: mockModel(beforeWord).fetch, hostname: '127.0.0.1', port: 0 });
  stack.defer(() => model.close().closeAllConnections());
  await once(model, 'listening');
  const installed = installShop(join(folder, 'shop'));
  for (const name of ['workflows/support.ts', 'support/config/tenants.yaml']) {
    const file = join(installed.folder, name);
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace('3100', model.address().port));
  }
  const postgres = stack.adopt(await startPostgres(), (each) => each.stop());
  const nats = stack.adopt(await startExternalNats((at) => [jetStreamIn(at)]), (each) =>
    each.close(),
  );
  const cluster = new SoakCluster({ folder, source: root, natsUrl: nats.url, flags: [] });
  stack.defer(() => Promise.all(cluster.nodes.map((_, at) => cluster.stop(at, 'SIGKILL'))));
  await Promise.all([0, 1, 2].map((at) => cluster.start(at)));
  await cluster.skein('apply', join(installed.folder, 'support/config'), '--yes');
  const key = await cluster.skein('keys', 'create', 'shop', '--tools', '*');
  const url = cluster.nodes.map((node) => new URL(node.url).origin);
  const env = { DATABASE_URL: postgres.url, SKEIN_URL: url.join(), SKEIN_API_KEY: key };
  const shop = stack.adopt(await startShop(installed, env), (each) => each.stop('SIGKILL'));
  return { postgres, cluster, shop, url, key };
}

withChromium('the support chat', () => {
  withNats.it(
    'shows the recorded text and refunds once, after a reload and the loss of its node',
    async () => {
      await using stack = new AsyncDisposableStack();
      // The model stops before each of these words until the test lets it continue.
      const holds = { 'look ': Promise.withResolvers(), 'colleague ': Promise.withResolvers() };
      const { postgres, cluster, shop, url, key } = await startAll(
        stack,
        (word) => holds[word]?.promise,
      );
      await shop.request('PUT', '/orders/17', {
        customer: 'ada@shop.test',
        lines: [{ sku: 'cup', quantity: 1 }],
      });
      expect(await shop.request('GET', '/orders/17')).toMatchObject({ cents: 1200 });
      const page = await stack
        .use(await openBrowser())
        .newPage({ viewport: { width: 720, height: 500 } });
      page.setDefaultTimeout(WAIT_MS);
      const answers = () => page.locator('.answer').allTextContents();

      await page.goto(`${shop.url}/support#ada`);
      await page.getByLabel('Your message').fill('The cup of order 17 arrived broken.');
      await page.getByRole('button', { name: 'Send' }).click();
      await page.getByText('Let me').waitFor();
      const half = await answers();
      await page.reload();
      await page.getByText('Let me').waitFor();
      expect(await answers()).toEqual(half);

      const run = stack.use(await connect({ url, key })).run('chat-ada');
      const [live, late] = [0, 1].map(() => chatClient(() => run.chatResponse()));
      const reading = live.resumeStream();
      holds['look '].resolve();
      await page.getByText(/\. A $/).waitFor();
      const [, cutOff] = await answers();
      await until(
        'the chat client has the same text',
        () => textsIn(live.lastMessage?.parts ?? [])[1] === cutOff,
        WAIT_MS,
      );
      const shown = await cluster.skein('runs', 'show', 'chat-ada');
      const [, ownerId] = /started .* on (\S+)/.exec(shown);
      const names = await nodeNames(new ControlClient(cluster.nodes[0].data));
      const owner = cluster.nodes.findIndex(({ name }) => name === (names.get(ownerId) ?? ownerId));
      await cluster.stop(owner, 'SIGKILL');
      holds['colleague '].resolve();

      const approve = page.getByRole('button', { name: 'Approve' });
      await approve.waitFor();
      if (process.env.SKEIN_SCREENSHOT)
        await page.screenshot({ path: process.env.SKEIN_SCREENSHOT });
      expect(postgres.ask('SELECT cents FROM payments')).toBe('1200');
      await approve.click();
      await page.getByText('has been refunded').waitFor();
      await run.signal('question', '');
      await page.getByText('This conversation has ended').waitFor();

      const replies = (await run.result()).filter(({ role }) => role === 'assistant');
      const recorded = textsIn(replies.flatMap(({ content }) => content));
      expect(recorded).toHaveLength(3);
      expect(recorded[1]).not.toContain(cutOff);
      await expect.poll(answers).toEqual(recorded);
      await Promise.all([reading, late.resumeStream()]);
      for (const chat of [live, late])
        expect([chat.error, textsIn(chat.lastMessage.parts)]).toEqual([undefined, recorded]);
      expect(postgres.ask('SELECT cents FROM payments ORDER BY 1')).toBe('-1200\n1200');
      // The database would drop a second refund, but not its mail.
      expect(postgres.ask("SELECT count(*) FROM mails WHERE subject LIKE '%refunded'")).toBe('1');
    },
    600_000,
  );
});
