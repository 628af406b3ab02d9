/** A removed version of a registered actor keeps serving the actors that need its code. */
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { type Json, valueIn } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowNode } from '../../support/workflows.ts';
import { folderWith, removeFolders } from './shop.ts';
import { type TallyVersion, tallyFile } from './tally.ts';

let node: SkeinNode | undefined;

async function restart(dataDir: string): Promise<SkeinNode> {
  await node?.close();
  node = await workflowNode({ dataDir });
  return node;
}

const add = async (on: SkeinNode, version: TallyVersion) =>
  valueIn(await on.register(valueIn(await on.describe(tallyFile('tally', version)))));
const ask = async (on: SkeinNode, key: string, type = 'add', payload?: Json) => {
  const reply = await on.actors.ask({ skill: 'tally', key, type, payload });
  return reply.ok ? reply.value : reply.error.code;
};
const versionsOn = (on: SkeinNode) =>
  on.skills().flatMap(({ manifest }) => (manifest.name === 'tally' ? manifest.version : []));

/** Leaves the actor `a` with the count 2, written by the second version. */
async function migrate(on: SkeinNode, second: TallyVersion): Promise<void> {
  await add(on, 'first');
  await ask(on, 'a');
  await add(on, second);
  await ask(on, 'a');
}

vi.setConfig({ testTimeout: 120_000 });
afterEach(async () => {
  await node?.close();
  node = undefined;
});
afterAll(removeFolders);

test('actors migrate back through a removed version, also after a restart', async () => {
  const dataDir = folderWith();
  const before = await restart(dataDir);
  await migrate(before, 'reversible');
  valueIn(await before.remove('tally', '0.2.0'));
  const after = await restart(dataDir);
  expect(await ask(after, 'a')).toEqual(['v1', 3]);
  expect(versionsOn(after)).toEqual(['0.1.0']);
  expect(await after.describe('tally@0.2.0')).toMatchObject({ error: { code: 'SKILL_NOT_FOUND' } });
});

test('without a way back, a removed version serves its actors and reminders, and no new work', async () => {
  const on = await restart(folderWith());
  await migrate(on, 'oneWay');
  await ask(on, 'a', 'arm', 2_000);
  valueIn(await on.remove('tally', '0.2.0'));
  expect(await ask(on, 'new')).toEqual(['v1', 1]);
  expect(await ask(on, 'new', 'arm', 1)).toBe('MESSAGE_UNHANDLED');
  await until('the reminder has fired', async () => {
    const [version, count] = (await ask(on, 'a')) as [string, number];
    expect(version).toBe('v2');
    return count > 100;
  });
});

test('a corrected version under the same number replaces the removed migration', async () => {
  const on = await restart(folderWith());
  await migrate(on, 'wrong');
  valueIn(await on.remove('tally', '0.2.0'));
  await add(on, 'reversible');
  expect(await ask(on, 'a')).toEqual(['v2', 2]);
});

test('the removal of the last version deletes the removed ones', async () => {
  const dataDir = folderWith();
  const before = await restart(dataDir);
  await migrate(before, 'reversible');
  for (const version of ['0.2.0', '0.1.0']) valueIn(await before.remove('tally', version));
  expect(await ask(before, 'a')).toBe('SKILL_NOT_FOUND');
  const after = await restart(dataDir);
  await add(after, 'first');
  expect(await ask(after, 'a')).toBe('VIRTUAL_STATE_INVALID');
});

withNats.describe('in a cluster', () => {
  test('a node that joins after the removal gets the removed version, until the last one is removed', async () => {
    await using cluster = await NatsNodes.open();
    const member = { join: undefined, natsUrl: cluster.url, joinSecret: 'the secret of this test' };
    const first = await cluster.start('a', { cluster: member });
    await migrate(first, 'reversible');
    valueIn(await first.remove('tally', '0.2.0'));
    const second = await cluster.start('b', { cluster: member });
    await until('b has the package', () => versionsOn(second).length > 0);
    valueIn(await second.config.sync(['removed-skills/tally@0.2.0'], 'ada'));
    await cluster.stop('a');
    expect(await ask(second, 'a')).toEqual(['v1', 3]);
    expect(versionsOn(second)).toEqual(['0.1.0']);
    valueIn(await second.remove('tally', '0.1.0'));
    const { items, drift } = second.config.view();
    expect([...items, ...drift].filter(({ name }) => name.includes('tally'))).toEqual([]);
  });
});
