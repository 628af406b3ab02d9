import { expect, it } from 'vitest';
import { rescale, rescaleByBest } from '../../../runtime/queries/forecast-scaling.ts';

const along = (line: (size: number) => number) =>
  [10, 20, 40, 80, 160].map((size) => ({ size, value: line(size) }));
const near = (least: number, likely: number, most: number) => ({
  least: expect.closeTo(least),
  likely: expect.closeTo(likely),
  most: expect.closeTo(most),
});

it.each([
  ['a fixed value', () => 7],
  ['a proportional value', (size: number) => 3 * size],
  ['a value with both parts', (size: number) => 100 + 2 * size],
  ['no usage', () => 0],
])('follows %s beyond the measured sizes', (_, line) => {
  const value = line(10_000);
  expect(rescale(along(line), 10_000)).toEqual(Array(5).fill(near(value, value, value)));
});

it('spans a fixed and a proportional value if all measurements have one size', () => {
  const same = Array(30).fill({ size: 10, value: 5 });
  expect(rescale(same, 1_000)[0]).toEqual(near(5, 5, 500));
  expect(rescale(same, 2)[0]).toEqual(near(1, 5, 5));
  expect(rescale(same, 10)[0]).toEqual({ least: 5, likely: 5, most: 5 });
});

it('never predicts less for a larger input', () => {
  const falling = along((size) => 200 - size);
  expect(rescale(falling, 10_000).map(({ least }) => least)).toEqual(
    falling.map(({ value }) => value),
  );
});

it('follows the measure that explains the values, and both if either does', () => {
  const items = { before: [1, 5, 2, 8, 3], now: 100 };
  const lengths = { before: [900, 100, 400, 300, 50], now: 1_000 };
  const values = items.before.map((count) => 3 * count);
  expect(rescaleByBest(values, [lengths, items])[0]).toEqual(near(300, 300, 300));
  const alike = { before: items.before.map((count) => 10 * count), now: 20_000 };
  expect(rescaleByBest(values, [items, alike])[0]).toMatchObject({
    least: expect.closeTo(300),
    most: expect.closeTo(6_000),
  });
});
