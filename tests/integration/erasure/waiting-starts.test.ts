/** An erasure by label reaches the starts that wait in the outbox of an actor. */
import { expect, it, onTestFinished } from 'vitest';
import { searchFolder } from '../../support/marker-search.ts';
import { startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

const files = {
  'bidder.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'bidder',
  state: () => ({}),
  methods: { bid: (_state, bidder, ctx) => ctx.runs.start('settle', bidder, { labels: { bidder } }) },
});`,
  'settle.ts': workflowSource('settle', 'return input;'),
  'block.ts': workflowSource('block', `await ctx.signal('go');`),
};

it('withdraws the starts with the label, and leaves those of other labels and tenants', async () => {
  const platform = await startPlatform();
  onTestFinished(() => platform.close());
  const open = async (name, bidders) => {
    const tenant = await platform.create(name, { runsAtOnce: 1 }, files);
    const blocker = await tenant.start('block');
    for (const bidder of bidders) await tenant.actor('bidder', 'a').call.bid(bidder);
    return { tenant, blocker };
  };
  /** The starts of one actor are in order, so all earlier ones have been made when that of `last` has. */
  const settledBy = async ({ tenant, blocker }, last) => {
    await blocker.signal('go');
    const bidders = async () =>
      (await tenant.runs.list({ workflow: 'settle' })).runs.map(({ labels }) => labels.bidder);
    await until(`${last} has a run`, async () => (await bidders()).includes(last), 60_000);
    return (await bidders()).sort();
  };
  const acme = await open('acme', ['ada', 'ADAMARK', 'bob']);
  const globex = await open('globex', ['ada']);

  for (const label of ['bidder=ada', 'bidder=ADAMARK'])
    expect((await acme.tenant.erase({ label })).erased.runs).toBe(1);
  expect(await Promise.all([settledBy(acme, 'bob'), settledBy(globex, 'ada')])).toEqual([
    ['bob'],
    ['ada'],
  ]);
  expect(searchFolder(platform.dataDir, ['ADAMARK'])).toEqual([]);
});
