/** Builds the cluster of docs/guides/production.md on loopback, from the files that the guide shows. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, nkeyAuthenticator, nkeys } from '@nats-io/transport-node';
import { expect, onTestFinished } from 'vitest';
import { LOCALHOST } from '../support/external-nats.ts';
import { freePortRange } from '../support/ports.ts';
import { dataDir, finished, root, skein } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

const guide = fs.readFileSync(join(root, 'docs/guides/production.md'), 'utf8');
const fileOf = (path) => guide.split(`\n# ${path}\n`)[1].split('```')[0];
const MACHINES = [0, 1, 2];

/** Creates and deletes a stream with three replicas, as a restore does. */
async function replicateStream(access) {
  const connection = await connect(access);
  try {
    const { streams } = await jetstreamManager(connection);
    await streams.add({ name: 'PROBE', num_replicas: 3 });
    return await streams.delete('PROBE');
  } finally {
    await connection.close();
  }
}

withNats.it('the cluster of the guide passes the checklist once it has a backup', async () => {
  const { path: home, remove } = dataDir();
  const children = [];
  const killAll = () =>
    Promise.all(children.splice(0).map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  onTestFinished(() => killAll().then(remove));
  const write = (name, text) => fs.writeFileSync(join(home, name), text, { mode: 0o600 });
  const first = await freePortRange(12);
  const [natsPort, routePort, httpPort, metricsPort] = [0, 3, 6, 9].map((at) => first + at);
  const [node, restore] = [nkeys.createUser(), nkeys.createUser()];
  write('node.nk', node.getSeed());
  write('master-key', Buffer.alloc(32, 7).toString('base64'));
  write('join-secret', (await skein(['join-secret', 'generate'], home)).stdout);
  write('login.yaml', fileOf('/etc/skein/login.yaml'));
  write('nats-permissions.conf', fs.readFileSync(join(root, 'deploy/nats-permissions.conf')));
  const local = (text) =>
    text
      .replace(/\/etc\/\w+\/(server|ca)\.pem/g, LOCALHOST.cert)
      .replaceAll('/etc/nats/server.key', LOCALHOST.key)
      .replaceAll('/etc/skein', home)
      .replace(/nats-(\d):4222/g, (_, n) => `localhost:${natsPort + (n - 1)}`)
      .replace(/nats-(\d):6222/g, (_, n) => `localhost:${routePort + (n - 1)}`);

  const startNats = (at) => {
    const config = local(fileOf('/etc/nats/nats.conf'))
      .replace('server_name: nats-1', `server_name: nats-${at + 1}`)
      .replace(/(?<=^listen: ).*/m, `127.0.0.1:${natsPort + at}`)
      .replace(/(?<=^ +listen: ).*/m, `127.0.0.1:${routePort + at}`)
      .replace('/var/lib/nats', JSON.stringify(join(home, `nats-${at}`)))
      .replace('NODE_PUBLIC_KEY', node.getPublicKey())
      .replace('RESTORE_PUBLIC_KEY', restore.getPublicKey());
    write(`nats-${at}.conf`, config);
    fs.rmSync(join(home, `nats-${at}`), { recursive: true, force: true });
    return spawn('nats-server', ['-c', `nats-${at}.conf`], { cwd: home, stdio: 'ignore' });
  };
  const restorer = {
    servers: `localhost:${natsPort}`,
    tls: { caFile: LOCALHOST.cert },
    authenticator: nkeyAuthenticator(restore.getSeed()),
  };
  // A new cluster of nats-server 2.10.27 sometimes leaves out a server.
  for (let attempt = 1; ; attempt += 1) {
    children.push(...MACHINES.map(startNats));
    try {
      await expect.poll(() => replicateStream(restorer), { timeout: 30_000 }).toBe(true);
      break;
    } catch (error) {
      if (attempt === 4) throw error;
    }
    await killAll();
  }

  const dirs = MACHINES.map((at) => join(home, `skein-${at}`));
  for (const at of MACHINES) {
    const env = {
      ...process.env,
      ...parseEnv(local(fileOf('/etc/skein/node.env'))),
      SKEIN_JOIN_SECRET_FILE: join(home, 'join-secret'),
      SKEIN_LOGIN_FILE: join(home, 'login.yaml'),
      SKEIN_NODE_NAME: `skein-${at}`,
      SKEIN_THREADS: '1',
      SKEIN_HTTP_HOST: '127.0.0.1',
      SKEIN_HTTP_PORT: `${httpPort + at}`,
      SKEIN_METRICS_HOST: '127.0.0.1',
      SKEIN_METRICS_PORT: `${metricsPort + at}`,
    };
    const args = [join(root, 'bin/skein.js'), 'node', '--data', dirs[at]];
    const child = spawn(process.execPath, args, { env });
    children.push(child);
    const ended = finished(child).then(({ stderr }) => stderr);
    const ready = new Promise((resolve) =>
      child.stdout.on('data', (text) => String(text).includes('Ctrl-C') && resolve('ready')),
    );
    expect(await Promise.race([ready, ended])).toBe('ready');
  }
  expect((await skein(['status', '--wait', '2m'], dirs[0])).stdout).toContain('3 of 3 nodes ready');

  const checklist = async (dir) => {
    const { code, stdout } = await skein(['doctor', '--production', '--json'], dir);
    const { checks } = JSON.parse(stdout);
    const items = checks.slice(checks.findIndex(({ layer }) => layer === 'node count'));
    const failing = checks.filter(({ verdict }) => verdict === 'fail').map(({ layer }) => layer);
    const verdicts = Object.fromEntries(items.map(({ layer, verdict }) => [layer, verdict]));
    return { code, failing, verdicts };
  };
  await expect
    .poll(() => checklist(dirs[0]), { timeout: 60_000 })
    .toMatchObject({ code: 1, failing: ['backup'] });

  write('backup.key', Buffer.alloc(32, 9).toString('base64'));
  const key = ['--encryption-key-file', join(home, 'backup.key')];
  expect(await skein(['backup', join(home, 'monday'), ...key], dirs[0])).toMatchObject({ code: 0 });

  // The guide's table lists exactly these checks, and another node learns of the backup.
  const listed = Array.from(guide.matchAll(/^\| `([a-z ]+)` \|/gm), ([, layer]) => [layer, 'ok']);
  await expect
    .poll(() => checklist(dirs[1]), { timeout: 60_000 })
    .toEqual({
      code: 0,
      failing: [],
      // This test serves its metrics on loopback.
      verdicts: { ...Object.fromEntries(listed), monitoring: 'warn' },
    });
});
