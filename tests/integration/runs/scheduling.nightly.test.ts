/** Large backlogs, backoffs and quotas on real nodes. */
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { nodeLines } from '../../../cli/cluster/node-status.ts';
import { valueIn } from '../../../contracts/index.ts';
import { NatsNodes, startSuspended } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import {
  runWorkflow,
  startWorkflow,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
afterAll(files.remove);
const HELLO = { input: { name: 'Ada' } };

it('lets 10,000 runs wait for a slow tool while another tenant works', {
  timeout: 600_000,
}, async () => {
  const count = 10_000;
  const [allCalled, answer] = [Promise.withResolvers(), Promise.withResolvers()];
  let calls = 0;
  const slow = () => {
    if (++calls === count) allCalled.resolve();
    return answer.promise;
  };
  const node = await workflowNode({ tools: { slow } });
  onTestFinished(() => node.close());
  const file = files.make("return ctx.call('slow');");
  const outcomes = Array.from({ length: count }, () => runWorkflow(node, file));
  expect(nodeLines(await node.status()).join('\n')).toMatch(/\d queued runs, the oldest for/);
  await Promise.race([allCalled.promise, ...outcomes]);
  expect(await node.status()).toMatchObject({ activeRuns: count, queuedRuns: { count: 0 } });
  expect(await runWorkflow(node, 'hello', { ...HELLO, tenant: 'b' })).toMatchObject({ ok: true });
  answer.resolve(1);
  expect((await Promise.all(outcomes)).filter(({ ok }) => !ok)).toEqual([]);
  expect(calls).toBe(count);
});

withNats.it('a backoff, a quota and a burst of starts survive the loss of their node', async () => {
  await using cluster = await NatsNodes.open();
  const attemptsAtMs: number[] = [];
  const flaky = () => {
    if (attemptsAtMs.push(Date.now()) === 1) throw new Error('down');
  };
  for (const name of ['a', 'b'])
    cluster.dataDir(name, { 'tenants.yaml': 'tenants: { small: { runsAtOnce: 1 } }' });
  const a = await cluster.start('a', { tools: { flaky } });
  const b = await cluster.start('b', { tools: { flaky } });
  const parent = files.make(
    "await Promise.all([ctx.child(one), ctx.child(one)]); await ctx.signal('end');",
    {
      before:
        "const one = workflow('one', (ctx) => ctx.call('flaky', null, { retry: { attempts: 2, minMs: 10000, jitterRatio: 0 } }));",
    },
  );
  const run = await startSuspended(b, {
    target: { kind: 'skill', skill: parent },
    tenant: 'small',
  });
  await until('the first attempt has been made', () => attemptsAtMs.length > 0);
  const another = { target: { kind: 'skill', skill: 'hello' }, ...HELLO, tenant: 'small' };
  expect(await a.execute(another, undefined, undefined, { failsAtQuota: true })).toMatchObject({
    error: { code: 'QUOTA_EXCEEDED' },
  });
  const file = files.make('return input;');
  const burst = await Promise.all(
    Array.from({ length: 600 }, (_, input) => startWorkflow(b, file, { input })),
  );
  await cluster.wipe('b');
  for (const [value, { runId }] of burst.entries())
    expect(valueIn(await a.runs.follow(runId))).toMatchObject({ ok: true, value });
  valueIn(await a.runs.signal(run, 'end', { by: 'ada' }));
  expect(valueIn(await a.runs.follow(run))).toMatchObject({ ok: true });
  expect(attemptsAtMs).toHaveLength(3);
  expect(attemptsAtMs[1] - attemptsAtMs[0]).toBeGreaterThan(9_900);
});
