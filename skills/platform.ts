/**
 * What the modules of skills may use beside the language: the globals that server runtimes have in common (WinterTC), and the modules of Node that
 * only compute. The bundler puts in what a skill names, so that what nobody uses costs nothing, and nothing of it is within reach of other code.
 * Of a module of Node that reaches outside a package gets one whose functions say so when they are called.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { BuildOptions, Plugin } from 'esbuild';

/** By the file of `platform/` that has them. */
const GLOBALS: Readonly<Record<string, readonly string[]>> = {
  crypto: ['crypto'],
  encoding: ['TextDecoder', 'TextEncoder', 'atob', 'btoa'],
  events: ['AbortController', 'AbortSignal', 'CustomEvent', 'Event', 'EventTarget'],
  fetch: ['Blob', 'FormData', 'Headers', 'Request', 'Response', 'fetch'],
  language: [
    'DOMException',
    'navigator',
    'performance',
    'process',
    'queueMicrotask',
    'structuredClone',
  ],
  'node-buffer': ['Buffer'],
  streams: [
    'ByteLengthQueuingStrategy',
    'CountQueuingStrategy',
    'ReadableStream',
    'TransformStream',
    'WritableStream',
  ],
  timers: [
    'clearImmediate',
    'clearInterval',
    'clearTimeout',
    'setImmediate',
    'setInterval',
    'setTimeout',
  ],
  url: ['URL', 'URLSearchParams'],
};
const fileOf = new Map(
  Object.entries(GLOBALS).flatMap(([file, names]) => names.map((name) => [name, file] as const)),
);

/** Modules of Node that only compute, as `@jspm/core` has them. */
const PURE: readonly string[] = [
  'assert',
  'constants',
  'events',
  'path',
  'punycode',
  'querystring',
  'stream',
  'string_decoder',
  'util',
];
/** Those and what is made here: by name, the file that has it. */
const INSTEAD: Readonly<Record<string, string>> = {
  ...Object.fromEntries(PURE.map((name) => [name, `node-${name}.js`])),
  url: 'node-url.js',
  buffer: 'node-buffer.js',
  timers: 'timers.js',
  'stream/web': 'streams.js',
  process: 'node-process.js',
  // It takes its parts from `self`, which is not there.
  'abort-controller': 'events.js',
};
/** Other names of theirs. */
const SAME: Readonly<Record<string, string>> = {
  'assert/strict': 'assert',
  'path/posix': 'path',
  sys: 'util',
};

/** In the place of what is much larger than what is used of it. */
const SMALLER: Readonly<Record<string, string>> = {
  '@exodus/bytes/encoding.js': '@exodus/bytes/encoding-lite.js',
  '@exodus/bytes/whatwg.js': 'percent-encoding.ts',
  tr46: 'domain-name.ts',
};

const FOLDER = fileURLToPath(new URL('./platform/', import.meta.url));
const INSIDE = 'skein';
const OUTSIDE = 'skein-outside';
const REQUIRED = 'required/';
const OF_REALM = '$skein_';
const PACKAGES = `${sep}node_modules${sep}`;
/** What encodings ask the realm for because it would be faster. A sandbox has none of it, and where tests run it is not to be another thing. */
const FASTER = /\bglobalThis\.(?=(?:Buffer|TransformStream|TextDecoder|TextEncoder|atob)\b)/g;

/** How the files of the platform are made, each by itself and without what two of them share. `scripts/bundle.js` does it for the package. */
export const platformBuild = (): BuildOptions => ({
  entryPoints: {
    ...Object.fromEntries(
      [...Object.keys(GLOBALS), 'node-url', 'node-process'].map((name) => [
        name,
        join(FOLDER, `${name}.ts`),
      ]),
    ),
    ...Object.fromEntries(PURE.map((name) => [`node-${name}`, `@jspm/core/nodelibs/${name}`])),
  },
  absWorkingDir: FOLDER,
  bundle: true,
  splitting: true,
  minify: true,
  format: 'esm',
  platform: 'neutral',
  target: 'es2024',
  legalComments: 'none',
  chunkNames: 'shared-[hash]',
  logLevel: 'silent',
  mainFields: ['browser', 'module', 'main'],
  conditions: ['browser', 'import', 'default'],
  inject: [join(FOLDER, 'shared-memory.ts')],
  // A class that nobody is given would bring all streams along.
  define: { TransformStream: 'undefined', IN_SANDBOX: 'true' },
  plugins: [smaller],
});

