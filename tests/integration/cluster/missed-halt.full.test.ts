/** A node obeys, from its start, what was ordered while it was down. */
import { expect } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { withNats } from '../../support/with-nats.ts';

withNats.it('a node starts with the order and the release of an indirect member', async () => {
  await using cluster = await NatsNodes.open();
  await cluster.start('founder');
  const issuer = await cluster.start('issuer');
  await cluster.start('absent');
  const cause = { reason: 'an incident', by: 'the test' };
  const haltAtStart = async () => (await cluster.launch('absent')).halts.status().haltedBy;

  await cluster.stop('absent');
  const { record } = valueIn(
    await issuer.halts.order({ scope: { kind: 'all' }, reach: 'cluster', ...cause }, 5_000),
  );
  expect(await haltAtStart()).toBe(record.id);

  await cluster.stop('absent');
  valueIn(await issuer.halts.release(record.id, cause, 5_000));
  expect(await haltAtStart()).toBeNull();
});
