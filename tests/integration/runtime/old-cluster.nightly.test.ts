/**
 * Upgrades a cluster of format 1 whose nodes have separate data directories on one external NATS. In format 1 the directory of a node
 * in a group is the same as that of a single node, so the group's fixture is taken apart.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { type SkeinNode, startNode } from '../../../entry/index.ts';
import { findProgram, realPorts, realProcesses } from '../../../host/index.ts';
import { memberEntryOf } from '../../../runtime/cluster/join-cluster.ts';
import { inspectNodeKey } from '../../../runtime/data-directory/node-key-file.ts';
import { silentLog } from '../../../telemetry/index.ts';
import { startNatsServer } from '../../../transport/index.ts';
import { unpack } from '../../support/data-fixtures.ts';
import { withNats } from '../../support/with-nats.ts';

const SLOW_MS = 300_000;

async function oldCluster() {
  const { dataDir, folder, expected } = unpack(1, 'group');
  const program = valueIn(
    await findProgram({ program: 'nats-server', debianPackage: 'nats-server' }),
  );
  const server = valueIn(
    await startNatsServer({
      ...realPorts,
      processes: realProcesses,
      program,
      dataDir: join(dataDir, 'nats'),
      log: silentLog(realPorts.clock),
    }),
  );
  onTestFinished(server.close);

  function member(name: string) {
    const own = join(folder, name);
    fs.renameSync(join(dataDir, 'nodes', name), own);
    for (const file of ['policy.cedar', 'trusted-signers.yaml'])
      fs.copyFileSync(join(dataDir, file), join(own, file));
    const { key } = memberEntryOf(valueIn(inspectNodeKey(own))?.seed ?? new Uint8Array());
    const start = async (trustedKeys?: readonly string[]) => {
      const started = await startNode({
        dataDir: own,
        threads: 1,
        log: { level: 'silent', format: 'plain' },
        cluster: { name: 'shop', natsUrl: server.url, trustedKeys },
      });
      if (started.ok) onTestFinished(() => started.value.close());
      return started;
    };
    return { key, start };
  }

  /**
   * The first node is asked first, so it must see the second node's values before that node has
   * used `ctx.kv`.
   */
  async function expectIntact(first: SkeinNode, second: SkeinNode): Promise<void> {
    const target = { kind: 'skill', skill: 'notes' } as const;
    for (const [at, key] of ['only-1', 'only-2'].entries())
      expect(await first.execute({ target, input: { key } })).toMatchObject({ value: { at } });
    for (const node of [first, second]) {
      expect(
        valueIn(
          await node.actors.ask({ skill: 'tally', key: 'north', type: 'read', payload: null }),
        ),
      ).toEqual(expected.actors.north);
      expect(node.halts.status().standing).toHaveLength(2);
    }
  }
  return { a: member('n1'), b: member('n2'), expectWhole: expectIntact };
}

withNats.it(
  'nodes of format 1 that trust each other keep their state when they start at once',
  async () => {
    const { a, b, expectWhole: expectIntact } = await oldCluster();
    const [first, second] = await Promise.all([a.start([b.key]), b.start([a.key])]);
    await expectIntact(valueIn(first), valueIn(second));
  },
  SLOW_MS,
);

withNats.it(
  'the second node of an open cluster of format 1 is refused until the nodes trust each other',
  async () => {
    const { a, b, expectWhole: expectIntact } = await oldCluster();
    await valueIn(await a.start()).close();
    const advice = `--trusted-key=${b.key}, and then this one with --trusted-key=${a.key}`;
    for (const trustedKeys of [undefined, [a.key]])
      expect(await b.start(trustedKeys)).toMatchObject({
        error: { code: 'ARGUMENT_INVALID', message: expect.stringContaining(advice) },
      });
    await expectIntact(valueIn(await a.start([b.key])), valueIn(await b.start([a.key])));
  },
  SLOW_MS,
);
