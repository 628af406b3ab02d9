/** The filters of `skein runs retry` and `skein runs upgrade`, beside a second tenant with the same names. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { skeinInProcess } from '../../support/in-process-command.ts';
import {
  runWorkflow,
  startWorkflow,
  untilState,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
const dataDir = join(files.folder, 'data');
const OWNERS = [
  ['acme', '1'],
  ['acme', '2'],
  ['acme', '2'],
  ['globex', '1'],
];
const failed = [];
const waiting = [];
let node: Awaited<ReturnType<typeof workflowNode>>;
let isDown = true;

beforeAll(async () => {
  const run = () => (isDown ? Promise.reject(new Error('down')) : 'sent');
  node = await workflowNode({ dataDir, control: true, tools: { mail: { isPublic: true, run } } });
  const confirm = files.make(`return ctx.call('mail');`, { name: 'confirm' });
  const hold = files.make(`return ctx.signal('go');`, { name: 'hold' });
  for (const [tenant, ticket] of OWNERS) {
    const owner = { tenant, labels: { ticket } };
    failed.push((await runWorkflow(node, confirm, owner)).runId);
    waiting.push((await startWorkflow(node, hold, owner)).runId);
    await untilState(node, waiting.at(-1), 'waiting');
  }
  isDown = false;
});
afterAll(() => node.close().then(files.remove));

const runs = (line: string) => skeinInProcess(['runs', ...line.split(' ')], dataDir);
const actedOn = async (line: string) => (await runs(line)).stdout.match(/^run-\w+/gm) ?? [];

it('refuses a filter that cannot apply, and a run of another tenant, before it acts', async () => {
  const refusals = {
    [`retry ${failed[0]} --label ticket=2`]: "--label has no effect with the argument 'ids'",
    [`retry ${failed[0]} ${failed[3]} --tenant acme`]: 'globex, which owns the run',
    'retry --since 1h --state cancelled': '--state',
    'retry --since 1h --cursor 1': "--cursor has no effect on 'skein runs retry'",
    'upgrade --workflow hold --state failed': '--state',
    [`cancel ${waiting[0]} --state failed`]: "--state has no effect on 'skein runs cancel'",
    [`cancel ${waiting[3]} --tenant acme`]: 'globex, which owns the run',
  };
  for (const [line, reason] of Object.entries(refusals))
    expect(await runs(line), line).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining(reason),
    });
});

it('says so if a filter names a tenant or a workflow that no run has', async () => {
  const { stderr } = await runs('retry --since 1h --tenant amce --workflow confirm');
  expect(stderr).toContain('No stored run has --tenant amce.');
  expect(stderr).not.toContain('--workflow');
  expect((await runs('upgrade --workflow hodl')).stderr).toContain('has --workflow hodl.');
});

it('retries only the runs that every filter selects, and no more than the limit', async () => {
  expect(await actedOn('retry --since 1h --min-duration 1h')).toEqual([]);
  expect(await actedOn('retry --since 1h --skill other')).toEqual([]);
  expect(await actedOn('retry --since 1h --tenant acme --label ticket=1')).toEqual([failed[0]]);
  const limited = await runs('retry --since 1h --tenant acme --limit 1');
  expect(limited.stdout.match(/^run-\w+/gm)).toEqual([failed[1]]);
  expect(limited.stderr).toContain('Stopped at --limit 1. Selected runs that were left alone: 1.');
  expect(await actedOn('retry --since 1h')).toEqual(failed.slice(2));
});

it('upgrades only the runs that every filter selects, and no more than the limit', async () => {
  files.make(`return [await ctx.signal('go')];`, { name: 'hold' });
  const upgraded = (filters: string) => actedOn(`upgrade --workflow hold ${filters}`);
  expect(await upgraded('--state paused')).toEqual([]);
  expect(await upgraded('--until 1h')).toEqual([]);
  expect(await upgraded('--tenant globex')).toEqual([waiting[3]]);
  expect(await upgraded('--label ticket=2 --limit 1')).toEqual([waiting[1]]);
});

it('lists only the flags that apply in the help of a subcommand', async () => {
  const { stdout } = await runs('cancel --help');
  expect(stdout).toContain('--tenant');
  expect(stdout).not.toContain('--state');
});
