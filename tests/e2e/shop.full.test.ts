/** Every workflow of the reference application, on real PostgreSQL, with an embedded and with a separate node. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../support/ports.ts';
import { startPostgres } from '../support/postgres.ts';
import { installShop, startShop } from '../support/shop.ts';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const customer = 'ada@shop.test';
const tea = { sku: 'tea', quantity: 2 };

describe.each(['embedded', 'connected'])('the shop, %s', { timeout: 120_000 }, (mode) => {
  const data = dataDir();
  const running = {};
  const request = (...what) => running.shop.request(...what);
  const ask = (sql) => running.postgres.ask(`SELECT ${sql}`);
  const becomes = (sql, value) => until(`${sql} is ${value}`, () => ask(sql) === value, 60_000);
  const place = (id, ...lines) => request('PUT', `/orders/${id}`, { customer, lines });

  beforeAll(async () => {
    running.postgres = await startPostgres();
    const env = { DATABASE_URL: running.postgres.url };
    if (mode === 'connected') {
      const port = await freePort();
      env.SKEIN_URL = `http://127.0.0.1:${port}`;
      env.SKEIN_API_KEY = (
        await skein(['keys', 'create', 'shop', '--tools', '*'], data.path)
      ).stdout;
      running.node = await startSkeinUp(data.path, ['--threads', '1', '--http-port', `${port}`]);
    }
    running.shop = await startShop(installShop(join(data.path, 'shop')), env);
  }, 240_000);

  afterAll(async () => {
    const code = await running.shop?.stop('SIGTERM');
    running.node?.up.kill('SIGINT');
    await Promise.all([running.node?.ended, running.postgres?.stop()]);
    data.remove();
    expect(code).toBe(0);
  }, 120_000);

  it('charges a repeated order once, and refunds it after its return', async () => {
    await Promise.all([place(1, tea), place(1, tea)]);
    expect(await request('GET', '/orders/1')).toMatchObject({ status: 200, cents: 900 });
    expect(await request('PUT', `/customers/${customer}`)).toMatchObject({ points: 9 });
    expect(await request('POST', '/reports/2020-01-01')).toMatchObject({ cents: '900' });
    await request('PUT', '/returns/1');
    await request('POST', '/runs/return-1/received');
    await becomes("state FROM orders WHERE id = '1'", 'refunded');
    expect(ask('cents FROM payments ORDER BY 1')).toBe('-900\n900');
  });

  it('compensates an approved order that is sold out', async () => {
    await place(2, { sku: 'cup', quantity: 1 }, { sku: 'samovar', quantity: 4 });
    await request('POST', '/runs/order-2/approval');
    expect(await request('GET', '/orders/2')).toEqual({
      status: 422,
      error: 'samovar is sold out',
    });
    expect(ask("quantity FROM stock_moves WHERE sku = 'cup' ORDER BY 1")).toBe('-1\n1');
  });

  it('orders from a cart and by subscription', async () => {
    expect(await request('POST', `/customers/${customer}/carts/1`, tea)).toMatchObject({
      lines: [tea],
    });
    await request('POST', '/runs/cart-1/checkout');
    await request('PUT', '/subscriptions/1', { customer, lines: [tea] });
    await becomes("id FROM orders WHERE state = 'shipped' ORDER BY 1", 'cart-1\nsubscription-1-1');
    expect(await request('DELETE', '/runs/subscription-1')).toEqual({ status: 202 });
  });

  it('imports a catalogue and restocks it', async () => {
    const products = Array.from({ length: 300 }, (_, at) => ({ sku: `pot-${at}`, cents: 100 }));
    expect(await request('PUT', '/products', products)).toMatchObject({ imported: 300 });
    await request('PUT', '/restocks/1', { sku: 'pot-7', quantity: 5 });
    await request('POST', '/runs/restock-1/received');
    await becomes("stock FROM products WHERE sku = 'pot-7'", '5');
  });
});
