import pg from 'pg';
import type { Handler } from './skill-types.d.ts';

/** An unsandboxed skill's process is reused between calls, so its connection pool is too. */
let pool: pg.Pool | undefined;

export default (async (orders, ctx) => {
  pool ??= new pg.Pool({ connectionString: await ctx.secret.get('orders_db'), max: 2 });
  const db = await pool.connect();
  try {
    await db.query('begin');
    // A call whose outcome was lost is retried with the same `callId`. Recording the ID makes the
    // inserts idempotent.
    const { rowCount } = await db.query(
      'insert into calls (id) values ($1) on conflict do nothing',
      [ctx.callId],
    );
    const fresh = rowCount === 1 ? orders : [];
    for (const { id, item, amount } of fresh)
      await db.query('insert into orders (id, item, amount) values ($1, $2, $3)', [
        id,
        item,
        amount,
      ]);
    await db.query('commit');
    return { kept: orders.length };
  } catch (thrown) {
    await db.query('rollback').catch(() => undefined);
    throw thrown;
  } finally {
    db.release();
  }
}) satisfies Handler;
