import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testActor } from 'skein/testing';
import { actor } from './index.ts';
import manifest from './skill.json' with { type: 'json' };

test('counts visits and expires after a week', async () => {
  const visits = await testActor({ actor, manifest });
  await visits.ask('add');
  const { result } = await visits.ask('add');
  assert.deepEqual(result, { ok: true, value: 2 });
  await visits.advance(7 * 86_400_000);
  assert.equal(visits.state, null);
});
