/** A run that takes the ID of a deleted one has its own effects. */
import { expect, it, onTestFinished } from 'vitest';
import { runIdForKey } from '../../../runs/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startPlatform, workflowSource } from '../../support/tenants.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const files = {
  'wallet.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'wallet',
  state: () => ({ balance: 0 }),
  methods: { credit: (wallet, amount) => (wallet.balance += amount) },
});`,
  'counter.ts': workflowSource(
    'counter',
    `let count = 0;
    for (;;) if ((await ctx.signal('count')) === 'stop') return count; else count++;`,
  ),
  // Its forks fail, and so are retained for longer.
  'echo.ts': workflowSource(
    'echo',
    `const key = await ctx.call('charge');
    if (!key.startsWith(input.run)) throw new Error('fork of ' + input.text);`,
  ),
  'hold.ts': workflowSource('hold', `await ctx.sleep('1d');`),
  'welcome.ts': workflowSource(
    'welcome',
    `await ctx.runs.signal(input, 'count', 1);
    return {
      balance: await ctx.actor('wallet', 'ada').credit(5),
      started: await ctx.runs.start('hold'),
      key: await ctx.call('charge'),
      random: Math.random(),
    };`,
    { capabilities: { actor: { kinds: ['wallet'] } } },
  ),
};

async function open(node = {}) {
  const tools = { charge: (_, { idempotencyKey }) => idempotencyKey };
  const platform = await startPlatform({ tools, node });
  onTestFinished(() => platform.close());
  const { app } = platform;
  await app.deploy({ files });
  const counter = await app.start('counter', undefined, { id: 'counter' });
  const { id } = await counter.status();
  const welcome = async () => (await app.start('welcome', id, { id: 'welcome-ada' })).result();
  const signalled = () => counter.signal('count', 'stop').then(() => counter.result());
  return { app, dataDir: platform.dataDir, counterId: id, welcome, signalled };
}

const untilExpired = (run) =>
  until('the first run has expired', () =>
    run.status().then(
      () => false,
      ({ code }) => code === 'RUN_NOT_FOUND',
    ),
  );

it('after an erasure, its calls, starts, signals, keys and random numbers are new', async () => {
  const { app, welcome, signalled } = await open();
  const first = await welcome();
  expect(await welcome()).toEqual(first);
  await app.erase({ run: 'welcome-ada' });
  const second = await welcome();
  expect([first.balance, second.balance, second.started.isNew]).toEqual([5, 10, true]);
  expect(second.key).not.toBe(first.key);
  expect(second.random).not.toBe(first.random);
  expect(await signalled()).toBe(2);
});

it('after an erasure by label, a run with a business key has new keys too', FULL, async () => {
  const { app, dataDir, counterId } = await open();
  const line = `run welcome --input "${counterId}" --key ada --idempotency-key once --label user=ada --json`;
  const welcome = async () =>
    JSON.parse((await skeinInProcess(line.split(' '), dataDir)).stdout).value;
  const first = await welcome();
  await app.erase({ label: 'user=ada' });
  const second = await welcome();
  expect(second.balance).toBe(10);
  expect(second.key).not.toBe(first.key);
});

it('after its retention, it reaches actors and runs again', FULL, async () => {
  const { app, welcome, signalled } = await open({ keep: { succeededMs: 1_000 } });
  const first = await welcome();
  await untilExpired(app.run('welcome-ada'));
  const second = await welcome();
  expect([second.balance, second.started.isNew]).toEqual([10, true]);
  expect(await signalled()).toBe(2);
  expect(second.started.runId).not.toBe(first.started.runId);
});

it('after its retention, it has its own forks', FULL, async () => {
  const { app, dataDir } = await open({ keep: { succeededMs: 1_000 } });
  const forkWith = async (input: string) => {
    const run = await app.start(
      'echo',
      { text: input, run: runIdForKey('default', 'echo') },
      { id: 'echo' },
    );
    await run.result();
    const line = `fork ${(await run.status()).id} --from charge-1 --yes --idempotency-key once --json`;
    return JSON.parse((await skeinInProcess(line.split(' '), dataDir)).stdout).error.message;
  };
  expect(await forkWith('first')).toContain('fork of first');
  await untilExpired(app.run('echo'));
  expect(await forkWith('second')).toContain('fork of second');
});

it(
  'a start that a restore has lost has the same keys, and starts a run with the same ID',
  FULL,
  async () => {
    const [lost, repeated] = [await (await open()).welcome(), await (await open()).welcome()];
    expect(repeated).toEqual(lost);
  },
);
