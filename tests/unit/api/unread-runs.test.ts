/** What a group says of a run that its node has, and cannot read. */
import { expect, it } from 'vitest';
import { askAll } from '../../../api/index.ts';
import { failure } from '../../../contracts/index.ts';

it('it is not said to be gone, whichever node is asked first', async () => {
  const lacks = { post: async () => failure('RUN_NOT_FOUND', { runId: 'r' }) };
  const has = { post: async () => failure('STORE_UNAVAILABLE', { store: '/mnt', reason: 'gone' }) };
  for (const nodes of [
    [lacks, has],
    [has, lacks],
  ])
    expect(await askAll(nodes, { kind: 'run', run: 'r' })).toMatchObject({
      error: { code: 'STORE_UNAVAILABLE' },
    });
});
