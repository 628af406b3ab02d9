import { expect, it } from 'vitest';
import { despiteStalls } from '../../../api/experiments/despite-stalls.ts';
import { failure, success } from '../../../contracts/index.ts';

const stalled = failure('NODE_UNRESPONSIVE', { endpoint: 'data', waitedMs: 3_000 });
const away = failure('NODE_AWAY', { reason: 'it may have got the request' });

it.each([
  ['until it is answered', [stalled, stalled, success(1)], success(1)],
  ['three times at most', [stalled, stalled, stalled, success(1)], stalled],
  ['only if it was never sent', [away, success(1)], away],
])('repeats a request %s', async (_name, answers, expected) => {
  expect(await despiteStalls(async () => answers.shift() as never)).toEqual(expected);
});
