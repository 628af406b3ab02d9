/** A cluster of real nodes that is backed up under load, loses its NATS, and is restored or told to continue. */
import { randomBytes } from 'node:crypto';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { startNatsServer } from '../../../transport/index.ts';
import { counterModule } from '../../support/counter-module.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startTestNats } from '../../support/nats.ts';
import { startSuspended } from '../../support/nats-nodes.ts';
import { dataDir } from '../../support/skein-command.ts';
import { recordingLog } from '../../support/systems.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const TEST_MS = 240_000;
const KEYS = Array.from({ length: 30 }, (_, at) => `key-${at}`);
const SUCCEEDED = { code: 0 };

const hello = (name: string) =>
  ({ target: { kind: 'skill', skill: 'hello' }, input: { name }, idempotencyKey: name }) as const;
const ask = (node: SkeinNode, key: string, type: string, payload?: number, timeoutMs = 60_000) =>
  node.actors.ask({ skill: 'counter', key, type, payload, timeoutMs });
const countOf = async (node: SkeinNode, key: string): Promise<number> =>
  (valueIn(await ask(node, key, 'read')) as { count: number }).count;

async function readyz(node: SkeinNode): Promise<string> {
  const response = await fetch(new URL('/readyz', node.metricsUrl));
  return `${response.status} ${await response.text()}`;
}
const untilReady = (node: SkeinNode) =>
  until('the node is ready', async () => (await readyz(node)).startsWith('200'), 60_000);
const untilRefusing = (node: SkeinNode, what: RegExp) =>
  until('the node reports the loss', async () => what.test(await readyz(node)), 60_000);

/** Nodes in this process with their directories in one folder, which all end with the test. */
function machines() {
  const root = dataDir();
  const running = new Set<SkeinNode>();
  const at = (name: string): string => join(root.path, name);
  const stopAll = async (): Promise<void> => {
    await Promise.all([...running].map((node) => node.close()));
    running.clear();
  };
  onTestFinished(() => stopAll().finally(root.remove));
  const start = async (name: string, cluster: NodeOptions['cluster']): Promise<SkeinNode> => {
    const log = { level: 'silent', format: 'json' } as const;
    const options = { threads: 1, warmHosts: 0, log, metrics: { port: 0 } };
    const node = valueIn(await startNode({ ...options, dataDir: at(name), cluster }));
    running.add(node);
    if (!node.skills().some(({ manifest }) => manifest.name === 'counter'))
      valueIn(await node.register(counterModule()));
    return node;
  };
  return { at, start, stopAll };
}

async function newNats() {
  const server = await startTestNats();
  onTestFinished(server.close);
  return server;
}

withNats.it(
  'a cluster that is backed up under load and destroyed has every acknowledged write after a restore',
  async () => {
    const original = await newNats();
    const { at, start, stopAll } = machines();
    const joinSecretFile = at('join-secret');
    writeFileSync(joinSecretFile, randomBytes(32).toString('base64url'), { mode: 0o600 });
    const joining = { natsUrl: original.url, joinSecretFile };
    const [a, b] = await Promise.all([start('a', joining), start('b', joining)]);
    const waiting = { target: { kind: 'skill', skill: 'signal' }, input: { name: 'go' } } as const;
    const suspended = await startSuspended(b, waiting);
    const counts = new Map<string, number>();
    const outcomes = new Map<string, unknown>();
    let isLoaded = true;
    const load = Promise.all([
      ...KEYS.map(async (key, at) => {
        while (isLoaded)
          counts.set(key, valueIn(await ask(at % 2 ? a : b, key, 'add', 1)) as number);
      }),
      ...[a, b].map(async (node) => {
        for (let run = 0; isLoaded; run++)
          outcomes.set(`${node.id}-${run}`, await node.execute(hello(`${node.id}-${run}`)));
      }),
    ]);
    await until('all are busy', () => counts.size === KEYS.length && outcomes.size > 4, 90_000);
    const acknowledged = { counts: [...counts], outcomes: [...outcomes] };
    const backedUp = await skeinInProcess(['backup', at('backup')], at('a'));
    isLoaded = false;
    await load;
    expect(backedUp).toMatchObject(SUCCEEDED);
    await stopAll();
    await original.close();
    for (const name of ['a', 'b']) rmSync(at(name), { recursive: true });

    const { url } = await newNats();
    const restore = ['restore', at('backup'), '--nats', url, '--into', at('restored')];
    expect(await skeinInProcess(restore, at('unused'))).toMatchObject(SUCCEEDED);
    // This node has an empty disk, so it finds everything in NATS or not at all.
    const node = await start('empty', { natsUrl: url, joinSecretFile });
    await untilReady(node);
    for (const [key, count] of acknowledged.counts)
      expect(await countOf(node, key)).toBeGreaterThanOrEqual(count);
    for (const [name, outcome] of acknowledged.outcomes)
      expect(await node.execute(hello(name))).toEqual(outcome);
    valueIn(await node.runs.signal(suspended, 'go', { by: 'ada', value: 7 }));
    expect(valueIn(await node.runs.follow(suspended))).toMatchObject({ ok: true, value: 7 });

    const returned = await start('restored', {});
    await untilReady(returned);
    expect(returned.id).toBe(a.id);
    expect(await countOf(returned, 'key-0')).toBe(await countOf(node, 'key-0'));
  },
  TEST_MS,
);

