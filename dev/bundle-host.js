/**
 * Bundles the program of a sandbox host. A node starts one for each tenant, and a host runs without Node's snapshot, so it
 * compiles every module that it loads, Node's own included. The bundle is therefore one CommonJS file that loads little.
 */
import { join } from 'node:path';
import { build } from 'esbuild';
import { LAZY_NAMESPACE } from './bundle-imports.js';

/** @type {import('esbuild').BuildOptions} */
const COMMON = {
  bundle: true,
  format: 'cjs',
  platform: 'node',
  target: 'node26',
  minifyWhitespace: true,
  metafile: true,
  logLevel: 'warning',
};

/** What a host uses of modules that would take it 4 to 6 ms each to load. */
const STAND_INS = {
  'node:module': 'export const createRequire = () => require;',
  'node:perf_hooks': 'export const performance = { now: $now, timeOrigin: Date.now() - $now() };',
};

/**
 * Loads Node's modules and the schema validator when they are first used. The validator is almost half of the code, and
 * stays a string until then, because a host can read no file after its start.
 * @param {string} validator
 * @returns {import('esbuild').Plugin}
 */
const lazyModules = (validator) => ({
  name: 'lazy-modules',
  setup: ({ onLoad, onResolve }) => {
    onResolve({ filter: /^(node:|typebox\/schema$|lazy-namespace$)/ }, ({ path }) => ({
      path,
      namespace: 'lazy',
    }));
    onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => {
      const source = `'use strict'; const module = {}; ${validator}; return module.exports;`;
      const load = path.startsWith('node:')
        ? `process.getBuiltinModule('${path}')`
        : `new Function(${JSON.stringify(source)})()`;
      const lazy = `module.exports = require('lazy-namespace').lazyNamespace(() => ${load});`;
      return { contents: { ...STAND_INS, 'lazy-namespace': LAZY_NAMESPACE }[path] ?? lazy };
    });
  },
});

/**
 * @param {string} root
 * @param {string} dist
 * @returns the results of the builds
 */
export async function bundleHost(root, dist) {
  const validator = await build({
    ...COMMON,
    absWorkingDir: root,
    stdin: { contents: "export { Check, Errors } from 'typebox/schema';", resolveDir: root },
    write: false,
  });
  const host = await build({
    ...COMMON,
    absWorkingDir: root,
    entryPoints: ['sandbox/host-main.ts'],
    outfile: join(dist, 'sandbox/host-main.cjs'),
    plugins: [lazyModules(validator.outputFiles[0].text)],
    banner: {
      js: "'use strict';const $ownUrl=require('node:url').pathToFileURL(__filename).href,$now=()=>process.uptime()*1000;",
    },
    define: { 'import.meta.url': '$ownUrl', 'performance.now': '$now' },
    // Node prints the line of an uncaught error, and the node keeps only part of a host's stderr.
    lineLimit: 200,
  });
  return [validator, host];
}
