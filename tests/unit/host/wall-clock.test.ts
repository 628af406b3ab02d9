/** In a process that runs for months, the system clock gets set or the machine sleeps. */
import { expect, it } from 'vitest';
import { wallClock } from '../../../host/clock.ts';

it('follows a change of the system clock and otherwise advances smoothly', () => {
  let [elapsedMs, dateMs] = [0.25, 1_000];
  const clock = wallClock({ timeOrigin: 1_000.5, now: () => elapsedMs }, () => dateMs);
  expect(clock()).toBe(1_000.75);
  [elapsedMs, dateMs] = [10.5, 1_010];
  expect(clock()).toBe(1_011);
  // Eight hours of sleep, which `now` does not count.
  dateMs += 8 * 3_600_000;
  expect(clock()).toBe(dateMs);
  elapsedMs += 2.5;
  expect(clock()).toBe(dateMs + 2.5);
});
