/** A bundle loses the library code that nothing uses, and behaves as before. */
import { Script } from 'node:vm';
import { expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { scriptOf, withoutMap } from '../../../sandbox/index.ts';
import { sourceOf } from '../../../sandbox/run/source-positions.ts';
import { GLOBALS } from '../../../skills/bundler/platform.ts';
import { projectOf, resultOf } from '../../support/built-project.ts';

/** `lib` is a namespace that its package re-exports, which esbuild keeps whole. */
async function built(skill: string, library: string) {
  const { build } = projectOf({
    'skill/index.ts': `import { lib } from 'dep';\n${skill}`,
    'node_modules/dep/package.json': '{ "name": "dep", "type": "module" }',
    'node_modules/dep/index.js': `export * as lib from './lib.js';`,
    'node_modules/dep/inner.js': `export const deep = () => 'deep', spare = () => 'UNUSED';`,
    'node_modules/dep/lib.js': `export * as inner from './inner.js';\n${library}`,
  });
  const skillPackage = valueIn(await build());
  return { skillPackage, text: withoutMap(skillPackage.source) };
}

it('drops unused definitions, and keeps effects and source positions', async () => {
  const { skillPackage, text } = await built(
    `export default () => [lib.used(), lib.inner.deep(),\n  lib.effects];`,
    `export const effects = [];
    const note = (name) => effects.push(name);
    export const used = () => 'used';
    export const pure = /* @__PURE__ */ note('UNUSED');
    export class Spare extends Error { field = note('UNUSED'); }
    export const call = note('call');
    export const argument = /* @__PURE__ */ String(note('argument'));
    export class Eager { static field = note('static'); }
    export const { destructured } = { get destructured() { return note('getter'); } };
    const id = { [Symbol.toPrimitive]: (hint) => note(hint) };
    export const text = \`\${id}\`;
    export const number = -id;
    export const sum = id + 1;
    export const keyed = { [id]: 1 };`,
  );
  const effects = ['call', 'argument', 'static', 'getter', 'string', 'number', 'default', 'string'];
  expect(await resultOf(skillPackage)).toEqual(['used', 'deep', effects]);
  expect(text).not.toContain('UNUSED');
  const lines = text.split('\n');
  const line = lines.findIndex((each) => /^\s+effects\s*$/.test(each));
  const site = sourceOf(skillPackage, line + 1, lines[line].indexOf('effects') + 1);
  expect(site.at).toMatch(/^index\.ts:3:/);
});

it.each([
  ['is enumerated', 'Object.keys(lib)', ['count', 'increment', 'inner', 'self']],
  ['is indexed', `lib[['co', 'unt'].join('')]`, 0],
  ['is the receiver of a function', 'lib.self()', 0],
  ['has a variable that changes', '[lib.increment(), lib.count]', [1, 1]],
  ['is reached by eval', `eval('typeof increment')`, 'function'],
])('a namespace that %s works', async (_, expression, expected) => {
  const { skillPackage } = await built(
    `export default () => (lib.count, ${expression});`,
    `export let count = 0;
    export const increment = () => ++count;
    export function self() { return this.count; }`,
  );
  expect(await resultOf(skillPackage)).toEqual(expected);
});

it('a namespace stays the receiver of every function that may read it', async () => {
  const { skillPackage } = await built(
    'export default () => [lib.alias(), lib.wrapped(), lib.tag`a`, lib.replaced(), (lib?.tag)()];',
    `export const base = 1;
    export function tag() { return this.base; }
    const wrap = (inner) => function () { return inner.call(this); };
    export const alias = tag, wrapped = wrap(tag);
    export let replaced = () => 0;
    ({ replaced } = { replaced: tag });`,
  );
  expect(await resultOf(skillPackage)).toEqual([1, 1, 1, 1, 1]);
});

it('evaluates a platform module when the code first uses it', async () => {
  const { skillPackage, text } = await built(
    `export default () => lib.convert('é');`,
    `const root = globalThis;
    export function convert(text) {
      const { TextEncoder: Indirect } = root;
      const all = { URL, TextDecoder, Blob };
      class Link extends URL {}
      const bytes = new Indirect().encode(text);
      return [new all.TextDecoder().decode(bytes), new Link('file:///' + text).pathname, new Blob([text]).size];
    }`,
  );
  expect(await resultOf(skillPackage)).toEqual(['é', '/%C3%A9', 2]);
  expect(text).toMatch(/"skein:globals"\(\) \{\s*\}/);
});

it('has each global ready if it is the first that the code reads, even with an extended prototype', async () => {
  const names = Object.values(GLOBALS).flat();
  const readers = names.map((name) => `${name}: () => ${name}`);
  const { text } = await built(
    `export default (name) => {
      Object.prototype.extra = 1;
      return ({ ${readers} })[name]() !== undefined && lib.isLazy;
    };`,
    'const root = globalThis; export const isLazy = root.unknown ? root.fetch : true;',
  );
  expect(text).toMatch(/"skein:globals"\(\) \{\s*\}/);
  const script = new Script(scriptOf({ source: text, entry: 'skill' }).text);
  for (const name of names) expect((await script.runInNewContext()())(name), name).toBe(true);
});
