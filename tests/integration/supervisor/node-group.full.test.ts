import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { ControlClient } from '../../../api/index.ts';
import { bundledSources } from '../../../dev/bundle.js';
import { startNodeGroup } from '../../../entry/start.ts';
import { equalNodes } from '../../../ops/groups/group-options.ts';
import type { RunningGroup } from '../../../ops/groups/start-group.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { processesWith } from '../../support/processes.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-group-'));
let running: RunningGroup | undefined;

afterAll(async () => {
  await running?.stop();
  rmSync(dataDir, { recursive: true, force: true });
});

withNats.it(
  'starts node processes that form a cluster, reports and restarts a killed one, and stops them all',
  async () => {
    const seen: string[] = [];
    const started = await startNodeGroup({
      dataDir,
      settings: { cluster: 'three', threads: 1 },
      nodes: equalNodes(3),
      onEvent: (event) => {
        if (event.kind === 'state') seen.push(`${event.name} ${event.state}`);
      },
    });
    if (!started.ok) throw new Error(started.error.message);
    running = started.value;
    const { supervisor } = started.value;
    expect(await supervisor.ready()).toEqual({ ok: true, value: undefined });
    const [first, second] = supervisor.nodes();
    expect(supervisor.nodes().map(({ facts }) => facts?.members.length)).toEqual([3, 3, 3]);
    seen.length = 0;
    process.kill(second?.pid as number, 'SIGKILL');
    await until('the exit is reported', () => seen.includes('n2 waiting'));
    await until('the node is ready again', () => seen.includes('n2 ready'));
    expect(supervisor.nodes()[1]).toMatchObject({ node: second?.node, restarts: 1 });
    expect(supervisor.nodes()[0]?.pid).toBe(first?.pid);
    await started.value.stop();
    expect(processesWith(dataDir)).toEqual([]);
  },
);

withNats.it(
  "starts its nodes from the test runner's bundle, so that none rebuilds it",
  async () => {
    const bundle = await bundledSources();
    vi.stubEnv('SKEIN_TEST_BUNDLE', bundle);
    onTestFinished(() => void vi.unstubAllEnvs());
    const started = await startNodeGroup({
      dataDir: join(dataDir, 'bundled'),
      settings: { cluster: 'bundled', threads: 1 },
      nodes: equalNodes(1),
    });
    if (!started.ok) throw new Error(started.error.message);
    const { supervisor, stop } = started.value;
    onTestFinished(stop);
    expect(await supervisor.ready()).toEqual({ ok: true, value: undefined });
    const variables = readFileSync(`/proc/${supervisor.nodes()[0]?.pid}/environ`, 'utf8').split(
      '\0',
    );
    expect(variables.filter((each) => each.startsWith('SKEIN_TEST_BUNDLE='))).toEqual([
      `SKEIN_TEST_BUNDLE=${bundle}`,
    ]);
  },
);

withNats.it('leaves no orphan processes when the supervisor is killed', async () => {
  const folder = join(dataDir, 'orphans');
  const entryPoint = new URL('../../../entry/index.ts', import.meta.url).href;
  const program = `
    const { equalNodes, startNodeGroup } = await import(${JSON.stringify(entryPoint)});
    const group = await startNodeGroup({ dataDir: ${JSON.stringify(folder)}, settings: { cluster: 'orphans', threads: 1, unsupervised: 0 }, nodes: equalNodes(1) });
    await group.value.supervisor.ready();
    console.log('ready');`;
  const parent = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  let output = '';
  parent.stdout.on('data', (chunk) => {
    output += chunk;
  });
  await until('the group is ready', () => output.includes('ready'));
  const others = () => processesWith(folder).filter((pid) => pid !== parent.pid);
  // The node and its nats-server.
  expect(others()).toHaveLength(2);
  parent.kill('SIGKILL');
  await until('all processes have exited', () => others().length === 0);
});

withNats.it(
  'keeps nats-server running for the nodes of a killed supervisor, and no longer',
  NIGHTLY,
  async () => {
    const folder = join(dataDir, 'unsupervised');
    const entryPoint = new URL('../../../entry/index.ts', import.meta.url).href;
    const program = `
    const { equalNodes, startNodeGroup } = await import(${JSON.stringify(entryPoint)});
    const group = await startNodeGroup({ dataDir: ${JSON.stringify(folder)}, settings: { cluster: 'orphans', threads: 1, unsupervised: 120_000 }, nodes: equalNodes(1) });
    await group.value.supervisor.ready();
    console.log(JSON.stringify({ nats: group.value.nats, pid: group.value.supervisor.nodes()[0].pid }));`;
    const parent = spawn(process.execPath, ['--input-type=module', '--eval', program]);
    const [line] = await once(parent.stdout, 'data');
    const { nats, pid } = JSON.parse(String(line));
    parent.kill('SIGKILL');
    await once(parent, 'exit');
    // The server logs the refusal, and nothing reads its output any more.
    await expect(connect({ servers: nats })).rejects.toThrow(/Authorization/);
    const request = { target: { kind: 'skill', skill: 'hello' }, input: { name: 'you' } } as const;
    const ran = await new ControlClient(join(folder, 'nodes/n1')).run(request, () => undefined);
    process.kill(pid, 'SIGTERM');
    expect(ran).toMatchObject({ value: { outcome: { ok: true } } });
    await until('all processes have exited', () => processesWith(folder).length === 0);
  },
);

it('fails immediately and starts no node when NATS refuses the connection', async () => {
  const events: unknown[] = [];
  const started = await startNodeGroup({
    dataDir: join(dataDir, 'nowhere'),
    settings: { cluster: 'nowhere', nats: `nats://${await refusingHost()}`, threads: 1 },
    nodes: equalNodes(2),
    onEvent: (event) => events.push(event),
  });
  expect(started).toMatchObject({ ok: false, error: { code: 'NATS_FAILED' } });
  expect(events).toEqual([]);
});
