/** `skein run --id`, the warnings of a retry, and the hints and steps that the commands on runs print. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { loadOf } from '../../../cli/chaos/experiments.ts';
import { connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { workflowFiles } from '../../support/workflows.ts';

const WAIT = `await ctx.signal('go', { timeout: '1d' });`;
const filesWith = (ending) => ({
  'echo.ts': workflowSource('echo', 'return input;'),
  'bug.ts': workflowSource('bug', ending),
  'waits.ts': workflowSource(
    'waits',
    `for (const _ of [1, 2]) {\n${WAIT}\nif (input) throw new Error('a bug');\n}`,
  ),
});
const platform = await startPlatform({ node: { log: { level: 'silent' }, http: { port: 0 } } });
afterAll(() => platform.close());
const { dataDir } = platform;
const { url } = platform.app;
const tenant = await platform.create('acme', {}, filesWith(`throw new Error('a bug');`));
const keyFile = join(dataDir, 'runner.key');
const { key } = await tenant.createKey('ada', { role: 'runner' });
writeFileSync(keyFile, key);

const skein = (line: string) => skeinInProcess(line.split(' '), dataDir);
const remote = `--url ${url} --key-file ${keyFile}`;

it.for([
  ['a data directory', '--tenant acme'],
  ["a tenant's key", remote],
])('`run --id` with %s names the same run as the ID of an application', async ([name, where]) => {
  const id = `order-${name.length}`;
  const start = (input, flags = '') =>
    skein(`run echo --id ${id} --input ${input} ${where} --json${flags}`);
  const { runId } = JSON.parse((await start(1, ' --label shop=tea')).stdout);
  expect(JSON.parse((await start(1)).stdout)).toMatchObject({ runId, value: 1 });
  expect(JSON.parse((await start(2)).stdout).error.code).toBe('IDEMPOTENCY_KEY_REUSED');
  expect((await skein(`runs show ${id}`)).stdout).toMatch(new RegExp(`${runId}\nid +${id}\n`));
  await using app = await connect({ url, key });
  expect(await (await app.start('echo', 1, { id })).result()).toBe(1);
});

it.for(['--id ..', '--id a --id b', '--id a --key b', '--id a --idempotency-key b'])(
  'refuses `run %s`',
  async (flags) => {
    expect(await skein(`run echo ${flags}`)).toMatchObject({ code: 2, stdout: '' });
  },
);

it('says what `retry --new-code` keeps, and when there is no new code', async () => {
  const run = await tenant.start('bug', null, { id: 'bug-1' });
  await expect(run.result()).rejects.toThrow('a bug');
  const same = await skein('runs retry bug-1 --new-code');
  expect(same.stderr).toMatch(/failed on \S+@\w+, which is still its current code/);
  await until('the run fails again', async () =>
    (await skein('runs --state failed')).stdout.includes('bug-1'),
  );
  const kept = 'Finished steps keep the results of the old code';
  expect((await skein('runs retry --workflow bug --new-code --dry-run')).stderr).toContain(kept);
  await tenant.deploy({ files: filesWith(`return 'fixed';`) });
  const { stderr } = await skein('runs retry bug-1 --new-code');
  expect(stderr).toContain(kept);
  expect(stderr).not.toContain('still its current code');
});

it('repeats a typed --data or --url in its hints, which then work', async () => {
  for (const where of [`--data ${dataDir}`, remote]) {
    const started = await skein(`run waits --detach --tenant acme ${where}`);
    const runId = started.stdout.trim();
    expect(started.stderr).toContain(`skein runs follow ${runId} ${where}\n`);
    const hintOf = async () =>
      /^skein (runs signal .*) JSON/m.exec((await skein(`runs ${runId} ${where}`)).stdout)?.[1];
    await until('the run waits', hintOf);
    const elsewhere = join(dataDir, 'elsewhere');
    expect((await skeinInProcess((await hintOf()).split(' '), elsewhere)).code).toBe(0);
  }
  expect((await skein('run echo --tenant acme')).stderr).not.toContain('--data');
  const output = await skeinInProcess(
    ['run', 'echo', '--tenant', 'acme', '--input', '"skein runs"', '--data', dataDir],
    dataDir,
  );
  expect(output.stdout).toBe('skein runs\n');
});

it.for([
  ['failed', true, ['succeeded']],
  ['was cancelled', false, ['succeeded', 'aborted']],
])('shows which waits got their signal in a run that %s', async ([name, throws, expected]) => {
  const id = name.replace(' ', '-');
  const run = await tenant.start('waits', throws, { id });
  const states = async () =>
    [...(await skein(`runs show ${id}`)).stdout.matchAll(/^sleep-\d +signal go +(\w+)/gm)].map(
      ([, state]) => state,
    );
  await until('it waits', async () => (await states()).length === 1);
  await run.signal('go', 1);
  if (!throws) {
    await until('it waits again', async () => (await states()).length === 2);
    await run.cancel();
  }
  await expect(run.result()).rejects.toThrow();
  expect(await states()).toEqual(expected);
});

it('`chaos run --yes` grants the workload its declared capabilities', async () => {
  const files = workflowFiles();
  using _ = { [Symbol.dispose]: files.remove };
  const capabilities = { http: { hosts: ['shop.example'] } };
  const run = files.write('load.ts', workflowSource('load', 'return 1;', { capabilities }));
  const options = { data: dataDir, json: false, yes: true, rate: 1 };
  expect((await loadOf({ ...options, run }, 'noop')).run.grants).toMatchObject(capabilities);
  expect((await loadOf({ ...options, run: 'hello' }, 'noop')).run.target.kind).toBe('skill');
});
