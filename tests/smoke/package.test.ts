/** The packed package, installed outside the checkout, does Skein's main job. */
import fs from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { startTestNats } from '../support/nats.ts';
import { finished, root } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { userMachine } from '../support/user-machine.ts';
import { withNats } from '../support/with-nats.ts';

const WAIT_MS = 100_000;
const WORKFLOW = `import { workflow } from 'skein/workflow';

export default workflow('visit', async (ctx, host: string) => {
  const before = await ctx.call('hello', { name: host });
  const guest = await ctx.signal<string>('guest');
  return [before, await ctx.call('hello', { name: guest })];
});
`;

const machine = userMachine(process.execPath);
const command = join(machine.project, 'node_modules/.bin/skein');

beforeAll(async () => {
  const pack = ['npm', 'pack', '--silent', '--pack-destination', machine.project];
  const tarball = (await machine.run(pack, { cwd: root })).stdout.trim();
  // npm keeps the locked versions and drops the entries that it does not need, so no new release of a dependency can fail the gate.
  fs.copyFileSync(join(root, 'package-lock.json'), join(machine.project, 'package-lock.json'));
  await machine.install(`./${tarball}`);
});

it('runs the demo', async () => {
  const { stdout } = await machine.run(['npx', 'skein', 'demo', '--once', '--json']);
  expect(JSON.parse(stdout)).toMatchObject({ ok: true });
});

// Only the built package leaves the module behind `fetch` unloaded until the test kit runs.
it('leaves fetch usable in a program that has tested an actor first', async () => {
  machine.write(
    'fetch.mjs',
    `import { createServer } from 'node:net';
    import { testActor } from 'skein/testing';
    await (await testActor({ actor: { kind: 'a', methods: { get: () => 1 } } })).call.get();
    const reply = ${JSON.stringify('HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok')};
    const server = createServer((socket) => socket.once('data', () => socket.end(reply)));
    await new Promise((listening) => server.listen(0, '127.0.0.1', listening));
    const url = new URL('http://127.0.0.1');
    url.port = server.address().port;
    console.log(await (await fetch(url)).text());
    server.close();`,
  );
  expect(await machine.run(['node', 'fetch.mjs'])).toMatchObject({ stdout: 'ok\n', stderr: '' });
});

/** Runs a command on a node's data directory, and returns the last line of its JSON output. */
async function skein(dataDir, ...args) {
  const { stdout } = await machine.run([command, ...args, '--data', dataDir, '--json']);
  return JSON.parse(stdout.trim().split('\n').at(-1));
}

async function startNode(dataDir, natsUrl) {
  const cluster = ['--nats', natsUrl, '--join-secret-file', 'join-secret'];
  const options = ['--data', dataDir, '--threads', '1', '--json'];
  const child = machine.start([command, 'node', ...cluster, ...options]);
  const ended = finished(child);
  const kill = () => {
    child.kill('SIGKILL');
    return ended;
  };
  onTestFinished(kill);
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  const readyLine = async () => {
    if (child.exitCode !== null) throw new Error(`${dataDir} exited: ${(await ended).stderr}`);
    return /^\{"ready".*\n/m.exec(output)?.[0];
  };
  const { ready } = JSON.parse(await until(`${dataDir} is ready`, readyLine, WAIT_MS));
  return { dataDir, id: ready.node, kill };
}

/** Waits until these nodes serve all partitions, and none is about to move. */
function untilServedBy(nodes) {
  const isServed = async () => {
    const statuses = await Promise.all(nodes.map(({ dataDir }) => skein(dataDir, 'status')));
    const kept = statuses.map(({ partitions }) => partitions.owned);
    return (
      kept.every(({ length }) => length > 0) && kept.flat().length === statuses[0].partitions.count
    );
  };
  return until(`${nodes.length} nodes serve the partitions`, isServed, WAIT_MS);
}

withNats.it(
  'finishes a run on three nodes although its owner is lost with its disk',
  { timeout: 240_000 },
  async () => {
    const nats = await startTestNats();
    onTestFinished(nats.close);
    machine.write('join-secret', (await skein('a', 'join-secret', 'generate')).secret);
    machine.write('visit.ts', WORKFLOW);
    const nodes = await Promise.all(['a', 'b', 'c'].map((name) => startNode(name, nats.url)));
    await untilServedBy(nodes);

    const { runId } = await skein('a', 'run', 'visit.ts', '--input', '"Ada"', '--detach');
    const show = async () => (await skein('a', 'runs', 'show', runId)).run;
    await until('the run waits', async () => (await show()).state === 'waiting', WAIT_MS);
    const { node: ownerId } = await show();
    const owner = nodes.find(({ id }) => id === ownerId);
    await owner.kill();
    fs.rmSync(join(machine.project, owner.dataDir), { recursive: true, maxRetries: 10 });

    const survivors = nodes.filter((node) => node !== owner);
    await untilServedBy(survivors);
    const [{ dataDir }] = survivors;
    await skein(dataDir, 'runs', 'signal', runId, 'guest', '"Grace"');
    expect(await skein(dataDir, 'runs', 'follow', runId)).toMatchObject({
      ok: true,
      value: [{ greeting: 'Hello, Ada!' }, { greeting: 'Hello, Grace!' }],
    });
  },
);
