/** Orders, approvals and cancellations against fakes of the tools: `npx skein sim --scenario shop.scenario.ts`. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { scenario } from 'skein/testing';
import type { ToolContext } from 'skein/workflow';
import type { loyalty } from './workflows/loyalty.ts';
import type * as orders from './workflows/orders.ts';
import type { Line, Order } from './workflows/shared.ts';

const CENTS: Record<string, number> = { tea: 450, samovar: 60_000 };
const priceOf = ({ lines }: Order) => lines.reduce((sum, { sku }) => sum + (CENTS[sku] ?? 0), 0);

export default scenario<typeof orders>({
  workflows: new URL('./workflows', import.meta.url),
  setUp() {
    const placed: Order[] = [];
    const paid = new Map<string, number>();
    const shipped = new Set<string>();
    const keys = new Set<string>();
    let stock = 0;
    /** Like the SQL in tools.ts, such a fake takes effect once for each idempotency key. */
    const fake = <Input>(act: (input: Input) => unknown) => ({
      effects: 'idempotent' as const,
      run: async (input: Input, { idempotencyKey }: ToolContext) => {
        if (!keys.has(idempotencyKey)) act(input);
        keys.add(idempotencyKey);
        await sleep(Math.random() * 200);
      },
    });
    return {
      tools: {
        saveOrder: { effects: 'idempotent', run: priceOf },
        setState: fake(() => undefined),
        moveStock: fake(({ quantity }: Line) => (stock += quantity)),
        charge: fake(({ id, cents }: { id: string; cents: number }) =>
          paid.set(id, (paid.get(id) ?? 0) + cents),
        ),
        ship: fake((id: string) => shipped.add(id)),
        sendMail: () => undefined,
      },
      async load(app, { id }) {
        const sku = Math.random() < 0.2 ? 'samovar' : 'tea';
        const order = { id, customer: `customer-${id}`, lines: [{ sku, quantity: 1 }] };
        placed.push(order);
        const run = await app.start('processOrder', order, { id: `order-${id}` });
        if (sku === 'samovar')
          await run.signal('approval', Math.random() < 0.8, { idempotencyKey: 'approval' });
        if (Math.random() < 0.25) await sleep(Math.random() * 2_000).then(() => run.cancel());
      },
      invariants: {
        'an order is paid once if it is shipped, and otherwise not at all': () => {
          for (const order of placed) {
            const due = shipped.has(order.id) ? priceOf(order) : 0;
            const cents = paid.get(order.id) ?? 0;
            assert.ok(cents === due, `order ${order.id} has paid ${cents} cents instead of ${due}`);
          }
        },
        'only shipped orders take stock': () =>
          assert.ok(-stock === shipped.size, `${-stock} items for ${shipped.size} shipments`),
        'a shipped order earns its points once': async (app) => {
          for (const order of placed) {
            const points = await app.actor<typeof loyalty>('loyalty', order.customer).call.points();
            const due = shipped.has(order.id) ? Math.floor(priceOf(order) / 100) : 0;
            assert.ok(points === due, `${order.customer} has ${points} points instead of ${due}`);
          }
        },
      },
    };
  },
});
