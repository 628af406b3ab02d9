/** The contract of every `Log` implementation. */
import { beforeEach, describe, expect, test } from 'vitest';
import type { Log } from '../../contracts/index.ts';

export interface LogFixture {
  readonly log: Log;
  /** Returns the level, message and rendered text of each line written. */
  readonly lines: () => readonly {
    readonly level: string;
    readonly message: string;
    readonly shown: string;
  }[];
}

export interface LogImplementation {
  readonly name: string;
  readonly open: () => LogFixture;
}

const LEVELS = ['debug', 'info', 'warn', 'error'] as const;

export function logSuite({ name, open }: LogImplementation): void {
  describe(`log: ${name}`, () => {
    let fixture: LogFixture;
    beforeEach(() => {
      fixture = open();
    });
    const logged = () => fixture.lines().map(({ level, message }) => [level, message]);

    test('writes one line per call, in order, with its level and message', () => {
      for (const level of LEVELS) fixture.log[level](`a sentence at ${level}`);
      expect(logged()).toEqual(LEVELS.map((level) => [level, `a sentence at ${level}`]));
    });

    test('writes the fields with the message', () => {
      fixture.log.info('with fields', { url: 'nats://x', delayMs: 12.5, list: [1, 'two'] });
      const [line] = fixture.lines();
      expect(line?.message).toBe('with fields');
      for (const part of ['nats://x', '12.5', '[1,"two"]']) expect(line?.shown).toContain(part);
    });

    test('does not throw on fields that cannot be serialised', () => {
      const cyclic: Record<string, unknown> = { name: 'cyclic' };
      cyclic.self = cyclic;
      fixture.log.warn('odd fields', { cyclic, big: 1n, nothing: undefined, call: () => 1 });
      fixture.log.warn('after');
      expect(logged()).toEqual([
        ['warn', 'odd fields'],
        ['warn', 'after'],
      ]);
    });

    test('writes a single line whatever the message and fields contain', () => {
      const odd = 'two\nlines, %s %d, "quoted", \u202e, {}';
      fixture.log.error(odd, { odd });
      fixture.log.error('after');
      expect(fixture.lines().length).toBe(2);
    });

    test('does not modify the fields and returns nothing', () => {
      const fields = Object.freeze({ list: Object.freeze([1]) });
      expect(fixture.log.info('frozen', fields)).toBeUndefined();
      expect(fields).toEqual({ list: [1] });
    });

    test('its methods work when destructured', () => {
      const { info } = fixture.log;
      info('taken');
      expect(logged()).toEqual([['info', 'taken']]);
    });
  });
}
