/** A pause and a resume race with the end of a run, and with a crash. */
import { expect, it } from 'vitest';
import { sleep, success } from '../../../contracts/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { runOn } from '../../support/virtual-run.ts';

async function duringCall() {
  const slow = () => sleep(engine.time.timers, 1_000).then(() => success(1));
  const engine = simulatedEngine({ skills: { slow } });
  const { runId } = engine.start({
    plan: 'p',
    steps: [{ id: 'a', skill: 'slow', retry: { attempts: 2 } }],
  });
  await engine.time.advance(100);
  return { engine, runId };
}

it.for([
  { type: 'run.paused', by: 'ada' },
  { type: 'run.resumed', node: 'n-1' },
])('a run that has just finished refuses $type', async (event) => {
  const { engine, runId } = await duringCall();
  await engine.time.advance(2_000);
  const appended = await runOn(engine.time, engine.runs.events.append(runId, event));
  expect(appended).toMatchObject({ error: { code: 'RUN_CONFLICT' } });
  expect(await engine.list()).toMatchObject([{ state: 'succeeded' }]);
});

it('a resume that was acknowledged during a call survives a crash', async () => {
  const { engine, runId } = await duringCall();
  await engine.must(engine.control.pause(runId, 'ada'));
  await engine.must(engine.control.resume(runId));
  await engine.restart();
  await engine.time.advance(10_000);
  expect(await engine.list()).toMatchObject([{ state: 'succeeded' }]);
});
