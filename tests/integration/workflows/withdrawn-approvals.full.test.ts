/** A request for approval is listed only while a call waits for it. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { peerKeyOf } from '../../../features/federation/envelope.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { voteBytes } from '../../../sandbox/index.ts';
import { until } from '../../support/until.ts';
import { startWorkflow, untilState, workflowFiles, workflowNode } from '../../support/workflows.ts';

const files = workflowFiles();
const ada = peerKeyOf(realPorts.random.bytes(32));
const by = 'test';
let node: SkeinNode;

beforeAll(async () => {
  files.write(
    'data/policy.cedar',
    '@risk("medium") permit (principal, action == Action::"tool.call", resource);',
  );
  const approvers = [{ name: 'ada', publicKey: ada.text }];
  files.write('data/approvers.yaml', JSON.stringify({ approvers }));
  node = await workflowNode({ dataDir: join(files.folder, 'data'), tools: { pay: () => 'paid' } });
});
afterAll(async () => {
  await node.close();
  files.remove();
});

const requestsOf = async (runId: string) =>
  valueIn(await node.approvals.list()).filter(({ askedBy }) => askedBy.startsWith(runId));

async function startWaiting(body: string) {
  const run = await startWorkflow(node, files.make(body));
  await untilState(node, run.runId, 'waiting');
  expect(await requestsOf(run.runId)).toMatchObject([{ state: 'waiting' }]);
  return run;
}

it('withdraws the request of a call that has lost a race', async () => {
  const { runId, outcome } = await startWaiting(
    "return Promise.race([ctx.call('pay'), ctx.signal('stop')]);",
  );
  valueIn(await node.runs.signal(runId, 'stop', { by, value: 'gave up' }));
  expect(await outcome).toMatchObject({ value: 'gave up' });
  expect(await requestsOf(runId)).toEqual([]);
});

it('withdraws the request of a cancelled call while its run goes on, also after a resume', async () => {
  const { runId, events } = await startWaiting(`await ctx.call('pay').catch(() => null);
    await ctx.shield(async () => [await ctx.signal('one'), await ctx.signal('two')]);`);
  const untilAwaits = (name: string) =>
    until(name, () => events.some(({ signals }) => signals?.includes(name)));
  valueIn(await node.runs.cancel(runId, by));
  await untilAwaits('one');
  await untilState(node, runId, 'waiting');
  expect(await requestsOf(runId)).toEqual([]);
  valueIn(await node.runs.signal(runId, 'one', { by }));
  await untilAwaits('two');
  expect(await requestsOf(runId)).toEqual([]);
});

it('withdraws the request of a run that is ended at once, and opens it again for a retry', async () => {
  const { runId, events, outcome } = await startWaiting(
    "return ctx.shield(() => ctx.call('pay'));",
  );
  const [request] = await requestsOf(runId);
  valueIn(await node.runs.cancel(runId, by));
  await until(
    'the code has seen it',
    () => events.filter(({ type }) => type === 'run.parked').length > 1,
  );
  expect(await requestsOf(runId)).toEqual([request]);
  valueIn(await node.runs.cancel(runId, by));
  await outcome;
  await until('it is withdrawn', async () => (await requestsOf(runId)).length === 0);
  valueIn(await node.runs.retry(runId, { by }));
  await until('it is open again', async () => (await requestsOf(runId)).length === 1);
  const vote = { approval: request.approval, by: 'ada', verdict: 'approve' };
  const signature = Buffer.from(ada.sign(voteBytes(request, vote))).toString('base64');
  valueIn(await node.approvals.vote({ ...vote, signature }));
  expect(valueIn(await node.runs.follow(runId))).toMatchObject({ value: 'paid' });
  expect(await requestsOf(runId)).toMatchObject([{ state: 'used' }]);
});
