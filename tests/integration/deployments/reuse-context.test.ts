/** How `reuseContext` gets from each kind of deploy to the runs of a version. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { ACTOR, folderWith, removeFolders, WORKFLOW } from './shop.ts';

/** The workflow reports whether its context was frozen before and after a signal, which it awaits on request. */
const filesOf = (name: string) => ({
  [`${name}.ts`]: `${WORKFLOW}let runs = 0;
export default workflow('${name}', async (ctx, order) => {
  if (order === 'patch') Array.prototype.last = () => 1;
  if (order === 'wait') await ctx.signal('go');
  return { isFrozen: Object.isFrozen(Math), runs: ++runs };
});`,
});
const SHARED = { isFrozen: true, runs: 1 };
const FRESH = { isFrozen: false, runs: 1 };

const dataDir = folderWith();
const node = { control: true, log: { level: 'error' } };
let app: Awaited<ReturnType<typeof connect>>;
const skein = (...args: string[]) => skeinInProcess(['workflows', ...args], dataDir);
const resultOf = async (name: string, input: unknown = null) =>
  (await app.start(name, input)).result();

vi.setConfig({ testTimeout: 60_000 });
beforeAll(async () => {
  const workflows = folderWith({ ...filesOf('first'), ...filesOf('second') });
  app = await connect({ dataDir, node, workflows, reuseContext: true });
}, 60_000);
afterAll(async () => {
  await app.close();
  removeFolders();
});

test('the runs of all files share a frozen context, and each has its own modules', async () => {
  const names = ['first', 'second', 'first', 'second'];
  expect(await Promise.all(names.map((name) => resultOf(name)))).toEqual(names.map(() => SHARED));
  expect((await app.deployments.list())[0].versions).toMatchObject([{ reuseContext: true }]);
  expect((await skein('deployments', 'shop')).stdout).toContain('Its runs share a context.');
});

test('a run that patches a built-in fails with its line and the name of the option', async () => {
  const run = await app.start('first', 'patch');
  await expect(run.result()).rejects.toThrow(/last.*reuseContext freezes/s);
  const { stdout, stderr } = await skeinInProcess(['runs', run.id], dataDir);
  expect(stdout + stderr).toContain('first.ts:4');
});

test.each([
  ['adds a method', 'Array.prototype.last = () => 1;', /polyfill\.ts:1:.*last/],
  ['replaces a method', 'JSON.parse = JSON.parse.bind(JSON);', /parse cannot be changed/],
  [
    'hides the cause',
    "if (!Reflect.set(Math, 'tau', 6)) throw new Error('no tau');",
    /polyfill\.ts:1:.*no tau/,
  ],
])('a deploy is refused if the top level of a module %s', async (_what, polyfill, cause) => {
  const files = {
    ...filesOf('innocent'),
    'polyfill.ts': `${polyfill} export {};`,
    'patching.ts': `import './polyfill.ts';\n${filesOf('patching')['patching.ts']}`,
  };
  const refusal = await app
    .deploy({ name: 'patching', files }, { reuseContext: true })
    .catch((thrown) => thrown);
  expect(refusal).toMatchObject({ code: 'SKILL_BUILD_FAILED' });
  expect(refusal.message).toMatch(cause);
  expect(refusal.message).toMatch(/patching\.ts.*reuseContext freezes.*deploy without that option/);
  expect((await app.deployments.list()).map(({ name }) => name)).not.toContain('patching');
});

test('the check of a deploy gives the top level a clock, and starts no workflow', async () => {
  const clock = `${WORKFLOW}const loadedAt = new Date().toISOString();
console.log(loadedAt, Math.random());
export default workflow('clock', async () => { throw new Error('started at ' + loadedAt); });`;
  await app.deploy({ name: 'clock', files: { 'clock.ts': clock } }, { reuseContext: true });
  await expect(resultOf('clock')).rejects.toThrow('started at');
});

test('an actor may change a built-in at its top level, because it shares no context', async () => {
  const tally = `${ACTOR}Array.prototype.last = () => 1;
export const tally = defineDurableActor({ kind: 'tally', methods: { add: () => 1 } });`;
  const files = { ...filesOf('beside'), 'tally.ts': tally };
  await app.deploy({ name: 'with-actor', files }, { reuseContext: true });
  expect(await resultOf('beside')).toEqual(SHARED);
});

