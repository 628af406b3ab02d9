/**
 * A skill reads a secret, logs it and passes it to a host call, in a verified step of a plan and of a
 * workflow. Everything that the node stores, exports, logs and backs up is then searched for it.
 */
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { skeinInProcess } from '../support/in-process-command.ts';
import { readUnpacked } from '../support/marker-search.ts';
import { NatsNodes } from '../support/nats-nodes.ts';
import { handlerOf } from '../support/sandbox.ts';
import { skillFolders } from '../support/skill-folder.ts';
import { withNats } from '../support/with-nats.ts';

const CANARY = 'canary-7f3a9c1e5b2d';
const folder = mkdtempSync(join(tmpdir(), 'skein-revealed-'));
const skills = skillFolders();
afterAll(() => {
  skills.remove();
  rmSync(folder, { recursive: true, force: true });
});

const secretsFile = join(folder, 'secrets.json');
writeFileSync(secretsFile, JSON.stringify({ api: { value: CANARY } }), { mode: 0o600 });
const grants = { log: true, fs: 'write', secret: { names: ['api'], reveal: true } } as const;
const verify = { replicas: 2, quorum: 2 };
const reader = skills.make(
  { name: 'reader', input: true, output: true, capabilities: grants },
  {
    'index.js': handlerOf(`const value = await ctx.secret.get('api');
      ctx.log.info('read ' + value);
      await ctx.fs.write('token', value);
      await ctx.fs.remove('token');
      return value.length;`),
  },
);
const workflow = join(folder, 'flow.ts');
writeFileSync(
  workflow,
  `import { workflow } from 'skein/workflow';
  export default workflow('flow', (ctx) => ctx.call('reader', null, ${JSON.stringify({ verify })}));`,
);
const plan = { plan: 'p', grants, steps: [{ id: 'read', skill: 'reader', verify }] };
const options = { effects: { secretsFile }, skillFolders: [reader], control: true };

/** Runs the plan and the workflow, and returns their IDs. */
async function runBoth(node: SkeinNode): Promise<readonly string[]> {
  const runs: string[] = [];
  for (const request of [
    { target: { kind: 'plan', plan } },
    { target: { kind: 'skill', skill: workflow }, grants },
  ] as const) {
    const types: string[] = [];
    const outcome = await node.execute(request, ({ type }) => types.push(type));
    expect(outcome).toMatchObject({ ok: true, value: CANARY.length });
    expect(types).toContain('step.verified');
    runs.push(outcome.runId);
  }
  return runs;
}

/** Returns the output of each command that reads or copies runs. The backup goes to `backup`. */
async function outputsOf(dataDir: string, runs: readonly string[], backup: string) {
  const commands = [
    ...runs.flatMap((run) => [
      ['export', run, '-'],
      ['trace', run, '--json'],
    ]),
    ['logs', '--json'],
    ['audit', '--json'],
    ['backup', backup],
  ];
  const outputs = new Map<string, string>();
  for (const args of commands) {
    const { code, stdout, stderr } = await skeinInProcess(args, dataDir);
    expect(code, `${args.join(' ')}: ${stderr}`).toBe(0);
    outputs.set(args.join(' '), stdout + stderr);
  }
  return outputs;
}

const filesUnder = (path: string) =>
  readdirSync(path, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((file) => [file, readUnpacked(file)] as const);

const holding = (text: string, places: readonly (readonly [string, string | Buffer])[]) =>
  places.flatMap(([name, content]) => (content.includes(text) ? name : []));

it('a secret that a verified call read is in no store, export, log or backup', async () => {
  const exported: [string, Buffer][] = [];
  const collector = createServer(async (request, response) => {
    exported.push([`OTLP ${request.url}`, await buffer(request)]);
    response.end();
  });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void collector.close());
  const { port } = collector.address() as AddressInfo;
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `http://127.0.0.1:${port}`);
  const [dataDir, backup] = [join(folder, 'data'), join(folder, 'backup')];
  const log = { level: 'silent', format: 'json' } as const;
  const node = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 0, log, ...options }));
  onTestFinished(() => node.close());
  const outputs = await outputsOf(dataDir, await runBoth(node), backup);
  await node.close();
  const places = [...outputs, ...exported, ...filesUnder(dataDir), ...filesUnder(backup)];
  expect(holding('read [secret]', places)).toContain('OTLP /v1/logs');
  expect(holding(CANARY, places)).toEqual([]);
});

withNats.it("nor does it reach the runs' next owner or a cluster's backup", async () => {
  await using cluster = await NatsNodes.open();
  const runs = await runBoth(await cluster.start('a', options));
  await cluster.start('b', { control: true });
  await cluster.wipe('a');
  await cluster.balanced();
  const [dataDir, backup] = [cluster.dataDir('b'), join(folder, 'cluster-backup')];
  const outputs = await outputsOf(dataDir, runs, backup);
  const places = [...outputs, ...filesUnder(dataDir), ...filesUnder(backup)];
  expect(holding(CANARY, places)).toEqual([]);
});
