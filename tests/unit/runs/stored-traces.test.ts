/** Traces are written to the journal when a run finishes, and can be read later. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import type { CorrelationId } from '../../../contracts/index.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import { StoredTraces, traceIn } from '../../../runs/history/stored-traces.ts';
import { memoryJournal } from '../../../store/index.ts';
import type { SpanRecord } from '../../../telemetry/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { recordingLog } from '../../support/systems.ts';

const id = 'c'.repeat(32) as CorrelationId;
const span = (at: number): SpanRecord => ({
  traceId: id,
  spanId: String(at),
  parentSpanId: null,
  name: 'ask',
  startMs: at,
  endMs: at,
  thread: 'main',
  attributes: { 'skein.actor': 'a' },
  error: at === 7 ? 'refused' : null,
});

function setUp(spans: readonly SpanRecord[], more = {}) {
  const time = simulatedTime();
  const journal = memoryJournal(time);
  const index = new RunIndex(journal, time.timers);
  let collected = 0;
  const collect = async () => {
    collected++;
    return new Map([[id, spans]]);
  };
  const traces = new StoredTraces({
    journal,
    timers: time.timers,
    log: recordingLog().log,
    collect,
    ...more,
  });
  return { time, journal, index, traces, collected: () => collected };
}

it('stores a trace of any length in full, and only once for repeated requests', async () => {
  const spans = Array.from({ length: 1_200 }, (_, at) => span(at));
  const { time, journal, index, traces, collected } = setUp(spans);
  traces.add(id, true);
  traces.add(id, true);
  expect(collected()).toBe(0);
  await time.advance(1_000);
  await traces.settle();
  expect(collected()).toBe(1);
  expect(await traceIn(journal, index, id)).toEqual(spans);
});

it('lets a reader wait for spans that are on their way to the journal', async () => {
  const { journal, index, traces } = setUp([span(1)]);
  traces.add(id, true);
  void traces.settle();
  await traces.written(id);
  expect(await traceIn(journal, index, id)).toEqual([span(1)]);
});

it('finds a trace by run ID too, with the stored spans after the derived ones', async () => {
  const { journal, index, traces } = setUp([span(7)]);
  const started = {
    runId: 'run-1',
    correlationId: id,
    tenant: 't',
    node: 'n',
    plan: 'p',
    skills: [],
  };
  valueIn(await journal.append('run/run-1', [{ type: 'run.started', body: started }]));
  traces.add(id, true);
  // A node does this before it stops.
  await traces.settle();
  for (const known of [id, 'run-1']) {
    const found = await traceIn(journal, index, known);
    expect(found.map(({ name }) => name)).toEqual(['run', 'ask']);
  }
  expect(await traceIn(journal, index, 'd'.repeat(32))).toEqual([]);
});

it.each([
  [false, ['ask start', 'parent', 'child', 'slow', 'failed', 'of a skill']],
  [true, ['ask start', 'parent', 'short', 'child', 'slow', 'failed', 'of a skill']],
])(
  "stores the short turns of a run's actor only if asked to (%s), or if other spans need them",
  async (keepsRoutineSpans, kept) => {
    const ofRun = (name, parentSpanId, more = {}) => ({
      ...span(1),
      name,
      spanId: name,
      parentSpanId,
      attributes: { 'skein.actor': 'skein://n-1/main/root/skein-node/runs/run-0123.4' },
      ...more,
    });
    const spans = [
      ofRun('ask start', null, { endMs: 5_000 }),
      ofRun('parent', 'ask start'),
      ofRun('short', 'parent'),
      ofRun('child', 'parent', { attributes: {} }),
      ofRun('slow', null, { endMs: 12 }),
      ofRun('failed', null, { error: 'refused' }),
      { ...span(1), name: 'of a skill' },
    ];
    const { journal, index, traces } = setUp(spans, { keepsRoutineSpans });
    traces.add(id, true);
    await traces.settle();
    expect((await traceIn(journal, index, id)).map(({ name }) => name)).toEqual(kept);
  },
);
