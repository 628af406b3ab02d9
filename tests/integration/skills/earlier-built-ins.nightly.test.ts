/**
 * Data that refers to the built-in skills of an earlier release, on a node that requires signatures.
 * dev/data-fixtures/built-ins.ts wrote the fixtures.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type RunId, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { Replay } from '../../../runs/history/replay.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { startSandbox } from '../../../sandbox/index.ts';
import { KEEP_DAYS, unzip } from '../../support/data-fixtures.ts';
import { until } from '../../support/until.ts';

const FIXTURES = join(import.meta.dirname, '../../fixtures/built-ins');
const KEEP_MS = KEEP_DAYS * 86_400_000;
const by = 'test';

async function upgrade(fixture: string): Promise<{ node: SkeinNode; runId: RunId }> {
  const node = valueIn(
    await startNode({
      dataDir: join(unzip(join(FIXTURES, fixture)), 'data'),
      threads: 1,
      requireSigned: true,
      keep: { succeededMs: KEEP_MS, failedMs: KEEP_MS },
      log: { level: 'silent', format: 'plain' },
    }),
  );
  onTestFinished(() => node.close());
  const runs = valueIn(await node.query({ kind: 'runs', limit: 10 }));
  expect(runs).toMatchObject([{ state: 'waiting' }]);
  return { node, runId: runs[0]?.runId as RunId };
}

async function finish(node: SkeinNode, runId: RunId): Promise<void> {
  valueIn(await node.runs.signal(runId, 'go', { by, value: 'Grace' }));
  await expectGreeting(node, runId);
}

async function expectGreeting(node: SkeinNode, runId: RunId): Promise<void> {
  const outcome = valueIn(await node.runs.follow(runId));
  expect(outcome.ok ? outcome.value : outcome.error.code).toBe('Hello, Grace!');
}

const helloOf = (node: SkeinNode) => node.registry().entries.find(({ name }) => name === 'hello');
const recordingOf = async (node: SkeinNode, run: RunId) =>
  valueIn(await node.query({ kind: 'recording', run }));

/** Returns the hash of the package that the run's last `hello` call executed. */
async function helloHashOf(node: SkeinNode, run: RunId): Promise<string | undefined> {
  const { calls, skills } = await recordingOf(node, run);
  const used = calls.map(({ skill }) => skills[skill]);
  return used.findLast((skill) => skill?.manifest.name === 'hello')?.contentHash;
}

/** The hash of the `hello` that each release shipped. */
const HELLO_HASHES = {
  '7ea7b46b.zip': 'c2cfd88d561669474a3be5e85e3a2230fbfedc786786ddd97b5a489f912bf036',
  '60d2dff7.zip': 'ee71864a34f4b240f8855a838dca86a34f3b80da98a863dd4158bcf9609c6017',
  '454d930a.zip': 'ee71864a34f4b240f8855a838dca86a34f3b80da98a863dd4158bcf9609c6017',
};

describe.each(readdirSync(FIXTURES))('after an upgrade from %s', (fixture) => {
  it('a suspended run resumes with its own built-in skills, and replays', async () => {
    const { node, runId } = await upgrade(fixture);
    await finish(node, runId);
    expect(await helloHashOf(node, runId)).toBe(HELLO_HASHES[fixture]);

    const recording = await recordingOf(node, runId);
    const sandbox = valueIn(
      await startSandbox({ ports: realPorts, processes: realProcesses, warmHosts: 0 }),
    );
    const replay = new Replay(recording, sandbox);
    onTestFinished(async () => {
      replay.close();
      await sandbox.close();
    });
    const verdicts: string[] = [];
    for (const call of recording.calls) verdicts.push((await replay.repeat(call)).verdict);
    expect(verdicts).toEqual(['same', 'same', 'same']);
  });

  it('the run can be cancelled and retried', async () => {
    const { node, runId } = await upgrade(fixture);
    valueIn(await node.runs.cancel(runId, by));
    expect(valueIn(await node.runs.follow(runId)).ok).toBe(false);
    valueIn(await node.runs.retry(runId, { by }));
    await until('the run is suspended again', async () => {
      const report = valueIn(await node.query({ kind: 'run', run: runId }));
      return report.run.state === 'waiting';
    });
    await finish(node, runId);
  });

  it('a fork uses the stored built-in skills, or the current ones on request', async () => {
    const { node, runId } = await upgrade(fixture);
    await finish(node, runId);
    const hashAfterFork = async (skills: boolean) => {
      const fork = valueIn(await node.runs.fork(runId, { by, from: 'greet', skills }));
      await expectGreeting(node, fork.runId);
      return helloHashOf(node, fork.runId);
    };
    expect(await hashAfterFork(false)).toBe(await helloHashOf(node, runId));
    expect(await hashAfterFork(true)).toBe(helloOf(node)?.contentHash);
  });

  it('a promoted built-in skill resolves to its current content', async () => {
    const { node } = await upgrade(fixture);
    const target = { kind: 'skill', skill: 'hello' } as const;
    const outcome = await node.execute({ target, input: { name: 'Ada' } });
    expect(outcome.ok ? outcome.value : outcome.error.code).toEqual({ greeting: 'Hello, Ada!' });
    expect(helloOf(node)).toMatchObject({ origin: 'built-in', isPromoted: true, refused: null });
  });
});
