/** A run is its journal: whichever write of its node was the last, it goes on from there, and nothing outside is done twice. */
import { expect, it } from 'vitest';
import { compensateEverywhere, crashEverywhere } from '../../support/crashed-runs.ts';
import { FULL } from '../../support/tiers.ts';

const PLANS = 8;

it('a node that dies after any write of a run goes on with it', async () => {
  for (let seed = 1; seed <= PLANS; seed++) expect(await crashEverywhere(seed)).toBeGreaterThan(0);
});

it(
  'a run that fails takes back what it did, each thing once, wherever its node dies',
  FULL,
  async () => {
    for (let seed = 1; seed <= PLANS; seed++)
      expect(await compensateEverywhere(seed)).toBeGreaterThan(0);
  },
);
