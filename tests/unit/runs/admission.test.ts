import { describe, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { type NodeId, type RunId, skeinError } from '../../../contracts/index.ts';
import { RunGate } from '../../../runs/engine/start/admission.ts';
import { FULL } from '../../support/tiers.ts';

const RUN = 'run-0000000000000000' as RunId;

function setUp() {
  const time = simulatedTime();
  const reported: string[] = [];
  const now = { hasRoom: true };
  const gate = new RunGate({
    node: 'n-a' as NodeId,
    ...time,
    onWork: (work) => reported.push(work),
    outage: () => (now.hasRoom ? undefined : skeinError('CLUSTER_STORAGE_FULL', { usage: '95 %' })),
  });
  return { gate, time, said: reported, now };
}

describe('admission control for runs', () => {
  it('rejects new runs when there is no space for their history, and still resumes others', () => {
    const { gate, now } = setUp();
    expect(gate.admit(RUN, null)).toBeUndefined();
    now.hasRoom = false;
    expect(gate.admit(RUN, null)).toMatchObject({ code: 'CLUSTER_STORAGE_FULL', retryable: true });
    expect(gate.enter()).toBeUndefined();
  });

  it('limits the memory held by the inputs of starting runs', FULL, () => {
    const { gate } = setUp();
    const large = { list: Array.from({ length: 1_000_000 }, () => ({})) };
    const runs = Array.from({ length: 20 }, (_, at) => `run-${at}` as RunId);
    const taken = runs.filter((run) => gate.admit(run, large) === undefined);
    expect(taken.length).toBeLessThan(10);
    expect(gate.admit(RUN, large)).toMatchObject({ code: 'OVERLOADED', retryable: true });
    expect(gate.admit(RUN, { name: 'small' })).toBeUndefined();
    for (const run of taken) gate.leave(run);
    expect(gate.admit('run-again' as RunId, large)).toBeUndefined();
  });

  it('rejects runs with a retryable error while draining, and waits for the active ones', async () => {
    const { gate, time, said: reported } = setUp();
    gate.enter();
    gate.enter();
    const drained = gate.drain(1_000);
    expect(gate.enter()).toMatchObject({ code: 'NODE_DRAINING', retryable: true });
    gate.leave(RUN);
    await time.advance(300);
    expect(gate.work).toBe('draining');
    gate.leave(RUN);
    expect(await drained).toEqual({ ok: true, value: { elapsedMs: 300, finishedRuns: 2 } });
    expect({ work: gate.work, said: reported }).toEqual({ work: 'drained', said: ['draining'] });
    expect(gate.enter()).toMatchObject({ code: 'NODE_DRAINING' });
    expect(await gate.drain(1_000)).toMatchObject({ ok: true });
  });

  it('hands over after the last run finishes and before it is drained', async () => {
    const { gate, time } = setUp();
    const order: string[] = [];
    gate.onDrain(async () => {
      order.push(`hand over with ${gate.active} runs, ${gate.work}`);
      await new Promise<void>((done) => void time.timers.after(100, done));
      order.push('handed over');
    });
    gate.enter();
    const drained = gate.drain(1_000).then(() => order.push(gate.work));
    await time.advance(50);
    expect(order).toEqual([]);
    gate.leave(RUN);
    await time.advance(200);
    await drained;
    expect(order).toEqual(['hand over with 0 runs, draining', 'handed over', 'drained']);
  });

  it('reports the active runs on timeout, keeps rejecting, and can be drained again', async () => {
    const { gate, time } = setUp();
    gate.enter();
    const late = gate.drain(1_000);
    await time.advance(1_000);
    expect(await late).toMatchObject({
      error: { code: 'DRAIN_TIMEOUT', details: { activeRuns: 1, timeoutMs: 1_000 } },
    });
    expect(gate.enter()).toMatchObject({ code: 'NODE_DRAINING' });
    const again = gate.drain(1_000);
    gate.leave(RUN);
    await time.settle();
    expect(await again).toMatchObject({ ok: true });
  });

  it('accepts runs again on resume, even during a drain', async () => {
    const { gate, time, said: reported } = setUp();
    gate.enter();
    const first = gate.drain(60_000);
    await time.advance(10);
    gate.resume();
    expect(gate.enter()).toBeUndefined();
    expect(await first).toMatchObject({ error: { code: 'DRAIN_TIMEOUT' } });
    const second = gate.drain(1_000);
    gate.leave(RUN);
    gate.leave(RUN);
    expect(await second).toMatchObject({ ok: true });
    gate.resume();
    expect({ work: gate.work, said: reported }).toEqual({
      work: 'ready',
      said: ['draining', 'ready', 'draining', 'ready'],
    });
  });
});
