/** Runs, at their default sizes, some drills that check their own results. */
import { NIGHTLY_DRILLS } from '../../dev/test-runner/tiers.ts';
import { AN_HOUR, expectDrillToPass } from '../support/drill.ts';
import { withNats } from '../support/with-nats.ts';

withNats.it.for(NIGHTLY_DRILLS)('the drill %s passes', AN_HOUR, (name, { signal }) =>
  expectDrillToPass(name, signal),
);
