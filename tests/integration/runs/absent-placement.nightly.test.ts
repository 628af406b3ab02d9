import { expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const GPU = { cluster: { labels: { has: 'gpu' } } };

withNats.describe('a placed step', { timeout: 180_000 }, () => {
  it('waits for a stopped member, even on a node that has started since', async () => {
    await using cluster = await NatsNodes.open();
    await cluster.start('plain');
    await cluster.start('gpu', GPU);
    await cluster.stop('gpu');
    await cluster.stop('plain');
    const node = await cluster.start('plain');
    const execute = (has: string) => {
      const steps = [
        { id: 'a', skill: 'hello', input: { name: 'Ada' }, place: { labels: { has } } },
      ];
      return node.execute({ target: { kind: 'plan', plan: { plan: 'p', steps } } });
    };
    expect(await execute('tpu')).toMatchObject({ error: { code: 'DELEGATION_FAILED' } });
    const outcome = execute('gpu');
    const waiting = async () =>
      valueIn(await node.query({ kind: 'runs', state: 'waiting', limit: 1 })).length > 0;
    expect(
      await Promise.race([outcome, until('the run waits', waiting, 60_000).then(() => 'waits')]),
    ).toBe('waits');
    await cluster.start('gpu', GPU);
    expect(await outcome).toMatchObject({ ok: true, attempts: 1 });
  });
});
