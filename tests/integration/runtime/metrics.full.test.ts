/** Each problem on a node changes its own metric and no other. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ThreadName } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { defineActor } from '../../../kernel/index.ts';
import type { ExecuteRequest } from '../../../runs/engine/start/prepare-run.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { until } from '../../support/until.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-metrics-'));
/** Writes a skill and returns its folder. */
function skill(name: string, body: string, more: object = {}): string {
  const own = join(folder, name);
  mkdirSync(own);
  const manifest = { name, version: '1.0.0', description: 'Planted.', input: true, output: true };
  writeFileSync(join(own, 'skill.json'), JSON.stringify({ ...manifest, ...more }));
  writeFileSync(join(own, 'index.js'), `export default async (_, ctx) => { ${body} };\n`);
  return own;
}
const skillFolders = [
  skill('broken', `throw new Error('a defect');`),
  skill('denied', `await ctx.kv.get('k').catch(() => null); return 1;`, {
    capabilities: { kv: true },
  }),
  skill('slow', 'await new Promise((done) => setTimeout(done, 250_000)); return 1;', {
    resources: { wallMs: 300_000 },
  }),
];
let node: SkeinNode;

beforeAll(async () => {
  const started = await startNode({
    dataDir: 'memory',
    threads: 1,
    warmHosts: 0,
    metrics: { port: 0 },
    skillFolders,
    slotsPerThread: 1,
    log: { level: 'silent', format: 'json' },
  });
  if (!started.ok) throw new Error(started.error.message);
  node = started.value;
});
afterAll(async () => {
  await node.close();
  rmSync(folder, { recursive: true });
});

const plan = (...steps: readonly object[]): ExecuteRequest => ({
  target: { kind: 'plan', plan: { plan: 'planted', steps } },
});

/** Series that indicate a problem or a wait, summed over all threads. */
const INDICATORS = [
  'skein_errors_total',
  'skein_policy_denials_total',
  'skein_halt_orders',
  'skein_ready',
  'skein_thread_restarts_total',
  'skein_runs state="waiting"',
  'skein_quarantined_skills',
  'skein_dead_letters_total',
  'skein_failures_total kind="actor"',
  'skein_waiting_calls',
  'skein_runs state="paused"',
];
async function indicators(): Promise<Readonly<Record<string, number>>> {
  const text = await (await fetch(node.metricsUrl ?? '')).text();
  const valueAt = (indicator: string): number =>
    text
      .split('\n')
      .filter(
        (line) =>
          !line.startsWith('#') && indicator.split(' ').every((part) => line.includes(part)),
      )
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  return Object.fromEntries(INDICATORS.map((indicator) => [indicator, valueAt(indicator)]));
}

const halt = {
  scope: { kind: 'skill', name: 'hello' },
  reach: 'local',
  reason: 'a test',
  by: 'it',
};

const planted = defineActor({
  kind: 'planted',
  initial: () => null,
  receive: {
    fail: () => {
      throw new Error('a defect');
    },
  },
});

const CAUSES: readonly (readonly [sign: string, cause: () => Promise<unknown>])[] = [
  ['skein_errors_total', () => node.execute(plan({ id: 'a', skill: 'broken', input: {} }))],
  [
    'skein_runs state="waiting"',
    async () => {
      const left = new AbortController();
      const step = { id: 'a', skill: 'signal', input: { name: 'go' } };
      void node.execute(
        plan(step),
        ({ type }) => type === 'run.parked' && left.abort(),
        left.signal,
      );
    },
  ],
  [
    'skein_thread_restarts_total',
    async () =>
      node.threads.terminate('t1' as ThreadName, { kind: 'error', message: 'a test' } as never),
  ],
  ['skein_policy_denials_total', () => node.execute(plan({ id: 'a', skill: 'denied', input: {} }))],
  [
    'skein_dead_letters_total',
    async () => {
      const missing = node.system.refAt(`skein://${node.id}/main/root/nobody`);
      if (missing.ok) node.system.tell(missing.value, 'x');
    },
  ],
  [
    'skein_runs state="paused"',
    async () => {
      const step = { skill: 'hello', input: { name: 'you' } };
      const steps = [
        { id: 'a', ...step },
        { id: 'b', ...step, needs: ['a'] },
      ];
      const budget = { attempts: 1, whenSpent: 'pause' };
      void node.execute({ target: { kind: 'plan', plan: { plan: 'short', budget, steps } } });
    },
  ],
  [
    'skein_failures_total kind="actor"',
    async () => node.system.tell(node.system.spawn(planted, undefined), 'fail'),
  ],
  ['skein_halt_orders', () => node.halts.order({ id: 'halt-1', ...halt } as never, 1_000)],
  ['skein_ready', () => node.drain({ timeoutMs: 1_000 })],
  [
    'skein_waiting_calls',
    async () => {
      for (const id of ['a', 'b']) void node.execute(plan({ id, skill: 'slow', input: {} }));
    },
  ],
];

