/**
 * The trace of a run is one tree, whatever its outcome. 1,000 runs on two threads must leave no
 * orphan span.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { startNode } from '../../entry/start.ts';
import type { ExecuteRequest } from '../../runs/engine/start/prepare-run.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { until } from '../support/until.ts';

const RUNS = 1_000;
const IN_FLIGHT = 8;

/**
 * A copy of `hello` with limits that even a loaded machine stays within, so only the plan decides a
 * run's outcome.
 */
const folder = mkdtempSync(join(tmpdir(), 'skein-traces-'));
cpSync(fileURLToPath(new URL('../../skills/built-in/hello', import.meta.url)), folder, {
  recursive: true,
});
const manifestFile = join(folder, 'skill.json');
const manifest = JSON.parse(readFileSync(manifestFile, 'utf8'));
const resources = { cpuMs: 30_000, wallMs: 60_000 };
// Without an output schema, a bad reference to the output is detected only at run time.
const patient = { ...manifest, name: 'patient_hello', resources, output: {} };
writeFileSync(manifestFile, JSON.stringify(patient));

const started = await startNode({
  dataDir: 'memory',
  threads: 2,
  log: { level: 'silent', format: 'json' },
  skillFolders: [folder],
});
if (!started.ok) throw new Error(started.error.message);
const node = started.value;
afterAll(async () => {
  await node.close();
  rmSync(folder, { recursive: true });
});

const plan = (...steps: readonly object[]): ExecuteRequest => ({
  target: { kind: 'plan', plan: { plan: 'traced', steps } },
});
const greet = (id: string, more: object = {}) => ({
  id,
  skill: 'patient_hello',
  input: { name: id },
  ...more,
});

interface Scenario {
  readonly request: ExecuteRequest;
  /** The expected error code, or undefined if the run succeeds. */
  readonly code?: string;
  /** The expected numbers of step spans and sandbox call spans. */
  readonly steps: number;
  readonly calls: number;
}

/** The runs cycle through these scenarios. */
const SCENARIOS: readonly Scenario[] = [
  { request: plan(greet('one')), steps: 1, calls: 1 },
  {
    request: plan(greet('one'), greet('two', { input: { name: '${steps.one.greeting}' } })),
    steps: 2,
    calls: 2,
  },
  { request: plan(greet('left'), greet('right')), steps: 2, calls: 2 },
  {
    request: plan(greet('sure', { verify: { replicas: 2, quorum: 2 } })),
    steps: 1,
    calls: 2,
  },
  {
    request: plan(greet('one'), greet('bad', { input: { name: '${steps.one}' } })),
    code: 'INPUT_INVALID',
    steps: 2,
    calls: 2,
  },
  {
    request: plan(greet('lost', { input: { name: '${input.nobody}' } })),
    code: 'INPUT_INVALID',
    steps: 0,
    calls: 0,
  },
  {
    request: plan(greet('one'), greet('lost', { input: { name: '${steps.one.greeting.nobody}' } })),
    code: 'REFERENCE_UNRESOLVED',
    steps: 2,
    calls: 1,
  },
  {
    request: plan({ id: 'none', skill: 'no_such_skill' }),
    code: 'SKILL_NOT_FOUND',
    steps: 0,
    calls: 0,
  },
  {
    request: plan(
      greet('each', { forEach: { items: ['a', 'b', 'c'] }, input: { name: '${item}' } }),
    ),
    steps: 1,
    calls: 3,
  },
];

/** Returns the spans whose parent is missing from the trace. */
function orphansOf(spans: readonly SpanRecord[]): readonly SpanRecord[] {
  const ids = new Set(spans.map(({ spanId }) => spanId));
  return spans.filter(({ parentSpanId }) => parentSpanId !== null && !ids.has(parentSpanId));
}

const named = (spans: readonly SpanRecord[], start: string) =>
  spans.filter(({ name }) => name.startsWith(start));

interface Traced {
  readonly kind: Scenario;
  readonly code: string | undefined;
  readonly correlationId: string;
  readonly spans: readonly SpanRecord[];
}

/** A query waits only briefly for a busy thread, and shows a span that it still lacks as `lost`. */
const completeTrace = (correlationId: string) =>
  until(`the trace ${correlationId} is complete`, async () => {
    const spans = await node.trace(correlationId);
    return spans.every(({ name }) => name !== 'lost') && spans;
  });

/**
 * Runs the scenarios concurrently. Each trace is read right after its run, before it is evicted.
 */
async function runAll(): Promise<readonly Traced[]> {
  const traced: Traced[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    for (let index = next++; index < RUNS; index = next++) {
      const kind = SCENARIOS[index % SCENARIOS.length] as Scenario;
      const outcome = await node.execute(kind.request);
      const { correlationId } = outcome;
      const code = outcome.ok ? undefined : outcome.error.code;
      traced.push({ kind, code, correlationId, spans: await completeTrace(correlationId) });
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  return traced;
}

it(`leaves no orphan span in ${RUNS} runs`, async () => {
  const traced = await runAll();
  const correlationIds = new Set(traced.map(({ correlationId }) => correlationId));
  expect(correlationIds.size).toBe(RUNS);
  expect(traced.flatMap(({ spans }) => orphansOf(spans))).toEqual([]);
  const threads = new Set(traced.flatMap(({ spans }) => spans.map(({ thread }) => thread)));
  expect([...threads].sort()).toEqual(['main', 't1', 't2']);
  for (const { kind, code, correlationId, spans } of traced) {
    const trace = `${JSON.stringify(kind.request.target)} ${correlationId}: ${spans.map(({ name }) => name).join(', ')}`;
    expect(code, trace).toBe(kind.code);
    const roots = spans.filter(({ parentSpanId }) => parentSpanId === null);
    expect(
      roots.map(({ name }) => name),
      trace,
    ).toEqual(['run']);
    expect(
      spans.every(({ traceId }) => traceId === correlationId),
      trace,
    ).toBe(true);
    expect(named(spans, 'step '), trace).toHaveLength(kind.steps);
    expect(named(spans, 'sandbox call '), trace).toHaveLength(kind.calls);
    expect(roots[0]?.error === null, trace).toBe(kind.code === undefined);
  }
});
