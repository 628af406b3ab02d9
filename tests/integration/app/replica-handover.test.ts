/** `skein up` with its real gateway process, which hands the connections of replicas to the node. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { ApiKeys } from '../../../api/http/index.ts';
import { TOOL_PROTOCOL, valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { dataDir, startSkeinUp } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { workflowFiles } from '../../support/workflows.ts';

const data = dataDir();
const files = workflowFiles();
let [node, url] = [undefined, ''];
const keys = new ApiKeys(data.path, realPorts);
const keyNamed = (name) =>
  valueIn(
    keys.create({
      name,
      tenant: 'default',
      role: 'operator',
      expiresAtMs: null,
      serves: { tools: ['*'], tenants: ['default'] },
    }),
  );

function gateway() {
  const { pid } = node.up;
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  for (const child of children) {
    const args = readFileSync(`/proc/${child}/cmdline`, 'utf8').split('\0');
    if (args.includes('serve'))
      return { pid: Number(child), port: args[args.indexOf('--port') + 1] };
  }
}

async function openSocket(key) {
  const socket = new WebSocket(url.replace('http', 'ws') + TOOL_PROTOCOL.path, {
    headers: { authorization: `Bearer ${key}` },
  });
  await once(socket, 'open');
  const hello = { type: 'hello', protocol: TOOL_PROTOCOL.version, instance: crypto.randomUUID() };
  socket.send(
    JSON.stringify({ ...hello, connection: 1, name: 'raw', tools: {}, concurrency: 1, calls: [] }),
  );
  expect(JSON.parse((await once(socket, 'message'))[0])).toMatchObject({ type: 'welcome' });
  socket.on(
    'message',
    (message) => String(message).includes('ping') && socket.send('{"type":"pong"}'),
  );
  return socket;
}

beforeAll(async () => {
  files.make("return ctx.call('next', await ctx.call('next', input));", { name: 'count' });
  node = await startSkeinUp(data.path, ['--http-port', '0', '--threads', '1']);
  url = `http://127.0.0.1:${gateway().port}`;
}, 180_000);
afterAll(() => {
  data.remove();
  files.remove();
});

it('serves the calls of a run while the gateway is frozen', async () => {
  const { pid } = gateway();
  const started = Promise.withResolvers();
  const inputs = [];
  const next = async (n) => {
    await started.promise;
    inputs.push(n);
    return n + 1;
  };
  await using app = await connect({
    url,
    key: keyNamed('shop'),
    workflows: files.folder,
    tools: { next },
  });
  const run = await app.start('count', 1);
  process.kill(pid, 'SIGSTOP');
  try {
    started.resolve();
    await until('the second call arrives', () => inputs.length === 2);
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  expect(await run.result()).toBe(3);
  expect(inputs).toEqual([1, 2]);
});

it('closes the connection of a revoked key, and no other', async () => {
  const [revoked, kept] = await Promise.all(
    ['old', 'new'].map((name) => openSocket(keyNamed(name))),
  );
  valueIn(keys.revoke('old'));
  await once(revoked, 'close');
  kept.ping();
  await once(kept, 'pong');
  kept.close();
});

it('closes the connections when the gateway exits, because nothing would check their keys', async () => {
  const key = keyNamed('later');
  const socket = await openSocket(key);
  process.kill(gateway().pid, 'SIGKILL');
  await once(socket, 'close');
  const next = await until('the next gateway accepts', () =>
    openSocket(key).catch(() => undefined),
  );
  next.ping();
  await once(next, 'pong');
  node.up.kill('SIGTERM');
  expect((await node.ended).code).toBe(0);
});
