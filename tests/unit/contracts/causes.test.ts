import { expect, it } from 'vitest';
import { reasonWithCauses } from '../../../contracts/index.ts';

const circular = new Error('a');
circular.cause = circular;
const unreadable = Object.defineProperty(new Error('a'), 'cause', {
  get() {
    throw new Error('no');
  },
});

it.each([
  [new Error('a'), 'Error: a'],
  [
    new Error('a', { cause: new TypeError('b', { cause: 'c' }) }),
    'Error: a; caused by TypeError: b; caused by c',
  ],
  [new AggregateError([new Error('b'), 2n], 'a'), 'AggregateError: a [Error: b; 2]'],
  [new Error('a', { cause: { message: 'b', password: 'x' } }), 'Error: a; caused by b'],
  [circular, 'Error: a; caused by [Repeated]'],
  [unreadable, 'Error: a; caused by [Unreadable]'],
])('describes the causes of error %#', (thrown, text) => {
  expect(reasonWithCauses(thrown)).toBe(text);
});

it('keeps the first causes of a long chain and of a long list', () => {
  const members = Array.from({ length: 1_000 }, (_, at) => new Error(`${at} ${'x'.repeat(999)}`));
  const chain = members.reduceRight((cause, { message }) => new Error(message, { cause }));
  for (const thrown of [chain, new AggregateError(members)]) {
    expect(reasonWithCauses(thrown)).toContain('Error: 9 x');
    expect(reasonWithCauses(thrown).length).toBeLessThan(3_000);
  }
});
