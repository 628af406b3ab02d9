/** `connect({ url, key, tools })` end to end, on one node. `tools.full.test.ts` has the cases of a cluster. */
import { expect, it, onTestFinished } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { startPlatform } from '../../support/tenants.ts';
import { workflowFiles } from '../../support/workflows.ts';

it('an application deploys a workflow to a node, serves its tool, and gets its items and result', async () => {
  const platform = await startPlatform();
  onTestFinished(platform.close);
  const files = workflowFiles();
  onTestFinished(files.remove);
  files.make("return ctx.call('charge', input);", { name: 'checkout' });
  const fields = { name: 'shop', tenant: 'default', role: 'operator', expiresAtMs: null };
  const serves = { tools: ['charge'], tenants: ['default'] };
  const key = valueIn(new ApiKeys(platform.dataDir, realPorts).create({ ...fields, serves }));
  const charged = [];
  const charge = async (cents, ctx) => {
    charged.push(cents);
    await ctx.emit('charging');
    return { cents, at: new Date(5) };
  };
  const { url } = platform.app;
  const app = await connect({ url, key, name: 'shop', workflows: files.folder, tools: { charge } });
  onTestFinished(() => app.close());

  const run = await app.start('checkout', 250n);
  expect(await run.result()).toEqual({ cents: 250n, at: new Date(5) });
  expect(await Array.fromAsync(run.stream(), ({ payload }) => payload)).toEqual(['charging']);
  expect(charged).toEqual([250n]);
});
