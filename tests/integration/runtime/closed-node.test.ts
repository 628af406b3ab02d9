/** What a node does after `close()`. */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { startNode } from '../../../entry/start.ts';
import { findProgram } from '../../../host/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { freePort } from '../../support/ports.ts';
import { finished, root } from '../../support/skein-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const HELLO = { target: { kind: 'skill', skill: 'hello' }, input: { name: 'Ada' } };
const counter = defineVirtualActor({
  kind: 'counter',
  initial: () => ({ count: 0 }),
  receive: { add: (state) => ++state.count },
});

function temporaryFolder() {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-closed-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

const openFiles = () =>
  fs.readdirSync('/proc/self/fd').flatMap((descriptor) => {
    const link = `/proc/self/fd/${descriptor}`;
    return fs.existsSync(link) ? fs.readlinkSync(link) : [];
  });

it('refuses every call that needs the node, writes nothing and keeps no file open', async () => {
  const folder = temporaryFolder();
  const log = { level: 'error', format: 'json' };
  const dataDir = join(folder, 'data');
  const node = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 0, log }));
  valueIn(await node.virtual.register(counter));
  const hello = valueIn(await node.describe('hello'));
  const { runs, register } = node;
  node.system.log.info('a line for the log file');
  await node.close();
  const files = () => fs.readdirSync(folder, { recursive: true });
  const before = files();

  const calls = {
    execute: node.execute(HELLO),
    keyed: node.execute({ ...HELLO, idempotencyKey: 'once' }),
    runCode: node.runCode('return 1'),
    register: register({ ...hello, manifest: { ...hello.manifest, name: 'other' } }),
    backUp: node.backUp(join(folder, 'backup')),
    invite: node.invite('other'),
    drain: node.drain({ timeoutMs: 1_000 }),
    query: node.query({ kind: 'runs' }),
    follow: runs.follow('run-0000000000000000'),
    approvals: node.approvals.list(),
    schedules: node.schedules.list(),
    halt: node.halts.order({ scope: 'all', reason: 'test', by: 'test' }, 1_000),
    actor: node.actors.ask({ skill: 'counter', key: 'a', type: 'add' }),
    memory: node.memories.remember({ tenant: 'default', agent: 'a' }, { text: 'a fact' }),
    alert: node.alerts.test(),
    name: node.names.lookup('name'),
  };
  for (const [name, call] of Object.entries(calls))
    expect(await call, name).toMatchObject({ ok: false, error: { code: 'SYSTEM_STOPPING' } });
  expect(await node.virtual.get(counter, 'a').ask('add')).toMatchObject({
    kind: 'not-delivered',
    error: { code: 'VIRTUAL_UNREACHABLE', details: { reason: 'this node is closed' } },
  });
  expect(await node.status()).toMatchObject({ node: node.id, threads: [] });
  expect(files()).toEqual(before);
  expect(openFiles().filter((file) => file.startsWith(folder))).toEqual([]);
});

/** A managed server would be restarted after the signal. */
async function unsupervisedNats() {
  const file = valueIn(await findProgram({ program: 'nats-server', debianPackage: 'nats-server' }));
  const port = await freePort();
  const server = spawn(file, ['-js', '-a', '127.0.0.1', '-p', port, '-sd', temporaryFolder()]);
  onTestFinished(() => server.kill('SIGKILL'));
  let log = '';
  server.stderr.on('data', (chunk) => {
    log += chunk;
  });
  await until('NATS is ready', () => log.includes('Server is ready'));
  return { url: `nats://127.0.0.1:${port}`, pid: server.pid };
}

/** The program has no `process.exit`, so it ends only if the node has released everything. */
const program = ({ url, pid }, signal) => `
  import { startNode } from 'skein';
  const cluster = { name: 'shop', natsUrl: '${url}' };
  const { value: node } = await startNode({ dataDir: process.argv[1], threads: 1, cluster });
  await node.execute(${JSON.stringify(HELLO)});
  process.kill(${pid}, '${signal}');
  const pending = node.execute(${JSON.stringify(HELLO)});
  await node.close();
  console.log((await pending).ok, (await node.execute(${JSON.stringify(HELLO)})).error.code);`;

withNats.it.each(['SIGSTOP', 'SIGKILL'])(
  'lets the program exit although its NATS server got %s',
  { ...NIGHTLY, timeout: 120_000 },
  async (signal) => {
    const nats = await unsupervisedNats();
    const flags = ['--conditions=skein-source', '--input-type=module', '--eval'];
    const args = [...flags, program(nats, signal), temporaryFolder()];
    const child = spawn(process.execPath, args, { cwd: root });
    onTestFinished(() => child.kill('SIGKILL'));
    expect(await finished(child)).toMatchObject({ code: 0, stdout: 'false SYSTEM_STOPPING\n' });
  },
);
