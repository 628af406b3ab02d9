import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { resultOf, startPlatform, workflowSource } from '../../support/tenants.ts';

const platform = await startPlatform();
const acme = await platform.create('acme', { offers: { packages: ['zod', 'not-installed'] } });
afterAll(() => platform.close());

const sync = (body) => ({ 'sync.ts': workflowSource('sync', body) });

it('gives each tenant its own names, versions and rollback', async () => {
  const globex = await platform.create('globex', {}, sync("return 'globex';"));
  const first = await acme.deploy({
    files: sync("if (input === true) await ctx.signal('go'); return 1;"),
  });
  const open = await acme.start('sync', true);
  const files = { ...sync('return 2;'), 'lib/notes.ts': '\ufeff// unused \u2028\r\n' };
  const second = await acme.deploy({ files });
  expect(await acme.deploy({ files })).toEqual(second);
  expect(await acme.deployments.files('main')).toEqual(files);
  expect([await resultOf(acme, 'sync'), await resultOf(globex, 'sync')]).toEqual([2, 'globex']);
  await expect(acme.deployments.delete('main')).rejects.toThrow('is unfinished');
  await open.signal('go');
  expect(await open.result()).toBe(1);
  await acme.deployments.rollBack('main', first.version);
  expect(await resultOf(acme, 'sync')).toBe(1);
  await expect(globex.deployments.rollBack('main', first.version)).rejects.toMatchObject({
    code: 'DEPLOYMENT_NOT_FOUND',
  });
  await acme.deployments.delete('main');
  await expect(acme.start('sync')).rejects.toMatchObject({ code: 'SKILL_NOT_FOUND' });
});

it('bundles other files and listed packages, and names the line that throws', async () => {
  const files = {
    'sync.ts': `${workflowSource('sync', 'return check(input);')}\nimport { check } from './lib/check.js';`,
    'lib/check.ts': `import { z } from 'zod';\nimport rate from '../rate.json';
export const check = (n) => { if (n < 0) throw new Error('negative'); return z.number().parse(n) * rate; };`,
    'rate.json': '3',
  };
  await acme.deploy({ files });
  expect(await resultOf(acme, 'sync', 2)).toBe(6);
  const failed = await acme.start('sync', -1);
  await expect(failed.result()).rejects.toThrow('negative');
  expect((await failed.status()).error.detail).toContain('lib/check.ts:3');
});

const IMPORT = "import { workflow } from 'skein/workflow';\n";
/** The options start on line 3. */
const withOptions = (options, name = "'a'") => ({
  'a.ts': `${IMPORT}export default workflow(${name}, async (): Promise<number> => 1, {\n${options} });`,
});
const beside = (text) => ({ ...sync(''), 'lib/b.ts': text });

it('accepts a function of its own that is named workflow', async () => {
  const files = beside('export const run = (workflow: () => void) => workflow();');
  expect((await acme.deploy({ files })).workflows).toEqual(['sync']);
});

