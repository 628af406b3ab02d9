/**
 * Nodes keep large values and packages in the operator's blob store, and keep working while it is
 * unavailable.
 */

import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { startHttpServer } from '../../../api/http/index.ts';
import { startControlServer } from '../../../api/index.ts';
import type { Plan } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { writeLastStart } from '../../../runtime/data-directory/last-start.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { realNode } from '../../../runtime/node-ports.ts';
import { encodePackage } from '../../../skills/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { signedPackage, signerKey, signerLine, signersFile } from '../../support/packages.ts';
import { dataDir, skein, startSkeinUp } from '../../support/skein-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const folder = dataDir();
const nodes: SkeinNode[] = [];
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.close()));
  folder.remove();
});

/** With `isLater`, the node's clock is one hour ahead. */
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

it('moves the values of finished runs to the store, and restores them for a retry or a fork', {
  ...NIGHTLY,
  timeout: 240_000,
}, async () => {
  const [data, store] = [join(folder.path, 'one'), join(folder.path, 'store')];
  mkdirSync(store);
  const options = { dataDir: data, store, metrics: { port: 0 } };
  let node = await start(options);
  const waits = (id: string) =>
    until('the run is waiting', async () => {
      const waiting = valueIn(await node.query({ kind: 'runs', state: 'waiting', limit: 9 }));
      return waiting.some(({ runId }) => runId === id);
    });
  const startRun = async (text: string): Promise<string> => {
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
  const [good, bad] = [await startRun(`good ${TEXT}`), await startRun(`bad ${TEXT}`)];
  expect(await finish(good)).toContain(`good ${TEXT}`);
  valueIn(await node.runs.cancel(bad, 'ada'));
  await node.runs.follow(bad);
  const [copy, wait] = PLAN.steps;
  const late = { ...PLAN, steps: [copy, { ...wait, input: { name: 'go', within: '1ms' } }] };
  const input = { text: `late ${TEXT}` };
  expect(codeIn(await node.execute({ target: { kind: 'plan', plan: late }, input }))).toBe(
    'SIGNAL_MISSED',
  );
  await node.close();

  // Once a later pass finds the store unavailable, the pass that moved all values has finished.
  node = await start(options, true);
  await until(
    'the input and output of all runs have moved',
    () => filesIn(store, 'values').length >= 6,
  );
  renameSync(store, `${store}-away`);
  const degraded = async () => (await node.status()).readiness.degraded;
  await until('the node is degraded', degraded);
  const ready = await fetch(new URL('/readyz', node.metricsUrl));
  expect([ready.status, await ready.text()]).toEqual([200, expect.stringMatching(/^degraded: /)]);
  expect(await (await fetch(`${node.metricsUrl}`)).text()).toMatch(/^skein_degraded(\{.*\})? 1$/m);
  renameSync(`${store}-away`, store);
  await until('the node is no longer degraded', async () => !(await degraded()));
  for (const file of filesIn(store, 'values'))
    expect(readFileSync(file).includes('canary')).toBe(false);

  renameSync(store, `${store}-away`);
  expect(codeIn(await node.runs.follow(good))).toBe('STORE_UNAVAILABLE');
  expect(codeIn(await node.runs.retry(bad, { by: 'ada' }))).toBe('STORE_UNAVAILABLE');
  const control = valueIn(await startControlServer(node, data));
  expect((await skein(['runs', 'follow', good], data)).stderr).toContain('STORE_UNAVAILABLE');
  expect((await skein(['failures'], data)).stdout).toMatch(
    /^1 run failed.*details are unavailable/s,
  );
  await control.close();
  expect(await finish(await startRun(`new ${TEXT}`))).toContain(`new ${TEXT}`);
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
});

withNats.it(
  'a package reaches other nodes through the store, unless its stored copy was modified',
  async () => {
    const [store, signers] = [join(folder.path, 'packages'), join(folder.path, 'signers.yaml')];
    const key = signerKey(1);
    writeFileSync(signers, signersFile(signerLine('ann', key)));
    const both = { store, signersFile: signers };
    const a = await start({ ...both, dataDir: join(folder.path, 'a'), cluster: { name: 'store' } });
    await until('the node follows the registry', () => a.registry().isFollowing);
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
    await until('the package is rejected', () => entry()?.refused?.includes('has been modified'));
    valueIn(await a.publish(text));
    await until('the package is accepted', () => entry()?.refused === null);
  },
  240_000,
);

withNats.it(
  'a group without its store is ready, and reports everywhere that it is degraded',
  async () => {
    const data = join(folder.path, 'group');
    const host = await refusingHost();
    const store = `ipfs+http://ada:hunter2@${host}/skein`;
    const more = ['--nodes', '1', '--threads', '1', '--store', store];
    const { up, ended } = await startSkeinUp(data, more);
    const outputOf = async (...args: string[]) =>
      (await skein(args, data)).stdout.replace(/\s+/g, ' ');
    const warning = `degraded: the blob store ipfs+http://${host}/skein is unavailable`;
    await until('the status reports it', async () => (await outputOf('status')).includes(warning));
    expect(await outputOf('status')).toContain('1 of 1 nodes ready');
    expect(await outputOf('doctor')).toContain(warning);
    expect(await outputOf('alerts')).toContain(warning);
    expect(await outputOf('run', 'hello', '--input', '{"name":"Ada"}')).toContain('Hello, Ada');
    const gateway = valueIn(
      await startHttpServer({
        dataDir: data,
        keys: { callerOf: () => undefined },
        host: '127.0.0.1',
        port: 0,
        ports: realNode,
        version: '1',
      }),
    );
    const health = async () => (await fetch(`${gateway.url}/v1/health`)).text();
    await until('the gateway reports it', async () =>
      /"ready":true,"degraded":true/.test(await health()),
    );
    await gateway.close();
    up.kill('SIGINT');
    expect(JSON.stringify(await ended)).not.toContain('hunter2');
  },
  240_000,
);

it('an invalid store address is not echoed, because it may contain a password', async () => {
  const { stderr } = await skein(['up', '--store', 'nats:/ada:hunter2@host/a'], folder.path);
  expect(stderr).toMatch(/--store.*a folder/s);
  expect(stderr).not.toContain('hunter2');
});
