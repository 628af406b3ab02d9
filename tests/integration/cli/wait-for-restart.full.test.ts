import { expect, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

withNats.it(
  '`status --wait` through another node waits for the one that is restarted',
  async () => {
    await using cluster = await NatsNodes.open();
    const fields = { name: 'ops', tenant: 'default', role: 'admin', expiresAtMs: null };
    const key = valueIn(new ApiKeys(cluster.dataDir('a'), realPorts).create(fields));
    const a = await cluster.start('a', { http: { port: 0 } });
    const { id } = await cluster.start('b');
    const wait = async (time) => {
      vi.stubEnv('SKEIN_API_KEY', key);
      const args = ['status', '--wait', time, '--json', '--url', a.httpUrl];
      const { code, stdout } = await skeinInProcess(args, cluster.dataDir('none'));
      return { code, members: JSON.parse(stdout).members.map(({ node }) => node) };
    };

    await cluster.stop('b');
    await cluster.balanced();
    await until('b has left', async () => (await a.status()).cluster.justLeft.includes(id));
    // It may have been stopped for good, which is no failure.
    expect(await wait('1s')).toEqual({ code: 0, members: [a.id] });

    const waited = wait('2m');
    await cluster.start('b');
    expect(await waited).toEqual({ code: 0, members: expect.arrayContaining([a.id, id]) });
    expect((await a.status()).cluster.justLeft).toEqual([]);
  },
);
