/**
 * Each validation check passes on a real node, and is the only one to fail when its subject is
 * broken.
 */

import {
  chmod,
  cp,
  open as openFile,
  readdir,
  readFile,
  rm,
  stat,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { failure } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { loadChecks } from '../../../features/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { ValidationContext, ValidationReport } from '../../../ops/validate/check.ts';
import { validate } from '../../../ops/validate/index.ts';
import type { NodeStatus, SkeinNode } from '../../../runtime/index.ts';
import { openSqliteState } from '../../../store/index.ts';
import { dialNats } from '../../../transport/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { startTestNats } from '../../support/nats.ts';
import { recordingLog } from '../../support/systems.ts';
import { until } from '../../support/until.ts';
import { beginNode, tempFolder, use } from '../../support/used-data-dir.ts';
import { withNats } from '../../support/with-nats.ts';

const featureChecks = await loadChecks();
const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

const runChecks = (
  dataDir: string,
  overrides: Partial<ValidationContext> = {},
): Promise<readonly ValidationReport[]> => {
  const status = async (): Promise<undefined> => undefined;
  const defaults = {
    policyFile: undefined,
    clusterFile: undefined,
    version: '0.1.0',
    deadLettersMax: 100,
    status,
    ports: realPorts,
  };
  return validate({ dataDir, featureChecks, ...defaults, ...overrides });
};
const idsOf = (reports: readonly ValidationReport[], result: string): readonly string[] =>
  reports.filter((report) => report.result === result).map(({ id }) => id);

withNats.describe('the validation checks of a data directory', () => {
  let used = '';
  let removeUsed = async (): Promise<void> => undefined;
  beforeAll(async () => {
    const { path, remove } = await tempFolder();
    [used, removeUsed] = [path, remove];
    const node = await beginNode(path);
    await use(node, path);
    await node.close();
  });
  afterAll(() => removeUsed());

  async function copy(): Promise<string> {
    const { path, remove } = await tempFolder();
    open.push(remove);
    await cp(used, path, { recursive: true, preserveTimestamps: true });
    return path;
  }

  async function stateOf(folder: string): Promise<readonly string[]> {
    const entries = await readdir(folder, { recursive: true, withFileTypes: true });
    const files = entries.filter((entry) => entry.isFile());
    const facts = files.map(async ({ parentPath, name }) => {
      const path = join(parentPath, name);
      const { mtimeMs, mode } = await stat(path);
      return `${path} ${mtimeMs} ${mode} ${(await readFile(path)).toString('base64')}`;
    });
    return (await Promise.all(facts)).sort();
  }

  it('pass on the data of a stopped node, and change nothing', async () => {
    const data = await copy();
    const policy = join(data, 'policy.yaml');
    await writeFile(policy, 'name: house\nskills:\n  - hello\n');
    const before = await stateOf(data);
    const reports = await runChecks(data, { policyFile: policy });
    expect(idsOf(reports, 'fail')).toEqual([]);
    expect(idsOf(reports, 'pass')).toEqual([
      'data-directory',
      'journal',
      'key-value',
      'skills',
      'node-key',
      'member-keys',
      'nats-config',
      'policy',
    ]);
    expect(await stateOf(data)).toEqual(before);
  });

  it('read the actor state of a standalone node, and detect damage in it', async () => {
    const data = await copy();
    const file = join(data, 'state.db');
    const state = valueIn(await openSqliteState({ file, timers: realPorts.timers }));
    valueIn(await state.put('act.counter.a', { count: 4_711 }));
    await state.close();
    expect(idsOf(await runChecks(data), 'pass')).toContain('actors');
    await flip(file, '4711');
    expect(idsOf(await runChecks(data), 'fail')).toEqual(['actors']);
  });

  /**
   * Corrupts every occurrence, because database pages also hold stale copies that are never read.
   */
  const flip = async (file: string, text: string | Buffer): Promise<void> => {
    const bytes = await readFile(file);
    expect(bytes.indexOf(text)).toBeGreaterThan(0);
    const handle = await openFile(file, 'r+');
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
      await handle.write(Buffer.from([(bytes[at] ?? 0) ^ 1]), 0, 1, at);
    await handle.close();
  };

  it.each<[string, (data: string) => Promise<void>]>([
    ['data-directory', (data) => rm(data, { recursive: true })],
    // Every pack of events starts with the magic number of Zstandard.
    ['journal', (data) => flip(join(data, 'journal.db'), Buffer.from('28b52ffd', 'hex'))],
    ['journal', (data) => rm(join(data, 'journal.db'))],
    ['journal', (data) => rm(join(data, 'journal.db-head'))],
    ['key-value', (data) => truncate(join(data, 'kv.db'), 5_000)],
    ['skills', (data) => flip(join(data, 'skills/own@1.0.0.json'), '=> 1')],
    [
      'terms',
      (data) =>
        writeFile(
          join(data, 'last-start.json'),
          JSON.stringify({ terms: join(data, 'none.yaml') }),
        ),
    ],
    ['peers', (data) => writeFile(join(data, 'peers.yaml'), 'name: keyless')],
    ['cohorts', (data) => writeFile(join(data, 'cohorts.yaml'), 'cohorts: []')],
    ['lineage', (data) => writeFile(join(data, 'skills/a.lineage'), '[{')],
    ['signers', (data) => writeFile(join(data, 'trusted-signers.yaml'), 'signers: [{ name: x }]')],
    ['node-key', (data) => chmod(join(data, 'node.key'), 0o644)],
    ['node-key', (data) => truncate(join(data, 'node.key'), 20)],
    ['member-keys', (data) => writeFile(join(data, 'member-keys'), 'somebody')],
    ['nats-config', (data) => writeFile(join(data, 'nats/nats-server.conf'), 'port: {')],
    ['policy', (data) => writeFile(join(data, 'policy.yaml'), 'skilz: []')],
    ['cluster-file', (data) => writeFile(join(data, 'cluster.yaml'), 'cluster: shop\ngroups: 3')],
  ])('only %s fails when its subject is broken', async (id, corrupt) => {
    const data = await copy();
    const policyFile = join(data, 'policy.yaml');
    await writeFile(policyFile, 'name: house\nskills:\n  - hello\n');
    await corrupt(data);
    const clusterFile = join(data, 'cluster.yaml');
    if (id !== 'cluster-file' && id !== 'data-directory')
      await writeFile(clusterFile, 'cluster: shop\ngroups: [{ name: front, count: 2 }]');
    const overrides = id === 'data-directory' ? {} : { policyFile, clusterFile };
    const reports = await runChecks(data, overrides);
    expect(idsOf(reports, 'fail')).toEqual([id]);
    const failed = reports.find(({ result }) => result === 'fail');
    expect(failed?.advice).toMatch(/\.$/);
  });

  it('journal and key-value fail while an unreachable process has them locked', async () => {
    const data = await copy();
    const node = valueIn(await startNode({ dataDir: data, threads: 1, warmHosts: 0 }));
    open.push(node.close);
    expect(idsOf(await runChecks(data), 'fail')).toEqual(['journal', 'key-value']);
  });
});

withNats.describe('the validation checks of a running node', () => {
  let node: SkeinNode;
  let data = '';
  let server: Awaited<ReturnType<typeof startTestNats>>;
  const close: (() => Promise<unknown>)[] = [];
  beforeAll(async () => {
    const { path, remove } = await tempFolder();
    data = path;
    server = await startTestNats();
    const cluster = { name: 'used', natsUrl: server.url };
    node = valueIn(await startNode({ dataDir: path, threads: 2, warmHosts: 1, cluster }));
    close.push(remove, server.close, node.close);
  });
  afterAll(async () => {
    for (const each of close.reverse()) await each();
  });
  const status = (): Promise<NodeStatus> => node.status();
  const statusWith = (change: (status: NodeStatus) => Partial<NodeStatus>) => async () => {
    const now = await node.status();
    return { ...now, ...change(now) };
  };

  it('pass on a healthy node', async () => {
    const reports = await runChecks(data, { status });
    expect(idsOf(reports, 'fail')).toEqual([]);
    const running = [
      'node',
      'threads',
      'sandboxes',
      'nats',
      'members',
      'partitions',
      'refused-packets',
    ];
    expect(idsOf(reports, 'pass')).toEqual(expect.arrayContaining([...running, 'dead-letters']));
    expect(idsOf(reports, 'skip')).toEqual(expect.arrayContaining(['journal', 'key-value']));
  });

  it.each<[string, (status: NodeStatus) => Partial<NodeStatus>]>([
    ['threads', ({ sandboxes }) => ({ sandboxes: sandboxes.slice(1) })],
    [
      'partitions',
      ({ partitions }) => ({ partitions: partitions && { ...partitions, unowned: [7] } }),
    ],
    ['dead-letters', () => ({ deadLetters: 101 })],
    [
      'members',
      ({ cluster }) => ({
        cluster: cluster && {
          ...cluster,
          members: cluster.members.map((member) => ({ ...member, status: 'suspect' as const })),
        },
      }),
    ],
  ])('only %s fails when the status shows its problem', async (id, change) => {
    expect(idsOf(await runChecks(data, { status: statusWith(change) }), 'fail')).toEqual([id]);
  });

  it('only actors fails when the node cannot read an actor partition', async () => {
    const unreachable = { actor: 'skein://cart', tries: 3, reason: 'no owner' };
    const probeActors = async () => failure('VIRTUAL_UNREACHABLE', unreachable);
    expect(idsOf(await runChecks(data, { status, probeActors }), 'fail')).toEqual(['actors']);
  });

  it('only sandboxes fails when no host is warm within five seconds', async () => {
    const cold = statusWith(({ sandboxes }) => ({
      sandboxes: sandboxes.map((s) => ({ ...s, warm: 0 })),
    }));
    let nowMs = 0;
    const clock = { ...realPorts.clock, monotonicMs: () => nowMs };
    const timers = {
      ...realPorts.timers,
      after: (delayMs: number, fire: () => void) => {
        nowMs += delayMs;
        return realPorts.timers.after(0, fire);
      },
    };
    const ports = { ...realPorts, clock, timers };
    expect(idsOf(await runChecks(data, { status: cold, ports }), 'fail')).toEqual(['sandboxes']);
  });

  it("only refused-packets fails when a non-member publishes on the node's subjects", async () => {
    const { log } = recordingLog();
    const nats = valueIn(await dialNats({ url: server.url, name: 'stranger', log }));
    nats.connection.publish(`skein.used.thread.${node.id}.main`, 'x'.repeat(200));
    await nats.connection.flush();
    await until('the packet is rejected', async () => {
      const { cluster } = await node.status();
      return Object.keys(cluster?.refused ?? {}).length > 0;
    });
    await nats.close();
    expect(idsOf(await runChecks(data, { status }), 'fail')).toEqual(['refused-packets']);
  });

  it('nats fails when the connection is lost', async () => {
    await server.close();
    await until(
      'the node is disconnected',
      async () => !(await node.status()).cluster?.isConnected,
    );
    expect(idsOf(await runChecks(data, { status }), 'fail')).toContain('nats');
  });
});