const ownFile = join(import.meta.dirname, '../../../package.json');
it.each([
  ['a syntax error', sync('return 1 +;'), /^sync\.ts:3:11: /],
  ['an error at the top level', { 'a.ts': `${workflowSource('a', '')}\nnull.x;` }, /a\.ts:5/],
  ['a missing file', sync("await import('./gone.ts');"), /^sync\.ts:3:\d+: .*gone/],
  [
    'an unlisted package',
    sync("await import('yaml');"),
    /^sync\.ts:3:\d+: .*only the packages zod/,
  ],
  [
    'a package that is missing',
    sync("await import('not-installed');"),
    /^sync\.ts:3:.*has not installed/,
  ],
  ['a bad name', withOptions('', "'my flow!'"), /^a\.ts:2:16: \/name: found "my flow!"/],
  ['an event that is not in a list', withOptions("on: 'x'"), /^a\.ts:3:1: \/on: /],
  ['a wildcard event', withOptions("on: ['a',\n'order.*']"), /^a\.ts:4:1: \/on\/1: /],
  ['a misspelt option', withOptions("onn: ['x']"), /^a\.ts:3:1: \/onn: /],
  [
    'a bad host',
    withOptions("capabilities: { http: {\nhosts: ['https://localhost/'] } }"),
    /^a\.ts:4:9: /,
  ],
  [
    'a limit under a computed name',
    withOptions('limits: { memoryMiB: 1e6 }', "'A'.toLowerCase()"),
    /^a\.ts:3:11: /,
  ],
  ['an option from elsewhere', withOptions('...JSON.parse(\'{"on":1}\')'), /^a\.ts:2:16: \/on: /],
  [
    'a misspelt option of a child',
    beside(`${IMPORT}workflow('b', async () => 1, {\nonn: 1 });`),
    /^lib\/b\.ts:3:1: /,
  ],
  [
    'a limit of an actor',
    beside(`import { defineDurableActor as define } from 'skein/actor';
export default define({ kind: 'b', methods: { get: () => 1 },\nlimits: { memoryMiB: 1e6 } });`),
    /^lib\/b\.ts:3:11: /,
  ],
  [
    'a subscriber that is not exported',
    beside(`${IMPORT}workflow('b', async () => 1, { on: ['x'] });`),
    /^lib\/b\.ts:2:1: .*must export it/,
  ],
  [
    'an upload that exports nothing',
    { 'a.ts': `${IMPORT}workflow('a', async () => 1);` },
    /^a\.ts:2:1: no file exports/,
  ],
  [
    'a workflow without its import',
    beside("\nexport default workflow('b', async () => 1);"),
    /^lib\/b\.ts:2:16: workflow is not imported/,
  ],
  [
    'an actor without its import',
    beside("export default defineDurableActor({ kind: 'b' });"),
    /^lib\/b\.ts:1:16: .*'skein\/actor'/,
  ],
  [
    'a default import of workflow',
    beside("import workflow from 'skein/workflow';\nexport default workflow('b', async () => 1);"),
    /^lib\/b\.ts:2:16: workflow is not imported/,
  ],
  ['a way out of a package', sync("import('zod/../yaml');"), /leaves its package/],
  ['an absolute path', sync(`try { import('${ownFile}') } catch {}`), /neither an uploaded/],
  ['a parent folder', sync("import('../package.json');"), /outside the upload/],
  [
    'a computed path',
    sync("try { import('../' + input) } catch {}"),
    /^sync\.ts:3:.*constant path/,
  ],
  ['require', sync("(1 && module).require('../' + input)"), /^sync\.ts:3:.*constant path/],
  ['a Node module', sync("await import('node:fs');"), /^sync\.ts:3:\d+: .*not available/],
  ['a file outside the upload', { '../a.ts': '' }, /relative path/],
  ['a tsconfig.json', { 'tsconfig.json': '{}' }, /no configuration/],
  ['files without a definition', { 'a.ts': 'export {}' }, /^the upload: no file exports/],
])('refuses %s', async (_, files, message) => {
  const error = await acme.deploy({ files }).catch((thrown) => thrown);
  expect(error.code).toBe('SKILL_BUILD_FAILED');
  expect(error.message.replace(`${error.code}: `, '')).toMatch(message);
  const { file, line, column } = error.position ?? {};
  expect(file && `${file}:${line}:${column}`).toBe(/[\w/]+\.ts:\d+:\d+/.exec(error.message)?.[0]);
  expect(error.message).not.toContain('skein-build-');
});

it('stops a build that needs too much memory, and builds the next', async () => {
  const doubled = Array.from({ length: 31 }, (_, at) => `m${at + 1} = m${at} + m${at}`);
  const files = sync(`enum Big { m0 = 'x', ${doubled} } return Big;`);
  await expect(acme.deploy({ files })).rejects.toThrow(/MiB of memory|took more than/);
  await acme.deploy({ files: sync('return 7;') });
  expect(await resultOf(acme, 'sync')).toBe(7);
}, 120_000);
