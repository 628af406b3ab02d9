import { expect, it } from 'vitest';
import { grantsFor, requestedCapabilities } from '../../../cli/skills/consent.ts';

const grantsOf = (capabilities: object) =>
  grantsFor('./skill', { name: 'skill', capabilities }, { data: 'unused' });

it('grants the clock and randomness without asking, but only when the skill requests them', async () => {
  expect(await grantsOf({ clock: true, random: true })).toEqual({
    ok: true,
    value: { clock: true, random: true },
  });
  expect(await grantsOf({ clock: false })).toEqual({ ok: true, value: {} });
});

it('narrows a wildcard of secrets to the one that the input names', () => {
  const manifest = { capabilities: { secret: { names: ['*'] } } };
  expect(requestedCapabilities(manifest, { secret: 'crm' })).toEqual({
    secret: { names: ['crm'] },
  });
  expect(requestedCapabilities(manifest, {})).toEqual({});
});
