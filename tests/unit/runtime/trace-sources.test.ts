/** When the spans of a run that stays open are exported. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import { StoredTraces } from '../../../runs/index.ts';
import { runTracesOf } from '../../../runtime/observability/trace-sources.ts';
import { memoryJournal } from '../../../store/index.ts';
import { recordingLog } from '../../support/systems.ts';

const [ID, RUN] = ['c'.repeat(32), 'run-1'];
const DAY_MS = 86_400_000;

async function openRun(ratio = 1) {
  const time = simulatedTime();
  const { clock, timers } = time;
  const [journal, { log }] = [memoryJournal(time), recordingLog()];
  const live = [];
  const collect = async () => new Map([[ID, live.splice(0)]]);
  const traces = new StoredTraces({ journal, timers, log, collect, exportClock: clock });
  const source = runTracesOf(
    { journal, runs: new RunIndex(journal, timers), clock, log },
    { ratio },
  );
  const record = async (type, body) =>
    valueIn(await journal.append(`run/${RUN}`, [{ type, body }]));
  await record('run.started', {
    runId: RUN,
    correlationId: ID,
    tenant: 't',
    node: 'n',
    plan: 'p',
    skills: [],
  });
  traces.executing(ID, RUN);
  let place = source.start;
  return {
    traces,
    step: async (step) => {
      await record('step.started', { step, calls: 1 });
      await record('step.succeeded', { step });
    },
    call: (name, endMs) =>
      live.push({
        traceId: ID,
        spanId: name,
        parentSpanId: null,
        name,
        startMs: endMs,
        endMs,
        thread: 't1',
        attributes: {},
        error: null,
      }),
    finish: async (outcome) => {
      await record('run.completed', { outcome: { ...outcome, elapsedMs: 1 } });
      traces.add(ID, true, RUN);
    },
    /** Returns the names of the spans that are exported within a time. */
    exportedIn: async (ms) => {
      await time.advance(ms);
      await traces.settle();
      const names = [];
      for (let found = await source.next(place); found; found = await source.next(place)) {
        names.push(...found.items.map(({ name }) => name));
        ({ place } = found);
      }
      return names;
    },
    marks: async () => valueIn(await journal.read(`trace/${ID}`)).length,
  };
}

it('exports the finished steps of a suspended run, and each span once', async () => {
  const run = await openRun();
  await run.step('a');
  run.traces.add(ID, false, RUN);
  expect(await run.exportedIn(10_000)).toEqual(['step a']);
  expect(await run.exportedIn(DAY_MS)).toEqual([]);
  expect(await run.marks()).toBe(1);
  run.traces.executing(ID, RUN);
  await run.step('b');
  run.call('a call that another node reported late', 0);
  await run.finish({ ok: true });
  expect(await run.exportedIn(1_000)).toEqual([
    'run p',
    'step b',
    'a call that another node reported late',
  ]);
});

it('exports a run that never suspends, ever less often', async () => {
  const run = await openRun();
  await run.step('a');
  expect(await run.exportedIn(10_000)).toEqual(['step a']);
  await run.step('b');
  expect(await run.exportedIn(3_600_000)).toEqual(['step b']);
  expect(await run.marks()).toBeLessThan(20);
});

it('exports what a stopping node has of an open run', async () => {
  const run = await openRun();
  await run.step('a');
  run.traces.add(ID, false, RUN);
  await run.traces.close();
  expect(await run.exportedIn(0)).toEqual(['step a']);
});

it('exports the early steps of an unsampled run once it has failed', async () => {
  const run = await openRun(0);
  await run.step('a');
  run.traces.add(ID, false, RUN);
  expect(await run.exportedIn(10_000)).toEqual([]);
  await run.finish({ ok: false, error: { code: 'WORKFLOW_THREW', message: 'no stock' } });
  expect(await run.exportedIn(1_000)).toEqual(['run p', 'step a']);
});
