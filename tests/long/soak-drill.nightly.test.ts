import { AN_HOUR, expectDrillToPass } from '../support/drill.ts';
import { withNats } from '../support/with-nats.ts';

withNats.it('the drill soak passes', AN_HOUR, ({ signal }) => expectDrillToPass('soak', signal));
