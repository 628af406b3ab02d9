import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure } from '../../../contracts/index.ts';
import { IdempotentStarts } from '../../../runs/index.ts';
import { runOn } from '../../support/virtual-run.ts';

it('a repeat of a start that is still waiting for storage gets a retryable error, not a conflict', async () => {
  const time = simulatedTime();
  const repeat = new IdempotentStarts(time.timers).startOnce({
    tenant: 'shop',
    key: 'order-1',
    body: {},
    find: async (runId) => failure('RUN_NOT_FOUND', { runId }),
    start: async (runId) => failure('RUN_CONFLICT', { runId, state: 'begun', wish: 'begin' }),
  });
  expect(await runOn(time, repeat)).toMatchObject({
    error: { code: 'JOURNAL_UNAVAILABLE', retryable: true },
  });
});
