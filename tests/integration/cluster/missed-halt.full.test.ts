/** A node obeys, from its start, what was ordered while it was down. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { skein } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const cause = { reason: 'an incident', by: 'the test' };

withNats.it('a node starts with the order and the release of an indirect member', async () => {
  await using cluster = await NatsNodes.open();
  await cluster.start('founder');
  const issuer = await cluster.start('issuer');
  await cluster.start('absent');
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

withNats.it('an order of a removed member binds new nodes, and can be released', async () => {
  await using cluster = await NatsNodes.open();
  const founder = await cluster.start('founder');
  const issuer = await cluster.start('issuer');
  const scope = { kind: 'tenant', name: 'acme' };
  const { record } = valueIn(
    await issuer.halts.order({ scope, reach: 'cluster', ...cause }, 5_000),
  );
  await cluster.wipe('issuer');
  const data = cluster.dataDir('founder');
  expect(await skein(['members', 'remove', 'issuer'], data)).toMatchObject({ code: 0 });
  await until(
    'the issuer is no longer a member',
    () => !readFileSync(join(data, 'members'), 'utf8').includes(' issuer'),
  );

  const successor = await cluster.launch('successor');
  expect(successor.halts.status().standing).toMatchObject([{ id: record.id, scope, ...cause }]);
  valueIn(await founder.halts.release(record.id, cause, 5_000));
  await until('the order is released', () => successor.halts.status().standing.length === 0);
});
