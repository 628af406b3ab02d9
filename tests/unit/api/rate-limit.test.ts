/** Every quota is reported with the same three headers. */
import { expect, it } from 'vitest';
import { rateLimitHeaders } from '../../../api/http/rate-limit-headers.ts';
import { skeinError } from '../../../contracts/index.ts';

const nowMs = Date.parse('2027-01-31T23:00:00.400Z');
const headersOf = (quota: string, limit: number) =>
  rateLimitHeaders(skeinError('QUOTA_EXCEEDED', { tenant: 'acme', quota, limit }), nowMs);

it.each([
  ['concurrent runs', 20, 1, '"runsAtOnce";q=20;qu="concurrent-requests"'],
  ['concurrent requests', 1_000, 1, '"requestsAtOnce";q=1000;qu="concurrent-requests"'],
  ['subscriptions on this gateway', 5, 1, '"subscriptionsAtOnce";q=5;qu="concurrent-requests"'],
  ['runs started per second', 5, 1, '"runsPerSecond";q=5;w=1'],
  ['runs started per second', 2.5, 1, '"runsPerSecond";q=2;w=1'],
  ['runs started per second', 0.1, 10, '"runsPerSecond";q=1;w=10'],
  ['tokens per day', 0, 3_600, '"tokensPerDay";q=0;skein-unit="tokens";w=86400'],
  ['tokens per day', 1e30, 3_600, '"tokensPerDay";q=999999999999999;skein-unit="tokens";w=86400'],
  [
    'per day in model cost',
    0.25,
    3_600,
    '"costPerDay";q=250000;skein-unit="cost-millionths";w=86400',
  ],
])('describes a quota of %s at %d', (quota, limit, waitS, policy) => {
  expect(headersOf(quota, limit)).toEqual({
    'retry-after': `${waitS}`,
    ratelimit: `${policy.split(';')[0]};r=0;t=${waitS}`,
    'ratelimit-policy': policy,
  });
});

it('describes neither another error nor a quota that it does not know', () => {
  expect(rateLimitHeaders(skeinError('OVERLOADED', { reason: 'busy' }), nowMs)).toBeUndefined();
  expect(headersOf('constructor', 1)).toBeUndefined();
});
