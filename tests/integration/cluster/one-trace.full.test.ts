/** A trace whose runs and actors are on different nodes, in the collector, the CLI and the console. */
import { expect, onTestFinished, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startOtlpReceiver } from '../../support/otlp-receiver.ts';
import { freePort } from '../../support/ports.ts';
import { dataDir, startSkeinGroup } from '../../support/skein-command.ts';
import { chainTo, startTracedShop } from '../../support/traced-shop.ts';
import { until } from '../../support/until.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';
import { withNats } from '../../support/with-nats.ts';

const ORDERS = ['1', '2', '3', '4', '5', '6'];
const traceIdOf = (order: string): string => order.repeat(32);

withChromium('a cluster', () => {
  withNats.it(
    'exports an open order across nodes, and finds it by the trace ID',
    { timeout: 240_000 },
    async () => {
      const [collector, shop] = await Promise.all([startOtlpReceiver(), startTracedShop()]);
      vi.stubEnv('OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', `${collector.url}/v1/traces`);
      onTestFinished(() => {
        vi.unstubAllEnvs();
        collector.close();
        shop.close();
      });
      // Nodes in one process would share the tracer of its main thread.
      const [data, port] = [dataDir(), await freePort()];
      const { up, ended } = await startSkeinGroup(data.path, ['--http-port', String(port)]);
      onTestFinished(async () => {
        up.kill('SIGINT');
        await ended;
        data.remove();
      });
      const url = `http://127.0.0.1:${port}`;
      const created = await skeinInProcess(['keys', 'create', 'ops', '--role', 'admin'], data.path);
      const key = created.stdout.trim();
      await using app = await connect({ url, key });
      await app.tenant('acme').configure({ offers: shop.offers });
      await app.tenant('acme').deploy({ files: shop.files });
      const post = (path, body, order) =>
        fetch(`${url}/v1/${path}`, {
          method: 'POST',
          headers: {
            authorization: `Bearer ${key}`,
            'skein-tenant': 'acme',
            traceparent: `00-${traceIdOf(order)}-${'cd'.repeat(8)}-01`,
          },
          body: JSON.stringify(body),
        });
      for (const id of ORDERS)
        expect(
          await (await post('runs', { workflow: 'order', input: id, id }, id)).json(),
        ).toHaveProperty('id');

      const chainOf = (order) =>
        chainTo(collector.spans, shop.requests.get(`started/of-bank-${order}`));
      const startsAt = (name) => ORDERS.every((order) => chainOf(order)[0]?.name === name);
      await until(
        'the finished steps of the open orders are exported',
        () => startsAt('actor account'),
        120_000,
      );
      for (const id of ORDERS) await post(`runs/${id}/signal`, { name: 'go' }, id);
      await until('the orders are exported', () => startsAt('run order'));
      expect(ORDERS.map((order) => chainOf(order)[0].traceId)).toEqual(ORDERS.map(traceIdOf));
      expect(new Set(ORDERS.flatMap(chainOf).map(({ node }) => node)).size).toBeGreaterThan(1);
      const ids = collector.spans.map(({ spanId }) => spanId);
      expect(new Set(ids).size).toBe(ids.length);

      for (const order of ORDERS) {
        const { parts } = await new SkeinClient({ url, key }).wholeTrace(traceIdOf(order));
        expect(
          parts
            .filter(({ kind }) => kind !== 'request')
            .map(({ depth, name }) => `${depth} ${name}`),
        ).toEqual([
          '0 order',
          '1 ship',
          `1 account/${order}.add`,
          `2 bank/${order}.book`,
          '3 invoice',
          '1 invoice',
        ]);
      }
      const logs = await skeinInProcess(['logs', '--run', traceIdOf('1')], data.path);
      expect(logs.stdout.match(/\b(order|ship|add) \d\b/g)).toEqual(['order 1', 'ship 1', 'add 1']);

      const browser = await openBrowser();
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      await page.goto(`${url}/#key=${key}`);
      await openTab(page, 'Runs');
      await page.getByRole('searchbox').fill(traceIdOf('1'));
      await page.getByRole('searchbox').press('Enter');
      await page.getByRole('link', { name: 'bank/1.book' }).click();
      await page.getByRole('heading', { name: 'Actor types / bank / 1' }).waitFor();
      expect(page.url()).toContain('?tenant=acme#/actors/');
    },
  );
});
