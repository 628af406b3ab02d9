import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSkill } from 'skein/testing';
import skill from './index.ts';
import manifest from './skill.json' with { type: 'json' };

test('sends nothing without a grant for the signer', async () => {
  const input = { root: '0'.repeat(64) };
  const { result } = await testSkill({ skill, manifest, input, grants: {} });
  assert.equal(result.ok || result.error.code, 'CAPABILITY_DENIED');
});
