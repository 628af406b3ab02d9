// shop.ts
import { connect } from 'skein/app';

const tools = {
  charge: async (order: { total: number }) => ({ amount: order.total }),
  refund: async (payment: { amount: number }) => `refunded ${payment.amount}`,
  ship: async (line: string) => `shipped ${line}`,
};
// In production, `url` and `key` replace `dataDir`, and this program keeps no state.
await using app = await connect({ dataDir: '.skein', tools, workflows: './workflows' });
const run = await app.start('order', { total: 12, lines: ['tea'] }, { id: 'order-1234' });
await run.signal('approval', true, { idempotencyKey: 'click-1' });
console.log(await run.result());
