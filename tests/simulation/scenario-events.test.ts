/** Events from workflows and actors, and waits for them, in a user's scenario with faults. */
import { expect, it } from 'vitest';
import { builtApplication } from '../support/scenarios.ts';
import { FULL } from '../support/tiers.ts';

const { sweep } = await builtApplication('tickets');

const setUp = () => ({
  load: async (app, { id }) => {
    const run = await app.start('ticket', id, { id });
    await app.publish('rating', { id, stars: 5 }, { id });
    expect(await run.result()).toEqual({ text: `answer ${id}`, stars: 5, isRepeated: false });
  },
});

it('delivers each event once while a node crashes and messages are repeated', async () => {
  const faults = [
    { fault: 'crash-node', atMs: 700, forMs: 1_000 },
    { fault: 'duplicate-messages', atMs: 0, forMs: 5_000 },
    { fault: 'lost-answers', actorKind: 'desk', atMs: 0, forMs: 3_000 },
  ];
  const report = await sweep(setUp, { faults, clients: 4 });
  expect(report.failures).toEqual([]);
});

it('delivers each event once while three nodes fail over', FULL, async () => {
  const faults = ['crash-node', 'duplicate-messages', 'late-messages', 'lost-answers'];
  const report = await sweep(setUp, { faults, clients: 12, nodes: 3, for: '10s', last: 3 });
  expect(report.failures).toEqual([]);
});
