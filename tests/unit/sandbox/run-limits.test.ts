/** Waiting counts toward a skill's wall-clock limit, except while its process is stopped. */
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
    // Each timer fires once, as it does when a stopped process resumes.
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

it('a skill that waits too long hits the wall-clock limit', async () => {
  const { pass, hits, watch } = stoppable();
  void watch.waiting(new Promise(() => undefined));
  for (let ms = 0; ms < 1_900; ms += 100) await pass(100);
  expect(hits).toEqual([]);
  for (let ms = 0; ms < 300; ms += 100) await pass(100);
  expect(hits).toEqual(['wall']);
});

it('a skill whose process is stopped for a minute during each wait continues', async () => {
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