test('the option gives another version of the same files, and a run keeps the behaviour that it recorded', async () => {
  const code = { name: 'files', files: filesOf('third') };
  const plain = await app.deploy(code);
  const startWaiting = () => app.start('third', 'wait');
  const upgrade = async ({ id }) =>
    JSON.parse((await skeinInProcess(['runs', 'upgrade', id, '--json'], dataDir)).stdout);
  const before = await startWaiting();
  const sharing = await app.deploy(code, { reuseContext: true });
  expect(sharing.version).not.toBe(plain.version);
  expect(await upgrade(before)).toMatchObject({
    isChanged: true,
    code: `files@${sharing.version}`,
  });
  const [kept, moved] = [await startWaiting(), await startWaiting()];
  await app.deployments.rollBack('files', plain.version);
  expect(await upgrade(moved)).toMatchObject({ isChanged: true });
  const runs = [before, kept, moved];
  for (const run of runs) await run.signal('go');
  expect(await Promise.all(runs.map((run) => run.result()))).toEqual([FRESH, SHARED, FRESH]);
});

test('the recording of a run replays in a frozen context', FULL, async () => {
  const run = await app.start('first', null);
  await run.result();
  // The output says whether the context was frozen, so a replay in a fresh one would differ.
  expect(await skeinInProcess(['replay', run.id], dataDir)).toMatchObject({ code: 0 });
});

test(
  'a packed file carries the option, and cannot be deployed with the other setting',
  FULL,
  async () => {
    const folder = folderWith(filesOf('fourth'));
    const [plain, sharing] = ['plain.json', 'sharing.json'].map((name) => join(folderWith(), name));
    await skein('pack', folder, '--out', plain);
    await skein('pack', folder, '--out', sharing, '--reuse-context');
    const refused = await skein('deploy', plain, '--name', 'packed', '--reuse-context');
    expect(refused.stderr.replace(/\s+/g, ' ')).toContain('built without it');
    await skein('deploy', sharing, '--name', 'packed');
    expect(await resultOf('fourth')).toEqual(SHARED);
    const built = { ...JSON.parse(readFileSync(sharing, 'utf8')), name: 'packed' };
    await expect(app.deploy(built, { reuseContext: false })).rejects.toThrow('built with it');
    await skein('deploy', folder, '--name', 'packed');
    expect(await resultOf('fourth')).toEqual(FRESH);
    await skein('deploy', folder, '--name', 'packed', '--reuse-context');
    expect(await resultOf('fourth')).toEqual(SHARED);
  },
);

test('the checks before a deploy build new code with the option', FULL, async () => {
  const files = filesOf('checked');
  const patching = files['checked.ts'].replace("order === 'patch'", 'true');
  const [same, patched] = [files, { 'checked.ts': patching }].map((each) => folderWith(each));
  await skein('deploy', same, '--name', 'checked', '--reuse-context');
  const run = await app.start('checked', 'wait');
  await until('the run waits', async () => (await run.status()).state === 'waiting');
  const command = (...args) => skeinInProcess(args, dataDir);
  expect(await command('runs', 'check', join(same, 'checked.ts'))).toMatchObject({ code: 0 });
  const refused = await command('runs', 'check', join(patched, 'checked.ts'));
  expect(refused).toMatchObject({ code: 1, stdout: expect.stringContaining('0 of 1') });
  await run.signal('go');
  await run.result();
  const replayed = await command('replay', run.id, '--with', join(same, 'checked.ts'));
  expect(replayed).toMatchObject({ code: 0, stdout: expect.stringContaining('same') });

  const { current } = (await app.deployments.list()).find(({ name }) => name === 'checked');
  const check = async (...more) =>
    (await skein('deployments', 'checked', '--check', same, ...more)).stdout.replace(/\s+/g, ' ');
  expect(await check('--reuse-context')).toContain(`Checked checked@${current} against`);
  expect(await check()).toContain('--reuse-context checks it with the option');
});

test('a deployment without workflows refuses the option', FULL, async () => {
  const cart = `${ACTOR}export const cart = defineDurableActor({ kind: 'cart', methods: { add: () => 1 } });`;
  const deployed = app.deploy(
    { name: 'actors', files: { 'cart.ts': cart } },
    { reuseContext: true },
  );
  await expect(deployed).rejects.toThrow('reuseContext applies only to workflows');
});

test.each([
  [{ reuseContext: 'yes', workflows: '.' }, 'true or false'],
  [{ reuseContext: true }, 'no `workflows`'],
])('connect refuses %j', async (options, reason) => {
  await expect(connect({ dataDir, ...options })).rejects.toThrow(reason);
});
