import { CallError, type WorkflowContext } from 'skein/workflow';
import type { tools } from '../tools.ts';

export type Context = WorkflowContext<typeof tools>;

export interface Line {
  readonly sku: string;
  readonly quantity: number;
}

export interface Order {
  readonly id: string;
  readonly customer: string;
  /** The seller, unless it is the shop itself. */
  readonly merchant?: string | undefined;
  readonly lines: readonly Line[];
}

/** These retries outlast a restart of the database. */
export const RETRY = { retry: { attempts: 10, minMs: 500, maxMs: 30_000 } };

/** A mail that may have been sent is not worth a second one, or a failed order. */
export async function mail(ctx: Context, to: string, subject: string): Promise<void> {
  try {
    await ctx.call('sendMail', { to, subject }, RETRY);
  } catch (error) {
    if (!(error instanceof CallError && error.code === 'EFFECT_UNKNOWN')) throw error;
  }
}
