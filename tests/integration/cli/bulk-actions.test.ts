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
    'retry --since 1h --state succeeded': '--state',
    'retry --since 1h --cursor 1': "--cursor has no effect on 'skein runs retry'",
    'upgrade --workflow hold --state failed': '--state',
    [`cancel ${waiting[0]} --state failed`]: "--state has no effect with the argument 'ids'",
    'cancel --tenant acme': 'run IDs, or a filter',
    'resume --state waiting': '--state',
    'signal --workflow hold': "missing required argument 'id'",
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

it('says so if a range of time ends before it starts', async () => {
  expect((await runs('retry --since 1h --until 2h')).stderr).toContain('--until is not later');
  expect((await runs('retry --ended-since 1h --ended-until 2h')).stderr).toContain(
    '--ended-until is not later than --ended-since',
  );
});

it('lists in a dry run only the runs within the limit', async () => {
  expect(await actedOn('retry --since 1h --limit 2 --dry-run')).toEqual(failed.slice(0, 2));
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

it('counts and lists by several states, the error code and the end time', async () => {
  await untilState(node, failed[3], 'succeeded');
  const count = async (filters) => Number((await runs(`--count ${filters}`)).stdout);
  expect(await count('--state open')).toBe(4);
  expect(await count('--state open,succeeded --tenant globex')).toBe(2);
  expect(await count('--state failed --state cancelled')).toBe(0);
  expect(await count('--ended-since 1h --tenant globex')).toBe(1);
  expect(await count('--ended-until 1h')).toBe(0);
  expect(await count('--error-code tool_threw')).toBe(0);
  expect(await count('--deployment shop@1')).toBe(0);
});

it('pauses, resumes, signals and cancels a filter as jobs, after a dry run that changes nothing', async () => {
  const ofAcme = waiting.slice(0, 3);
  expect(await actedOn('cancel --state open --tenant acme --dry-run')).toEqual(ofAcme);
  expect(await actedOn('pause --workflow hold --tenant acme')).toEqual(ofAcme);
  for (const run of ofAcme) await untilState(node, run, 'paused');
  expect(await actedOn('resume --state open --rate 1000')).toEqual(ofAcme);
  expect(await actedOn('signal --name go --value 7 --label ticket=2')).toEqual(ofAcme.slice(1));
  expect(await node.runs.follow(waiting[1])).toMatchObject({ value: { value: [7] } });
  const started = await runs('cancel --label ticket=1 --tenant acme --detach --json');
  const { id } = JSON.parse(started.stdout);
  expect(await actedOn(`jobs ${id} --tenant acme`)).toEqual([waiting[0]]);
  expect(await node.runs.follow(waiting[0])).toMatchObject({
    value: { error: { code: 'RUN_CANCELLED' } },
  });
  expect((await runs('jobs --tenant acme')).stdout).toMatch(new RegExp(`${id} +cancel +done +1/1`));
  expect((await runs(`jobs ${id} --tenant globex`)).stderr).toContain('JOB_NOT_FOUND');
  await untilState(node, waiting[3], 'waiting');
});

it('lists only the flags that apply in the help of a subcommand', async () => {
  const { stdout } = await runs('follow --help');
  expect(stdout).toContain('--tenant');
  expect(stdout).not.toContain('--state');
});
