import pg from 'pg';
import type { Handler } from './skill-types.d.ts';

/** The process of a skill without the sandbox stays from call to call, and its connections with it. */
let pool: pg.Pool | undefined;

export default (async (orders, ctx) => {
  pool ??= new pg.Pool({ connectionString: await ctx.secret.get('orders_db'), max: 2 });
  const db = await pool.connect();
  try {
    await db.query('begin');
    // The same call may come again, when nobody heard how it ended. What it has done is done.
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
