/** What an operator's commands, alerts and metrics report about runs and schedules. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { readSchedules } from '../../../runs/triggers/cron-schedules.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';

const root = dataDir();
const data = join(root.path, 'node');
let node: SkeinNode;

const local = (...args: string[]) => skeinInProcess(args, data);
const remote = (role: string, ...args: string[]) =>
  skeinInProcess(
    [...args, '--url', `${node.httpUrl}`, '--key-file', join(root.path, role)],
    join(root.path, 'laptop'),
  );
const runsWith = async (...flags: string[]) =>
  JSON.parse((await local('runs', '--json', ...flags)).stdout);
const metrics = async () => (await fetch(`${node.metricsUrl}`)).text();

beforeAll(async () => {
  const file = join(root.path, 'schedules.yaml');
  writeFileSync(
    join(root.path, 'wait.yaml'),
    'plan: wait\nsteps: [{ id: a, skill: signal, input: { name: go } }]\n',
  );
  writeFileSync(
    file,
    'typo: { cron: 0 0 29 2 *, skill: helo }\nwaits: { cron: 0 0 29 2 *, plan: wait.yaml }\n',
  );
  node = valueIn(
    await startNode({
      dataDir: data,
      threads: 1,
      http: { port: 0 },
      metrics: { port: 0 },
      schedules: valueIn(await readSchedules(file)),
      log: { level: 'error', format: 'json' },
    }),
  );
  for (const role of ['operator', 'admin'])
    writeFileSync(
      join(root.path, role),
      (await local('keys', 'create', role, '--role', role)).stdout,
    );
  for (const label of ['a=1', 'b=2', 'a=1,b=2'])
    await local('run', 'hello', '--input', '{"name":"Ada"}', '--label', label);
  const steps = [{ id: 'a', skill: 'signal', input: { name: 'go', within: '1ms' } }];
  await node.execute({ target: { kind: 'plan', plan: { plan: 'late', steps } } });
  const { last } = valueIn(await node.schedules.trigger('waits'));
  await local('runs', 'cancel', `${last?.runId}`);
  await until('the run is cancelled', async () => (await runsWith('--state', 'cancelled')).length);
});
afterAll(async () => {
  await node?.close();
  root.remove();
});

it('applies every label and state, and rejects a second value for another filter', async () => {
  expect(await runsWith('--label', 'b=2')).toHaveLength(2);
  expect(await runsWith('--label', 'a=1', '--label', 'b=2')).toHaveLength(1);
  expect(await runsWith('--label', 'a=1,b=2')).toHaveLength(1);
  expect(await runsWith('--state', 'failed', '--state', 'cancelled')).toHaveLength(2);
  for (const args of [
    ['runs', '--plan', 'a', '--plan', 'b'],
    ['logs', '--node', 'a', '--node', 'b'],
  ])
    expect((await local(...args)).stderr).toContain('takes one value');
  expect((await local('runs', '--state', 'lost')).code).toBe(2);
});

it('calls a cancelled run cancelled, and counts it as neither a success nor a failure', async () => {
  expect((await local('runs', '--state', 'cancelled')).stdout).toMatch(/run-\w+ +cancelled/);
  expect(await runsWith('--state', 'failed')).toMatchObject([{ code: 'SIGNAL_MISSED' }]);
  expect((await local('schedules')).stdout).toMatch(/^waits .* cancelled$/m);
  expect((await local('failures')).stdout).toMatch(/^1 run failed/);
  expect((await local('traces', '--errors')).stdout).not.toContain('wait');
  const { levels } = JSON.parse((await local('slo', '--json')).stdout);
  expect(levels['last hour']).toMatchObject({ runs: 4, notWell: 1 });
});

it('lists and explains failures by URL', async () => {
  expect((await remote('admin', 'failures')).stdout).toMatch(/SIGNAL_MISSED.*skein runs show/s);
  expect((await remote('operator', 'failures')).stdout).toMatch(/^1 run failed.*1 +SIGNAL_MISSED/s);
  expect((await remote('operator', 'explain', 'SIGNAL_MISSED')).stdout).toContain('1 run failed');
  const steps = [{ id: 'a', skill: 'signal', input: { name: 'go', within: '1ms' } }];
  await node.execute({ tenant: 'acme', target: { kind: 'plan', plan: { plan: 'secret', steps } } });
  const { stdout } = await remote('operator', 'failures');
  expect(stdout).toMatch(/^2 runs failed.*late, step a/s);
  expect(stdout).not.toContain('secret');
});

it.each([
  ['--objective', 'runs'],
  ['--latency-objective', 'latency'],
  ['--dispatch-objective', 'dispatch'],
  ['--delivery-objective', 'delivery'],
  ['--delegation-objective', 'delegation'],
  ['--model-objective', 'models'],
  ['--model-latency-objective', 'model-latency'],
  ['--turn-objective', 'turns'],
  ['--start-objective', 'starts'],
  ['--ingestion-objective', 'ingestion'],
])('skein slo %s sets the target of one objective', async (flag, name) => {
  const { objectives } = JSON.parse((await local('slo', flag, '17', '--json')).stdout);
  expect(objectives.filter(({ percent }) => percent === 17)).toMatchObject([{ name }]);
});

it('skein slo states the latency thresholds that it is given', async () => {
  const flags = ['--latency-threshold', '250ms', '--model-latency-threshold', '5s'];
  expect((await local('slo', ...flags)).stdout).toMatch(/within (250 ms|0.25 s).*within 5 s/s);
});

it('gives advice that fits a remote command', async () => {
  expect((await remote('operator', 'logs', '--run', 'run-0000')).stderr).toContain('RUN_NOT_FOUND');
  expect((await remote('admin', 'runs', 'show', 'run-0000')).stderr).not.toContain('--data');
  expect((await remote('operator', 'chaos', 'report')).stderr).toContain(
    'node that ran the experiment',
  );
  expect(await remote('operator', 'drain', 'gama')).toMatchObject({ code: 2, stdout: '' });
  const keyless = await skeinInProcess(['status', '--url', `${node.httpUrl}`], data);
  expect(keyless.stderr).toContain('argument SKEIN_API_KEY: found no API key');
});

it('tells that a command which needs a node ignores SKEIN_URL', async () => {
  for (const args of [['redeploy'], ['members'], ['profile']]) {
    vi.stubEnv('SKEIN_URL', `${node.httpUrl}`);
    const { stderr } = await skeinInProcess(args, join(root.path, 'laptop'));
    expect(stderr, args[0]).toContain("run it on a node's machine");
  }
});

it('replays from a data directory that exists, although SKEIN_URL is set', async () => {
  const [{ runId }] = await runsWith('--label', 'b=2');
  vi.stubEnv('SKEIN_URL', `http://${await refusingHost()}`);
  const replayed = await local('replay', runId);
  expect(replayed).toMatchObject({ code: 0, stderr: expect.stringContaining('pass it as --url') });
});

it('prints the rules and the dashboard without a key, although SKEIN_URL is set', async () => {
  for (const command of ['rules', 'dashboard']) {
    vi.stubEnv('SKEIN_URL', `${node.httpUrl}`);
    const printed = await skeinInProcess(['slo', command], join(root.path, 'laptop'));
    expect(printed, command).toMatchObject({ code: 0, stderr: '' });
  }
});

it('reports a schedule that cannot start in an alert, a series and the log, until it is paused', async () => {
  await node.schedules.trigger('typo');
  expect(await node.alerts.list()).toMatchObject([
    { name: 'schedule typo cannot start', summary: expect.stringContaining('helo') },
  ]);
  expect(await metrics()).toMatch(/^skein_schedule_failing{schedule="typo".*} 1$/m);
  const lines = valueIn(await node.query({ kind: 'logs', of: ['helo'], limit: 5 }));
  expect(lines).toMatchObject([{ schedule: 'typo', code: 'SKILL_NOT_FOUND' }]);
  expect(lines[0]).not.toHaveProperty('run');
  await node.schedules.pause('typo');
  expect(await node.alerts.list()).toEqual([]);
  expect(await metrics()).toMatch(/^skein_schedule_failing{schedule="typo".*} 0$/m);
});

it("hides the errors of another tenant's runs from an operator", async () => {
  await node.execute({ target: { kind: 'skill', skill: 'unreleased' }, tenant: 'acme' });
  const steps = [{ id: 'merger', skill: 'signal', input: { name: 'go', within: '1ms' } }];
  await node.execute({ target: { kind: 'plan', plan: { plan: 'deal', steps } }, tenant: 'acme' });
  const logsOf = async (role: string) => (await remote(role, 'logs')).stdout;
  await until('both are logged', async () => /unreleased.*merger/s.test(await logsOf('admin')));
  expect(await logsOf('operator')).toContain('SIGNAL_MISSED');
  expect(await logsOf('operator')).not.toMatch(/unreleased|merger/);
});

it('names the node in an info series', async () => {
  expect(await metrics()).toMatch(new RegExp(`^skein_node_info{.*node_id="${node.id}".*} 1$`, 'm'));
});
