import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testActor } from 'skein/testing';
import { actor } from './index.ts';
import manifest from './skill.json' with { type: 'json' };

test('allows two calls per minute', async () => {
  const limiter = await testActor({ actor, manifest });
  const take = async () => (await limiter.ask('take', { perMinute: 2 })).result;
  const replies = [await take(), await take(), await take()];
  await limiter.advance(60_000);
  replies.push(await take());
  assert.deepEqual(
    replies.map((reply) => reply.ok && reply.value),
    [true, true, false, true],
  );
});
