/** A dry run of code with an actor kind that no node hosts yet. */
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { startNode } from '../../../entry/start.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { FULL } from '../../support/tiers.ts';
import { withNats } from '../../support/with-nats.ts';
import { ACTOR, built, folderWith, removeFolders } from './shop.ts';

afterAll(removeFolders);

const codeOf = async (...kinds) => {
  const definitions = kinds.map(
    (kind) =>
      `export const ${kind} = defineDurableActor({ kind: '${kind}', state: () => ({ n: 0 }), methods: { add: (s) => ++s.n } });`,
  );
  const code = await built(folderWith({ 'actors.ts': ACTOR + definitions.join('\n') }));
  return { ...code, access: 'public' };
};

const ADD = { skill: 'dock', key: 'a', type: 'add', timeoutMs: 30_000 };
const impactOf = async ({ deployments }, code) =>
  valueIn(await deployments.deploy('default', { ...code, dryRun: true })).impact;

withNats.it('passes in a cluster, for a first deployment and for a later one', async () => {
  await using cluster = await NatsNodes.open();
  const node = await cluster.start('a');
  const first = await codeOf('dock');
  expect(await impactOf(node, first)).toEqual([]);
  valueIn(await node.deployments.deploy('default', first));
  valueIn(await node.actors.ask(ADD));
  expect(await impactOf(node, await codeOf('dock', 'wallet'))).toEqual([]);
});

test('warns of the actors that earlier code has left, which it cannot read', FULL, async () => {
  const options = { dataDir: folderWith(), threads: 1 };
  const earlier = valueIn(await startNode(options));
  onTestFinished(() => earlier.close());
  const methods = { add: (state) => ++state.n };
  const dock = defineDurableActor({ kind: 'dock', state: () => ({ n: 0 }), methods });
  valueIn(await earlier.actors.register(dock));
  valueIn(await earlier.actors.ask(ADD));
  await earlier.close();

  const node = valueIn(await startNode(options));
  onTestFinished(() => node.close());
  expect(await impactOf(node, await codeOf('dock', 'wallet'))).toMatchObject([
    { kind: 'actor', name: 'dock', severity: 'warning' },
  ]);
});
