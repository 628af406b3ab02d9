/** The result of a call waits for the write of the code's next command, unless that could cost something. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skeinError, sleep, valueIn } from '../../../contracts/index.ts';
import { DEFERRAL_MS } from '../../../runs/engine/run/unwritten-events.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { simulatedReplicas } from '../../support/simulated-replicas.ts';
import { workflowFiles } from '../../support/workflows.ts';

const SOURCE = `import { workflow } from 'skein/workflow';
export default workflow('flow', async (ctx) => ctx.call('work', await ctx.call('work', 1)));`;
const COMPUTE_MS = 10_000;

const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  packages.flow = valueIn(await loadSkillPackage(files.write('flow.ts', SOURCE)));
});
afterAll(files.remove);

/** Starts a run, and returns when its code has been computing on the first result for a moment. */
async function whileComputing(place, effects) {
  const calls = [];
  const work = { effects, run: (value) => calls.push(value) && value + 1 };
  let isSlow = true;
  const { engine, time, connect } = simulatedReplicas({
    packages,
    tools: place === 'embedded' ? { work } : {},
    beforeActivation: ({ from }) => isSlow && from === 1 && sleep(time.timers, COMPUTE_MS),
  });
  if (place === 'connected') await connect({ work });
  const run = engine.start('flow');
  while (calls.length === 0) await time.advance(1);
  await time.advance(DEFERRAL_MS / 2);
  isSlow = false;
  const results = async () =>
    valueIn(await engine.journal.read(`run/${run.runId}`)).filter(
      ({ type }) => type === 'attempt.succeeded',
    );
  const output = async () => {
    await time.advance(6 * COMPUTE_MS);
    return (await engine.outcomeOf(run)).value;
  };
  return { engine, time, run, calls, results, output };
}

describe('while the code computes, the result of', () => {
  it('a replica is unwritten, and a crash neither loses it nor repeats the call', async () => {
    const { engine, calls, results, output } = await whileComputing('connected', 'once');
    expect(await results()).toEqual([]);
    await engine.restart();
    expect([await output(), calls]).toEqual([3, [1, 2]]);
  });

  it('an idempotent embedded tool is unwritten, and a crash repeats the call', async () => {
    const { engine, calls, results, output } = await whileComputing('embedded', 'idempotent');
    expect(await results()).toEqual([]);
    await engine.restart();
    expect([await output(), calls]).toEqual([3, [1, 1, 2]]);
  });

  it('an at-most-once embedded tool is written, so that a crash leaves no doubt', async () => {
    const { engine, calls, results, output } = await whileComputing('embedded', 'once');
    expect(await results()).toHaveLength(1);
    await engine.restart();
    expect([await output(), calls]).toEqual([3, [1, 2]]);
  });
});

describe('an unwritten result', () => {
  it('is written after a short time, with the time at which it arrived', async () => {
    const { time, results } = await whileComputing('connected', 'once');
    await time.advance(DEFERRAL_MS);
    const [{ atMs, body }] = await results();
    expect(atMs - body.atMs).toBeCloseTo(DEFERRAL_MS, 0);
  });

  it('is written with a signal, before that is acknowledged', async () => {
    const { engine, run, results } = await whileComputing('connected', 'once');
    const signalled = { type: 'run.signalled', name: 'go', by: 'a test', value: { value: null } };
    await engine.must(engine.runs.events.append(run.runId, signalled));
    expect(await results()).toHaveLength(1);
  });

  it.each([
    ['drained', ['drain', 'handover']],
    ['interrupted', ['interrupt', skeinError('RUN_CANCELLED', { reason: 'a test' })]],
  ])('is written when the run is %s', async (_, [type, payload]) => {
    const { engine, time, run, results } = await whileComputing('embedded', 'idempotent');
    engine.system.tell(engine.runs.handles.get(run.runId).ref, type, payload);
    await time.advance(1);
    expect(await results()).toHaveLength(1);
  });
});
