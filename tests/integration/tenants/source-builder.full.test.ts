/** The confined process that builds uploaded source files: which packages it finds, and whom it serves. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { realProcesses } from '../../../host/index.ts';
import { decompress, SourceBuilder } from '../../../skills/index.ts';
import { workflowSource } from '../../support/tenants.ts';

const project = realpathSync(mkdtempSync(join(tmpdir(), 'skein-project-')));
const builder = new SourceBuilder();
afterAll(() => {
  builder.close();
  rmSync(project, { recursive: true });
});

function addPackage(folder: string, code: string, dependencies: object, linkedAt: string): void {
  const [real, link] = [join(project, folder), join(project, linkedAt)];
  for (const each of [real, dirname(link)]) mkdirSync(each, { recursive: true });
  writeFileSync(join(real, 'package.json'), JSON.stringify({ type: 'module', dependencies }));
  writeFileSync(join(real, 'index.js'), code);
  symlinkSync(real, link);
}

it('bundles a workspace package with its dependencies, which are linked as pnpm links them', async () => {
  const store = 'node_modules/.pnpm/outer@1/node_modules';
  addPackage('packages/sdk', "export * from 'outer';", { outer: '1' }, 'node_modules/sdk');
  addPackage(
    `${store}/outer`,
    "export * from 'inner';",
    { inner: '1' },
    'packages/sdk/node_modules/outer',
  );
  addPackage('vendor/inner', "export const word = 'innermost';", {}, `${store}/inner`);
  const files = { 'a.ts': `${workflowSource('a', 'return word;')}\nimport { word } from 'sdk';` };
  const { code } = valueIn(
    await builder.build({ tenant: 'acme', files, packages: ['sdk'], project }),
  );
  expect(JSON.stringify(await decompress(code))).toContain('innermost');
});

it('bundles the new version of a package after an install has replaced node_modules', async () => {
  const files = { 'a.ts': `${workflowSource('a', 'return word;')}\nimport { word } from 'greet';` };
  for (const word of ['first word', 'second word']) {
    const folder = join(project, 'node_modules/greet');
    rmSync(join(project, 'node_modules'), { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    writeFileSync(join(folder, 'index.js'), `export const word = '${word}';`);
    const built = await builder.build({ tenant: 'acme', files, packages: ['greet'], project });
    expect(JSON.stringify(await decompress(valueIn(built).code))).toContain(word);
  }
});

it('builds in a new process if the idle one has lost its temporary folder', async () => {
  const own = new SourceBuilder();
  onTestFinished(() => own.close());
  using starts = vi.spyOn(realProcesses, 'start');
  const files = { 'a.ts': workflowSource('a', 'return 1;') };
  const build = () => own.build({ tenant: 'acme', files, packages: [], project });
  const first = await build();
  rmSync(starts.mock.lastCall[0].cwd, { recursive: true });
  expect(await build()).toEqual({ ok: true, value: valueIn(first) });
});

it('does not name the folders of the node if a package imports a file outside itself', async () => {
  addPackage(
    'packages/leaky',
    "export * from '../../node_modules/loose.js';",
    {},
    'node_modules/leaky',
  );
  writeFileSync(join(project, 'node_modules/loose.js'), 'export const word = 1;');
  const files = { 'a.ts': `${workflowSource('a', 'return word;')}\nimport { word } from 'leaky';` };
  const { error } = await builder.build({ tenant: 'acme', files, packages: ['leaky'], project });
  expect(error.message).toContain('neither in the upload nor in a package');
  expect(JSON.stringify(error)).not.toContain(tmpdir());
});

it('names TMPDIR if that folder does not exist', async () => {
  vi.stubEnv('TMPDIR', join(project, 'missing'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const files = { 'a.ts': workflowSource('a', 'return 1;') };
  const { error } = await new SourceBuilder().build({
    tenant: 'acme',
    files,
    packages: [],
    project,
  });
  expect(error).toMatchObject({
    code: 'SANDBOX_UNAVAILABLE',
    message: expect.stringContaining('TMPDIR'),
  });
});

it.for([
  [false, 0],
  [true, 1],
] as const)(
  'with separatesTenants %s, the next tenant costs %i starts of a process',
  async ([separatesTenants, expected]) => {
    const own = new SourceBuilder({ separatesTenants });
    onTestFinished(() => own.close());
    const files = { 'a.ts': workflowSource('a', 'return 1;') };
    const build = async (tenant: string) =>
      valueIn(await own.build({ tenant, files, packages: [], project }));
    const first = await build('acme');
    using starts = vi.spyOn(realProcesses, 'start');
    expect(await build('acme')).toEqual(first);
    expect(starts).toHaveBeenCalledTimes(0);
    expect(await build('globex')).toEqual(first);
    expect(starts).toHaveBeenCalledTimes(expected);
  },
);
