/** The contract of every `Clock` implementation. */
import { describe, expect, test } from 'vitest';
import type { Clock } from '../../contracts/index.ts';
import type { TimeDriver } from './time-driver.ts';

export interface ClockImplementation {
  readonly name: string;
  readonly open: () => { readonly clock: Clock; readonly driver: TimeDriver };
}

const YEAR_2020_MS = Date.UTC(2020, 0, 1);
const YEAR_2200_MS = Date.UTC(2200, 0, 1);
/**
 * A present-day wall-clock reading has a floating-point resolution of a quarter of a microsecond.
 */
const ROUNDING_MS = 0.01;

export function clockSuite({ name, open }: ClockImplementation): void {
  describe(`clock: ${name}`, () => {
    test('monotonic time never decreases', async () => {
      const { clock, driver } = open();
      let lastMs = clock.monotonicMs();
      for (let sample = 0; sample < 2_000; sample++) {
        if (sample % 200 === 0) await driver.pass(1);
        const nowMs = clock.monotonicMs();
        expect(nowMs).toBeGreaterThanOrEqual(lastMs);
        lastMs = nowMs;
      }
    });

    test('monotonic time advances', async () => {
      const { clock, driver } = open();
      const startMs = clock.monotonicMs();
      await driver.until('5 ms have elapsed', () => clock.monotonicMs() >= startMs + 5);
    });

    test('wall time is milliseconds since the Unix epoch', () => {
      const { clock } = open();
      expect(clock.wallMs()).toBeGreaterThan(YEAR_2020_MS);
      expect(clock.wallMs()).toBeLessThan(YEAR_2200_MS);
    });

    test('wall time and monotonic time advance at the same rate', async () => {
      const { clock, driver } = open();
      const outerMs = clock.monotonicMs();
      const wallMs = clock.wallMs();
      const innerMs = clock.monotonicMs();
      await driver.pass(5);
      const innerEndMs = clock.monotonicMs();
      const wallEndMs = clock.wallMs();
      const outerEndMs = clock.monotonicMs();
      const elapsedMs = wallEndMs - wallMs;
      expect(elapsedMs).toBeGreaterThanOrEqual(innerEndMs - innerMs - ROUNDING_MS);
      expect(elapsedMs).toBeLessThanOrEqual(outerEndMs - outerMs + ROUNDING_MS);
    });

    test('its methods work when destructured', () => {
      const { wallMs, monotonicMs } = open().clock;
      expect([wallMs(), monotonicMs()].every(Number.isFinite)).toBe(true);
    });
  });
}
