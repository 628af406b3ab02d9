/** Time that a skill waits counts towards its limit, but not the time in which its process stood still. */
import { expect, it } from 'vitest';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { watchLimits } from '../../../sandbox/isolate/run-limits.ts';

function stoppable() {
  let nowMs = 0;
  const due = new Map<object, { readonly atMs: number; readonly fire: () => void }>();
  const after = (delayMs: number, fire: () => void) => {
    const handle = { cancel: () => void due.delete(handle) };
    due.set(handle, { atMs: nowMs + delayMs, fire });
    return handle;
  };
  const pass = async (ms: number): Promise<void> => {
    nowMs += ms;
    // Once each: a process that wakes finds all that was due meanwhile.
    for (const [handle, { atMs, fire }] of [...due])
      if (atMs <= nowMs && due.delete(handle)) fire();
    await new Promise((resolve) => setImmediate(resolve));
  };
  const timers = { after, immediate: (fire: () => void) => after(0, fire) };
  const hits: string[] = [];
  const resources = { ...DEFAULT_RESOURCES, wallMs: 2_000 };
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const run = { clock, timers, resources, cpuMs: () => 0, residentBytes: () => 0 };
  const watch = watchLimits(run as never, (limit) => hits.push(limit));
  return { pass, hits, watch };
}

it('a skill that waits for too long is ended', async () => {
  const { pass, hits, watch } = stoppable();
  void watch.waiting(new Promise(() => undefined));
  for (let ms = 0; ms < 1_900; ms += 100) await pass(100);
  expect(hits).toEqual([]);
  for (let ms = 0; ms < 300; ms += 100) await pass(100);
  expect(hits).toEqual(['wall']);
});

it('one whose process was stopped for a minute meanwhile goes on, and so does its next wait', async () => {
  const { pass, hits, watch } = stoppable();
  for (let wait = 0; wait < 3; wait++) {
    const answer = Promise.withResolvers<void>();
    const over = watch.waiting(answer.promise);
    await pass(60_000);
    answer.resolve();
    await over;
  }
  expect(hits).toEqual([]);
});
