// shop.ts
import { startNode } from 'skein';

const tools = {
  charge: async (order: { total: number }) => ({ amount: order.total }),
  refund: async (payment: { amount: number }) => `refunded ${payment.amount}`,
  ship: async (line: string) => `shipped ${line}`,
};
const started = await startNode({ dataDir: '.skein', tools });
console.log(started.ok ? 'the shop is open' : started.error.message);
