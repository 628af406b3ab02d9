import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSkill } from 'skein/testing';
import skill from './index.ts';
import manifest from './skill.json' with { type: 'json' };

test('increments the count that earlier runs stored', async () => {
  const fakes = { kv: { tea: 4 } };
  const { result, kv } = await testSkill({
    skill,
    manifest,
    input: 'tea',
    grants: { kv: true },
    fakes,
  });
  assert.deepEqual(result, { ok: true, value: 5 });
  assert.deepEqual(kv, { tea: 5 });
});
