/** `skein runs retry --since` after an outage that failed parents and children. */
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { until } from '../../support/until.ts';
import { runWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

it('retries the oldest run first, and no child whose parent has handled its failure', async () => {
  const files = workflowFiles();
  const dataDir = join(files.folder, 'data');
  let charged: string[] | undefined;
  const node = await workflowNode({
    dataDir,
    control: true,
    tools: { charge: (what) => charged.push(what) },
  });
  onTestFinished(() => node.close().then(files.remove));
  const file = files.make(
    `try { await ctx.child(pay, input, { detached: input === 'detached' }); }
    catch (error) { if (input === 'saga') await ctx.sleep(1); if (input !== 'fallback') throw error; }`,
    { before: `const pay = workflow('pay', (ctx, input) => ctx.call('charge', input));` },
  );
  const untilIdle = () =>
    until(
      'every run has finished',
      async () => valueIn(await node.query({ kind: 'runs', isOpen: true, limit: 1 })).length === 0,
    );
  const oldest = await runWorkflow(node, file, { input: 'plain' });
  for (const input of ['saga', 'fallback', 'detached']) await runWorkflow(node, file, { input });
  await untilIdle();

  charged = [];
  const { stdout, stderr } = await skeinInProcess(['runs', 'retry', '--since', '1h'], dataDir);
  await untilIdle();
  expect(charged.sort()).toEqual(['detached', 'plain']);
  expect(stdout.split(' ')[0]).toBe(oldest.runId);
  expect(stderr).toMatch(
    /Skipped children.*run-.*Skipped each run that made further calls.*fork it instead: run-/s,
  );
});
