/** Submitted code on real nodes with separate data directories. */
import { expect } from 'vitest';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { withNats } from '../../support/with-nats.ts';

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
