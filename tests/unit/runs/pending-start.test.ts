import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, sleep } from '../../../contracts/index.ts';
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

it('repeats whose callers have left are dropped when their turn comes, and the first request is not', async () => {
  const time = simulatedTime();
  const starts = new IdempotentStarts(time.timers);
  const served = [];
  const send = (name, signal) =>
    starts.startOnce({
      tenant: 'shop',
      key: 'order-1',
      digest: 'same',
      signal,
      find: async () => {
        served.push(name);
        await sleep(time.timers, 15_000);
        return failure('CLUSTER_UNAVAILABLE', { reason: 'the partition has no owner' });
      },
    });
  const caller = new AbortController();
  const answers = [
    send('first', AbortSignal.abort()),
    send('abandoned', caller.signal),
    send('waiting', new AbortController().signal),
  ];
  caller.abort();
  const codes = (await runOn(time, Promise.all(answers))).map(({ error }) => error.code);
  expect(codes).toEqual(['CLUSTER_UNAVAILABLE', 'RUN_INTERRUPTED', 'CLUSTER_UNAVAILABLE']);
  expect(served).toEqual(['first', 'waiting']);
});
