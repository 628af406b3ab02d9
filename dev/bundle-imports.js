/**
 * Makes the bundle load large Node modules and packages when an export is first used, instead of when
 * they are imported. A thread or a command imports many that it never uses. Only a module whose
 * loading has no side effects may be listed here.
 */
import { join } from 'node:path';

const LAZY_BUILTINS =
  /^node:(child_process|crypto|dns|fs\/promises|https?|inspector|module|net|os|readline|sqlite|stream|tls|util|v8|vm|zlib)(\/|$)/;

/** Packages outside the bundle whose CommonJS build is one file, and so loads faster than their modules. */
const REQUIRED_PACKAGES = ['msgpackr'];

/** Each group becomes one file. Packages that share classes must be in the same group. */
const LAZY_PACKAGES = {
  cel: ['@marcbachmann/cel-js'],
  croner: ['croner'],
  nats: [
    '@nats-io/transport-node',
    '@nats-io/transport-node/lib/node_transport.js',
    '@nats-io/jetstream',
    '@nats-io/obj',
  ],
  semver: ['semver'],
  yaml: ['yaml'],
};

/** @param {string} specifier */
const groupOf = (specifier) =>
  Object.entries(LAZY_PACKAGES).find(([, members]) => members.includes(specifier))?.[0];

/**
 * The first read of an export replaces the slow path through the proxy with an accessor. The accessor
 * keeps no value, because a simulation replaces some exports for a while.
 */
export const LAZY_NAMESPACE = `
export function lazyNamespace(load) {
  let loaded;
  const get = (_target, name, namespace) => {
    const all = (loaded ??= load());
    const accessor = { get: () => all[name], set: (value) => { all[name] = value; } };
    Object.defineProperty(namespace, name, accessor);
    return all[name];
  };
  const set = (_target, name, value) => Reflect.set((loaded ??= load()), name, value);
  return Object.create(new Proxy({}, { get, set }));
}`;

/**
 * @param {string} specifier
 * @returns {string} an expression that loads the module
 */
function loadExpression(specifier) {
  const group = groupOf(specifier);
  if (group === undefined) return `require('${specifier}')`;
  return `$require($fileUrl('chunks/'))('./${group}.cjs')['${specifier}']()`;
}

/**
 * Redirects the sources' imports of the listed modules.
 * @type {import('esbuild').Plugin}
 */
export const lazyImports = {
  name: 'lazy-imports',
  setup: ({ onLoad, onResolve }) => {
    onResolve({ filter: /^[a-z@]/ }, ({ kind, path, importer, namespace }) => {
      if (path === 'lazy-namespace') return { path, namespace: 'lazy-helper' };
      if (namespace === 'lazy') return { path, external: true };
      // These are for resource detectors that Skein does not use, and an import of `process` opens the standard streams.
      if (importer.includes('/@opentelemetry/resources/') && /^(crypto|os|process)$/.test(path))
        return { path, namespace: 'lazy' };
      const isSource = namespace === 'late' || importer.endsWith('.ts');
      if (kind !== 'import-statement' || !isSource) return undefined;
      const isRequired =
        namespace !== 'late' && (LAZY_BUILTINS.test(path) || REQUIRED_PACKAGES.includes(path));
      if (groupOf(path) === undefined && !isRequired) return undefined;
      // Each importer gets its own copy, because a shared one would become a chunk of its own.
      const suffix = `?${importer.split('/').slice(-2).join('/')}`;
      return { path, suffix, namespace: 'lazy' };
    });
    onLoad({ filter: /./, namespace: 'lazy-helper' }, () => ({ contents: LAZY_NAMESPACE }));
    onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => ({
      contents: `module.exports = require('lazy-namespace').lazyNamespace(() => ${loadExpression(path)});`,
    }));
  },
};

/**
 * Returns the options of the builds that write the lazily loaded packages.
 * @param {string} root
 * @param {string} dist
 * @returns {import('esbuild').BuildOptions[]}
 */
export const lazyPackageBuilds = (root, dist) =>
  Object.entries(LAZY_PACKAGES).map(([group, members]) => ({
    absWorkingDir: root,
    stdin: {
      contents: members.map((each) => `exports['${each}'] = () => require('${each}');`).join('\n'),
      resolveDir: root,
    },
    outfile: join(dist, 'chunks', `${group}.cjs`),
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    keepNames: true,
    logLevel: 'warning',
  }));