withNats.it(
  'a node refuses a NATS that is empty or rolled back, until the data returns or the loss is accepted',
  { ...NIGHTLY, timeout: TEST_MS },
  async () => {
    const first = await newNats();
    const { at, start, stopAll } = machines();
    let server: Pick<typeof first, 'close'> = { close: async () => undefined };
    await first.close();
    /** Starts the server at the same address on another disk. */
    const useDisk = async (disk: string, copyOf?: string): Promise<void> => {
      await server.close();
      if (copyOf) cpSync(at(copyOf), at(disk), { recursive: true });
      const { program, port } = first;
      const parts = { ...realPorts, processes: realProcesses, log: recordingLog().log };
      server = valueIn(await startNatsServer({ ...parts, program, port, dataDir: at(disk) }));
    };
    const skein = (...args: string[]) => skeinInProcess(args, at('node'));
    try {
      await useDisk('older');
      let node = await start('node', { natsUrl: first.url });
      expect(valueIn(await ask(node, 'ada', 'add', 1))).toBe(1);
      await useDisk('current', 'older');
      await untilReady(node);
      expect(await skein('backup', at('good'))).toMatchObject(SUCCEEDED);
      expect(valueIn(await ask(node, 'ada', 'add', 1))).toBe(2);

      await useDisk('older');
      await untilRefusing(node, /^503 .*was rolled back from \d+ to \d+.*skein accept-loss/);
      const refusal = async () => (await ask(node, 'bob', 'read', undefined, 1_000)).error;
      await until(
        'calls fail at once',
        async () => (await refusal()).code === 'CLUSTER_UNAVAILABLE',
      );
      expect((await refusal()).message).toContain('was rolled back from');
      await useDisk('current');
      await untilReady(node);
      expect(await countOf(node, 'ada')).toBe(2);

      // The marks outlive the node, and its cached actors are no substitute for the cluster's.
      await stopAll();
      rmSync(at('node/actor-partitions.db'));
      await useDisk('empty');
      node = await start('node', {});
      await untilRefusing(node, /^503 .*is missing or empty/);
      expect((await refusal()).message).toContain('is missing or empty');
      expect(await node.execute(hello('Ada'))).toMatchObject({
        error: { code: 'CLUSTER_UNAVAILABLE', message: expect.stringContaining('is missing') },
      });
      await until('the loss is recorded', async () =>
        /--yes.*missing or empty/s.test((await skein('accept-loss')).stderr),
      );
      expect((await skein('backup', at('backup'))).stderr).toContain('the cluster has lost data');
      const replaced = await skein('restore', at('good'), '--nats', first.url, '--replace');
      expect(replaced.stderr).toContain('its nodes are running');
      expect((await skein('accept-loss', '--yes')).stdout).toContain('Accepted the loss');
      await untilReady(node);
      expect(await countOf(node, 'ada')).toBe(0);
      expect(await node.execute(hello('Ada'))).toMatchObject({ ok: true });
    } finally {
      await stopAll();
      await server.close();
    }
  },
);
