/** Runs that must start by a time, on virtual time. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sleep, success, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { workflowFiles } from '../../support/workflows.ts';

const sourceWith = (options: string) => `import { workflow } from 'skein/workflow';
export default workflow('job', async (ctx, id) => { await ctx.call('note', id); await ctx.sleep('20s'); }, ${options});`;
const OPTIONS = { free: '{}', one: '{ concurrency: { limit: 1 } }' };
/** With this heap, one tenant can have three new runs active, and a fourth that wakes. */
const HEAP_BYTES = 4 * 128 * 1024;
const EXPIRED = { ok: false, error: { code: 'RUN_EXPIRED' } };

const files = workflowFiles();
const built = {};
beforeAll(async () => {
  for (const [name, options] of Object.entries(OPTIONS))
    built[name] = valueIn(await loadSkillPackage(files.write(`${name}.ts`, sourceWith(options))));
});
afterAll(files.remove);

function setUp(version: keyof typeof OPTIONS, options = {}) {
  const notes: string[] = [];
  const engine = simulatedEngine({
    packages: { job: built[version] },
    tools: { note: (id) => void notes.push(id) },
    skills: { slow: () => sleep(engine.time.timers, 60_000).then(() => success(1)) },
    ...options,
  });
  const start = (what, input, withinMs?: number, more = {}) =>
    engine.start(what, {
      input,
      ...(withinMs !== undefined && { startByMs: engine.time.clock.wallMs() + withinMs }),
      ...more,
    });
  const failed = async () => (await engine.list({ state: 'failed' })).map(({ code }) => code);
  return { engine, time: engine.time, notes, start, failed };
}

it('does not affect a run that has started in time', async () => {
  const { engine, time, start } = setUp('free');
  const run = start('job', 'a', 1_000);
  await time.advance(30_000);
  expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
});

it.each(['job', 'slow'])('expires a run of %s that arrives too late', async (what) => {
  const { engine, time, notes, start } = setUp('free');
  const run = start(what, 'late', -1);
  await time.advance(100);
  expect(await engine.outcomeOf(run)).toMatchObject({ ...EXPIRED, attempts: 0 });
  expect(notes).toEqual([]);
});

it('expires a run at its deadline, however many are queued before it', async () => {
  const { time, notes, start, failed } = setUp('free', { heapBytes: HEAP_BYTES });
  for (let at = 0; at < 30; at++) start('slow', at);
  await time.advance(100);
  start('job', 'late', 5_000);
  await time.advance(4_900);
  expect(await failed()).toEqual([]);
  await time.advance(200);
  expect([await failed(), notes]).toEqual([['RUN_EXPIRED'], []]);
});

it.each([false, true])(
  'expires a run that flow control holds, and frees its position (restart: %s)',
  async (restarts) => {
    const { engine, time, notes, start, failed } = setUp('one');
    start('job', 'first');
    start('job', 'late', 5_000);
    start('job', 'patient', 60_000);
    await time.advance(2_000);
    if (restarts) await engine.restart();
    await time.advance(3_500);
    expect(await failed()).toEqual(['RUN_EXPIRED']);
    await time.advance(16_000);
    expect(notes).toEqual(['first', 'patient']);
  },
);

it('lets an operator retry an expired run', async () => {
  const { engine, time, notes, start } = setUp('free');
  const { runId } = start('job', 'late', -1);
  await time.advance(100);
  await engine.must(engine.control.retry(runId, { by: 'ada' }));
  await time.advance(30_000);
  expect(notes).toEqual(['late']);
  expect(await engine.list({ state: 'succeeded' })).toHaveLength(1);
});

it('refuses a deadline for the run of a business key', async () => {
  const { time, start } = setUp('free');
  const { outcome } = start('job', 'a', 1_000, { key: 'ada', runId: undefined });
  await time.advance(100);
  expect((await outcome).error).toMatchObject({ details: { argument: 'startBy' } });
});
