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

function setUp(spans: readonly SpanRecord[]) {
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