const smaller: Plugin = {
  name: 'smaller',
  setup: ({ onResolve, resolve }) => {
    // In browsers it would leave UTF-16 to a TextDecoder that is there already.
    onResolve({ filter: /^@exodus\/bytes\/utf16\.js$/ }, async ({ resolveDir, kind }) => {
      const found = await resolve('@exodus/bytes/utf8.js', { resolveDir, kind });
      return { path: join(dirname(found.path), 'utf16.native.js') };
    });
    onResolve({ filter: /^(@exodus\/bytes\/|tr46)/ }, ({ path, resolveDir, kind, pluginData }) => {
      const wanted = SMALLER[path];
      if (wanted === undefined || pluginData === INSIDE) return undefined;
      if (wanted.endsWith('.ts')) return { path: join(FOLDER, wanted) };
      return resolve(wanted, { resolveDir, kind, pluginData: INSIDE });
    });
  },
};

/** Whether a place is in what the bundler put in. */
export const isPlatform = (file: string | undefined): boolean =>
  file?.startsWith(`${INSIDE}:`) === true;

let files: Promise<ReadonlyMap<string, string>> | undefined;

/** By name: as they came with the package, or made of their sources. */
async function platformFiles(): Promise<ReadonlyMap<string, string>> {
  if (existsSync(join(FOLDER, 'url.js')))
    return new Map(
      readdirSync(FOLDER).map((name) => [name, readFileSync(join(FOLDER, name), 'utf8')]),
    );
  const { build } = await import('esbuild');
  const built = await build({ ...platformBuild(), outdir: FOLDER, write: false });
  return new Map(
    (built.outputFiles ?? []).map(({ path, text }) => [path.slice(FOLDER.length), text]),
  );
}

/** What a skill is built with, beside what says of whom it is made. */
export const PLATFORM: Pick<BuildOptions, 'define' | 'inject' | 'mainFields' | 'conditions'> = {
  define: {
    'process.env.NODE_ENV': '"production"',
    global: 'globalThis',
    self: 'globalThis',
    // `globalThis.URL` is the same as `URL`, also where a variable of that name hides it.
    ...Object.fromEntries(
      [...fileOf.keys()].flatMap((name) => [
        [`globalThis.${name}`, `${OF_REALM}${name}`],
        [`self.${name}`, `${OF_REALM}${name}`],
      ]),
    ),
  },
  inject: [...fileOf.keys()].map((name) => `${INSIDE}:${name}`),
  mainFields: ['browser', 'module', 'main'],
  conditions: ['worker', 'browser', 'import', 'default'],
};

export const platform: Plugin = {
  name: 'platform',
  setup: ({ onResolve, onLoad }) => {
    const inside = (path: string) => ({ path, namespace: INSIDE, sideEffects: false });
    onResolve({ filter: /^skein:/ }, ({ path }) => inside(path.slice(INSIDE.length + 1)));
    onResolve({ filter: /.*/, namespace: INSIDE }, ({ path }) => inside(path.replace(/^\.\//, '')));
    onResolve({ filter: /.*/ }, ({ path, importer, kind }) => {
      const name = path.replace(/^node:/, '');
      const instead = INSTEAD[SAME[name] ?? name];
      if (instead !== undefined)
        return inside(kind === 'require-call' ? `${REQUIRED}${instead}` : instead);
      if (!isBuiltin(path)) return undefined;
      // Authors are told at once; packages often import more than they use.
      return importer.includes(PACKAGES)
        ? { path: name, namespace: OUTSIDE, sideEffects: false }
        : undefined;
    });
    onLoad({ filter: /.*/, namespace: INSIDE }, async ({ path }) => {
      // What `require` gives is the default export, as of Node's own.
      if (path.startsWith(REQUIRED)) {
        const file = `./${path.slice(REQUIRED.length)}`;
        return { contents: `const it = require('${file}'); module.exports = it.default ?? it;` };
      }
      const file = fileOf.get(path);
      if (file !== undefined)
        return {
          contents: `export { ${path}, ${path} as ${OF_REALM}${path} } from './${file}.js';`,
        };
      files ??= platformFiles();
      const text = (await files).get(path) ?? '';
      return { contents: `const $realm = {};${text.replace(FASTER, '$realm.')}` };
    });
    onLoad({ filter: /.*/, namespace: OUTSIDE }, ({ path }) => ({ contents: outside(path) }));
  },
};

const outside = (module: string): string => `
const no = (name) => new Proxy(
  function () { throw new Error(name + ' reaches outside, which a skill does by ctx alone'); },
  { get: (target, key) => (typeof key === 'symbol' || key in target ? target[key] : no(name + '.' + key)) },
);
const isAsked = (key) => typeof key === 'symbol' || key === '__esModule' || key === 'then';
module.exports = Object.create(
  new Proxy({}, { get: (_, key) => (isAsked(key) ? undefined : no('${module}.' + key)) }),
);
`;
