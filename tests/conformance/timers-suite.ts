/**
 * The contract of every `Timers` implementation. The suite assumes nothing about machine speed and
 * only checks that nothing fires early.
 */
import { beforeEach, describe, expect, test } from 'vitest';
import type { Clock, TimerHandle, Timers } from '../../contracts/index.ts';
import type { Passing } from './passing.ts';

export interface TimersWorld {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly driver: Passing;
  /**
   * Blocks the event loop for at least this long. Timers that become due meanwhile fire afterwards.
   */
  readonly stall: (ms: number) => Promise<void>;
}

export interface TimersBody {
  readonly name: string;
  readonly open: () => TimersWorld;
}

export function timersSuite({ name, open }: TimersBody): void {
  describe(`timers: ${name}`, () => {
    let world: TimersWorld;
    let log: string[];
    const note = (what: string) => () => void log.push(what);
    beforeEach(() => {
      world = open();
      log = [];
    });
    const logged = (count: number) =>
      world.driver.until(`${count} have fired`, () => log.length >= count);
    /** Waits long enough for an incorrect callback to fire. */
    const passOn = () => world.driver.pass(20);

    describe('after', () => {
      test('fires once, and never early', async () => {
        const { clock, timers } = world;
        for (const delayMs of [1, 5, 12]) {
          const startMs = clock.monotonicMs();
          let elapsedMs = -1;
          let fired = 0;
          timers.after(delayMs, () => {
            fired++;
            elapsedMs = clock.monotonicMs() - startMs;
          });
          await world.driver.until('the timer has fired', () => fired > 0);
          await passOn();
          expect(fired).toBe(1);
          expect(elapsedMs).toBeGreaterThanOrEqual(delayMs);
        }
      });

      test.each([0, -1, -1_000])('fires asynchronously for a delay of %i ms', async (delayMs) => {
        world.timers.after(delayMs, note('fired'));
        expect(log).toEqual([]);
        queueMicrotask(note('microtask'));
        await logged(2);
        expect(log).toEqual(['microtask', 'fired']);
      });

      test('fires in deadline order, regardless of call order', async () => {
        world.timers.after(15, note('third'));
        world.timers.after(5, note('first'));
        world.timers.after(10, note('second'));
        await logged(3);
        expect(log).toEqual(['first', 'second', 'third']);
      });

      test('fires timers with equal deadlines in call order', async () => {
        const names = Array.from({ length: 50 }, (_, at) => `timer ${at}`);
        for (const each of names) world.timers.after(3, note(each));
        await logged(names.length);
        expect(log).toEqual(names);
      });

      test('runs microtasks between timers with equal deadlines', async () => {
        world.timers.after(3, () => {
          note('first')();
          void Promise.resolve().then(() => Promise.resolve().then(note('promise')));
        });
        world.timers.after(3, note('second'));
        await logged(3);
        expect(log).toEqual(['first', 'promise', 'second']);
      });

      test('fires a timer set from a callback in a later iteration', async () => {
        world.timers.after(1, () => {
          world.timers.after(0, note('next'));
          note('first')();
          queueMicrotask(note('microtask'));
        });
        await logged(3);
        expect(log).toEqual(['first', 'microtask', 'next']);
      });
    });

    describe('cancel', () => {
      test('stops one timer without affecting the others', async () => {
        const handles = [1, 2, 3].map((at) => world.timers.after(3, note(`timer ${at}`)));
        handles[1]?.cancel();
        await logged(2);
        await passOn();
        expect(log).toEqual(['timer 1', 'timer 3']);
      });

      test('has no effect on a fired or already cancelled timer', async () => {
        const fired = world.timers.after(1, note('fired'));
        const cancelled = world.timers.after(1, note('cancelled'));
        cancelled.cancel();
        cancelled.cancel();
        await logged(1);
        fired.cancel();
        fired.cancel();
        await passOn();
        expect(log).toEqual(['fired']);
      });

      test('works from a callback, on its own timer and on one with the same deadline', async () => {
        const handles: TimerHandle[] = [];
        handles.push(
          world.timers.after(3, () => {
            note('first')();
            for (const handle of handles) handle.cancel();
          }),
        );
        handles.push(world.timers.after(3, note('second')));
        world.timers.after(30, note('last'));
        await logged(2);
        await passOn();
        expect(log).toEqual(['first', 'last']);
      });

      test('works on a timer that became due while the event loop was blocked', async () => {
        let second: TimerHandle | undefined;
        world.timers.after(2, () => {
          note('first')();
          second?.cancel();
        });
        second = world.timers.after(4, note('second'));
        world.timers.after(6, note('third'));
        await world.stall(10);
        await logged(2);
        await passOn();
        expect(log).toEqual(['first', 'third']);
      });
    });

    describe('immediate', () => {
      test('fires once in a later iteration, after the pending microtasks', async () => {
        world.timers.immediate(note('immediate'));
        void Promise.resolve().then(() => Promise.resolve().then(note('promise')));
        expect(log).toEqual([]);
        await logged(2);
        await passOn();
        expect(log).toEqual(['promise', 'immediate']);
      });

      test('keeps call order and runs microtasks between callbacks', async () => {
        for (const each of ['a', 'b', 'c']) {
          world.timers.immediate(() => {
            note(each)();
            void Promise.resolve().then(note(`promise of ${each}`));
          });
        }
        await logged(6);
        expect(log).toEqual(['a', 'promise of a', 'b', 'promise of b', 'c', 'promise of c']);
      });

      test('fires a nested call in the next iteration', async () => {
        world.timers.immediate(() => {
          note('first')();
          world.timers.immediate(note('nested'));
        });
        world.timers.immediate(note('second'));
        await logged(3);
        expect(log).toEqual(['first', 'second', 'nested']);
      });
    });
  });
}
