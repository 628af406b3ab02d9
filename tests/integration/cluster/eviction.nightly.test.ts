/** In a cluster of two, neither node is in a minority, so an evicted one must act on its own membership check. */
import { expect } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { counterOf } from '../../drills/activation/counter.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes, ownedBy } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

withNats.it.for(['a member', 'a guest'])(
  '%s that is evicted from a cluster of two gives up its partitions and actors',
  { timeout: 120_000 },
  async (kind) => {
    await using nodes = await NatsNodes.open();
    const member = { join: undefined, natsUrl: nodes.url, joinSecret: 'the secret of this test' };
    const stays = await nodes.start('stays', { cluster: member });
    const evicted = await nodes.start('evicted', kind === 'a member' ? { cluster: member } : {});
    const counter = counterOf(evicted.id);
    const increment = (node: SkeinNode) =>
      node.virtual.singleton(counter).ask('increment', undefined, { timeoutMs: 30_000 });
    valueIn(await evicted.virtual.register(counter));
    expect(await increment(evicted)).toMatchObject({ value: { count: 1 } });

    const removal = ['members', 'remove', evicted.id, '--force'];
    expect(await skeinInProcess(removal, nodes.dataDir('stays'))).toMatchObject({ code: 0 });
    await until('the other node has every partition', () => ownedBy(stays).length === 64);
    await until('the evicted node has none', () => ownedBy(evicted).length === 0);
    valueIn(await stays.virtual.register(counter));
    expect(await increment(stays)).toMatchObject({ value: { count: 2 } });
    expect(await increment(evicted)).toMatchObject({ error: { code: 'CLUSTER_UNAVAILABLE' } });
    expect(evicted.facts().troubles).toEqual([expect.stringContaining('not a member')]);
  },
);
