/** The functions that the workflows call. They execute in the web replicas, beside the database pool. */
import pg from 'pg';
import type { ToolContext } from 'skein/workflow';
import { db } from './database.ts';
import { merchantTools } from './merchants/tools.ts';
import type { Line, Order } from './workflows/shared.ts';

const CHECK_VIOLATION = '23514';

/** Skein repeats such a call after a crash, with the same `idempotencyKey`. */
const idempotent = <Input, Output>(run: (input: Input, ctx: ToolContext) => Promise<Output>) =>
  ({ effects: 'idempotent', run }) as const;

/** The workflow gets this error at once, because a retry would not help. */
const refusal = (message: string): Error =>
  Object.assign(new Error(message), { name: 'Refused', retryable: false });

export const tools = {
  ...merchantTools,

  saveOrder: idempotent(async ({ id, customer, lines }: Order) => {
    const skus = lines.map(({ sku }) => sku);
    const { rows } = await db.query('SELECT sku, cents FROM products WHERE sku = ANY ($1)', [skus]);
    let cents = 0;
    for (const { sku, quantity } of lines) {
      const product = rows.find((row) => row.sku === sku);
      if (!product) throw refusal(`there is no product ${sku}`);
      cents += product.cents * quantity;
    }
    await db.query('INSERT INTO orders VALUES ($1, $2, $3) ON CONFLICT DO NOTHING', [
      id,
      customer,
      cents,
    ]);
    return cents;
  }),

  findOrder: idempotent((id: string) =>
    db.query<{ customer: string; cents: number; state: string; placed_at: Date }>(
      'SELECT * FROM orders WHERE id = $1',
      [id],
    ),
  ),

  setState: idempotent(async ({ id, state }: { id: string; state: string }) => {
    await db.query('UPDATE orders SET state = $2 WHERE id = $1', [id, state]);
  }),

  moveStock: idempotent(async ({ sku, quantity }: Line, { idempotencyKey }) => {
    const move = `WITH moved AS (INSERT INTO stock_moves VALUES ($1, $2, $3) ON CONFLICT DO NOTHING RETURNING *)
      UPDATE products SET stock = stock + quantity FROM moved WHERE products.sku = moved.sku`;
    await db.query(move, [idempotencyKey, sku, quantity]).catch((error: unknown) => {
      const isSoldOut = error instanceof pg.DatabaseError && error.code === CHECK_VIOLATION;
      throw isSoldOut ? refusal(`${sku} is sold out`) : error;
    });
  }),

  /** A negative amount is a refund. */
  charge: idempotent(async ({ id, cents }: { id: string; cents: number }, { idempotencyKey }) => {
    await db.query('INSERT INTO payments VALUES ($1, $2, $3) ON CONFLICT DO NOTHING', [
      idempotencyKey,
      id,
      cents,
    ]);
  }),

  ship: idempotent(async (id: string, { idempotencyKey }) => {
    await db.query('INSERT INTO shipments VALUES ($1, $2) ON CONFLICT DO NOTHING', [
      idempotencyKey,
      id,
    ]);
  }),

  saveProduct: idempotent(async ({ sku, cents }: { sku: string; cents: number }) => {
    await db.query(
      'INSERT INTO products VALUES ($1, $2, 0) ON CONFLICT (sku) DO UPDATE SET cents = $2',
      [sku, cents],
    );
  }),

  salesSince: idempotent(async (since: Date) => {
    const sum =
      "SELECT coalesce(sum(cents), 0) AS cents FROM orders WHERE state = 'shipped' AND placed_at >= $1";
    return BigInt((await db.query(sum, [since])).rows[0].cents);
  }),

  /** This tool declares no effects, so a call that a crash cuts off is not repeated. */
  sendMail: async ({ to, subject }: { to: string; subject: string }) => {
    await db.query('INSERT INTO mails VALUES ($1, $2)', [to, subject]);
  },
};
