/** Every quota is reported with the same three headers. */
import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { rateLimitHeaders } from '../../../api/http/rate-limit-headers.ts';
import { RequestLimits } from '../../../api/http/request-limits.ts';
import { problemOf } from '../../../api/http/responses.ts';
import { skeinError, tenantOverload } from '../../../contracts/index.ts';

const nowMs = Date.parse('2027-01-31T23:00:00.400Z');
const headersOf = (quota: string, limit: number) =>
  rateLimitHeaders(skeinError('QUOTA_EXCEEDED', { tenant: 'acme', quota, limit }), nowMs);

it.each([
  ['concurrent runs', 20, 1, '"runsAtOnce";q=20;qu="concurrent-requests"'],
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

it.each([
  ['concurrent requests', '"requestsAtOnce";q=5;qu="concurrent-requests"'],
  ['subscriptions on this gateway', '"subscriptionsAtOnce";q=5;qu="concurrent-requests"'],
  ['unfinished erasures', '"erasuresAtOnce";q=5;qu="concurrent-requests"'],
  ['bytes of waiting events', '"waitingEventBytes";q=5;skein-unit="stored-bytes"'],
] as const)('describes the limit of %s, which is an overload and no quota', (capacity, policy) => {
  expect(rateLimitHeaders(tenantOverload('acme', 5, capacity).error, nowMs)).toEqual({
    'retry-after': '1',
    ratelimit: `${policy.split(';')[0]};r=0;t=1`,
    'ratelimit-policy': policy,
  });
});

it('refuses too many open requests of one tenant as an overload, until one closes', () => {
  const limits = new RequestLimits();
  const responses = Array.from({ length: 1_000 }, () => new EventEmitter());
  const enter = (tenant: string, response = new EventEmitter()) =>
    limits.enter({ tenant }, response);
  expect(responses.filter((response) => enter('acme', response))).toEqual([]);
  expect(problemOf(enter('acme').error)).toMatchObject({
    code: 'OVERLOADED',
    status: 429,
    retryable: true,
    detail: expect.stringContaining('not processed'),
  });
  expect(enter('other')).toBeUndefined();
  responses[0].emit('close');
  expect(enter('acme')).toBeUndefined();
});

it('describes neither another error nor a quota that it does not know', () => {
  expect(rateLimitHeaders(skeinError('OVERLOADED', { reason: 'busy' }), nowMs)).toBeUndefined();
  expect(headersOf('constructor', 1)).toBeUndefined();
});
