/** A bundle behaves like the project that it was built from. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { packSkill } from '../../../cli/authoring/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { testWorkflow } from '../../../entry/testing.ts';
import { withWorkingDir } from '../../../host/index.ts';
import { thrownError } from '../../../sandbox/run/thrown-error.ts';
import { projectOf, resultOf } from '../../support/built-project.ts';
import { type FileTree, writeTree } from '../../support/file-tree.ts';

const json = JSON.stringify;
const config = (compilerOptions: object): string => json({ compilerOptions });
const importing = (specifier: string): FileTree => ({
  'skill/index.ts': `import value from '${specifier}'; export default () => value;`,
  'lib/price.ts': 'export default 3;',
});
const ALIAS = config({ paths: { '@/*': ['missing/*', 'lib/*'] } });
const flowOf = (specifier: string): string =>
  `import { workflow } from 'skein/workflow'; import run from '${specifier}'; export default workflow('flow', run);`;

const NAMED = `const early = hoisted.name;
function hoisted() {}
class S3 { static early = this.name; static of() { return new S3(); } }
class Plain {}
class Own { static get name() { return 'own'; } }
class Request {}
async function load() {}
async function* pages() {}
const arrow = async () => 1, sha256 = () => 1, a = function () {}, b = function load() {};
let late; late ??= () => 1;
function nested(arrow = () => 1) { class Plain {} async function load() {} return [arrow, Plain, load]; }
export default class {}
export const names = [early, S3.early, ...[S3, Plain, Own, Request, load, pages, arrow, sha256, a, b, late, ...nested()].map((each) => each.name)];`;

it.each([{}, { target: 'es2020' }])(
  'classes and functions have the names of Node.js with %j',
  async (options) => {
    const { root, run } = projectOf({
      'tsconfig.json': config(options),
      'skill/one.ts': NAMED,
      'skill/two.ts': NAMED,
      'skill/index.ts': `import One, { names } from './one.ts'; import * as two from './two.ts';
      export default () => [One.name, names, two.names, typeof Request];`,
      'flow.ts': flowOf('./skill/index.ts'),
    });
    const program = `import('./skill/index.ts').then((it) => console.log(JSON.stringify(it.default())))`;
    const expected = JSON.parse(
      `${execFileSync(process.execPath, ['--no-warnings', '-e', program], { cwd: root })}`,
    );
    expect(await run()).toEqual(expected);
    expect((await testWorkflow(join(root, 'flow.ts'))).value).toEqual(expected);
  },
);

describe('an import', () => {
  const store = 'node_modules/.pnpm';
  it.each<[string, string, FileTree]>([
    ['paths', '@/price.js', { 'tsconfig.json': ALIAS }],
    [
      'baseUrl, with comments',
      'price',
      { 'tsconfig.json': '\ufeff{ // a\n"compilerOptions": { /* b */ "baseUrl": ".//lib", }, }' },
    ],
    [
      'an extended file',
      '@/price',
      { 'base.json': ALIAS, 'skill/tsconfig.json': json({ extends: ['missing', '../base'] }) },
    ],
    [
      'an extended package',
      'price',
      {
        'tsconfig.json': json({ extends: '@shop/config' }),
        'node_modules/@shop/config/package.json': '{}',
        'node_modules/@shop/config/tsconfig.json': config({ baseUrl: '${configDir}/lib' }),
      },
    ],
    ['a broken tsconfig', '../lib/price', { 'tsconfig.json': '{ "' }],
    [
      'a tsconfig that extends itself',
      '../lib/price',
      { 'tsconfig.json': json({ extends: ['.', '.'] }) },
    ],
    [
      'an alias for types',
      'dep',
      {
        'tsconfig.json': config({ paths: { dep: ['dep.d.ts'] } }),
        'dep.d.ts': '',
        'node_modules/dep/index.js': 'module.exports = 3;',
      },
    ],
    [
      'package.json imports',
      '#price',
      { 'package.json': json({ imports: { '#*': './lib/*.ts' } }) },
    ],
    [
      'the layout of pnpm',
      'a',
      {
        [`${store}/a@1/node_modules/a/index.js`]: `module.exports = require('b');`,
        [`${store}/b@1/node_modules/b/index.js`]: 'module.exports = 3;',
        [`${store}/a@1/node_modules/b`]: { link: '../../b@1/node_modules/b' },
        'node_modules/a': { link: '.pnpm/a@1/node_modules/a' },
      },
    ],
    [
      'a workspace package that has its own aliases',
      'lib',
      {
        'package.json': json({ workspaces: ['lib'] }),
        'lib/tsconfig.json': config({ paths: { '~/*': ['./*'] } }),
        'lib/index.ts': `export { default } from '~/price';`,
        'node_modules/lib': { link: '../lib' },
      },
    ],
  ])('resolves with %s, wherever the project is', async (_, specifier, files) => {
    const build = async () =>
      valueIn(await projectOf({ ...importing(specifier), ...files }).build());
    const skill = await build();
    expect(await resultOf(skill)).toBe(3);
    expect((await build()).contentHash).toBe(skill.contentHash);
  });

  it.each<[string, string, FileTree]>([
    ['@/none', 'Correct the alias', { 'tsconfig.json': ALIAS }],
    ['@/price', 'not a valid JSON object', { 'tsconfig.json': '{' }],
    ['#none', '"imports" in package.json', {}],
    ['dep/part', 'npm install dep,', {}],
    ['dep', 'pnpm add dep', { 'pnpm-lock.yaml': '' }],
    ['dep/part', 'dep is installed', { 'node_modules/dep/package.json': '{}' }],
    [
      'host',
      'is outside the project',
      {
        '../host.ts': 'export default 1;',
        'tsconfig.json': config({ paths: { host: ['../host.ts'] } }),
      },
    ],
    [
      'host',
      'Could not resolve',
      { '../host.ts': 'export default 1;', 'tsconfig.json': config({ baseUrl: '..' }) },
    ],
    [
      'price',
      'outside the import boundary',
      {
        '../base.json': config({ baseUrl: 'app/lib' }),
        'tsconfig.json': json({ extends: '../base.json' }),
      },
    ],
    [
      '../bad.ts',
      ' ../bad.ts:2:',
      { 'bad.ts': '\nlet = = 1', 'tsconfig.json': config({ target: 'es5' }) },
    ],
  ])('of %s fails with "%s"', async (specifier, advice, files) => {
    const built = await projectOf({ ...importing(specifier), ...files }).build();
    expect(built.ok || ` ${built.error.message}`).toContain(advice);
  });

  it('follows a change of tsconfig.json, also in the type check', async () => {
    const { root, run } = projectOf({
      ...importing('@/price'),
      'tsconfig.json': ALIAS,
      'new/price.ts': 'export default 4;',
    });
    expect(await run()).toBe(3);
    writeTree(root, { 'tsconfig.json': config({ paths: { '@/*': ['new/*'] } }) });
    expect(await run()).toBe(4);
    const packed = await withWorkingDir(root, () => packSkill(join(root, 'skill')));
    expect(valueIn(packed).types.kind).toBe('checked');
  });
});

