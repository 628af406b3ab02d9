/** A turn fails after it has called another actor, and is then repeated. */
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { defineDurableActor, getActor } from '../../../entry/actor.ts';
import { startNode } from '../../../entry/start.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { startPlatform } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

const files = {
  'actors.ts': `import { defineDurableActor, getActor } from 'skein/actor';
export const account = defineDurableActor({
  kind: 'account',
  state: () => ({ balance: 0, refusal: null }),
  methods: {
    add(state, amount) {
      if (state.refusal) throw Object.assign(new Error('closed'), state.refusal);
      state.balance += amount;
    },
    refuse: (state, refusal) => void (state.refusal = refusal),
    balance: (state) => state.balance,
  },
});
const accountOf = (ctx, name) => getActor(ctx, 'account', ctx.key + ' ' + name).call;
const HANDLERS = {
  rethrow() {},
  report: (ctx) => accountOf(ctx, 'audit').add(1),
  refund: (ctx) => accountOf(ctx, 'from').add(1).then(() => HANDLERS.report(ctx)),
  retry: (ctx) => accountOf(ctx, 'to').add(1),
};
async function transfer(ctx, handler) {
  await accountOf(ctx, 'from').add(-1);
  try {
    await accountOf(ctx, 'to').add(1);
  } catch (error) {
    await HANDLERS[handler](ctx);
    throw error;
  }
}
export const teller = defineDurableActor({
  kind: 'teller',
  capabilities: { actor: { kinds: ['account', 'teller'] } },
  state: () => ({}),
  methods: {
    transfer: (_state, handler, ctx) => transfer(ctx, handler),
    async relay(_state, inner, ctx) {
      await accountOf(ctx, 'from').add(-1);
      await getActor(ctx, 'teller', inner).call.transfer('refund');
    },
    post: (_state, handler, ctx) => ctx.send('teller', ctx.key, 'transfer', handler),
    async requireFunds(_state, _input, ctx) {
      if ((await accountOf(ctx, 'to').balance()) > 0) return;
      await HANDLERS.report(ctx);
      throw Object.assign(new Error('no funds'), { retryable: true });
    },
  },
});`,
};

const platform = await startPlatform({ node: { log: { level: 'silent' } } });
afterAll(() => platform.close());
await platform.app.deploy({ files });

const account = (key, name) => platform.app.actor('account', `${key} ${name}`).call;
const balancesOf = (key) => Promise.all(['from', 'to'].map((name) => account(key, name).balance()));
const hasReported = async (key) => (await account(key, 'audit').balance()) > 0;
// A waiting workflow repeats its call with one key too.
const ONCE = { idempotencyKey: 'once', timeoutMs: 60_000 };
const transfer = (key, handler) => platform.app.actor('teller', key).call.transfer(handler, ONCE);

/** Each makes the credit fail, and returns its error code and the function that ends the fault. */
const FAULTS = {
  async paused(key) {
    await account(key, 'to').add(0);
    await platform.app.actorRepairs.pause('account', `${key} to`);
    return ['ACTOR_PAUSED', () => platform.app.actorRepairs.resume('account', `${key} to`)];
  },
  async throwing(key) {
    await account(key, 'to').refuse({});
    return ['SKILL_THREW', () => account(key, 'to').refuse(null)];
  },
};

it.for([
  ['paused', 'rethrow'],
  ['paused', 'report'],
  ['paused', 'retry'],
  ['paused', 'refund'],
  ['throwing', 'refund'],
])(
  'a transfer to a %s actor moves its amount once, if it handles the error by: %s',
  async ([fault, handler]) => {
    const key = `${fault} ${handler}`;
    const [code, repair] = await FAULTS[fault](key);
    await expect(transfer(key, handler)).rejects.toMatchObject({ code });
    await expect(transfer(key, handler)).rejects.toMatchObject({ code });
    await repair();
    await transfer(key, handler);
    expect(await balancesOf(key)).toEqual([-1, 1]);
  },
);

it('a refund in a turn does not repeat the calls of the turn that has called it', async () => {
  const [code, repair] = await FAULTS.paused('inner');
  const relay = () => platform.app.actor('teller', 'outer').call.relay('inner', ONCE);
  await expect(relay()).rejects.toMatchObject({ code });
  await repair();
  await relay();
  expect([await account('outer', 'from').balance(), await balancesOf('inner')]).toEqual([
    -1,
    [-1, 1],
  ]);
});

it('a refunded transfer debits again after a restart, as a call and as a durable message', async () => {
  const repairs = [];
  for (const key of ['call', 'message']) repairs.push((await FAULTS.paused(key))[1]);
  await expect(transfer('call', 'refund')).rejects.toMatchObject({ code: 'ACTOR_PAUSED' });
  await platform.app.actor('teller', 'message').call.post('refund');
  await until('the message has failed', () => hasReported('message'));
  await platform.app.actorRepairs.pause('teller', 'message');
  await platform.restart();
  for (const repair of repairs) await repair();
  await platform.app.actorRepairs.resume('teller', 'message');
  await transfer('call', 'refund');
  await until(
    'the message is processed',
    async () => (await account('message', 'to').balance()) > 0,
  );
  expect([await balancesOf('call'), await balancesOf('message')]).toEqual([
    [-1, 1],
    [-1, 1],
  ]);
});

it('a turn that throws a retryable error of its own gets new replies', async () => {
  const required = platform.app.actor('teller', 'own').call.requireFunds(null, ONCE);
  await until('the turn has read the balance', () => hasReported('own'));
  await account('own', 'to').add(1);
  expect(await required).toBe(null);
});

it.for([
  ['keeps its debit', false],
  ['debits again after its refund', true],
])('a trusted actor whose credit has failed with a retryable error %s', async ([, refunds]) => {
  const actorGrants = { actor: { kinds: ['purse'] } };
  const node = valueIn(
    await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0, actorGrants }),
  );
  onTestFinished(() => node.close());
  let isBusy = true;
  const purse = defineDurableActor({
    kind: 'purse',
    capabilities: { actor: { kinds: ['purse'] } },
    state: () => ({ balance: 0 }),
    methods: {
      add(state, amount, ctx) {
        if (isBusy && ctx.key === 'to') throw Object.assign(new Error('busy'), { retryable: true });
        state.balance += amount;
        return state.balance;
      },
      async transfer(_state, _input, ctx) {
        const [from, to] = ['from', 'to'].map((key) => getActor(ctx, 'purse', key).call);
        await from.add(-1);
        await to.add(1).catch(async (error) => {
          if (refunds) await from.add(1);
          throw error;
        });
      },
    },
  });
  valueIn(await node.actors.register(purse));
  const ask = (key, type, options) => node.actors.ask({ skill: 'purse', key, type, ...options });
  expect(await ask('a', 'transfer', ONCE)).toMatchObject({ error: { retryable: true } });
  isBusy = false;
  valueIn(await ask('a', 'transfer', ONCE));
  const balanceOf = async (key) => valueIn(await ask(key, 'add', { payload: 0 }));
  expect([await balanceOf('from'), await balanceOf('to')]).toEqual([-1, 1]);
});
