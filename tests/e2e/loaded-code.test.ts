import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { bundledSources } from '../../dev/bundle.js';
import { dataDir, finished, root, skein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(data.remove);

const CLUSTER_CODE = [
  /^node_modules\/@nats-io\//,
  /^transport\/(direct|nats|sessions)\//,
  /^store\/(budget|jetstream|log|loss|node-log|objects|rotation)\//,
  /^store\/state\/jetstream-/,
  /^cluster\/(data-key|join|membership|partitions)\//,
  /^cluster\/virtual-actors\/placement\/cluster-/,
  /^(runs|runtime)\/cluster\//,
];
/** These files are in the cluster's folders, but a standalone node uses them too. */
const SHARED_CODE = [
  'cluster/join/cluster-file.ts',
  'cluster/partitions/partition-keys.ts',
  'runtime/cluster/node-names.ts',
  'runtime/cluster/node-virtual.ts',
  'runtime/cluster/open-node-log.ts',
  'runtime/cluster/witness-actor.ts',
  'transport/sessions/peer-sessions-options.ts',
];

/** The bundler writes the path of each source in a comment before its code. */
const sourcesIn = (files: readonly string[]): string[] =>
  files.flatMap((file) => readFileSync(file, 'utf8').match(/(?<=^\/\/ )\S+$/gm) ?? []);

const clusterCodeIn = (sources: readonly string[]): string[] =>
  [...new Set(sources)].filter(
    (source) => CLUSTER_CODE.some((each) => each.test(source)) && !SHARED_CODE.includes(source),
  );

/** Starts Node with a preload script that records the modules of all its threads. */
function startRecorded(name: string, args: readonly string[]) {
  const LOADS_FILE = join(data.path, `${name}.loads`);
  const preload = ['--require', join(root, 'tests/support/record-loads.ts')];
  const child = spawn(process.execPath, [...preload, ...args], {
    env: { ...process.env, LOADS_FILE },
  });
  const loadedSources = (): string[] => {
    const urls = new Set(readFileSync(LOADS_FILE, 'utf8').match(/^file:.*$/gm));
    return sourcesIn([...urls].map((url) => fileURLToPath(url)));
  };
  return { child, ended: finished(child), loadedSources };
}

describe('a standalone node loads no cluster code', () => {
  it('under skein up, while it runs a skill, answers queries and stops', async () => {
    const folder = join(data.path, 'up');
    const args = [join(root, 'bin/skein.js'), '--data', folder, 'up', '--threads', '1'];
    const { child, ended, loadedSources } = startRecorded('up', args);
    using up = child;
    await until('the node is ready', async () => (await skein(['status'], folder)).code === 0);
    for (const command of [['run', 'hello', '--input', '{"name":"Ada"}'], ['runs']])
      expect(await skein(command, folder)).toMatchObject({ code: 0 });
    up.kill('SIGINT');
    await ended;
    const sources = loadedSources();
    expect(sources).toContain('runtime/start-node.ts');
    expect(sources).toContain('supervisor/thread-main.ts');
    expect(clusterCodeIn(sources)).toEqual([]);
  }, 60_000);

  it('under skein run, which starts a temporary one', async () => {
    const command = ['--data', join(data.path, 'run'), 'run', 'hello', '--input', '{"name":"Ada"}'];
    const args = [join(root, 'bin/skein.js'), ...command];
    const { child, ended, loadedSources } = startRecorded('run', args);
    using _command = child;
    expect(await ended).toMatchObject({ code: 0 });
    expect(clusterCodeIn(loadedSources())).toEqual([]);
  }, 60_000);

  it('under startNode, while it hosts a virtual actor', async () => {
    const program = `
      const { defineVirtualActor, startNode } = require(process.argv[1]);
      startNode({ dataDir: process.argv[2], threads: 1 }).then(async ({ value: node }) => {
        const counter = defineVirtualActor({
          kind: 'counter',
          initial: () => ({ count: 0 }),
          receive: { add: (state) => ++state.count },
        });
        await node.virtual.register(counter);
        console.log(JSON.stringify(await node.virtual.get(counter, 'a').ask('add')));
        await node.close();
      });`;
    const entry = join(await bundledSources(), 'index.js');
    const args = ['--eval', program, entry, join(data.path, 'library')];
    const { child, ended, loadedSources } = startRecorded('library', args);
    using _node = child;
    expect(await ended).toMatchObject({ code: 0, stdout: expect.stringContaining('"value":1') });
    expect(clusterCodeIn(loadedSources())).toEqual([]);
  }, 60_000);

  it('although the bundle contains every kind of it', async () => {
    const chunks = join(await bundledSources(), 'chunks');
    const found = clusterCodeIn(sourcesIn(readdirSync(chunks).map((name) => join(chunks, name))));
    expect(CLUSTER_CODE.filter((kind) => !found.some((source) => kind.test(source)))).toEqual([]);
  });
});
