import { expect, it } from 'vitest';
import { execute } from '../drills/lifecycle/execution.ts';
import { buildReleases } from '../drills/lifecycle/releases.ts';

it('an upgrade waits for a long call, whichever node of a cluster is asked', async () => {
  const calls = Array(4).fill({ kind: 'call', tool: 'charge', ms: 15_000 });
  const jobs = [{ id: 'j1', key: 'a', rounds: [[...calls, { kind: 'signal' }]] }];
  const operations = [
    { kind: 'start', workflow: 'plain', tenant: 'acme', jobs },
    ...calls.flatMap(() => [
      { kind: 'wait', ms: 1_000 },
      { kind: 'upgrade', jobs: ['j1'] },
    ]),
  ];
  const scenario = { seed: 1, members: 3, hasInvoice: true, keep: {}, operations };
  const { violations } = await execute(await buildReleases(), scenario);
  expect(violations).toEqual([]);
}, 60_000);

it('an upgrade waits for a call that takes longer than a write may', async () => {
  const rounds = [[{ kind: 'call', tool: 'charge', ms: 25_000 }, { kind: 'signal' }]];
  const operations = [
    { kind: 'start', workflow: 'plain', tenant: 'acme', jobs: [{ id: 'j1', key: 'a', rounds }] },
    { kind: 'wait', ms: 1_000 },
    { kind: 'upgrade', jobs: ['j1'] },
  ];
  const scenario = { seed: 1, members: 1, hasInvoice: true, keep: {}, operations };
  const { history, violations } = await execute(await buildReleases(), scenario);
  expect(violations).toEqual([]);
  expect(history.requests.at(-1)).toMatchObject({ kind: 'upgrade', error: undefined });
});
