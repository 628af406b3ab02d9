import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSkill } from 'skein/testing';
import skill from './index.ts';
import manifest from './skill.json' with { type: 'json' };

test('waits until the rate limiter allows the call', async () => {
  let asked = 0;
  const grants = { actor: { kinds: ['limiter'] }, http: { hosts: ['api.example.com'] } };
  const fakes = { actor: () => ++asked === 3, http: () => ({ body: 'hello' }) };
  const { result } = await testSkill({ skill, manifest, input: 'x', grants, fakes });
  assert.deepEqual(result, { ok: true, value: 'hello' });
  assert.equal(asked, 3);
});