it.each(CAUSES)('%s', async (indicator, cause) => {
  const before = await indicators();
  await cause();
  // A restarting thread briefly makes the node unready.
  await until('only the expected metric has changed', async () => {
    const now = await indicators();
    return INDICATORS.every((each) => (now[each] === before[each]) === (each !== indicator));
  });
  node.resume();
});

it('the metrics port also serves liveness, readiness and the version', async () => {
  const at = async (path: string) => {
    const answer = await fetch(new URL(path, node.metricsUrl));
    return `${answer.status} ${(await answer.text()).trim()}`;
  };
  expect(await at('/livez')).toBe('200 ok');
  await node.drain({ timeoutMs: 100 });
  expect(await at('/readyz')).toBe('503 the node is draining');
  node.resume();
  expect(await at('/readyz')).toBe('200 ok');
  expect(await at('/version')).toMatch(/^200 \d+\.\d+\.\d+/);
  expect(await at('/other')).toMatch(/^404/);
});

it('ignores the query of a request', async () => {
  for (const path of ['/metrics?x=1', '/livez?verbose'])
    expect((await fetch(new URL(path, node.metricsUrl))).status).toBe(200);
  expect((await fetch(new URL('/readyz?verbose', node.metricsUrl))).status).not.toBe(404);
});

it('gives each OpenMetrics family its own name, and keeps skein_runs in the text format', async () => {
  await node.execute({ target: { kind: 'skill', skill: 'hello' }, input: { name: 'Ada' } });
  const scrape = async (accept: string) =>
    (await fetch(String(node.metricsUrl), { headers: { accept } })).text();
  const open = await scrape('application/openmetrics-text');
  const families = [...open.matchAll(/^# TYPE (\w+)/gm)].map(([, name]) => name);
  expect(families).toEqual([...new Set(families)]);
  expect(open).toContain('# TYPE skein_runs counter');
  expect(open).toContain('skein_unfinished_runs{state=');
  expect(open).not.toContain('skein_runs{');
  expect(await scrape('text/plain')).toContain('skein_runs{state=');
});

it.each([
  ['application/openmetrics-text;q=0', 'text/plain'],
  ['application/openmetrics-text; version=1.0.0; q=0.2, text/plain', 'text/plain'],
  ['application/openmetrics-text;version=1.0.0;q=0.5,text/plain;q=0.3,*/*;q=0.2', 'openmetrics'],
  ['*/*', 'text/plain'],
])('answers Accept: %s with %s', async (accept, type) => {
  const { headers } = await fetch(String(node.metricsUrl), { headers: { accept } });
  expect(headers.get('content-type')).toContain(type);
});

it('answers HEAD like GET, and refuses other methods', async () => {
  const ask = (method: string, path: string) => fetch(new URL(path, node.metricsUrl), { method });
  for (const path of ['/metrics', '/livez', '/readyz', '/version'])
    await until(`HEAD ${path} passes`, async () => (await ask('HEAD', path)).ok);
  const { status, headers } = await ask('POST', '/metrics');
  expect([status, headers.get('allow')]).toEqual([405, 'GET, HEAD']);
});
