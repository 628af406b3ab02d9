/** A job on runs survives the loss of the node that executes it. */
import { expect } from 'vitest';
import { retryThroughFailover } from '../../support/job-failover.ts';
import { withNats } from '../../support/with-nats.ts';

withNats.it(
  "a job acts on each run once, and on no other tenant's",
  { timeout: 400_000 },
  async () => {
    const found = await retryThroughFailover({
      failures: 240,
      tenants: 2,
      others: 20,
      perSecond: 15,
    });
    expect(found.pendingAtKill).toBeGreaterThan(0);
    expect(found.report.runs).toEqual({
      selected: 240,
      pending: 0,
      done: 240,
      skipped: 0,
      failed: 0,
    });
    expect(found.runsByRetries).toEqual({ 1: 240 });
    expect(found.changedOfOthers).toBe(0);
  },
);
