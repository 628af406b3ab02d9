/** Runs, at their default sizes, some drills that check their own results. */
import { expectDrillToPass, HALF_AN_HOUR } from '../support/drill.ts';
import { withNats } from '../support/with-nats.ts';

const DRILLS = [
  'ten-nodes',
  'durability',
  'transfers',
  'crashes',
  'replays',
  'egress',
  'path-jail',
  'workflows',
  'long-workflows',
  'workers',
  'clients',
  'shop',
  'tenants',
];

withNats.it.for(DRILLS)('the drill %s passes', HALF_AN_HOUR, (name, { signal }) =>
  expectDrillToPass(name, signal),
);
