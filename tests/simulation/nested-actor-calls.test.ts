/** An actor's turn calls another actor, while nodes crash and replies are lost. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { detailOf } from '../../api/http/run-views.ts';
import { builtApplication } from '../support/scenarios.ts';

const { play } = await builtApplication('nested');
const PATIENT = { timeoutMs: 60_000 };

/** Returns what each client has returned. */
async function resultsOf(load, options = {}) {
  const results = [];
  const setUp = () => ({ load: async (app, client) => void results.push(await load(app, client)) });
  expect((await play(setUp, options)).violations).toEqual([]);
  return results;
}

/** Bids for some seconds, through runs or directly, and returns how often each bid was held. */
async function bidRepeatedly(app, { id, number }) {
  const counts = [];
  for (let round = 0; round < 4; round++) {
    const key = `${id}-${round}`;
    if (number % 2 === 0) await (await app.start('bid', key, { id: key })).result();
    else await app.actor('lot', key).call.bid(key, { ...PATIENT, idempotencyKey: key });
    counts.push((await app.actor('wallet', key).call.holds(undefined, PATIENT)).length);
  }
  return counts;
}

it.for([
  ['the crash of a single node', 1, { fault: 'crash-node', atMs: 1_500, forMs: 1_000 }],
  [
    'the crash of one of three nodes',
    3,
    { fault: 'crash-node', target: { names: ['n-1'] }, atMs: 1_500, forMs: 9_000 },
  ],
  [
    'lost replies',
    1,
    {
      fault: 'lost-answers',
      actorKind: 'wallet',
      attributes: { share: 0.5 },
      atMs: 0,
      forMs: 2_000,
    },
  ],
])('the call takes effect once, and its caller succeeds, through %s', async ([, nodes, fault]) => {
  const results = await resultsOf(bidRepeatedly, {
    nodes,
    clients: 20,
    for: '3s',
    faults: [fault],
  });
  expect(results).toEqual(Array(20).fill([1, 1, 1, 1]));
});

it('equal calls of one turn are both processed', async () => {
  expect(await resultsOf((app) => app.actor('lot', 'a').call.twice('x'))).toEqual([[1, 2]]);
});

it('the timeout of a call names that call, also to a client over HTTP', async () => {
  const [{ message }] = await resultsOf(async (app) => {
    await app.actor('wallet', 'a').call.hold('x');
    return app
      .actor('lot', 'a')
      .call.hurry()
      .catch((error) => error);
  });
  const named =
    "an actor's call of dawdle on wallet/a got no reply within its own timeout of 1000 ms";
  expect(message).toContain(named);
  expect(detailOf({ code: 'ASK_TIMEOUT', message })).toBe(named);
});

it('a turn that has thrown gets new replies when it is retried', async () => {
  const results = await resultsOf(async (app) => {
    const { call } = app.actor('lot', 'a');
    const requireFunds = () =>
      call.requireFunds(undefined, { idempotencyKey: 'same' }).then(
        () => 'funded',
        ({ code }) => code,
      );
    await call.watch();
    const before = await requireFunds();
    await sleep(2_000);
    await app.actor('wallet', 'a').call.hold('x');
    await sleep(10_000);
    return [before, await requireFunds(), await call.isFunded()];
  });
  expect(results).toEqual([['SKILL_THREW', 'funded', true]]);
});
