/** What the console shows of summaries, connections and waits for events. `SKEIN_SCREENSHOTS` names a folder for pictures. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { startPlatform } from '../../support/tenants.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';

const SOURCE = `
import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';

export const ticket = defineDurableActor({
  kind: 'ticket',
  summary: ({ status, owner }) => ({ status, owner }),
  methods: { set: (state, fields) => void Object.assign(state, fields) },
});
export const followUp = workflow('follow-up', (ctx, id) => ctx.waitForEvent('reply', { match: { 'ticket.id': id } }));
`;

withChromium('the console', () => {
  it('finds an actor by its summary, shows who is connected to it, and names the event that a run awaits', async () => {
    await using stack = new AsyncDisposableStack();
    const platform = stack.adopt(
      await startPlatform({ node: { log: { level: 'silent' } } }),
      (each) => each.close(),
    );
    const { url } = platform.app;
    const { key } = await (await platform.create('desk')).createKey('owner');
    const app = stack.use(await connect({ url, key }));
    await app.deploy({ files: { 'desk.ts': SOURCE } });
    await app.actor('ticket', 't1').call.set({ status: 'open', owner: 'ada' });
    await app.actor('ticket', 't2').call.set({ status: 'closed', owner: 'ada' });
    const connection = app.actor('ticket', 't1').connect({ identity: { name: 'Grace' } });
    stack.defer(connection.close);
    await connection.call.set({});
    const run = await app.start('follow-up', 't1');

    const browser = stack.adopt(await openBrowser(), (each) => each.close());
    const page = await browser.newPage({ viewport: { width: 1_100, height: 760 } });
    const picture = (name) =>
      process.env.SKEIN_SCREENSHOTS &&
      page.screenshot({ path: join(process.env.SKEIN_SCREENSHOTS, `${name}.png`) });
    const keys = () => page.locator('tbody a').allTextContents();
    await page.goto(`${url}/#key=${key}`);
    await openTab(page, 'Actors');
    await page.getByRole('link', { name: 'ticket', exact: true }).click();
    await page.getByRole('button', { name: 'status=closed' }).waitFor();
    expect(await keys()).toEqual(['t1', 't2']);
    await page.getByRole('button', { name: 'status=open' }).click();
    await expect.poll(keys, { timeout: 30_000 }).toEqual(['t1']);
    await picture('console-summaries');

    await page.getByRole('link', { name: 't1', exact: true }).click();
    const connections = page.getByRole('region', { name: 'connections' });
    await connections.getByText('Grace').waitFor();
    await picture('console-connections');
    await connection.close();
    await connections.getByText('Grace').waitFor({ state: 'detached' });

    await page.goto(`${url}/#/runs/${run.id}`);
    await page.getByText('Waiting for event reply with ticket.id = "t1"').waitFor();
    await picture('console-event-wait');
  });
});
