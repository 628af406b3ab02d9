/** Workflows that issue tens of thousands of commands at once, on real nodes. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LIMITS, valueIn } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import {
  runWorkflow,
  startWorkflow,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
afterAll(() => files.remove());
const tools = {
  echo: { effects: 'none', run: (value) => value },
  decline: () => Promise.reject(new Error('declined')),
};
const options = '{ limits: { cpuMs: 30_000, memoryMiB: 512 } }';
const fanOut = (command: string) =>
  files.make(
    `const all = await Promise.all(Array.from({ length: input }, (_, at) => ${command}));
    return all.filter((value, at) => value === at).length;`,
    { options },
  );
const calls = fanOut("ctx.call('echo', at)");
const timers = fanOut('ctx.sleep(1e9 - at).catch(() => at)');

async function cancelTimers(node, other, input: number) {
  const { runId, events, outcome } = await startWorkflow(node, timers, { input });
  await until('the timers are recorded', () => events.length > 2 * input, 120_000);
  valueIn(await other.runs.cancel(runId, 'test'));
  expect(await outcome).toMatchObject({ ok: true, value: input });
}

async function failOne(node, input: number) {
  const outcome = await runWorkflow(node, fanOut("ctx.call(at === 100 ? 'decline' : 'echo', at)"), {
    input,
  });
  expect(outcome).toMatchObject({ step: 'decline-101', error: { code: 'TOOL_THREW' } });
}

const LONG = { timeout: 600_000 };
const SIZES = [
  [10_001, {}],
  [LIMITS.workflowEvents, LONG],
] as const;

describe('on a standalone node', () => {
  const data = dataDir();
  const cli = (...args: string[]) => skeinInProcess(args, data.path);
  let node: SkeinNode;
  beforeAll(async () => {
    node = await workflowNode({ dataDir: data.path, control: true, tools });
  });
  afterAll(async () => {
    await node.close();
    data.remove();
  });

  for (const [input, tier] of SIZES) {
    it(`${input} calls complete, and the commands show the run`, tier, async () => {
      const { runId, ...outcome } = await runWorkflow(node, calls, { input });
      expect(outcome).toMatchObject({ ok: true, value: input });
      for (const command of [['trace'], ['trace', '--all'], ['runs', 'show'], ['runs', 'follow']]) {
        const { code, stderr } = await cli(...command, runId);
        expect(code, `${command.join(' ')}: ${stderr}`).toBe(0);
      }
    });

    it(`one of ${input} calls fails the run`, tier, () => failOne(node, input));

    it(`${input} timers are cancelled`, tier, () => cancelTimers(node, node, input));
  }

  it('more children than a default mailbox holds finish, fail and are cancelled', {
    timeout: 300_000,
  }, async () => {
    const file = files.make(
      `const all = await Promise.allSettled(Array.from({ length: 3_000 }, (_, at) => ctx.child(child, [at, input])));
      return Object.entries(Object.groupBy(all, ({ reason }) => reason?.name ?? 'done')).map(([how, each]) => [how, each.length]);`,
      {
        before: `const child = workflow('child', (ctx, [at, sleeps]) =>
          sleeps ? ctx.sleep('1d') : ctx.call(at % 100 === 99 ? 'decline' : 'echo', at));`,
      },
    );
    expect((await runWorkflow(node, file, { input: false })).value).toEqual([
      ['done', 2_970],
      ['Error', 30],
    ]);
    const { runId, events, outcome } = await startWorkflow(node, file, { input: true });
    await until('the parent is suspended', () => events.at(-1).type === 'run.parked', 120_000);
    valueIn(await node.runs.cancel(runId, 'test'));
    expect((await outcome).value).toEqual([['CancelledError', 3_000]]);
  });

  it('a fork reuses thousands of results', async () => {
    const { runId } = await runWorkflow(node, calls, { input: 4_000 });
    const fork = valueIn(await node.runs.fork(runId, { by: 'test', from: 'echo-4000' }));
    const outcome = valueIn(await node.runs.follow(fork.runId));
    expect(outcome).toMatchObject({ ok: true, value: 4_000, attempts: 1 });
  });

  it('one call more than the limit fails the run', async () => {
    const outcome = await runWorkflow(node, calls, { input: LIMITS.workflowEvents + 1 });
    expect(outcome).toMatchObject({ error: { code: 'WORKFLOW_LIMIT_EXCEEDED' }, attempts: 0 });
  });
});

for (const [input] of SIZES)
  withNats.it(`${input} calls complete in a cluster, and survive their node`, LONG, async () => {
    await using cluster = await NatsNodes.open();
    const first = await cluster.start('first', { tools });
    const second = await cluster.start('second', { tools });
    const { runId, ...outcome } = await runWorkflow(first, calls, { input });
    expect(outcome).toMatchObject({ ok: true, value: input });
    expect(valueIn(await second.runs.follow(runId))).toMatchObject({ value: input });
    await cancelTimers(first, second, input);
    await failOne(first, input);
    await cluster.wipe('first');
    await cluster.balanced();
    expect(valueIn(await second.runs.follow(runId))).toMatchObject({ value: input });
  });
