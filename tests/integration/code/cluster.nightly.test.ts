/** Submitted code on real nodes with separate data directories. */
import { cpSync, rmSync } from 'node:fs';
import { expect } from 'vitest';
import { decide, pendingApprovals, writePolicy } from '../../support/approver.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const countOf = async (node, state: string) =>
  (await node.query({ kind: 'runs', state, limit: 100 })).value?.length;

withNats.it(
  'runs code with a key on the node that owns the key, with its budget and its logs',
  async () => {
    await using nodes = await NatsNodes.open();
    const toolsOf = (name: string) => ({ where: () => name });
    const tools = toolsOf('a');
    const node = await nodes.start('a', { tools });
    await nodes.start('b', { tools: toolsOf('b') });
    await nodes.balanced();
    const source = 'console.log(await tools.where()); null.a;';
    const outcomes = await Promise.all(
      Array.from({ length: 30 }, (_, at) =>
        node.runCode(source, { tools, idempotencyKey: `${at}` }),
      ),
    );
    expect(outcomes).toMatchObject(Array(30).fill({ error: { code: 'CODE_THREW', line: 1 } }));
    expect(new Set(outcomes.map(({ logs }) => logs[0]?.message))).toEqual(new Set(['a', 'b']));
  },
);

withNats.it('lists no approval as waiting that was decided while its node was away', async () => {
  await using nodes = await NatsNodes.open();
  const policy = '@risk("medium") permit (principal, action == Action::"tool.call", resource);';
  const options = {
    tools: { pay: () => 1 },
    policyFile: writePolicy(nodes.dataDir('rules'), policy),
  };
  const stays = await nodes.start('a', options);
  const leaves = await nodes.start('b', options);
  await nodes.balanced();
  for (let at = 0; at < 5; at++)
    void leaves.runCode('await tools.pay();', { tools: options.tools });
  const approvals = await pendingApprovals(stays, 5);
  await until('the runs are suspended', async () => (await countOf(stays, 'waiting')) === 5);
  // The copy is what a crash would leave: a node that stops gives its requests away first.
  const [own, copy] = [nodes.dataDir('b'), nodes.dataDir('copy')];
  cpSync(own, copy, { recursive: true, filter: (path) => !/\.(sock|pid)$|-shm$/.test(path) });
  await nodes.stop('b');
  await pendingApprovals(stays, 5);
  for (const { approval } of approvals) await decide(stays, approval, 'approve');
  await until('the runs have finished', async () => (await countOf(stays, 'succeeded')) === 5);
  rmSync(own, { recursive: true });
  cpSync(copy, own, { recursive: true });
  await nodes.start('b', options);
  expect(await pendingApprovals(stays, 0)).toEqual([]);
});
