import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { loadProfile, simulate } from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';

interface Regression {
  readonly seed: number;
  readonly profile?: string;
  /** The bug that the seed exposed. */
  readonly found: string;
}

const file = new URL('./regressions/seeds.json', import.meta.url);
const regressions = JSON.parse(readFileSync(file, 'utf8')) as readonly Regression[];

it.each(regressions)('seed $seed still passes: $found', async ({ seed, profile }) => {
  const plan = profile === undefined ? {} : { plan: valueIn(await loadProfile(profile)) };
  const { violations } = await simulate({ seed, ...plan });
  expect(violations).toEqual([]);
});
