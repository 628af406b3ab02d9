/** The project from which releases built the packages in `fixtures/earlier-builds.json.br`. */
const manifest = (name: string, more = {}): string =>
  JSON.stringify({ name, version: '1.0.0', description: 'x', input: true, output: true, ...more });

export const EARLIER_PROJECT = {
  'package.json': '{}',
  'tsconfig.json': '{ "compilerOptions": { "target": "es2020" } }',
  'node_modules/dep/package.json':
    '{ "name": "dep", "version": "1.0.0", "browser": { "./node.js": "./web.js" } }',
  'node_modules/dep/index.js': `const { format } = require('util');
exports.word = () => format(require('./node.js'), 'one', Buffer.from('a'), globalThis.File);`,
  'node_modules/dep/node.js': `module.exports = typeof require('crypto').createHash;`,
  'node_modules/dep/web.js': `module.exports = 'web';`,
  'shared.ts': `import { join } from 'node:path';
// @ts-ignore
import { word } from 'dep';
class Item { count = 1; static of = () => new Item(); }
export async function work() {
  const a = btoa('abcd');
  await new Promise((done) => setTimeout(done, 1));
  return [a, Item.of().count, word(), join('a'), new URL('a:b').href, typeof fetch];
}`,
  'skill/skill.json': manifest('sample'),
  'skill/index.ts': `export { work as default } from '../shared.ts';`,
  'plain/skill.json': manifest('plain', { sandbox: false }),
  'plain/index.ts': `export { work as default } from '../shared.ts';`,
  'actor.ts': `import { defineDurableActor } from 'skein/actor';
import { work } from './shared.ts';
export default defineDurableActor({ kind: 'worker', state: () => ({}), methods: { work } });`,
  'flow.ts': `import { workflow } from 'skein/workflow';
import { work } from './shared.ts';
export default workflow('flow', async () => await work(), { capabilities: { http: { hosts: ['a.test'] } } });`,
};
