import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testWorkflow } from 'skein/testing';
import type welcome from './welcome.ts';

test('greets every guest, wherever the node crashes', async () => {
  const file = new URL('./welcome.ts', import.meta.url);
  const run = await testWorkflow<typeof welcome>(file, {
    input: { guests: ['Ada', 'Grace'] },
    calls: {
      hello: {
        effects: 'none',
        run: ({ name }: { name: string }) => ({ greeting: `Hello, ${name}!` }),
      },
    },
    crash: 'everywhere',
  });
  for (const { value } of [run, ...run.crashes])
    assert.deepEqual(value, ['Hello, Ada!', 'Hello, Grace!']);
});
