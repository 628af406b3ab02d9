import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { SlowConsumers } from '../../../transport/nats/slow-consumers.ts';
import { recordingLog } from '../../support/systems.ts';

const CLIENT = '[5115] 2026/12/30 12:55:39.007031 [INF] 127.0.0.1:50126 - cid:5';
const CAUSE = 'Slow Consumer Detected: MaxPending of 2097152 Exceeded';

it('names the latest slow consumer only if the server has logged its name', () => {
  const slow = new SlowConsumers(simulatedTime().clock, recordingLog().log);
  slow.add(`${CLIENT} - "v3.4.0:nats.js:n-abc/main" - ${CAUSE}`);
  expect(slow.seen()).toMatchObject({ count: 1, last: 'n-abc/main' });
  slow.add(`${CLIENT} - ${CAUSE}`);
  expect(slow.seen()).toEqual({ count: 2, lastAtMs: expect.any(Number) });
});
