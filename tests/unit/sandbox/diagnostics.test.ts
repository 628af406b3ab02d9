/** What unsandboxed skills, trusted actors and tools log and throw is described as in the sandbox. */
import { expect, it } from 'vitest';
import { failure, isSameResult, thrownText } from '../../../contracts/index.ts';
import { diagnostics, thrownDetails, thrownError } from '../../../sandbox/index.ts';
import { LOGGED, THROWN } from '../../support/awkward-values.ts';

const evaluate = (source: string): unknown => new Function(`return ${source};`)();

it.each(LOGGED)('prints the logged value %s', (source, printed) => {
  expect(JSON.parse(diagnostics.json(evaluate(source)))).toEqual(printed);
});

it.each(THROWN)('prints the thrown value %s', (source, printed) => {
  expect(thrownText(thrownDetails(evaluate(source)))).toBe(printed);
});

it('bounds a long chain of causes, many members and large fields, and keeps the first of each', () => {
  let chain = new Error('root');
  for (let at = 0; at < 10_000; at++) chain = new Error(`level ${at}`, { cause: chain });
  const members = Array.from(
    { length: 10_000 },
    (_, at) => new Error(`member ${at} ${'x'.repeat(2_000)}`),
  );
  const wide = Object.fromEntries(members.map((_, at) => [`key${at}`, 'x'.repeat(2_000)]));
  for (const [thrown, kept] of [
    [chain, 'caused by Error: level 9998'],
    [new AggregateError(members), 'member 1 '],
    [Object.assign(new Error('a', { cause: 'the reason' }), wide), 'caused by the reason'],
  ] as const) {
    const details = thrownDetails(thrown);
    expect(thrownText(details)).toContain(kept);
    expect(thrownText(details).length).toBeLessThan(2_100);
    expect(JSON.stringify(details).length).toBeLessThan(12_000);
  }
});

it.each(['{', '{"a":1e999}', `${'['.repeat(100)}${']'.repeat(100)}`])(
  'drops the forged properties %s',
  (properties) => {
    const thrown = { name: 'Error', message: 'a' };
    expect(thrownError({ ...thrown, properties }, { source: '' })).toEqual(thrown);
  },
);

it('matches a replay with a failure that an earlier release recorded without causes', () => {
  const threw = (name: string, message: string, properties?: object) =>
    failure('SKILL_THREW', { skill: 's', name, message, ...(properties && { properties }) });
  const now = threw('Error', 'a', { cause: 'b' });
  expect(isSameResult(now, threw('Error', 'a'))).toBe(true);
  expect(isSameResult(now, threw('Error', 'other'))).toBe(false);
  expect(isSameResult(now, threw('Error', 'a', { cause: 'other' }))).toBe(false);
  expect(isSameResult(threw('object', 'null'), threw('object', 'threw null'))).toBe(true);
  const placeholder = threw('object', 'threw an object that is no Error');
  expect(isSameResult(threw('object', '', { id: 1 }), placeholder)).toBe(true);
});
