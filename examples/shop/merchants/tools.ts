/** The tools that connect orders with the automations of merchants. Each merchant is a tenant. */
import type { App, TenantHandle } from 'skein/app';
import type { ToolContext } from 'skein/workflow';
import { z } from 'zod';
import { db } from '../database.ts';
import type { Order } from '../workflows/shared.ts';

/** A tool may be called before `connect` has returned. */
export const connection = Promise.withResolvers<Pick<App, 'tenant' | 'url'>>();

const PREFIX = 'merchant-';
export const tenantOf = async (merchant: string): Promise<TenantHandle> =>
  (await connection.promise).tenant(PREFIX + merchant);

const Tag = z.object({ order: z.string().max(100), tag: z.string().min(1).max(100) });

export const merchantTools = {
  /** The event has the ID of its order, so a repeated call starts nothing twice. */
  announcePayment: {
    effects: 'idempotent',
    run: async ({ merchant, ...order }: Order & { merchant: string; cents: number }) => {
      await (await tenantOf(merchant)).publish('order.paid', order, { id: order.id });
    },
  },

  /** Merchants call this tool, so it validates its input, takes the merchant from the run, and hides its errors. */
  tagOrder: {
    description: 'Adds a tag to one of your orders.',
    isPublic: true,
    showError: false,
    effects: 'idempotent',
    input: Tag,
    run: async ({ order, tag }: z.infer<typeof Tag>, { tenant }: ToolContext) => {
      await db.query('INSERT INTO order_tags VALUES ($1, $2, $3) ON CONFLICT DO NOTHING', [
        tenant,
        order,
        tag,
      ]);
    },
  },
} as const;
