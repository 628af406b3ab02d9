// shop.ts
import { connect } from 'skein/app';
import type { Tools } from 'skein/workflow';
import type stock from './workflows/stock.ts';

const tools: Tools = {
  charge: {
    effects: 'idempotent',
    // A real tool passes the key to its payment provider, which then ignores a repeat.
    run: (order: { total: number }, { idempotencyKey }) => ({
      idempotencyKey,
      amount: order.total,
    }),
  },
  refund: { effects: 'idempotent', run: (paid: { amount: number }) => `refunded ${paid.amount}` },
  ship: { effects: 'idempotent', run: (line: string) => `shipped ${line}` },
};
// In production, `url` and `key` replace `dataDir`, and this program keeps no state.
await using app = await connect({ dataDir: '.skein', tools, workflows: './workflows' });

const run = await app.start('order', { total: 12, lines: ['tea'] }, { id: 'order-1234' });
await run.signal('approval', true, { idempotencyKey: 'click-1' });
console.log(await run.result());
console.log(await app.actor<typeof stock>('stock', 'coffee').call.add(5), 'in stock');
