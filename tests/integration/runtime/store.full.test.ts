/** Nodes with a store of the operator's: what is large lives there, and they work without it. */

import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { startHttpServer } from '../../../api/http/index.ts';
import { startControlServer } from '../../../api/index.ts';
import type { Plan } from '../../../contracts/index.ts';
import { writeLastStart } from '../../../runtime/data-directory/last-start.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { realNode } from '../../../runtime/node-ports.ts';
import { encodePackage } from '../../../skills/index.ts';
import { startNode } from '../../../start.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { signedPackage, signerKey, signerLine, signersFile } from '../../support/packages.ts';
import { dataDir, skein, startSkeinUp } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const folder = dataDir();
const nodes: SkeinNode[] = [];
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.close()));
  folder.remove();
});

/** `isLater`: an hour has passed. */
async function start(options: NodeOptions, isLater = false): Promise<SkeinNode> {
  const { wallMs, monotonicMs } = realNode.clock;
  const clock = { monotonicMs, wallMs: () => wallMs() + (isLater ? 3_600_000 : 0) };
  const log = { level: 'silent', format: 'json' } as const;
  nodes.push(valueIn(await startNode({ threads: 1, log, ...options }, { ...realNode, clock })));
  return nodes.at(-1) as SkeinNode;
}

const filesIn = (store: string, part: string): readonly string[] =>
  readdirSync(store, { recursive: true, withFileTypes: true })
    .filter((each) => each.isFile() && each.parentPath.includes(part) && !each.name.includes('.'))
    .map((each) => join(each.parentPath, each.name));

const TEXT = 'canary '.repeat(20_000);
const PLAN = {
  plan: 'large',
  steps: [
    { id: 'copy', skill: 'json_transform', input: { value: '${input.text}', ops: [] } },
    { id: 'wait', skill: 'signal', needs: ['copy'], input: { name: 'go' } },
  ],
  output: '${steps.copy}',
} as unknown as Plan;

it('what runs that are over had is read from the store, and comes back for those that go on', async () => {
  const [data, store] = [join(folder.path, 'one'), join(folder.path, 'store')];
  mkdirSync(store);
  const options = { dataDir: data, store, metrics: { port: 0 } };
  let node = await start(options);
  const waits = (id: string) =>
    until('it waits', async () => {
      const waiting = valueIn(await node.query({ kind: 'runs', state: 'waiting', limit: 9 }));
      return waiting.some(({ runId }) => runId === id);
    });
  const begin = async (text: string): Promise<string> => {
    const { promise, resolve } = Promise.withResolvers<string>();
    const request = { target: { kind: 'plan', plan: PLAN }, input: { text } } as const;
    void node.execute(request, (event) => event.type === 'run.started' && resolve(event.runId));
    await waits(await promise);
    return promise;
  };
  const finish = async (id: string) => {
    valueIn(await node.runs.signal(id, 'go', { by: 'ada' }));
    return JSON.stringify(valueIn(await node.runs.follow(id)));
  };
  const [good, bad] = [await begin(`good ${TEXT}`), await begin(`bad ${TEXT}`)];
  expect(await finish(good)).toContain(`good ${TEXT}`);
  valueIn(await node.runs.cancel(bad, 'ada'));
  await node.runs.follow(bad);
  await node.close();

  // With a round that has found it away, one is over that has moved all.
  node = await start(options, true);
  await until('input and output of both move', () => filesIn(store, 'values').length >= 4);
  renameSync(store, `${store}-away`);
  const degraded = async () => (await node.status()).readiness.degraded;
  await until('it is degraded', degraded);
  const ready = await fetch(new URL('/readyz', node.metricsUrl));
  expect([ready.status, await ready.text()]).toEqual([200, expect.stringMatching(/^degraded: /)]);
  expect(await (await fetch(`${node.metricsUrl}`)).text()).toMatch(/^skein_degraded(\{.*\})? 1$/m);
  renameSync(`${store}-away`, store);
  await until('it is no more', async () => !(await degraded()));
  for (const file of filesIn(store, 'values'))
    expect(readFileSync(file).includes('canary')).toBe(false);

  renameSync(store, `${store}-away`);
  expect(codeIn(await node.runs.follow(good))).toBe('STORE_UNAVAILABLE');
  expect(codeIn(await node.runs.retry(bad, { by: 'ada' }))).toBe('STORE_UNAVAILABLE');
  const control = valueIn(await startControlServer(node, data));
  expect((await skein(['runs', 'follow', good], data)).stderr).toContain('STORE_UNAVAILABLE');
  expect((await skein(['failures'], data)).stdout).toMatch(/^1 run failed.*no more can be read/s);
  await control.close();
  expect(await finish(await begin(`new ${TEXT}`))).toContain(`new ${TEXT}`);
  renameSync(`${store}-away`, store);
  valueIn(await node.runs.retry(bad, { by: 'ada' }));
  const fork = valueIn(await node.runs.fork(good, { by: 'ada', from: 'wait', mayRepeat: true }));
  await Promise.all([bad, fork.runId].map(waits));
  await node.close();

  valueIn(writeLastStart(data, { store }));
  expect((await skein(['runs', 'show', good, '--json'], data)).stdout).toContain(`good ${TEXT}`);
  node = await start({ dataDir: data });
  expect(await finish(bad)).toContain(`bad ${TEXT}`);
  expect(await finish(fork.runId)).toContain(`good ${TEXT}`);
}, 240_000);

