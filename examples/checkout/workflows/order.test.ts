// workflows/order.test.ts
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testWorkflow } from 'skein/testing';

test('an order without approval is refunded after three days', async () => {
  const calls = { charge: () => 'payment', refund: () => 'refunded' };
  const file = new URL('./order.ts', import.meta.url);
  const run = await testWorkflow(file, { input: { total: 12, lines: ['tea'] }, calls });
  assert.equal(run.value, 'refunded');
});
