/** The example workflows, each of which is also the program that runs it. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { testWorkflow } from '../../../entry/testing.ts';
import { root } from '../../support/skein-command.ts';

const fileOf = (name: string): string => `${root}examples/${name}.ts`;

it.each([
  ['12-saga', 'release car, release hotel, release flight'],
  ['13-subscription', 'upgraded: the next bill is 30'],
  ['14-fan-out', 'no invoice for customers 250, 500, 750, 1000'],
])(
  '%s runs as a program',
  async (name, line) => {
    const args = ['--no-warnings', '--conditions=skein-source', fileOf(name)];
    expect((await promisify(execFile)(process.execPath, args)).stdout).toContain(line);
  },
  240_000,
);

it('a cancelled saga releases what it may have booked, wherever the node crashes', async () => {
  const idempotent = (run) => ({ effects: 'idempotent', run });
  const { error, calls, crashes } = await testWorkflow(fileOf('12-saga'), {
    input: 'valid',
    calls: { book: idempotent((_, { sleep }) => sleep('1m')), release: idempotent(() => null) },
    during: async (run) => {
      await run.sleep('30s');
      await run.cancel();
    },
    crash: 'everywhere',
  });
  const released = (made) =>
    new Set(made.filter(({ name }) => name === 'release').map(({ input }) => input));
  expect(error.code).toBe('RUN_CANCELLED');
  expect(released(calls)).toEqual(new Set(['hotel', 'flight']));
  for (const crashed of crashes) expect(released(crashed.calls)).toContain('flight');
});

it('the subscription bills for a year, on the plan that the customer chose', async () => {
  const { calls } = await testWorkflow(fileOf('13-subscription'), {
    input: { plan: 'basic', month: 1 },
    calls: { bill: () => null },
    during: async (run) => {
      await run.sleep('45d');
      await run.signal('plan', 'pro');
      await run.sleep('300d');
      await run.cancel();
    },
  });
  expect(calls.map(({ input }) => input.amount)).toEqual([10, 10, ...Array(10).fill(300)]);
});
