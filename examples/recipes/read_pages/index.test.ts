import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSkill } from 'skein/testing';
import skill from './index.ts';
import manifest from './skill.json' with { type: 'json' };

const FIRST = 'https://api.example.com/orders';
const grants = { http: { hosts: ['api.example.com'] }, secret: { names: ['orders'] }, log: true };
const secrets = { orders: { value: 'a token of mine', hosts: ['api.example.com'] } };
const run = (http: (request: { url: string }) => object) =>
  testSkill({ skill, manifest, input: { url: FIRST }, grants, fakes: { http, secrets } });

test('reads every page and honours Retry-After', async () => {
  let isBusy = true;
  const { result, lines } = await run(({ url }) => {
    if (url === FIRST) return { json: { orders: [{ id: 1 }], next: `${FIRST}?page=2` } };
    if (isBusy) {
      isBusy = false;
      return { status: 429, headers: { 'retry-after': '2' } };
    }
    return { json: { orders: [{ id: 2 }], next: null } };
  });
  assert.deepEqual(result, { ok: true, value: [{ id: 1 }, { id: 2 }] });
  assert.equal(lines.length, 1);
});

test('fails after five attempts when the API stays unavailable', async () => {
  const { result, calls } = await run(() => ({ status: 503 }));
  assert.equal(result.ok, false);
  assert.equal(calls.filter(({ name }) => name === 'http.request').length, 5);
});
