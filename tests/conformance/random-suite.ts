/** The contract of every `Random` implementation. A seeded one must also be reproducible. */
import { describe, expect, test } from 'vitest';
import type { Random } from '../../contracts/index.ts';

export interface RandomImplementation {
  readonly name: string;
  readonly open: () => Random;
  /** Creates a source from a seed. Omit it for a source that is not reproducible. */
  readonly seeded?: (seed: string) => Random;
}

const draws = (random: Random, count = 8): number[] => Array.from({ length: count }, random.next);

export function randomSuite({ name, open, seeded }: RandomImplementation): void {
  describe(`random: ${name}`, () => {
    test('draws numbers from 0 inclusive to 1 exclusive', () => {
      const drawn = draws(open(), 20_000);
      expect(drawn.filter((draw) => !(draw >= 0 && draw < 1))).toEqual([]);
      expect(new Set(drawn).size).toBeGreaterThan(19_000);
    });

    test('draws uniformly', () => {
      const shares = new Array<number>(10).fill(0);
      for (const draw of draws(open(), 20_000)) {
        const tenth = Math.floor(draw * 10);
        shares[tenth] = (shares[tenth] ?? 0) + 1;
      }
      // The bound is ten standard deviations, so the test cannot fail by chance.
      for (const share of shares) expect(Math.abs(share - 2_000)).toBeLessThan(430);
    });

    test.each([0, 1, 7, 32, 1_000, 70_000])('returns %i bytes on request', (count) => {
      const bytes = open().bytes(count);
      expect(bytes).toBeInstanceOf(Uint8Array);
      expect(bytes.byteLength).toBe(count);
    });

    test('returns every byte value', () => {
      expect(new Set(open().bytes(64 * 1024)).size).toBe(256);
    });

    test('returns buffers that later calls do not overwrite', () => {
      const random = open();
      const first = random.bytes(32);
      const seen = Uint8Array.from(first);
      const second = random.bytes(32);
      second.fill(0);
      random.bytes(32);
      expect(first).toEqual(seen);
      expect(second).not.toEqual(first);
    });

    test('forks distinct, valid sources to any depth', () => {
      const random = open();
      const forks = [random.fork('a'), random.fork('b'), random.fork('a').fork('c')];
      const texts = [...forks, random].map((each) => String(draws(each)));
      expect(new Set(texts).size).toBe(4);
      for (const fork of forks) {
        expect(fork.bytes(5).byteLength).toBe(5);
        expect(draws(fork, 1_000).every((draw) => draw >= 0 && draw < 1)).toBe(true);
      }
    });

    test('its methods work when destructured', () => {
      const { next, bytes, fork } = open();
      expect(next()).toBeLessThan(1);
      expect(bytes(3).byteLength).toBe(3);
      expect(fork('a').next()).toBeLessThan(1);
    });

    if (seeded) seededSuite(seeded);
  });
}

function seededSuite(seeded: (seed: string) => Random): void {
  test('repeats its output for the same seed only', () => {
    expect(draws(seeded('one'))).toEqual(draws(seeded('one')));
    expect(seeded('one').bytes(64)).toEqual(seeded('one').bytes(64));
    expect(draws(seeded('one'))).not.toEqual(draws(seeded('two')));
  });

  test('forks the same source for the same name and a different one for another name', () => {
    expect(draws(seeded('one').fork('a'))).toEqual(draws(seeded('one').fork('a')));
    expect(draws(seeded('one').fork('a'))).not.toEqual(draws(seeded('one').fork('b')));
    expect(draws(seeded('one').fork('a'))).not.toEqual(draws(seeded('two').fork('a')));
  });

  test('keeps each fork independent of draws from other sources', () => {
    const wanted = draws(seeded('one').fork('a'));
    const busy = seeded('one');
    draws(busy, 100);
    draws(busy.fork('b'), 100);
    busy.fork('c').bytes(100);
    expect(draws(busy.fork('a'))).toEqual(wanted);
  });

  test('keeps its own sequence independent of draws from its forks', () => {
    const wanted = draws(seeded('one'));
    const busy = seeded('one');
    const before = draws(busy, 3);
    draws(busy.fork('a'), 100);
    expect([...before, ...draws(busy, 5)]).toEqual(wanted);
  });
}