it('decorators, class fields and JSX follow tsconfig.json', async () => {
  const { run } = projectOf({
    'tsconfig.json': config({
      experimentalDecorators: true,
      useDefineForClassFields: false,
      jsx: 'react',
      jsxFactory: 'h',
    }),
    'skill/index.ts': `export { default } from './view';`,
    'skill/view.tsx': `const seen = [], h = (tag) => tag;
      const note = (target, key) => void seen.push(key ?? target.name);
      @note class Item { @note count: number; static of() { return new Item(); } }
      class Line { @note sum() { return Line; } }
      export default () => [seen, Line.name, Object.keys(Item.of()), <b />];`,
  });
  expect(await run()).toEqual([['count', 'Item', 'sum'], 'Line', [], 'b']);
});

it("an error inside a large package names the author's line", async () => {
  const { root, build } = projectOf({
    'tsconfig.json': config({ target: 'es2020' }),
    'node_modules/dep/index.js': `let n = 0;\n${'n = n + n * n - n;\n'.repeat(40_000)}export function fail() { throw new Error(n); }`,
    'skill/index.ts': `import { fail } from 'dep';\ntype A = 1;\nexport default () => {\n  fail();\n};`,
    'flow.ts': flowOf('./skill/index.ts'),
  });
  const skill = valueIn(await build());
  const { stack } = (await resultOf(skill).catch((thrown) => thrown)) as Error;
  expect(thrownError({ name: 'Error', message: '', stack }, skill)).toMatchObject({
    at: 'index.ts:4:3',
    stack: expect.stringContaining('node_modules/dep/index.js:40002:'),
  });
  expect((await testWorkflow(join(root, 'flow.ts'))).error?.message).toContain(
    'skill/index.ts:4:3',
  );
}, 120_000);

it('an optional import of a missing package rejects when it runs', async () => {
  const { run } = projectOf({
    'skill/index.ts': `export default async () => { try { await import('none'); } catch (error) { return error.message; } };`,
  });
  expect(await run()).toContain('"none"');
});

it("an error while a workflow's file loads names its line", async () => {
  const { build } = projectOf({
    'flow.ts': flowOf('./run.ts'),
    'run.ts': `export default () => 1;\nthrow new Error('early');`,
  });
  expect(await build('flow.ts')).toMatchObject({
    error: { message: expect.stringContaining('early (run.ts:2:7)') },
  });
});
