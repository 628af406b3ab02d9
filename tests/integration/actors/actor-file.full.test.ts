/** Building a package from one file. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { packSkill } from '../../../cli/authoring/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { HostProcess } from '../../../sandbox/hosts/host-process.ts';
import { HostStarter } from '../../../sandbox/hosts/host-starter.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { until } from '../../support/until.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-actor-file-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

let files = 0;
function fileOf(text: string): string {
  const file = join(folder, `actor${++files}.ts`);
  writeFileSync(file, `import { defineDurableActor } from 'skein/actor';\n${text}`);
  return file;
}
const defining = (options: string): string =>
  `export default defineDurableActor({ kind: 'a', methods: { get: () => 1 }, ${options} });`;

it('derives the manifest by running the file in the sandbox, not in this process', async () => {
  const options = `version: 3, migrations: { 3: (old: object) => old }, limits: { cpuMs: 9 }, capabilities: { kv: true }, description: typeof Atomics`;
  const file = fileOf(`Object.assign(globalThis, { hasRun: true });${defining(options)}`);
  const { signed, types } = valueIn(await packSkill(file));
  expect(signed.skill.manifest).toEqual({
    name: 'a',
    version: '3.0.0',
    description: 'undefined',
    input: false,
    output: false,
    actor: { messages: { get: { input: true } }, resident: true },
    capabilities: { kv: true },
    resources: { cpuMs: 9 },
  });
  expect([types.kind, 'hasRun' in globalThis]).toEqual(['checked', false]);
}, 60_000);

it.each([
  ['export const actor = 1;', 'SKILL_BUILD_FAILED', 'no default export'],
  ['export default () => 1;', 'SKILL_BUILD_FAILED', 'must be the result of defineDurableActor'],
  [defining('initial: 1'), 'SKILL_BUILD_FAILED', 'unknown option initial'],
  [defining('limits: { cpu: 1 }'), 'MANIFEST_INVALID', '/limits'],
  [defining(`packageVersion: 'one'`), 'MANIFEST_INVALID', '/packageVersion'],
])(
  'refuses %s',
  async (text, code, message) => {
    expect(await loadSkillPackage(fileOf(text))).toMatchObject({
      error: { code, message: expect.stringContaining(message) },
    });
  },
  30_000,
);

it('names the file types that it accepts', async () => {
  const file = join(folder, 'room.py');
  writeFileSync(file, '');
  const message = expect.stringContaining('neither a skill folder nor a .ts, .mts, .cts, .tsx');
  expect(await loadSkillPackage(file)).toMatchObject({
    error: { code: 'FILE_UNREADABLE', message },
  });
});

it('bundles a typed client for calls from the sandbox', async () => {
  const grants = { actor: { kinds: ['a'] } };
  const node = await start({ actorGrants: grants });
  const file = fileOf(`import { getActor } from 'skein/actor';
    export default defineDurableActor({ kind: 'a', capabilities: ${JSON.stringify(grants)}, methods: {
      get: (_state, input = 'omitted') => input,
      async relay(_state, _input, ctx) {
        const call = await getActor(ctx, 'a', 'other').call;
        return [await call.get(undefined, { timeoutMs: 20_000 }), await call.get(null)];
      } } });`);
  valueIn(await node.register(valueIn(await loadSkillPackage(file))));
  const relayed = await node.actors.ask({ skill: 'a', key: 'k', type: 'relay', timeoutMs: 30_000 });
  expect(relayed).toEqual({ ok: true, value: ['omitted', null] });
}, 60_000);

it('warns when a higher version keeps an added file from running, and refuses a built-in name', async () => {
  const dataDir = mkdtempSync(join(folder, 'data-'));
  await start({ dataDir });
  const add = (options: string) =>
    skeinInProcess(['skills', 'add', fileOf(defining(options))], dataDir);
  expect((await add(`packageVersion: '5.0.0'`)).stderr).toBe('');
  expect((await add('')).stderr).toContain('a@1.0.0 is not in use, because actors run a@5.0.0');
  expect((await add(`...{ kind: 'hello' }`)).stderr).toContain('a built-in skill has this name');
}, 60_000);

async function start(options: Partial<NodeOptions>): Promise<SkeinNode> {
  const node = valueIn(
    await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0, ...options }),
  );
  onTestFinished(() => node.close());
  return node;
}

/**
 * Records the sandboxes of the main thread, where only actor files are evaluated. `onRun` is called
 * once an evaluation has begun.
 */
function watchSandboxes(onRun: () => void = () => undefined) {
  const { lease } = HostProcess.prototype;
  const starts = vi.spyOn(HostStarter.prototype, 'startFirst');
  const codes: unknown[] = [];
  vi.spyOn(HostProcess.prototype, 'lease').mockImplementation(function (this: HostProcess, tenant) {
    const host = lease.call(this, tenant);
    const run: typeof host.run = async (request) => {
      const running = host.run(request);
      onRun();
      const ended = await running;
      codes.push(codeIn(ended.result));
      return ended;
    };
    return { ...host, run };
  });
  onTestFinished(() => void vi.restoreAllMocks());
  return { starts: starts.mock.settledResults, codes };
}

it("evaluates a file at the node's sandbox level, and jitless if any skill is", async () => {
  const node = await start({ sandbox: { level: 'process', jitless: ['a'] } });
  const seen = watchSandboxes();
  const file = fileOf(defining("packageVersion: '4.0.0'"));
  const hosts = vi.spyOn(HostStarter.prototype, 'start');
  valueIn(await node.describe(file));
  // The first host only probes the confinement.
  expect(hosts.mock.calls.map(([, tier]) => tier)).toEqual(['jit', 'jitless']);
  expect(seen.codes).toHaveLength(1);
  expect(seen.starts).toMatchObject([{ value: { value: { level: { wanted: 'process' } } } }]);
}, 60_000);

it('kills an evaluation when the node is halted, and starts none until it is released', async () => {
  const dataDir = join(folder, 'data');
  const cause = { reason: 'a test', by: 'ada' };
  const first = await start({ dataDir });
  let ordered: Promise<unknown> | undefined;
  const seen = watchSandboxes(() => {
    ordered ??= first.halts.order({ scope: { kind: 'all' }, reach: 'local', ...cause }, 20_000);
  });
  expect(codeIn(await first.describe(fileOf(`for (;;);${defining('')}`)))).toBe('HALTED');
  await ordered;
  expect(seen.codes).toEqual(['HALTED']);
  const file = fileOf(defining("packageVersion: '5.0.0'"));
  const run = await first.execute({ target: { kind: 'skill', skill: file }, input: null });
  expect([codeIn(run), codeIn(await first.describe(file))]).toEqual(['HALTED', 'HALTED']);
  await first.close();

  const node = await start({ dataDir, skillFolders: [file] });
  expect([codeIn(await node.describe('a')), seen.starts.length]).toEqual(['SKILL_NOT_FOUND', 1]);
  valueIn(await node.halts.release('all', cause, 20_000));
  await until('the file is added', async () => (await node.describe('a')).ok, 30_000);
  expect(valueIn(await node.actors.ask({ skill: 'a', key: 'k', type: 'get' }))).toBe(1);
}, 90_000);
