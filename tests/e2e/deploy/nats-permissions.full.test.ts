/** A cluster works with exactly the NATS permissions that the guide gives, and uses each of them. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectToNats } from '@nats-io/transport-node';
import { expect } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { startNode } from '../../../entry/start.ts';
import { DEPLOY } from '../../support/deployments.ts';
import { startNatsCluster } from '../../support/nats-cluster.ts';
import { skein } from '../../support/skein-command.ts';
import { workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const PERMISSIONS = readFileSync(join(DEPLOY, 'nats-permissions.conf'), 'utf8');
const [, publishing] = /publish: \{(.*?)\]/s.exec(PERMISSIONS.replace(/#.*/g, ''));
const ALLOWED = publishing.match(/(?<=")[\w$.*>]+(?=")/g);
const covers = (pattern, subject) =>
  new RegExp(`^${pattern.replace(/[$.]/g, '\\$&').replace('*', '[^.]+').replace('>', '.+')}$`).test(
    subject,
  );

const files = {
  'count.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'count', state: () => ({ n: 0 }), methods: { add: (state) => ++state.n } });`,
  'flow.ts': workflowSource('flow', "await ctx.signal('go'); return input.length;"),
};

withNats.it(
  'a cluster needs the permissions of deploy/nats-permissions.conf, and no others',
  async () => {
    await using stack = new AsyncDisposableStack();
    const folder = mkdtempSync(join(tmpdir(), 'skein-permissions-'));
    stack.defer(() => rmSync(folder, { recursive: true, force: true }));
    const users = '{ user: node, password: a, permissions: $SKEIN_NODE }, { user: observer }';
    let log = '';
    const nats = await startNatsCluster(3, {
      config: `${PERMISSIONS}\naccounts { SHOP { jetstream { max_file: 8GB }, users: [${users}] } }\nno_auth_user: observer`,
      onLog: (_, bytes) => {
        log += Buffer.from(bytes);
      },
    });
    stack.defer(() => nats.close());
    await nats.ready();
    const observer = await connectToNats({ servers: nats.urls[0] });
    stack.defer(() => observer.close());
    const subjects = new Set();
    observer.subscribe('>', { callback: (_, message) => void subjects.add(message.subject) });
    await observer.flush();

    const natsUrl = nats.urls[0].replace('//', '//node:a@');
    const start = async (name, more = {}) => {
      const cluster = {
        ...more,
        name: 'shop',
        natsUrl,
        joinSecret: 'a secret for this test',
        nodeName: name,
      };
      const options = {
        dataDir: join(folder, name),
        threads: 1,
        log: { level: 'silent' },
        cluster,
      };
      const node = valueIn(await startNode({ ...options, http: { port: 0 } }));
      stack.defer(() => node.close());
      return node;
    };
    const nodes = [
      await start('a'),
      await start('b'),
      await start('c', { streamStorageMiB: { values: 700 } }),
    ];
    const command = async (...args) => {
      const { code, stdout, stderr } = await skein(args, join(folder, 'a'));
      expect(code, stdout + stderr).toBe(0);
      return stdout.trim();
    };
    const key = await command('keys', 'create', 'ops', '--role', 'admin');
    const app = stack.use(await connect({ url: nodes[0].httpUrl, key }));
    const tea = app.tenant('tea');
    await tea.configure();
    await tea.deploy({ files });
    const runs = await Promise.all(
      [10, 600_000].map((length) => tea.start('flow', 'x'.repeat(length))),
    );
    const addAll = () =>
      Promise.all(['k', 'l', 'm', 'n'].map((each) => tea.actor('count', each).call.add()));
    expect(await addAll()).toEqual([1, 1, 1, 1]);
    await nodes[2].close();
    expect(await addAll()).toEqual([2, 2, 2, 2]);
    for (const run of runs) await run.signal('go');
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual([10, 600_000]);
    await command('members', 'remove', '--stopped', '--nats', natsUrl);
    await command('backup', join(folder, 'backup'), '--nats', natsUrl);
    expect(await command('doctor', '--nats', natsUrl)).not.toContain('denies');
    await tea.delete();

    const unused = () =>
      ALLOWED.filter((pattern) => !subjects.values().some((each) => covers(pattern, each)));
    await until('every permission has been used', () => unused().length === 0, 30_000).catch(
      () => undefined,
    );
    expect(unused()).toEqual([]);
    expect(log.split('\n').filter((line) => line.includes('Violation'))).toEqual([]);
  },
  300_000,
);
