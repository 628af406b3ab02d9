import { expect, it, onTestFinished } from 'vitest';
import { startPlatform } from '../../support/tenants.ts';

const filesWith = (handler) => ({
  'pay.ts': `import { workflow } from 'skein/workflow';
export const pay = workflow('pay', async () => { throw new Error('the bank is down'); });
export const payrun = workflow('payrun', async (ctx) => {
  try { return await ctx.child(pay, null); } catch (error) { ${handler} }
});`,
});

it('a parent whose failed child is erased says so, and can be retried with code that handles it', async () => {
  const platform = await startPlatform();
  onTestFinished(() => platform.close());
  const { app } = platform;
  await app.deploy({ files: filesWith('throw error;') });
  const parent = await app.start('payrun');
  await expect(parent.result()).rejects.toThrow('the bank is down');
  const [child] = (await app.runs.list({ workflow: 'pay' })).runs;
  await app.erase({ run: child.id });
  await expect(parent.retry()).rejects.toThrow(/RUN_CONFLICT.*a child that has been erased/);

  await app.deploy({ files: filesWith('return [error.code, error.message];') });
  await parent.retry({ newCode: true });
  expect(await parent.result()).toEqual([
    'RUN_NOT_FOUND',
    expect.stringContaining(`the child ${child.id} has been erased`),
  ]);
});
