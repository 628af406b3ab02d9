/**
 * Injects every fault into a group of three real nodes. Its symptom must be absent before, visible
 * to another process, and gone afterwards.
 */
import type { ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { liveNodes } from '../../api/experiments/index.ts';
import { ControlClient } from '../../api/index.ts';
import { type NodeId, valueIn } from '../../contracts/index.ts';
import { pidIn } from '../../host/index.ts';
import { type LiveCluster, liveFaults, stateOf } from '../support/live-faults.ts';
import {
  dataDir,
  finished,
  skein,
  startSkein,
  startSkeinGroup,
  startSkeinUp,
  type Up,
} from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
const service = createServer((_request, response) => void response.end('{"ok":true}'));
const cluster: LiveCluster = {
  nodes: [],
  first: new ControlClient(join(data.path, 'nodes', 'n1')),
  natsPid: () => pidIn(join(data.path, 'nats', 'nats-server.pid')),
  service,
};
const { names, expectSymptom, worldOf, asked, isSilent, run } = liveFaults(cluster);
const abort = new AbortController();
let group: Up;

withNats.describe('on a group of three nodes', { timeout: 240_000 }, () => {
  beforeAll(async () => {
    service.listen(0, '127.0.0.1');
    group = await startSkeinGroup(data.path);
    cluster.nodes = valueIn(await liveNodes(data.path, abort.signal)).nodes;
  }, 180_000);
  afterAll(async () => {
    abort.abort();
    service.close();
    group.up.kill('SIGINT');
    await group.ended;
    data.remove();
  });

  it.each(names)('%s causes its symptom and is reverted', expectSymptom);

  it('passes paused-nodes with no failed run, because the other nodes take the work', async () => {
    await until('the group is healthy', isHealthy, 60_000);
    const args = ['chaos', 'run', 'paused-nodes', '--yes', '--seed', '7', '--for', '7s', '--json'];
    expect(JSON.parse((await skein(args, data.path)).stdout)).toMatchObject({
      verdict: 'passed',
      reasons: [],
      runs: { during: { failed: 0 } },
    });
  });

  it("shows a fault in the node's status and in the trace of an affected run", async () => {
    const world = worldOf('status');
    world.disk('n-1' as NodeId).faults.stallMs = 100;
    await world.sync();
    const { correlationId } = await run('hello', { name: 'you' });
    expect((await skein(['status'], data.path)).stdout).toContain(
      'n1: faults are injected into its disk',
    );
    const traced = await until('the trace is complete', async () => {
      const { stdout } = await skein(['trace', correlationId], data.path);
      return stdout.includes('Faults were being injected') && stdout;
    });
    expect(traced.replaceAll('\n', ' ')).toContain(
      'Faults were being injected at the time: n1: its disk',
    );
    await world.end();
    // Nodes report to their supervisor every 250 ms.
    await until('the status shows no faults', async () => {
      const { stdout } = await skein(['status'], data.path);
      return stdout.includes('3 of 3 nodes ready') && !stdout.includes('faults');
    });
  });

  const isHealthy = async (): Promise<boolean> => {
    const states = cluster.nodes.map((node) => stateOf(node.pid()));
    const answers = await Promise.all([asked(2_000), run('hello', { name: 'you' })]);
    return !states.includes('T') && answers[0].answer === 'answered' && answers[1].ok;
  };
  const startExperiment = async (plan: string): Promise<ChildProcess> => {
    const file = join(data.path, 'plan.yaml');
    writeFileSync(file, `version: 1\ntitle: t\nfaults:\n${plan}\n`);
    return startSkein(
      ['chaos', 'run', file, '--yes', '--for', '10m', '--input', '{"name":"x"}'],
      data.path,
    );
  };

  it('reverts the faults when the command that injected them is killed', async () => {
    const driver = await startExperiment(
      '  - { fault: pause-node, target: { names: [n-3] }, forMs: 600000 }\n  - { fault: isolate, target: { names: [n-1] }, forMs: 600000 }',
    );
    await until('a node is paused', () => stateOf(cluster.nodes[2]?.pid()) === 'T', 60_000);
    await until('another node is isolated', isSilent);
    driver.kill('SIGKILL');
    await until('the group is healthy', isHealthy, 60_000);
  });

  it('`chaos stop` reverts all faults and blocks new ones until --unblock', async () => {
    const driver = await startExperiment(
      '  - { fault: isolate, target: { names: [n-1] }, forMs: 600000 }',
    );
    const ended = finished(driver);
    await until('a node is isolated', isSilent, 60_000);
    const stopped = await skein(['chaos', 'stop'], data.path);
    expect(stopped).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('has no active faults'),
    });
    await until('the group is healthy', isHealthy, 60_000);
    const { code, stdout } = await ended;
    expect([code, stdout]).toEqual([1, expect.stringContaining('stopped all experiments')]);
    const [refused] = cluster.nodes;
    const request = {
      by: 'a test',
      faults: { links: [], services: [], clock: { skewMs: 0, rate: 1 } },
    };
    const faults = {
      ...request.faults,
      disk: { isFull: false, stallMs: 0 },
      filledMiB: 0,
      isStateCut: false,
      hung: [],
    };
    expect(await refused?.inject({ ...request, faults })).toMatchObject({
      error: { code: 'FAULTS_BARRED' },
    });
    await skein(['chaos', 'stop', '--unblock'], data.path);
    expect(await refused?.inject({ ...request, faults })).toMatchObject({ ok: true });
  });
});

it('fails paused-nodes on a single node, which refuses runs while it is paused', async () => {
  const alone = dataDir();
  onTestFinished(alone.remove);
  const { up, ended } = await startSkeinUp(alone.path, ['--threads', '1']);
  const args = ['chaos', 'run', 'paused-nodes', '--yes', '--seed', '7', '--for', '5s', '--json'];
  const { code, stdout } = await skein(args, alone.path);
  up.kill('SIGINT');
  await ended;
  expect(JSON.parse(stdout)).toMatchObject({
    verdict: 'failed',
    reasons: [expect.stringMatching(/runs? failed .*NODE_UNRESPONSIVE/)],
  });
  expect(code).toBe(1);
}, 240_000);
