/** Migrations of a state that has values such as a Date. */
import { expect, it, onTestFinished } from 'vitest';
import { packValue } from '../../../contracts/index.ts';
import { isRestored } from '../../../runtime/deployments/state-conversions.ts';
import { startPlatform } from '../../support/tenants.ts';

const filesWith = (options) => ({
  'cart.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'cart', methods: { get: (state) => state }, ${options} });`,
});

it('a migration that yields NaN is reported, and leaves the state as it was', async () => {
  const platform = await startPlatform({ node: { log: { level: 'silent' } } });
  onTestFinished(platform.close);
  const state = 'state: () => ({ at: new Date(5), total: 1 })';
  const tenant = await platform.create('shop', {}, filesWith(state));
  const { get } = tenant.actor('cart', 'ada').call;
  await get();
  const migration = 'version: 2, migrations: { 2: ({ at, totl }) => ({ at, total: totl * 100 }) }';
  const { impact } = await tenant.deploy({ files: filesWith(`${state}, ${migration}`) });
  expect(JSON.stringify(impact)).toContain('NaN');
  expect(await get()).toEqual({ at: new Date(5), total: 1 });
});

it('a state counts as restored if it has only gained a default', () => {
  const isKept = (after) =>
    isRestored(packValue({ at: new Date(5) }), packValue(after), new Set(['note']));
  expect(isKept({ at: new Date(5), note: '' })).toBe(true);
  expect(isKept({ at: new Date(6), note: '' })).toBe(false);
  expect(isKept({ at: new Date(5), other: '' })).toBe(false);
});
