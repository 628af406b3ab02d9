import { describe, expect, it } from 'vitest';
import { hashOf } from '../../../actors/execution.ts';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { compareVersions, type Sample } from '../../../skills/index.ts';
import { FULL } from '../../support/tiers.ts';

const right = (at: number) => hashOf(`answer ${at}`);
const calls = (count: number, change: (at: number) => Partial<Sample> = () => ({})) =>
  Array.from(
    { length: count },
    (_, at): Sample => ({
      input: hashOf(at),
      output: right(at),
      tape: hashOf([]),
      cpuMs: 50,
      isContradicted: false,
      ...change(at),
    }),
  );
const fast = () => ({ cpuMs: 1 });

describe('a candidate', () => {
  it.each([
    ['echoed', (at: number) => hashOf(at)],
    ['empty', () => hashOf({})],
    ['constant', () => right(0)],
    ['copied', (at: number) => right((at + 1) % 20)],
    [undefined, (at: number) => hashOf(`nonsense ${at}`)],
  ])('scores almost nothing when its fast outputs are %s', (hollow, output) => {
    const found = compareVersions(
      calls(20),
      calls(20, (at) => ({ cpuMs: 0, output: output(at) })),
    );
    expect(found).toMatchObject({ verdict: 'worse', candidate: { hollow } });
    expect(found.candidate.score).toBeLessThanOrEqual(0.02);
    expect(found.inUse.score).toBeGreaterThan(0.8);
  });

  it('is better after ten wins, counting each input once', () => {
    expect(compareVersions(calls(10), calls(10, fast)).verdict).toBe('better');
    expect(compareVersions(calls(10, fast), calls(10)).verdict).toBe('worse');
    const busy = Array(50).fill(calls(9, fast)).flat();
    expect(compareVersions(calls(9), busy).verdict).toBe('not enough evidence');
  });

  it('is better when it succeeds where the other version fails, unless its output is empty', () => {
    const failing = calls(20, (at) => (at % 2 ? { output: undefined } : {}));
    expect(
      compareVersions(
        failing,
        calls(20, () => ({ cpuMs: 500 })),
      ).verdict,
    ).toBe('better');
    const evasive = calls(20, (at) => (at % 2 ? { output: hashOf(null) } : {}));
    expect(compareVersions(failing, evasive).verdict).toBe('not enough evidence');
  });

  it.each([
    { output: 'other' },
    { output: 'other', tape: 'another' },
    { output: undefined },
    { isContradicted: true },
  ])('cannot offset one call in 500 with %o by being faster', (flaw) => {
    const found = compareVersions(
      calls(500),
      calls(500, (at) => ({ cpuMs: 1, ...(at === 7 ? flaw : {}) })),
    );
    expect(found.verdict).toBe('not enough evidence');
  });

  it('gains nothing from limits that only the other version had, and cannot offset a new failure', () => {
    const tight = calls(30, (at) => (at > 0 ? { output: undefined, policy: 'tight' } : {}));
    expect(compareVersions(tight, calls(30)).inputs).toBe(1);
    const [few, most] = [(at: number) => at > 5, (at: number) => at === 0].map((fails) =>
      calls(60, (at) => (fails(at) ? { output: undefined } : {})),
    );
    expect(compareVersions(few ?? [], most ?? []).verdict).toBe('not enough evidence');
  });

  it('is not better while it fails on inputs that the other version was never given', () => {
    const brittle = calls(50, (at) => (at < 15 ? fast() : { output: undefined }));
    expect(compareVersions(calls(15), brittle).verdict).toBe('not enough evidence');
  });

  it('scores lower when its outputs are not reproducible', () => {
    const inconsistent = [...calls(5), ...calls(5, (at) => ({ output: `other ${at}` }))];
    expect(compareVersions(calls(5), inconsistent).candidate.reproducible).toBe(0.5);
  });

  it(
    'is falsely judged better in at most 5 % of trials, however often it is compared',
    FULL,
    () => {
      const { next } = seededRandom('equals');
      const trials = Array.from({ length: 200 }, (_, trial) => {
        const noisy = () => ({
          cpuMs: next() * 100,
          ...(trial % 2 && next() < 0.3 ? { output: undefined } : {}),
        });
        const [one, other] = [calls(100, noisy), calls(100, noisy)];
        return one.some(
          (_, at) => at % 4 === 0 && compareVersions(one, other.slice(0, at)).verdict === 'better',
        );
      });
      expect(trials.filter(Boolean).length).toBeLessThanOrEqual(10);
    },
  );
});
