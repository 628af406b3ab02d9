import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { simulate } from '../../chaos/index.ts';

interface Regression {
  readonly seed: number;
  /** The bug that the seed exposed. */
  readonly found: string;
}

const file = new URL('./regressions/seeds.json', import.meta.url);
const regressions = JSON.parse(readFileSync(file, 'utf8')) as readonly Regression[];

it.each(regressions)('seed $seed still passes: $found', async ({ seed }) => {
  const { violations } = await simulate({ seed });
  expect(violations).toEqual([]);
});
