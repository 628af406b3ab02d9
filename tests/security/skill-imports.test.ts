/** A skill folder imports only from its own project and packages, and no error quotes a file that it may not read. */
import { mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { writeSkillTypes } from '../../cli/authoring/index.ts';
import { valueIn } from '../../contracts/index.ts';
import { withWorkingDir } from '../../host/index.ts';
import { loadSkillPackage } from '../../skills/index.ts';
import { type FileTree, writeTree } from '../support/file-tree.ts';
import { manifestOf } from '../support/packages.ts';

const base = realpathSync(mkdtempSync(join(tmpdir(), 'skein-imports-')));
afterAll(() => rmSync(base, { recursive: true, force: true }));

const SECRET = 'hunter2';
const SECRET_CODE = `export default '${SECRET}';`;
const MARK = 'bundled-as-wanted';
const MARK_CODE = `export default '${MARK}';`;
const MANIFEST = manifestOf('importer', '1.0.0');
const json = JSON.stringify;
const mapOf = (name: string) => json({ version: 3, sources: [name], names: [], mappings: 'AAAA' });
const importing = (specifier: string, attributes = ''): string =>
  `import value from '${specifier}'${attributes};\nexport default () => value;`;

interface Layout {
  /** The text of index.ts. `ROOT` stands for the directory that holds `app` and `host`. */
  readonly source?: string;
  readonly files?: FileTree;
  readonly folder?: string;
  readonly workingDir?: string;
  readonly manifest?: object;
}

/**
 * Builds the skill `app/skill` from the working directory `app`, next to a directory `host` of
 * files that it must not read.
 */
async function build({
  source,
  files,
  folder = 'app/skill',
  workingDir = 'app',
  manifest,
}: Layout) {
  const root = mkdtempSync(join(base, 'case-'));
  writeTree(root, {
    'host/config.ts': SECRET_CODE,
    'app/README.md': '',
    [`${folder}/skill.json`]: json({ ...MANIFEST, ...manifest }),
    [`${folder}/index.ts`]: (source ?? '').replaceAll('ROOT', root),
    ...files,
  });
  const loaded = await withWorkingDir(join(root, workingDir), () =>
    loadSkillPackage(join(root, folder)),
  );
  // Everything that a caller gets to see, with the source map decoded.
  const map = loaded.ok
    ? Buffer.from(loaded.value.source.split('base64,').at(-1) ?? '', 'base64')
    : '';
  return { root, loaded, shown: `${json(loaded)}${map}`.replaceAll(root, 'ROOT') };
}

const OUTSIDE = 'is outside the project ROOT/app';
const CONFINED = 'is outside the skill folder';
const HIDDEN = 'hidden';
const withPackage = (fields: object): Layout => ({
  source: importing('dep'),
  files: { 'app/node_modules/dep/package.json': json(fields) },
});
const HOST_PACKAGE = { 'host/package.json': json({ main: 'config.ts' }) };
const DECLARES_DEP = json({ dependencies: { dep: 'file:../host' } });

describe('a skill folder is refused', () => {
  it('with an error that names the import, the importer, the boundary and the next step', async () => {
    const { root, loaded } = await build({
      source: importing('./part.ts'),
      files: { 'app/skill/part.ts': `\nexport { default } from '../../host/config.ts';` },
    });
    expect(loaded).toMatchObject({
      error: {
        code: 'SKILL_BUILD_FAILED',
        message: `part.ts:2:25: cannot import '../../host/config.ts': ${root}/host/config.ts is outside the project ${root}/app and its packages. Move the file into the project, or declare its package in package.json`,
      },
    });
  });

  it.each<[string, string, Layout]>([
    [
      'a dynamic import',
      OUTSIDE,
      { source: `export default () => import('ROOT/host/config.ts');` },
    ],
    [
      'an import without the sandbox',
      OUTSIDE,
      { source: importing('ROOT/host/config.ts'), manifest: { sandbox: false } },
    ],
    [
      'an optional require of a missing file',
      OUTSIDE,
      { source: `try { require('ROOT/host/none.js'); } catch {} export default () => 1;` },
    ],
    [
      'a glob import',
      OUTSIDE,
      { source: 'export default (name) => import(`../../host/${name}.ts`);' },
    ],
    [
      'a glob over a link',
      OUTSIDE,
      {
        source: 'export default (name) => require(`./parts/${name}.ts`);',
        files: { 'app/skill/parts/a.ts': { link: '../../../host/config.ts' } },
      },
    ],
    ['a file: URL', 'file: URL', { source: importing('file://ROOT/host/config.ts') }],
    [
      'an import as text',
      OUTSIDE,
      { source: importing('../../host/config', ` with { type: 'text' }`) },
    ],
    [
      'a linked file',
      OUTSIDE,
      {
        source: importing('./own'),
        files: { 'app/skill/own.ts': { link: '../../host/config.ts' } },
      },
    ],
    [
      'a linked directory',
      OUTSIDE,
      { source: importing('./dir/config.ts'), files: { 'app/skill/dir': { link: '../../host' } } },
    ],
    [
      'a linked entry',
      OUTSIDE,
      { files: { 'app/skill/index.ts': { link: '../../host/config.ts' } } },
    ],
    [
      'a linked manifest',
      OUTSIDE,
      { files: { 'host/token': SECRET, 'app/skill/skill.json': { link: '../../host/token' } } },
    ],
    [
      'a manifest linked to a project file',
      'links to',
      { files: { 'app/token': SECRET, 'app/skill/skill.json': { link: '../token' } } },
    ],
    ['the main of a package', OUTSIDE, withPackage({ main: '../../../host/config.ts' })],
    [
      'the browser field of a package',
      OUTSIDE,
      withPackage({ browser: '../../../host/config.ts' }),
    ],
    [
      'the imports of a package.json',
      OUTSIDE,
      {
        source: importing('#x'),
        files: {
          'app/skill/package.json': json({ imports: { '#x': './x.ts' } }),
          'app/skill/x.ts': { link: '../../host/config.ts' },
        },
      },
    ],
    [
      'the paths of a tsconfig',
      'Could not resolve',
      {
        source: importing('x'),
        files: {
          'app/skill/tsconfig.json': json({
            extends: '../../host/config.ts',
            compilerOptions: { paths: { x: ['../../host/config.ts'] } },
          }),
        },
      },
    ],
    [
      'a linked package that is not declared',
      OUTSIDE,
      {
        source: importing('dep'),
        files: { ...HOST_PACKAGE, 'app/node_modules/dep': { link: '../../host' } },
      },
    ],
    [
      'a linked package that only the skill declares',
      OUTSIDE,
      {
        source: importing('dep'),
        files: {
          ...HOST_PACKAGE,
          'app/package.json': '{}',
          'app/skill/package.json': DECLARES_DEP,
          'app/skill/node_modules/dep': { link: '../../../host' },
        },
      },
    ],
    [
      'a linked node_modules',
      OUTSIDE,
      { source: importing('config'), files: { 'app/node_modules': { link: '../host' } } },
    ],
    [
      'the packages of another project',
      OUTSIDE,
      {
        source: importing('ROOT/host/node_modules/a/a.json'),
        files: { 'host/node_modules/a/a.json': json(SECRET) },
      },
    ],
    [
      'an invalid package.json that is linked',
      'not shown',
      {
        source: importing('dep'),
        files: {
          'app/token': SECRET,
          'app/node_modules/dep/package.json': { link: '../../token' },
        },
      },
    ],
    [
      'a source map in a data: URL',
      'source map',
      {
        source: importing(
          `data:text/javascript;base64,${btoa('export default 1;//# sourceMappingURL=file:///a.map')}`,
        ),
      },
    ],
    [
      'a dotfile of the project',
      HIDDEN,
      { source: importing('../.env.js'), files: { 'app/.env.js': SECRET_CODE } },
    ],
    [
      'a link to .env',
      HIDDEN,
      {
        source: importing('./env.js'),
        files: { 'app/.env': `KEY=${SECRET}`, 'app/skill/env.js': { link: '../.env' } },
      },
    ],
    [
      'a build cache',
      HIDDEN,
      { source: importing('.cache/a.js'), files: { 'app/node_modules/.cache/a.js': SECRET_CODE } },
    ],
    [
      'JSON of the project',
      'JSON can be imported only',
      { source: importing('../credentials.json'), files: { 'app/credentials.json': json(SECRET) } },
    ],
    [
      'the default data directory',
      HIDDEN,
      {
        folder: 'app',
        source: importing('./.skein/api-keys.json'),
        files: { 'app/.skein/api-keys.json': json(SECRET) },
      },
    ],
    [
      'a data directory of another name',
      'data directory',
      {
        source: importing('../state/files/a.js'),
        files: { 'app/state/node.key': '', 'app/state/files/a.js': SECRET_CODE },
      },
    ],
    [
      'the data of a project that is its own data directory',
      'data directory',
      {
        folder: 'app',
        source: importing('./api-keys.json'),
        files: { 'app/node.key': '', 'app/api-keys.json': json(SECRET) },
      },
    ],
    [
      'the working project, from outside it',
      CONFINED,
      {
        folder: 'download',
        source: importing('../app/lib.ts'),
        files: { 'app/lib.ts': SECRET_CODE },
      },
    ],
    [
      'its own parent, from outside the project',
      CONFINED,
      { folder: 'host/skill', source: importing('../config.ts'), files: HOST_PACKAGE },
    ],
    [
      'a link that it declares, from outside the project',
      CONFINED,
      {
        folder: 'download',
        source: importing('dep'),
        files: {
          ...HOST_PACKAGE,
          'download/package.json': DECLARES_DEP,
          'download/node_modules/dep': { link: '../../host' },
        },
      },
    ],
    [
      'anything, when the command runs in the temporary directory',
      CONFINED,
      { workingDir: '../..', source: importing('../../host/config.ts') },
    ],
    [
      'the project, from an installed package',
      'outside the installed package',
      {
        folder: 'app/node_modules/dep/skill',
        source: importing('../../../lib.ts'),
        files: { 'app/lib.ts': SECRET_CODE },
      },
    ],
  ])('for %s', async (_what, reason, layout) => {
    const { loaded, shown } = await build(layout);
    expect(loaded.ok).toBe(false);
    expect(shown).toContain(reason);
    expect(shown).not.toContain(SECRET);
  });

  it('when it is a link in the project to a folder elsewhere', async () => {
    const { root } = await build({
      folder: 'download',
      source: importing('../app/lib.ts'),
      files: { 'app/lib.ts': SECRET_CODE, 'app/linked': { link: '../download' } },
    });
    const loaded = await withWorkingDir(join(root, 'app'), () =>
      loadSkillPackage(join(root, 'app/linked')),
    );
    expect(json(loaded)).toContain(CONFINED);
  });

  it('from another project, although it was just built in its own', async () => {
    const { root } = await build({
      source: importing('../lib.ts'),
      files: { 'app/lib.ts': MARK_CODE },
    });
    const clock = { wallMs: () => Number.MAX_SAFE_INTEGER };
    const load = (from: string) =>
      withWorkingDir(join(root, from), () => loadSkillPackage(join(root, 'app/skill'), clock));
    expect([(await load('app')).ok, (await load('host')).ok]).toEqual([true, false]);
  });
});

it.each([
  ['is invalid', '//# sourceMappingURL=../../host/a.map', SECRET],
  ['is valid', '//# sourceMappingURL=../../host/a.map', mapOf(SECRET)],
  ['is named in a block comment', '/*# sourceMappingURL=file://ROOT/host/a.map */', mapOf(SECRET)],
  ['is linked', '//# sourceMappingURL=own.map', mapOf(SECRET)],
])('a source map outside the project that %s is ignored', async (_what, comment, map) => {
  const { loaded, shown } = await build({
    source: `export default () => 1;\n${comment}\n`,
    files: { 'host/a.map': map, 'app/skill/own.map': { link: '../../host/a.map' } },
  });
  expect(loaded.ok).toBe(true);
  expect(shown).not.toContain(SECRET);
});

it('generating types does not write through a link', async () => {
  const root = mkdtempSync(join(base, 'case-'));
  writeTree(root, { 'config.ts': SECRET_CODE, 'skill/skill-types.d.ts': { link: '../config.ts' } });
  expect(await writeSkillTypes(join(root, 'skill'), MANIFEST)).toMatchObject({
    error: { code: 'FILE_UNWRITABLE' },
  });
  expect(readFileSync(join(root, 'config.ts'), 'utf8')).toBe(SECRET_CODE);
});

const packageAt = (directory: string, code = MARK_CODE, fields = {}): FileTree => ({
  [`${directory}/package.json`]: json({ main: 'index.js', ...fields }),
  [`${directory}/index.js`]: code,
});
const NEEDS_INNER = [`export { default } from 'inner';`, { dependencies: { inner: '*' } }] as const;
const LIB = { source: importing('../lib/a.ts'), files: { 'app/lib/a.ts': MARK_CODE } };
const WORKSPACE = {
  folder: 'app/packages/a/skill',
  workingDir: 'app/packages/a',
  source: importing('dep'),
};

it.each<[string, Layout]>([
  ['a shared ../lib without a package.json', LIB],
  [
    'a shared ../lib from inside a skill folder that has its own package.json',
    {
      ...LIB,
      workingDir: 'app/skill',
      files: { ...LIB.files, 'app/package.json': '{}', 'app/skill/package.json': '{}' },
    },
  ],
  [
    'a shared ../lib, run from the skill folder',
    { ...LIB, workingDir: 'app/skill', files: { ...LIB.files, 'app/package.json': '{}' } },
  ],
  [
    'a shared ../lib of a Git repository',
    { ...LIB, workingDir: 'app/skill', files: { ...LIB.files, 'app/.git/HEAD': '' } },
  ],
  [
    'a sibling in a hidden directory',
    { ...LIB, folder: 'app/.tools/skill', files: { 'app/.tools/lib/a.ts': MARK_CODE } },
  ],
  [
    'a glob of its own files',
    {
      source: 'export default (name) => import(`./parts/${name}.ts`);',
      files: { 'app/skill/parts/a.ts': MARK_CODE },
    },
  ],
  ['skein/skill', { source: `import 'skein/skill'; export default () => '${MARK}';` }],
  [
    'its own source map',
    {
      source: 'export default () => 1;\n//# sourceMappingURL=a.map\n',
      files: { 'app/skill/a.map': mapOf(MARK) },
    },
  ],
  [
    'a package hoisted above the project',
    {
      source: importing('dep'),
      files: { 'app/package.json': '{}', ...packageAt('node_modules/dep') },
    },
  ],
  [
    'a generated package in a hidden directory',
    { source: importing('.prisma/client'), files: packageAt('app/node_modules/.prisma/client') },
  ],
  [
    'a sibling of an npm workspace',
    {
      ...WORKSPACE,
      files: {
        'app/package.json': json({ workspaces: ['packages/*'] }),
        'app/packages/a/package.json': '{}',
        'app/node_modules/dep': { link: '../packages/b' },
        ...packageAt('app/packages/b'),
      },
    },
  ],
  [
    'a package of a pnpm workspace',
    {
      ...WORKSPACE,
      files: {
        'app/pnpm-workspace.yaml': 'packages:\n  - packages/*\n',
        'app/packages/a/package.json': '{}',
        'app/packages/a/node_modules/dep': {
          link: '../../../node_modules/.pnpm/dep@1/node_modules/dep',
        },
        'app/node_modules/.pnpm/dep@1/node_modules/inner': {
          link: '../../inner@1/node_modules/inner',
        },
        ...packageAt('app/node_modules/.pnpm/dep@1/node_modules/dep', ...NEEDS_INNER),
        ...packageAt('app/node_modules/.pnpm/inner@1/node_modules/inner'),
      },
    },
  ],
  [
    'a declared link and what that depends on',
    {
      source: importing('dep'),
      files: {
        'app/package.json': json({ dependencies: { dep: 'file:../other/dep' } }),
        'app/node_modules/dep': { link: '../../other/dep' },
        ...packageAt('other/dep', ...NEEDS_INNER),
        ...packageAt('other/node_modules/inner'),
      },
    },
  ],
  [
    'a package, from an example in node_modules',
    {
      folder: 'app/node_modules/skein/examples/a',
      source: importing('dep'),
      files: packageAt('app/node_modules/dep'),
    },
  ],
  [
    'its own package, from outside the project',
    { folder: 'download', source: importing('dep'), files: packageAt('download/node_modules/dep') },
  ],
  [
    'a mounted Kubernetes volume',
    {
      folder: 'volume',
      files: {
        'volume/..data/index.ts': `export default () => '${MARK}';`,
        'volume/index.ts': { link: '..data/index.ts' },
      },
    },
  ],
])('a skill can use %s', async (_what, layout) => {
  const { loaded, shown } = await build(layout);
  valueIn(loaded);
  expect(shown).toContain(MARK);
});