withNats.it(
  'a package goes from node to node by the store, once that has it as it was',
  async () => {
    const [store, signers] = [join(folder.path, 'packages'), join(folder.path, 'signers.yaml')];
    const key = signerKey(1);
    writeFileSync(signers, signersFile(signerLine('ann', key)));
    const both = { store, signersFile: signers };
    const a = await start({ ...both, dataDir: join(folder.path, 'a'), cluster: { name: 'store' } });
    await until('it follows', () => a.registry().isFollowing);
    const source = 'export default () => "canary";';
    const text = Buffer.from(encodePackage(signedPackage(key, 'says', '1.0.0', source))).toString();
    expect(codeIn(await a.publish(text))).toBe('STORE_UNAVAILABLE');
    mkdirSync(store);
    valueIn(await a.publish(text));
    const [file = ''] = filesIn(store, 'packages/packages');
    expect(readFileSync(file).includes('says')).toBe(false);
    writeFileSync(file, text);

    const cluster = { join: valueIn(a.invite('b')) };
    const b = await start({ ...both, dataDir: join(folder.path, 'b'), cluster });
    const entry = () => b.registry().entries.find(({ name }) => name === 'says');
    await until('it is refused', () => entry()?.refused?.includes('has been changed'));
    valueIn(await a.publish(text));
    await until('it is taken', () => entry()?.refused === null);
  },
  240_000,
);

withNats.it(
  'a group without its store is ready, and says everywhere that it is degraded',
  async () => {
    const data = join(folder.path, 'group');
    const host = await refusingHost();
    const store = `ipfs+http://ada:hunter2@${host}/skein`;
    const more = ['--nodes', '1', '--threads', '1', '--store', store];
    const { up, ended } = await startSkeinUp(data, more);
    const said = async (...args: string[]) => (await skein(args, data)).stdout.replace(/\s+/g, ' ');
    const words = `degraded: the store ipfs+http://${host}/skein is away`;
    await until('status says it', async () => (await said('status')).includes(words));
    expect(await said('status')).toContain('1 of 1 nodes ready');
    expect(await said('doctor')).toContain(words);
    expect(await said('alerts')).toContain(words);
    expect(await said('run', 'hello', '--input', '{"name":"Ada"}')).toContain('Hello, Ada');
    const door = valueIn(
      await startHttpServer({
        dataDir: data,
        keys: { callerOf: () => undefined },
        host: '127.0.0.1',
        port: 0,
        ports: realNode,
        version: '1',
      }),
    );
    const health = async () => (await fetch(`${door.url}/v1/health`)).text();
    await until('the door says it', async () =>
      /"ready":true,"degraded":true/.test(await health()),
    );
    await door.close();
    up.kill('SIGINT');
    expect(JSON.stringify(await ended)).not.toContain('hunter2');
  },
  240_000,
);

it('an address that is none is not repeated: it may have a password', async () => {
  const { stderr } = await skein(['up', '--store', 'nats:/ada:hunter2@host/a'], folder.path);
  expect(stderr).toMatch(/--store.*a folder/s);
  expect(stderr).not.toContain('hunter2');
});
