import { expect, it } from 'vitest';
import { TimerQueue } from '../../../runs/workflow/timer-queue.ts';

it('fires timers by deadline and then by command, except those that were removed', () => {
  const queue = new TimerQueue();
  const steps = [30, 10, 20, 10, 5].map((untilMs, seq) => ({ seq, untilMs }));
  for (const step of steps) queue.add(step, step.untilMs);
  queue.remove(steps[2]);
  const fired = [];
  for (let timer = queue.next; timer; timer = queue.next) {
    fired.push(timer.step.seq);
    queue.remove(timer.step);
  }
  expect(fired).toEqual([4, 1, 3, 0]);
});
