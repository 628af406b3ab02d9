/**
 * The contract of every `Timers` implementation. The suite assumes nothing about machine speed and
 * only checks that nothing fires early.
 */
import { beforeEach, describe, expect, test } from 'vitest';
import type { Clock, TimerHandle, Timers } from '../../contracts/index.ts';
import type { TimeDriver } from './time-driver.ts';

export interface TimersFixture {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly driver: TimeDriver;
  /**
   * Blocks the event loop for at least this long. Timers that become due meanwhile fire afterwards.
   */
  readonly stall: (ms: number) => Promise<void>;
}

export interface TimersImplementation {
  readonly name: string;
  readonly open: () => TimersFixture;
}

export function timersSuite({ name, open }: TimersImplementation): void {
  describe(`timers: ${name}`, () => {
    let fixture: TimersFixture;
    let log: string[];
    const note = (what: string) => () => void log.push(what);
    beforeEach(() => {
      fixture = open();
      log = [];
    });
    const logged = (count: number) =>
      fixture.driver.until(`${count} have fired`, () => log.length >= count);
    /** Waits long enough for an incorrect callback to fire. */
    const waitBriefly = () => fixture.driver.pass(20);

    describe('after', () => {
      test('fires once, and never early', async () => {
        const { clock, timers } = fixture;
        for (const delayMs of [1, 5, 12]) {
          const startMs = clock.monotonicMs();
          let elapsedMs = -1;
          let fired = 0;
          timers.after(delayMs, () => {
            fired++;
            elapsedMs = clock.monotonicMs() - startMs;
          });
          await fixture.driver.until('the timer has fired', () => fired > 0);
          await waitBriefly();
          expect(fired).toBe(1);
          expect(elapsedMs).toBeGreaterThanOrEqual(delayMs);
        }
      });

      test.each([0, -1, -1_000])('fires asynchronously for a delay of %i ms', async (delayMs) => {
        fixture.timers.after(delayMs, note('fired'));
        expect(log).toEqual([]);
        queueMicrotask(note('microtask'));
        await logged(2);
        expect(log).toEqual(['microtask', 'fired']);
      });

      test('fires in deadline order, regardless of call order', async () => {
        fixture.timers.after(15, note('third'));
        fixture.timers.after(5, note('first'));
        fixture.timers.after(10, note('second'));
        await logged(3);
        expect(log).toEqual(['first', 'second', 'third']);
      });

      test('fires timers with equal deadlines in call order', async () => {
        const names = Array.from({ length: 50 }, (_, at) => `timer ${at}`);
        for (const each of names) fixture.timers.after(3, note(each));
        await logged(names.length);
        expect(log).toEqual(names);
      });

      test('runs microtasks between timers with equal deadlines', async () => {
        fixture.timers.after(3, () => {
          note('first')();
          void Promise.resolve().then(() => Promise.resolve().then(note('promise')));
        });
        fixture.timers.after(3, note('second'));
        await logged(3);
        expect(log).toEqual(['first', 'promise', 'second']);
      });

      test('fires a timer set from a callback in a later iteration', async () => {
        fixture.timers.after(1, () => {
          fixture.timers.after(0, note('next'));
          note('first')();
          queueMicrotask(note('microtask'));
        });
        await logged(3);
        expect(log).toEqual(['first', 'microtask', 'next']);
      });
    });

    describe('cancel', () => {
      test('stops one timer without affecting the others', async () => {
        const handles = [1, 2, 3].map((at) => fixture.timers.after(3, note(`timer ${at}`)));
        handles[1]?.cancel();
        await logged(2);
        await waitBriefly();
        expect(log).toEqual(['timer 1', 'timer 3']);
      });

      test('has no effect on a fired or already cancelled timer', async () => {
        const fired = fixture.timers.after(1, note('fired'));
        const cancelled = fixture.timers.after(1, note('cancelled'));
        cancelled.cancel();
        cancelled.cancel();
        await logged(1);
        fired.cancel();
        fired.cancel();
        await waitBriefly();
        expect(log).toEqual(['fired']);
      });

      test('works from a callback, on its own timer and on one with the same deadline', async () => {
        const handles: TimerHandle[] = [];
        handles.push(
          fixture.timers.after(3, () => {
            note('first')();
            for (const handle of handles) handle.cancel();
          }),
        );
        handles.push(fixture.timers.after(3, note('second')));
        fixture.timers.after(30, note('last'));
        await logged(2);
        await waitBriefly();
        expect(log).toEqual(['first', 'last']);
      });

      test('works on a timer that became due while the event loop was blocked', async () => {
        let second: TimerHandle | undefined;
        fixture.timers.after(2, () => {
          note('first')();
          second?.cancel();
        });
        second = fixture.timers.after(4, note('second'));
        fixture.timers.after(6, note('third'));
        await fixture.stall(10);
        await logged(2);
        await waitBriefly();
        expect(log).toEqual(['first', 'third']);
      });
    });

    describe('immediate', () => {
      test('fires once in a later iteration, after the pending microtasks', async () => {
        fixture.timers.immediate(note('immediate'));
        void Promise.resolve().then(() => Promise.resolve().then(note('promise')));
        expect(log).toEqual([]);
        await logged(2);
        await waitBriefly();
        expect(log).toEqual(['promise', 'immediate']);
      });

      test('keeps call order and runs microtasks between callbacks', async () => {
        for (const each of ['a', 'b', 'c']) {
          fixture.timers.immediate(() => {
            note(each)();
            void Promise.resolve().then(note(`promise of ${each}`));
          });
        }
        await logged(6);
        expect(log).toEqual(['a', 'promise of a', 'b', 'promise of b', 'c', 'promise of c']);
      });

      test('fires a nested call in the next iteration', async () => {
        fixture.timers.immediate(() => {
          note('first')();
          fixture.timers.immediate(note('nested'));
        });
        fixture.timers.immediate(note('second'));
        await logged(3);
        expect(log).toEqual(['first', 'second', 'nested']);
      });
    });
  });
}
