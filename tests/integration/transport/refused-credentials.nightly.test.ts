/** Credentials in a URL, on NATS servers that advertise each other. */
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { realClock } from '../../../host/index.ts';
import { dialNats } from '../../../transport/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { type NatsCluster, startNatsCluster } from '../../support/nats-cluster.ts';
import { freePort } from '../../support/ports.ts';
import { dataDir, finished, skein, startSkein } from '../../support/skein-command.ts';
import { recordingLog } from '../../support/systems.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const root = dataDir();
const { log } = recordingLog();
const users = join(root.path, 'users.conf');
const secretFile = join(root.path, 'secret');
let nats: NatsCluster;

const setPassword = (password: string) =>
  writeFileSync(users, `authorization { user: app, password: ${password} }\n`);
const urlWith = (password: string) => nats.urls[0].replace('://', `://app:${password}@`);
const dial = (url: string) => dialNats({ url, name: 'test', log });
const nodeArgs = (url: string) => [
  ...['node', '--cluster', 'shop', '--nats', url],
  ...['--join-secret-file', secretFile],
];

withNats.describe('a NATS cluster that requires a password', () => {
  beforeAll(async () => {
    setPassword('right');
    writeFileSync(secretFile, 'a join secret for tests');
    // An included path is relative to the configuration, which is in another temporary folder.
    nats = await startNatsCluster(3, {
      config: `include "${join('..', relative(tmpdir(), users))}"`,
    });
  });
  afterAll(async () => {
    await nats.close();
    root.remove();
  });

  it('makes a node with a wrong or missing password fail', async () => {
    for (const url of [urlWith('hunter2'), nats.urls[0]]) {
      const { code, stderr } = await skein(nodeArgs(url), join(root.path, 'refused'));
      expect(code).not.toBe(0);
      expect(stderr.replace(/\s+/g, ' ')).toMatch(/refused the credentials.*is not stored/);
      expect(stderr).not.toContain('hunter2');
    }
  });

  it('is reported as refusing even if another listed server is down', async () => {
    const url = `${urlWith('wrong')},nats://127.0.0.1:${await freePort()}`;
    for (let round = 0; round < 10; round++)
      expect(await dial(url)).toMatchObject({ error: { details: { layer: 'credentials' } } });
  });

  it('lets `skein invite` take the password, and the other commands fail without it', async () => {
    const data = join(root.path, 'member');
    const node = startSkein(nodeArgs(`${urlWith('right')},`), data);
    const ended = finished(node);
    const run = (...args: string[]) => skeinInProcess(args, data);
    try {
      await until('the node runs', async () => (await run('status')).code === 0, 60_000);
      expect(await run('invite', 'a', '--nats', urlWith('right'))).toMatchObject({ code: 0 });
      expect((await run('invite', 'b', '--nats', urlWith('wrong'))).stderr).toContain('refused');
      expect(await run('invite', 'c')).toMatchObject({ code: 0 });
      expect((await run('members')).stderr).toContain('NATS_FAILED');
      expect((await run('backup', join(root.path, 'backup'))).stderr).toContain('NATS_FAILED');
    } finally {
      node.kill('SIGKILL');
      await ended;
    }
  });

  it('is retried ever more slowly after it has revoked the password', async () => {
    const { connection, close, isConnected } = valueIn(await dial(urlWith('right')));
    try {
      expect(connection.getServers()).toHaveLength(3);
      setPassword('other');
      for (const at of [2, 1, 0]) await nats.restart(at);
      const times: number[] = [];
      for await (const { type } of connection.status())
        if (type === 'error' && times.push(realClock.monotonicMs()) === 7) break;
      // At a constant pace, three servers would refuse seven attempts within a second.
      expect(times[6] - times[0]).toBeGreaterThan(1_500);
      setPassword('right');
      for (const at of [2, 1, 0]) await nats.restart(at);
      await until('it has reconnected', isConnected, 30_000);
    } finally {
      await close();
    }
  });
});
