import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { appendParts } from '../../../runs/history/append-parts.ts';
import { readRun } from '../../../runs/history/load-run.ts';
import { RunLog } from '../../../runs/history/run-log.ts';
import { Contents, memoryJournal } from '../../../store/index.ts';
import { runOn } from '../../support/virtual-run.ts';

const runId = 'run-0000000000000001';
const many = (length, eventsOf) => Array.from({ length }, (_, at) => eventsOf(at)).flat();
const commands = (length) => many(length, (at) => ({ type: 'step.started', step: `s${at}` }));

it('keeps an ordinary turn in one append', () => {
  expect(appendParts(commands(5_000))).toHaveLength(1);
});

it('never separates the events of one call, or a call from an event of the run', () => {
  const events = [
    ...commands(4_999),
    { type: 'attempt.failed', step: 'a', call: 0 },
    { type: 'run.paused' },
    { type: 'attempt.succeeded', step: 'b', call: 0 },
    { type: 'step.succeeded', step: 'b' },
    ...many(6_000, (call) => ({ type: 'step.paused', step: 'each', call })),
  ];
  const parts = appendParts(events);
  expect(parts.map(({ length }) => length)).toEqual([5_003, 5_000, 1_000]);
  expect(parts.flat()).toEqual(events);
});

it.each([
  ['writes the parts and the next turn in order', undefined, 10_002],
  ['repeats a part that the journal could not take yet', 'JOURNAL_UNAVAILABLE', 10_002],
  ['writes nothing after a part that the journal refuses', 'ARGUMENT_INVALID', 5_000],
])('%s', async (_, code, length) => {
  const time = simulatedTime();
  const kept = memoryJournal(time);
  let appends = 0;
  const append = async (...args) =>
    ++appends === 2 && code ? { ok: false, error: { code } } : kept.append(...args);
  const journal = { ...kept, append };
  const contents = new Contents(journal, time.clock);
  const { timers } = time;
  const log = new RunLog({ journal, contents, timers, runId, length: 0, onEvent: () => undefined });
  const events = commands(10_002);
  void log.appendTurn(events.slice(0, -1));
  expect(appends).toBe(1);
  const error = await runOn(time, log.appendTurn(events.slice(-1)));
  expect(error?.code).toBe(length === events.length ? undefined : code);
  const stored = valueIn(await readRun(kept, runId));
  expect(stored.map(({ body }) => body.step)).toEqual(
    events.slice(0, length).map(({ step }) => step),
  );
});
