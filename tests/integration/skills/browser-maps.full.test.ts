/** The `browser` map of a package applies wherever its replacement can run in the sandbox. */
import { expect, it } from 'vitest';
import { projectOf } from '../../support/built-project.ts';

it.each([
  ['replaces a file', { './node.js': './web.js' }, `require('./node')`, 'web'],
  ['may omit extensions', { './node': './web' }, `require('./node.js')`, 'web'],
  ['replaces the main file', { 'index.js': 'web.js' }, '1', 'web'],
  ['replaces a package', { other: './web.js' }, `require('other')`, 'web'],
  ['replaces a Node module', { os: './web.js' }, `require('os')`, 'web'],
  ['empties a file', { './node.js': false }, `require('./node')`, {}],
  ['empties a missing package', { other: false }, `require('other')`, {}],
  ['empties a Node module', { fs: false }, `typeof require('fs').open`, 'undefined'],
  ['keeps a module that the sandbox has', { path: false }, `require('path').sep`, '/'],
  [
    'keeps a file whose replacement needs a DOM',
    { './node': './dom' },
    `require('./node')`,
    'node',
  ],
  [
    'keeps the imports of such a file',
    { './index': './dom', './node': false },
    `require('./node')`,
    'node',
  ],
  [
    'keeps a file behind a test for Node.js',
    { './node': false },
    `process.versions.node && require('./node')`,
    'node',
  ],
  ['cannot leave the boundary', { './node': '../../../host.js' }, `require('./node')`, 'node'],
])('a browser map %s', async (_, browser, expression, expected) => {
  const { run } = projectOf({
    '../host.js': `module.exports = 'host';`,
    'skill/index.ts': `import value from 'dep'; export default () => value;`,
    'node_modules/dep/package.json': JSON.stringify({ name: 'dep', browser }),
    'node_modules/dep/index.js': `module.exports = ${expression};`,
    'node_modules/dep/node.js': `module.exports = 'node';`,
    'node_modules/dep/web.js': `module.exports = 'web';`,
    'node_modules/dep/dom.js': 'module.exports = new DOMParser();',
  });
  expect(await run()).toEqual(expected);
});
