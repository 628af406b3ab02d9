import { expect, it } from 'vitest';
import { failure, type Journal, NO_USAGE, success } from '../../../contracts/index.ts';
import { defineActor } from '../../../kernel/index.ts';
import { NodeRuns } from '../../../runs/engine/node-runs.ts';
import type { RunEvent } from '../../../runs/history/events.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import type { SkillRegistry } from '../../../skills/index.ts';
import { Contents, memoryJournal } from '../../../store/index.ts';
import { idleLimiter } from '../../support/idle-limiter.ts';
import { testSystem } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';

const FULL = 'database or disk is full';

/**
 * Starts a node whose disk is full after `writesMax` writes, with a skill that records its calls.
 */
function setUp(writesMax: number, hasSpaceAgainMs = Number.POSITIVE_INFINITY) {
  const { time, system } = testSystem();
  const calls: number[] = [];
  const tape = { seed: '', startWallMs: 0, effects: [] };
  const answer = { usage: NO_USAGE, tape, limitTouched: false, thread: 't1' };
  const pool = defineActor({
    kind: 'skills',
    initial: () => null,
    receive: { invoke: () => calls.push(1) && { ...answer, result: success(1) } },
  });
  const kept = memoryJournal(time);
  let writesLeft = writesMax;
  const isFull = () => time.clock.monotonicMs() < hasSpaceAgainMs && writesLeft-- <= 0;
  const journal: Journal = {
    ...kept,
    append: async (...args) =>
      isFull() ? failure('JOURNAL_UNAVAILABLE', { reason: FULL }) : kept.append(...args),
  };
  const skill = { manifest: { name: 'post', version: '1.0.0', input: {}, output: {} } };
  const ref = system.spawn(pool, undefined);
  const registry = { find: () => success(skill) } as unknown as SkillRegistry;
  const gate = {
    admit: () => undefined,
    enter: () => undefined,
    releaseRequest: () => undefined,
    leave: () => undefined,
  };
  const runs = new NodeRuns({
    workflows: { limiter: idleLimiter(system) },
    system,
    registry,
    journal,
    contents: new Contents(journal, time.clock),
    gate,
    index: new RunIndex(kept, time.timers),
    pool: ref,
    verifier: ref,
    policy: undefined,
  });
  const steps = ['a', 'b'].map((id, at) => ({
    id,
    skill: 'post',
    ...(at > 0 ? { needs: ['a'] } : {}),
  }));
  const shown: RunEvent['type'][] = [];
  const request = { target: { kind: 'plan', plan: { plan: 'two posts', steps } } } as const;
  const run = () =>
    runOn(
      time,
      runs.execute(request, ({ type }) => shown.push(type)),
    );
  return { run, calls, shown };
}

it('calls no skill if the start of its step cannot be journaled', async () => {
  const { run, calls, shown } = setUp(0);
  expect(await run()).toMatchObject({
    ok: false,
    attempts: 0,
    error: { code: 'JOURNAL_UNAVAILABLE', message: expect.stringContaining(FULL) },
  });
  expect({ calls, shown }).toEqual({ calls: [], shown: [] });
});

it('starts no further step while the disk is full, and keeps its caller waiting', async () => {
  const { run, calls } = setUp(1);
  await expect(run()).rejects.toThrow('not settled');
  expect(calls).toHaveLength(1);
});

it('loses no completed work when the disk has space again', async () => {
  const { run, calls } = setUp(1, 70_000);
  expect(await run()).toMatchObject({ ok: true, attempts: 2 });
  expect(calls).toHaveLength(2);
});
