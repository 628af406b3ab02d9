import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testActor } from 'skein/testing';
import actor from './limiter.ts';

test('allows two calls per minute', async () => {
  const limiter = await testActor({ actor });
  const take = () => limiter.call.take({ perMinute: 2 });
  const replies = [await take(), await take(), await take()];
  await limiter.advance(60_000);
  replies.push(await take());
  assert.deepEqual(replies, [true, true, false, true]);
});
