/** How a group reports a run that its owner node cannot read. */
import { expect, it } from 'vitest';
import { askAll } from '../../../api/index.ts';
import { failure } from '../../../contracts/index.ts';

it('reports the store error instead of RUN_NOT_FOUND, in any order of nodes', async () => {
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
