import type { ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { checker } from '../../contracts/index.ts';
import { LogLineSchema } from '../../telemetry/index.ts';
import { freePortRange } from '../support/ports.ts';
import {
  type Prometheus,
  promtool,
  promtoolComplaints,
  startPrometheus,
} from '../support/prometheus.ts';
import { dataDir, finished, skein, startSkein, startSkeinGroup } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
const logLines: string[] = [];
const correlationIds: string[] = [];
let node: ChildProcess;
let url = '';
let prometheus: Prometheus;

beforeAll(async () => {
  node = startSkein(['up', '--json', '--metrics-port', '0', '--log', 'debug'], data.path);
  let output = '';
  node.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  node.stderr?.on('data', (chunk) => logLines.push(...String(chunk).split('\n').filter(Boolean)));
  url = await until('the node is ready', () => /"metricsUrl":"([^"]+)"/.exec(output)?.[1]);
  const runs = [
    'examples/plans/hello.yaml',
    'examples/plans/hello.yaml',
    'examples/skills/endless',
  ];
  for (const target of runs) {
    const { stdout } = await skein(['run', target, '--json'], data.path);
    correlationIds.push(JSON.parse(stdout).correlationId);
  }
  prometheus = await startPrometheus([url], join(data.path, 'prometheus'));
});

afterAll(async () => {
  await prometheus?.stop();
  const ended = finished(node);
  node.kill('SIGINT');
  await ended;
  data.remove();
});

describe('metrics', () => {
  it('satisfy promtool, and each family has help, a type and base units', async () => {
    const scrape = await (await fetch(url)).text();
    expect(await promtoolComplaints(scrape)).toBe('');
    const families = [...scrape.matchAll(/^# TYPE (\S+) /gm)].map(([, name]) => name ?? '');
    expect(families.length).toBeGreaterThan(10);
    for (const family of families) {
      expect(family).toMatch(/^skein_/);
      expect(family).not.toMatch(/_(ms|milliseconds|kb|mb)(_|$)/);
      expect(scrape).toContain(`# HELP ${family} `);
    }
  });

  it('are scraped by Prometheus: calls, errors, latency, cost and failures, by skill', async () => {
    const series = (query: string) =>
      until(query, async () => {
        const found = await prometheus.query(query);
        return found.length > 0 && found;
      });
    const calls = await series('skein_calls_total{skill="hello"}');
    expect(calls).toMatchObject([{ value: 2 }]);
    const errors = await series('skein_errors_total');
    expect(errors).toMatchObject([{ labels: { skill: 'endless' }, value: 1 }]);
    expect(errors[0]?.labels.code).toMatch(/^SKILL_(CPU|WALL)|^LIMIT/);
    const count = await series('skein_call_duration_seconds_count{skill="hello"}');
    expect(count).toMatchObject([{ value: 2 }]);
    const [cost] = await series('skein_cost_cpu_seconds_total{skill="endless"}');
    expect(cost?.value).toBeGreaterThan(0.01);
    const runs = await series('skein_runs_total{code="OK"}');
    expect(runs).toMatchObject([{ value: 2 }]);
    const threads = await series('skein_actors');
    expect(threads.map(({ labels }) => labels.thread).sort()).toEqual(['main', 't1', 't2']);
    for (const histogram of ['skein_epoch_propagation_seconds', 'skein_dispatch_seconds']) {
      const counts = await series(`${histogram}_count`);
      expect(counts.every(({ value }) => value > 0)).toBe(true);
      const [slowest] = await series(`histogram_quantile(0.5, sum by (le) (${histogram}_bucket))`);
      expect(slowest?.value).toBeGreaterThan(0);
    }
  });

  it('link to traces through exemplars', async () => {
    const [, , failed = ''] = correlationIds;
    const found = await until('the failed run has an exemplar', async () => {
      const traces = await prometheus.traces('skein_runs_total{code!="OK"}');
      return traces.length > 0 && traces;
    });
    expect(found).toEqual([failed]);
    const slow = await prometheus.traces('skein_run_duration_seconds_bucket');
    for (const trace of slow) expect(correlationIds).toContain(trace);
    expect(new Set(slow)).toContain(failed);
  });

  it('have alerting rules that Prometheus accepts', async () => {
    const { stdout } = await skein(['slo', 'rules', '--objective', '99.9'], data.path);
    const file = join(data.path, 'rules.yml');
    writeFileSync(file, stdout);
    expect(await promtool(['check', 'rules', file])).toMatch(/SUCCESS: \d+ rules found/);
  });

  it('fail the start with the port number when the port is in use', async () => {
    const other = dataDir();
    const port = new URL(url).port;
    const { code, stdout } = await skein(['up', '--json', '--metrics-port', port], other.path);
    other.remove();
    expect(code).toBe(2);
    expect(stdout).toContain('PORT_UNAVAILABLE');
    expect(stdout).toContain(port);
  });
});

describe('log lines', () => {
  it('all fit the schema, and those of a request carry its correlation ID', async () => {
    const check = checker(LogLineSchema);
    await until('the greetings are logged', () => greetings().length >= 2);
    for (const line of logLines) expect([line, check(JSON.parse(line)).ok]).toEqual([line, true]);
    for (const { correlationId } of greetings()) expect(correlationIds).toContain(correlationId);
    const ofSkills = logLines.map((line) => JSON.parse(line)).filter(({ skill }) => skill);
    expect(ofSkills.every(({ correlationId }) => correlationIds.includes(correlationId))).toBe(
      true,
    );
  });
});

const greetings = () =>
  logLines
    .map((line) => JSON.parse(line) as { message: string; correlationId: string })
    .filter(({ message }) => message.includes('greeting'));

withNats.it(
  'metrics are scraped from every node of a group',
  async () => {
    const own = dataDir();
    onTestFinished(own.remove);
    const port = await freePortRange(3);
    const { up, ended } = await startSkeinGroup(own.path, ['--metrics-port', String(port)]);
    const urls = [0, 1, 2].map((at) => `http://127.0.0.1:${port + at}/metrics`);
    const scraper = await startPrometheus(urls, join(own.path, 'prometheus'));
    onTestFinished(scraper.stop);
    const sumOf = async (query: string) => (await scraper.query(`sum(${query})`))[0]?.value;
    await until('three nodes are ready', async () => (await sumOf('skein_ready')) === 3);
    for (const name of ['a', 'b', 'c', 'd'])
      await skein(['run', 'hello', '--input', JSON.stringify({ name })], own.path);
    await until(
      'the runs of all nodes are counted',
      async () => (await sumOf('skein_runs_total')) === 4,
    );
    up.kill('SIGINT');
    await ended;
  },
  300_000,
);
