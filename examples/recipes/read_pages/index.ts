import type { Handler } from './skill-types.d.ts';

interface Page {
  readonly orders: readonly Record<string, unknown>[];
  readonly next: string | null;
}

const TRIES = 5;

export default (async ({ url }, ctx) => {
  /** The node inserts the token into the request, so the skill never sees it. */
  const headers = { authorization: { secret: 'orders', prefix: 'Bearer ' } };
  const read = async (page: string): Promise<Page> => {
    for (let tries = 1; ; tries++) {
      const { status, body, headers: received } = await ctx.http.request({ url: page, headers });
      if (status === 200) return JSON.parse(body);
      const isBusy = status === 429 || status >= 500;
      if (!isBusy || tries === TRIES) throw new Error(`${page} returned HTTP ${status}`);
      const waitMs = Number(received['retry-after'] ?? 0) * 1_000 || 100 * 2 ** tries;
      ctx.log.info('the API is busy', { status, waitMs });
      await new Promise((due) => setTimeout(due, waitMs));
    }
  };
  const orders: Record<string, unknown>[] = [];
  for (let next: string | null = url; next !== null;) {
    const page: Page = await read(next);
    orders.push(...page.orders);
    next = page.next;
  }
  return orders;
}) satisfies Handler;
