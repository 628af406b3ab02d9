/** Which files of a folder are deployed. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import { definitionFiles } from '../../../skills/index.ts';
import type { FileTree } from '../../support/file-tree.ts';
import { ACTOR, built, folderWith, removeFolders, WORKFLOW } from './shop.ts';

afterAll(removeFolders);

const made = (name: string, by = 'workflow'): string => `${by}('${name}', async () => '${name}')`;
const ORDER = `${WORKFLOW}export const order = ${made('order')}; export const price = () => 1;`;
const FACTORY = `${WORKFLOW}export function make(name, run) { return workflow(name, run); }`;
const PACKAGE: FileTree = {
  'node_modules/flows/package.json': '{ "name": "flows", "peerDependencies": { "skein": "*" } }',
  'node_modules/flows/index.js': `${FACTORY} export const shared = ${made('shared')}; export const TAX = 1;`,
};

async function found(files: FileTree): Promise<string[]> {
  const all = valueIn(await definitionFiles(folderWith(files)));
  return all.map(({ file, kind }) => `${kind} ${file}`);
}

describe('a scan', () => {
  it.each([
    ...['tsx', 'jsx', 'cts', 'mts', 'mjs'].map((extension) => [
      `a.${extension}`,
      `${WORKFLOW}export default ${made('a')};`,
    ]),
    [
      'a.ts',
      `import { workflow /* } */ } /* x */ from 'skein/workflow'; export default ${made('a')};`,
    ],
    ['a.ts', `import * as é from 'skein/workflow'; export default ${made('a', 'é.workflow')};`],
    [
      'a.ts',
      `const { workflow: w } = await import('skein/workflow'); export default ${made('a', 'w')};`,
    ],
    ['a.cjs', `const { workflow } = require('skein/workflow'); exports.a = ${made('a')};`],
    ['a.js', `module.exports = ${made('a', "require('skein/workflow').workflow")};`],
    ['a.cts', `import sdk = require('skein/workflow'); export = ${made('a', 'sdk.workflow')};`],
    ['a.tsx', `import { make } from './__lib__/factory'; export const a = ${made('a', 'make')};`],
    ['a.tsx', `import { make } from '@/factory'; export const [a] = ['a'].map(make);`],
    ['a.tsx', `import { sdk } from './__lib__/all'; export default ${made('a', 'sdk.workflow')};`],
    ['a.tsx', `import { define } from './__lib__/all'; export default ${made('a', 'define')};`],
    ['a.tsx', "export { order as default } from './__lib__/order';"],
    ['a.ts', `import { make } from 'flows'; export default ${made('a', 'make')};`],
    ['a.ts', "export * from 'flows';"],
    ['a.ts', "import * as flows from 'flows'; export const { shared } = flows;"],
  ])('finds the workflow in %s: %s', async (file, text) => {
    const files = {
      ...PACKAGE,
      'tsconfig.json': '{ "compilerOptions": { "paths": { "@/*": ["./__lib__/*"] } } }',
      '__lib__/factory.ts': FACTORY,
      '__lib__/order.ts': ORDER,
      '__lib__/all.ts': `export * as sdk from 'skein/workflow'; export * from './all';
        import { make } from './factory'; export const define = ((prefix) => (name) => make(prefix + name))('x');`,
    };
    expect(await found({ ...files, [file]: text })).toEqual([`workflow ${file}`]);
  });

  it.each([
    [
      'page.tsx',
      'import "./page.css"; import logo from "./logo.svg"; export default () => <img src={logo} />;',
    ],
    [
      'page.tsx',
      'import { order } from "./order"; export default () => <Start workflow={order} />;',
    ],
    [
      'page.tsx',
      'import { order, price } from "./order"; export const meta = { title: order.name.trim(), price: price() };',
    ],
    [
      'page.jsx',
      'import { memo } from "react"; import { order } from "./order"; export default memo(() => [order].map((order) => order.id()));',
    ],
    [
      'page.tsx',
      'import { CallError } from "skein/workflow"; export const error = new CallError();',
    ],
    ['page.tsx', 'export * from "./order"; export const Page = () => <p />;'],
    ['page.jsx', 'export default (props: Flow) => <p />;'],
    ['page.test.tsx', ORDER],
    [
      'config.cjs',
      'const { CallError } = require("skein/workflow"); with (Math) module.exports = { CallError };',
    ],
    ['tools.ts', 'import { TAX } from "flows"; export const rate = TAX * 2;'],
  ])('leaves out %s: %s', async (file, text) => {
    expect(await found({ ...PACKAGE, 'order.ts': ORDER, [file]: text })).toEqual([
      'workflow order.ts',
    ]);
  });

  it.each([WORKFLOW, "import { make } from './factory';\n"])(
    'names a file with a syntax error after %s',
    async (line) => {
      const folder = folderWith({ 'factory.ts': FACTORY, 'a.tsx': `${line}export default (<p>;` });
      expect(await definitionFiles(folder)).toMatchObject({
        error: { code: 'SKILL_BUILD_FAILED', details: { file: 'a.tsx', line: 2 } },
      });
    },
  );
});

describe('a deploy', () => {
  let app: App;
  beforeAll(async () => {
    const node = { threads: 1, log: { level: 'error' }, http: { port: 0 } } as const;
    app = await connect({ dataDir: folderWith(), node });
  });
  afterAll(() => app.close());

  it('serves definitions with JSX, in CommonJS and from a package, beside a component', async () => {
    const folder = folderWith({
      ...PACKAGE,
      'mail.tsx': `/** @jsx h */ ${WORKFLOW}${ACTOR}const h = (tag) => tag;
        export default workflow('mail', async () => <mail />);
        export const box = defineDurableActor({ kind: 'box', methods: { read: () => <box /> } });`,
      'common.cjs': `const { workflow } = require('skein/workflow'); exports.a = ${made('common')};`,
      'whole.cjs': `module.exports = ${made('whole', "require('skein/workflow').workflow")};`,
      'shared.ts': "export { shared } from 'flows';",
      'page.tsx':
        'import "./page.css"; import mail from "./mail"; export default () => <p>{mail.name}</p>;',
    });
    await app.deploy(await built(folder));
    for (const name of ['mail', 'common', 'whole', 'shared'])
      expect(await (await app.start(name)).result()).toBe(name);
    expect(await app.actor('box', 'a').call.read()).toBe('box');
  });

  it('warns of an actor that is not exported, and of workflows that are exported in a collection', async () => {
    const code = await built(
      folderWith({
        'package.json': '{ "name": "hidden" }',
        'a.ts': `${ORDER}${ACTOR}const child = ${made('child')};
          defineDurableActor({ kind: 'lost', methods: { read: () => 1 } });
          export const list = [order, ${made('listed')}];
          export default { keyed: ${made('keyed')}, get broken() { throw new Error('not read'); } };`,
      }),
    );
    for (const dryRun of [true, false]) {
      const { impact } = await app.deploy(code, { dryRun });
      expect(impact.map(({ severity, kind, name }) => `${severity} ${kind} ${name}`)).toEqual([
        'warning workflow listed',
        'warning workflow keyed',
        'warning actor lost',
      ]);
    }
  });

  it('refuses two workflows of one name', async () => {
    const folder = folderWith({ 'a.ts': ORDER, 'b.tsx': ORDER });
    await expect(app.deploy(await built(folder))).rejects.toThrow(/order.*b\.tsx/);
  });
});
